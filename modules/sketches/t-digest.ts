/**
 * A t-digest, and TDIGEST.*. Block 0 has its centroids, and block 1 the observations that came since they were made. A
 * read merges the two in a copy: if it changed the digest, that would differ from its replicas.
 */
import {
  BlockValue,
  blockType,
  type Call,
  type Keyspace,
  type Refusal,
  refusal,
  writeValue,
  wrongArity,
} from '../module.js';
import {
  type Centroids,
  centroidsOf,
  compressed,
  Distribution,
  joined,
  totalWeight,
} from './centroids.js';
import {
  changed,
  commandsOf,
  type Host,
  Keys,
  maxBytes,
  replyEach,
  replyInfo,
  TOO_LARGE,
  wholeAt,
} from './family.js';
import { isWhole } from './numbers.js';

const Field = { compression: 0, mergedWeight: 1, unmerged: 2, compressions: 3 } as const;
const Block = { merged: 0, unmerged: 1 } as const;
const CENTROID_BYTES = 16;
/** Each read takes time in proportion to the compression. */
const MAX_COMPRESSION = 100_000;

/** The number of centroids and observations at which they are merged. */
const capacityFor = (compression: number) => 6 * compression + 10;

class TDigest extends BlockValue {
  constructor(keyspace: Keyspace) {
    super(keyspace, 4);
  }

  get(field: keyof typeof Field): number {
    return this.number(Field[field]);
  }

  get merged(): number {
    return this.lengthOf(Block.merged) / CENTROID_BYTES;
  }

  get observations(): number {
    return this.get('mergedWeight') + this.get('unmerged');
  }

  /** A copy of all that it holds. */
  get centroids(): Centroids {
    const unmerged = this.read(Block.unmerged, Float64Array).subarray(0, this.get('unmerged'));
    return joined(this.read(Block.merged, Float64Array), centroidsOf(unmerged));
  }

  /** Single observations between heavy centroids would bend the line, so they are merged first. */
  get distribution(): Distribution {
    const { centroids } = this;
    const isMixed = this.merged > 0 && this.get('unmerged') > 0;
    return new Distribution(isMixed ? compressed(centroids, this.get('compression')) : centroids);
  }

  /** Replaces all that it holds. */
  fill(centroids: Centroids, compression = this.get('compression')): void {
    const kept = compressed(centroids, compression);
    this.insert(Block.merged, new Uint8Array(kept.buffer, 0, kept.byteLength));
    this.insert(Block.unmerged, 0);
    this.remove(2, this.blockCount - 2);
    this.setNumber(Field.compression, compression);
    this.setNumber(Field.mergedWeight, totalWeight(kept));
    this.setNumber(Field.unmerged, 0);
    const compressions = Math.min(this.get('compressions') + 1, Number.MAX_SAFE_INTEGER);
    this.setNumber(Field.compressions, kept.length === 0 ? 0 : compressions);
  }

  add(value: number): void {
    if (this.merged + this.get('unmerged') >= capacityFor(this.get('compression')))
      this.fill(this.centroids);
    const count = this.get('unmerged');
    if (this.lengthOf(Block.unmerged) < 8 * (count + 1))
      this.resize(Block.unmerged, 8 * (2 * count + 1));
    this.write(Block.unmerged, Float64Array)[count] = value;
    this.setNumber(Field.unmerged, count + 1);
  }

  isValid(): boolean {
    const [merged, unmerged] = [
      this.read(Block.merged, Float64Array),
      this.read(Block.unmerged, Float64Array),
    ];
    const isInOrder = (mean: number, at: number) =>
      Number.isFinite(mean) && mean >= (merged[at - 2] ?? mean);
    return (
      this.blockCount === 2 &&
      isWhole(this.get('compression'), 1, MAX_COMPRESSION) &&
      isWhole(this.get('unmerged'), 0, unmerged.length) &&
      [this.merged, this.observations, this.get('compressions')].every((count) =>
        isWhole(count, 0),
      ) &&
      merged.every((one, at) => (at % 2 === 0 ? isInOrder(one, at) : isWhole(one, 1))) &&
      unmerged.every(Number.isFinite) &&
      totalWeight(merged) === this.get('mergedWeight')
    );
  }
}

export const T_DIGEST_TYPE = blockType('td-digest', 1, TDigest);

const failure = (text: string) => refusal('ERR', `T-Digest: ${text}`);
const BAD_VALUE = failure('error parsing val parameter');
const BAD_QUANTILE = failure('quantile should be in [0,1]');
const BAD_RANK = failure('rank needs to be non negative');
const BAD_COMPRESSION = failure(
  `compression parameter needs to be an integer from 1 to ${MAX_COMPRESSION}`,
);
const WRONG_KEYWORD = failure('wrong keyword');
const OVERFLOW = failure('overflow detected');

const KEYS = new Keys(T_DIGEST_TYPE, failure('key does not exist'), failure('key already exists'));
const command = commandsOf('tdigest');

const valueAt = (call: Call, i: number) => call.double(i, BAD_VALUE);
const rankAt = (call: Call, i: number) => wholeAt(call, i, BAD_RANK, 0, Infinity);
const quantileAt = (call: Call, i: number) => doubleAt(call, i, BAD_QUANTILE, 0, 1);

export const T_DIGEST_COMMANDS = [
  command('TDIGEST.CREATE', -2, 'writes', (call, host) => {
    if (call.argc !== 2 && call.argc !== 4) throw wrongArity('tdigest.create');
    if (call.argc === 4 && !call.is(2, 'compression')) throw WRONG_KEYWORD;
    const compression =
      call.argc === 2 ? 100 : wholeAt(call, 3, BAD_COMPRESSION, 1, MAX_COMPRESSION);
    const bytes = CENTROID_BYTES * capacityFor(compression);
    KEYS.create(call, host, bytes, (digest) => digest.fill(new Float64Array(0), compression));
    changed(call, 'tdigest.create');
    call.reply.ok();
  }),

  command('TDIGEST.RESET', 2, 'removes', (call) => {
    KEYS.write(call).fill(new Float64Array(0));
    changed(call, 'tdigest.reset');
    call.reply.ok();
  }),

  command('TDIGEST.ADD', -3, 'writes', (call) => {
    const digest = KEYS.write(call);
    for (let i = 2; i < call.argc; i++)
      doubleAt(call, i, BAD_VALUE, -Number.MAX_VALUE, Number.MAX_VALUE);
    if (!isWhole(digest.observations + call.argc, 0)) throw OVERFLOW;
    for (let i = 2; i < call.argc; i++) digest.add(call.double(i));
    changed(call, 'tdigest.add');
    call.reply.ok();
  }),

  command('TDIGEST.MERGE', -4, 'merges', merge),
  command('TDIGEST.MIN', 2, 'reads', (call) => call.reply.double(KEYS.read(call).distribution.min)),
  command('TDIGEST.MAX', 2, 'reads', (call) => call.reply.double(KEYS.read(call).distribution.max)),

  query('TDIGEST.QUANTILE', quantileAt, 'double', (all, quantile) =>
    all.valueAt(quantile * all.total),
  ),
  query('TDIGEST.CDF', valueAt, 'double', (all, value) => all.rankOf(value) / all.total),
  query('TDIGEST.BYRANK', rankAt, 'double', (all, rank) =>
    rank < all.total ? all.valueAt(rank + 0.5) : Infinity,
  ),
  query('TDIGEST.BYREVRANK', rankAt, 'double', (all, rank) =>
    rank < all.total ? all.valueAt(all.total - rank - 0.5) : -Infinity,
  ),
  query('TDIGEST.RANK', valueAt, 'integer', (all, value) =>
    value < all.min ? -1 : rounded(all.rankOf(value)),
  ),
  query('TDIGEST.REVRANK', valueAt, 'integer', (all, value) =>
    value > all.max ? -1 : rounded(all.total - all.rankOf(value)),
  ),

  command('TDIGEST.TRIMMED_MEAN', 4, 'reads', (call) => {
    const all = KEYS.read(call).distribution;
    const [low, high] = [quantileAt(call, 2), quantileAt(call, 3)];
    if (low >= high) throw failure('low_cut_percentile should be lower than high_cut_percentile');
    call.reply.double(all.meanBetween(Math.floor(low * all.total), Math.ceil(high * all.total)));
  }),

  command('TDIGEST.INFO', 2, 'reads', (call) => {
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

/** A half is rounded down, so that the least of distinct values has the rank 0. */
function rounded(rank: number): number {
  return Math.abs(Math.ceil(rank - 0.5));
}

function doubleAt(call: Call, i: number, otherwise: Refusal, min: number, max: number): number {
  const value = call.double(i, otherwise);
  if (value < min || value > max) throw otherwise;
  return value;
}

/** Declares a command that has a result for each argument. Those of an empty digest are NaN, or the integer -2. */
function query(
  name: string,
  read: (call: Call, i: number) => number,
  kind: 'double' | 'integer',
  estimate: (all: Distribution, argument: number) => number,
) {
  const ofNothing = kind === 'double' ? NaN : -2;
  return command(name, -3, 'reads', (call) => {
    const all = KEYS.read(call).distribution;
    for (let i = 2; i < call.argc; i++) read(call, i);
    replyEach(call, (i) =>
      call.reply[kind](all.total === 0 ? ofNothing : estimate(all, read(call, i))),
    );
  });
}

function merge(call: Call, host: Host): void {
  const end = 3 + wholeAt(call, 2, failure('numkeys needs to be a positive integer'), 1);
  if (end > call.argc) throw wrongArity('tdigest.merge');
  const target = writeValue(call, 1, T_DIGEST_TYPE);
  let [kept, given, highest] = [target, 0, 0];
  for (let i = end; i < call.argc; i++) {
    if (call.is(i, 'compression')) given = wholeAt(call, ++i, BAD_COMPRESSION, 1, MAX_COMPRESSION);
    else if (call.is(i, 'override')) kept = null;
    else throw WRONG_KEYWORD;
  }
  for (let i = 3; i < end; i++) highest = Math.max(highest, KEYS.read(call, i).get('compression'));
  const compression = given || (kept?.get('compression') ?? highest);
  const bytes = CENTROID_BYTES * capacityFor(compression);
  if (bytes > maxBytes(call, host)) throw TOO_LARGE;
  let all = kept?.centroids ?? new Float64Array(0);
  for (let i = 3; i < end; i++) {
    if (all.byteLength > bytes) all = compressed(all, compression);
    all = joined(all, KEYS.read(call, i).centroids);
    if (!isWhole(totalWeight(all), 0)) throw OVERFLOW;
  }
  if (target === null) KEYS.create(call, host, bytes, (digest) => digest.fill(all, compression));
  else target.fill(all, compression);
  changed(call, 'tdigest.merge');
  call.reply.ok();
}
