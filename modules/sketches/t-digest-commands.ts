/** The TDIGEST.* commands. */
import { type Call, type Refusal, refusal, writeValue, wrongArity } from '../module.js';
import { compress, type Distribution, mergeSorted, totalWeight } from './centroids.js';
import {
  changed,
  commandsOf,
  type Host,
  maxBytes,
  readInteger,
  replyEach,
  replyInfo,
  SketchKeys,
  TOO_LARGE,
} from './family.js';
import { isIntegerIn } from './numbers.js';
import { CENTROID_BYTES, capacityFor, MAX_COMPRESSION, T_DIGEST_TYPE } from './t-digest.js';

const failure = (text: string) => refusal('ERR', `T-Digest: ${text}`);
const BAD_VALUE = failure('error parsing val parameter');
const BAD_QUANTILE = failure('quantile should be in [0,1]');
const BAD_RANK = failure('rank needs to be non negative');
const BAD_COMPRESSION = failure(
  `compression parameter needs to be an integer from 1 to ${MAX_COMPRESSION}`,
);
const WRONG_KEYWORD = failure('wrong keyword');
const OVERFLOW = failure('overflow detected');

const KEYS = new SketchKeys(
  T_DIGEST_TYPE,
  failure('key does not exist'),
  failure('key already exists'),
);
const command = commandsOf('tdigest');

const readObservation = (call: Call, i: number) => call.double(i, BAD_VALUE);
const readRank = (call: Call, i: number) => readInteger(call, i, BAD_RANK, 0, Infinity);
const readQuantile = (call: Call, i: number) => readDouble(call, i, BAD_QUANTILE, 0, 1);

export const T_DIGEST_COMMANDS = [
  command('TDIGEST.CREATE', -2, 'writes', 'slow', (call, host) => {
    if (call.argc !== 2 && call.argc !== 4) throw wrongArity('tdigest.create');
    if (call.argc === 4 && !call.is(2, 'compression')) throw WRONG_KEYWORD;
    const compression =
      call.argc === 2 ? 100 : readInteger(call, 3, BAD_COMPRESSION, 1, MAX_COMPRESSION);
    const bytes = CENTROID_BYTES * capacityFor(compression);
    KEYS.create(call, host, bytes, (digest) => digest.fill(new Float64Array(0), compression));
    changed(call, 'tdigest.create');
    call.reply.ok();
  }),

  command('TDIGEST.RESET', 2, 'removes', 'fast', (call) => {
    KEYS.write(call).fill(new Float64Array(0));
    changed(call, 'tdigest.reset');
    call.reply.ok();
  }),

  command('TDIGEST.ADD', -3, 'writes', 'slow', (call) => {
    const digest = KEYS.write(call);
    for (let i = 2; i < call.argc; i++) {
      readDouble(call, i, BAD_VALUE, -Number.MAX_VALUE, Number.MAX_VALUE);
    }
    if (!isIntegerIn(digest.observations + call.argc, 0)) throw OVERFLOW;
    for (let i = 2; i < call.argc; i++) digest.add(call.double(i));
    changed(call, 'tdigest.add');
    call.reply.ok();
  }),

  command('TDIGEST.MERGE', -4, 'merges', 'slow', merge),
  command('TDIGEST.MIN', 2, 'reads', 'fast', (call) => call.reply.double(KEYS.read(call).min)),
  command('TDIGEST.MAX', 2, 'reads', 'fast', (call) => call.reply.double(KEYS.read(call).max)),

  query('TDIGEST.QUANTILE', readQuantile, 'double', (all, quantile) =>
    all.valueAt(quantile * all.total),
  ),
  query('TDIGEST.CDF', readObservation, 'double', (all, value) => all.rankOf(value) / all.total),
  query('TDIGEST.BYRANK', readRank, 'double', (all, rank) =>
    rank < all.total ? all.valueAt(rank + 0.5) : Infinity,
  ),
  query('TDIGEST.BYREVRANK', readRank, 'double', (all, rank) =>
    rank < all.total ? all.valueAt(all.total - rank - 0.5) : -Infinity,
  ),
  query('TDIGEST.RANK', readObservation, 'integer', (all, value) =>
    value < all.min ? -1 : roundRank(all.rankOf(value)),
  ),
  query('TDIGEST.REVRANK', readObservation, 'integer', (all, value) =>
    value > all.max ? -1 : roundRank(all.total - all.rankOf(value)),
  ),

  command('TDIGEST.TRIMMED_MEAN', 4, 'reads', 'slow', (call) => {
    const all = KEYS.read(call).distribution;
    const low = readQuantile(call, 2);
    const high = readQuantile(call, 3);
    if (low >= high) throw failure('low_cut_percentile should be lower than high_cut_percentile');
    call.reply.double(all.meanBetween(Math.floor(low * all.total), Math.ceil(high * all.total)));
  }),

  command('TDIGEST.INFO', 2, 'reads', 'slow', (call) => {
    const digest = KEYS.read(call);
    replyInfo(call, {
      Compression: digest.get('compression'),
      Capacity: capacityFor(digest.get('compression')),
      'Merged nodes': digest.merged,
      'Unmerged nodes': digest.get('unmerged'),
      'Merged weight': digest.get('mergedWeight'),
      'Unmerged weight': digest.get('unmerged'),
      Observations: digest.observations,
      'Total compressions': digest.get('compressions'),
      'Memory usage': digest.bytes(),
    });
  }),
];

/** Rounds halves down, so that the smallest of distinct values has rank 0. */
function roundRank(rank: number): number {
  return Math.abs(Math.ceil(rank - 0.5));
}

function readDouble(call: Call, i: number, error: Refusal, min: number, max: number): number {
  const value = call.double(i, error);
  if (value < min || value > max) throw error;
  return value;
}

/** Declares a command that returns one estimate per argument. An empty digest gives NaN, or -2 for integer results. */
function query(
  name: string,
  read: (call: Call, i: number) => number,
  kind: 'double' | 'integer',
  estimate: (all: Distribution, argument: number) => number,
) {
  const emptyResult = kind === 'double' ? NaN : -2;
  return command(name, -3, 'reads', 'slow', (call) => {
    const all = KEYS.read(call).distribution;
    // Validate all arguments before the reply begins.
    for (let i = 2; i < call.argc; i++) read(call, i);
    replyEach(call, (i) =>
      call.reply[kind](all.total === 0 ? emptyResult : estimate(all, read(call, i))),
    );
  });
}

function merge(call: Call, host: Host): void {
  const end = 3 + readInteger(call, 2, failure('numkeys needs to be a positive integer'), 1);
  if (end > call.argc) throw wrongArity('tdigest.merge');
  const target = writeValue(call, 1, T_DIGEST_TYPE);
  let kept = target;
  let requestedCompression = 0;
  let highestCompression = 0;
  for (let i = end; i < call.argc; i++) {
    if (call.is(i, 'compression')) {
      requestedCompression = readInteger(call, ++i, BAD_COMPRESSION, 1, MAX_COMPRESSION);
    } else if (call.is(i, 'override')) kept = null;
    else throw WRONG_KEYWORD;
  }
  for (let i = 3; i < end; i++) {
    highestCompression = Math.max(highestCompression, KEYS.read(call, i).get('compression'));
  }
  const compression = requestedCompression || (kept?.get('compression') ?? highestCompression);
  const bytes = CENTROID_BYTES * capacityFor(compression);
  if (bytes > maxBytes(call, host)) throw TOO_LARGE;
  let all = kept?.centroids ?? new Float64Array(0);
  for (let i = 3; i < end; i++) {
    if (all.byteLength > bytes) all = compress(all, compression);
    all = mergeSorted(all, KEYS.read(call, i).centroids);
    if (!isIntegerIn(totalWeight(all), 0)) throw OVERFLOW;
  }
  if (target === null) KEYS.create(call, host, bytes, (digest) => digest.fill(all, compression));
  else target.fill(all, compression);
  changed(call, 'tdigest.merge');
  call.reply.ok();
}
