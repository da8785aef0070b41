/**
 * Sends random requests to Valkey and ours. Both must append the same commands to their append-only files.
 *
 * The files are read after each request, so that a difference is reported with the request that caused it. Times may
 * differ by some seconds. The environment variables `SEED` and `COUNT` select another run.
 */

import { mkdtempSync, openSync, readdirSync, readSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import t from 'tap';
import { createServer } from '../../in-process/index.js';
import { Random } from '../../runtime/random.js';
import { meetsKnownFault, withoutConsumers, withoutTrimLimit } from '../helpers/known-faults.js';
import { LONG_RUN_ONLY, runSize } from '../helpers/long-run.js';
import { usesNewerSyntax } from '../helpers/newer.js';
import { RawReplica } from '../helpers/raw-replica.js';
import { likeReference, needReference } from '../helpers/reference.js';
import type { Words } from '../helpers/request-generator.js';
import { keepInBounds, waitsLong } from '../helpers/request-pools.js';
import { SEED } from '../helpers/seeded.js';
import { connect, type WireConnection } from '../helpers/wire.js';
import { writeGenerator } from '../helpers/write-requests.js';

const COUNT = Number(process.env.COUNT ?? runSize(1500, 6_000));
/** A seed that once failed keeps the size at which it did. */
const REGRESSION_COUNT = 6_000;
const MAX_REPORTED = Number(process.env.MOST ?? 8);
/** The largest accepted difference between two times. ms. */
const NEAR_MS = 5_000;

/** Reads the new commands at the end of a server's append-only file. */
class Tail {
  private readonly descriptor: number;
  private at = 0;

  constructor(directory: string) {
    const folder = join(directory, 'appendonlydir');
    const name = readdirSync(folder).find((one) => one.endsWith('.incr.aof')) as string;
    this.descriptor = openSync(join(folder, name), 'r');
  }

  /** The requests appended since the last call. */
  read(): Words[] {
    let text = '';
    const chunk = Buffer.alloc(65_536);
    for (let count = 1; count > 0;) {
      count = readSync(this.descriptor, chunk, 0, chunk.length, this.at);
      this.at += count;
      text += chunk.toString('latin1', 0, count);
    }
    return requestsIn(text);
  }
}

function requestsIn(text: string): Words[] {
  const requests: Words[] = [];
  let at = 0;
  const number = () => {
    const end = text.indexOf('\r\n', at);
    const value = Number(text.slice(at + 1, end));
    at = end + 2;
    return value;
  };
  while (at < text.length) {
    const words: Words = [];
    for (let left = number(); left > 0; left--) {
      const length = number();
      words.push(text.slice(at, at + length));
      at += length + 2;
    }
    requests.push(words);
  }
  return requests;
}

/** Whether two words are equal, or are times with a small difference. */
function sameWord(ours: string | undefined, real: string | undefined): boolean {
  if (ours === real) return true;
  const time = /^([0-9]{10,19})(-[0-9]+)?$/;
  const [mine, other] = [time.exec(ours ?? ''), time.exec(real ?? '')];
  if (mine === null || other === null || mine[2] !== other[2]) return false;
  return Math.abs(Number(mine[1]) - Number(other[1])) <= NEAR_MS;
}

/**
 * Whether ours is a change of hash fields that names fewer fields than Valkey. Ours leaves out those that it did
 * not find, since they may have expired here but not on a replica.
 */
function namesFewerFields(ours: Words, real: Words): boolean {
  if (!/^(HDEL|HPERSIST|HPEXPIREAT)$/.test(ours[0] ?? '') || ours.length >= real.length)
    return false;
  return ours.every(
    (word, i) =>
      i === 0 ||
      word === 'FIELDS' ||
      ours[i - 1] === 'FIELDS' ||
      real.some((other) => sameWord(word, other)),
  );
}

function sameRequest(ours: Words, theirs: Words): boolean {
  const real = ours.length === theirs.length ? theirs : withoutTrimLimit(theirs);
  // Ours propagates the score that a listpack has stored, and a hexadecimal one in a form that Valkey 9.1 reads.
  const isScore = (word: string, i: number) =>
    /^(zadd|zincrby)$/i.test(ours[0] ?? '') &&
    (real[i]?.startsWith('0x') || (word === '0' && Object.is(Number(real[i]), -0)));
  const isSame =
    ours.length === real.length &&
    ours.every((word, i) => sameWord(word, real[i]) || isScore(word, i));
  return isSame || namesFewerFields(ours, real);
}

function same(ours: readonly Words[], real: readonly Words[]): boolean {
  return ours.length === real.length && ours.every((words, i) => sameRequest(words, real[i] ?? []));
}

const isOwnRequest = ([name = '']: Words) => !/^(SELECT|MULTI|EXEC)$/.test(name);

/** Requests that a replica could execute differently, and the commands that may replace them. */
const EFFECTS: readonly (readonly [request: RegExp, effect: RegExp])[] = [
  [
    /^(geosearchstore|georadius)|^zrangestore .* bylex|^sort (?=.* by )(?=.* alpha)/is,
    /^(RESTORE|DEL)$/,
  ],
  // With the score -0, or a counter at its limit.
  [/^(zadd|zincrby) .* -0|^(zrangestore|xadd) /is, /^(RESTORE|PEXPIREAT)$/],
  [/^zremrangebylex /i, /^ZREMRANGEBYRANK$/],
  [/^xreadgroup .* streams .* (?!>)[^ ]+( >)*$/is, /^(XCLAIM|XGROUP)$/],
];

function areEffectsOf(words: Words, effects: readonly Words[]): boolean {
  const [, effect] = EFFECTS.find(([request]) => request.test(words.join(' '))) ?? [];
  return effects.length > 0 && effects.every(([name = '']) => effect?.test(name));
}

const shown = (requests: readonly Words[]) =>
  requests.map((words) => words.join(' ').slice(0, 200)).join(' | ') || '(nothing)';

/** Returns the start of the reply. All of it may be too long for a string. */
const ask = async (wire: WireConnection, words: Words) =>
  (await wire.send(words.map((word) => Buffer.from(word, 'latin1')))).toString('latin1', 0, 60);

t.test('the append-only file and replicas get the same commands as on Valkey', (t) =>
  compare(t, SEED, COUNT),
);
t.test('a seed whose BITFIELD only lengthens a string', LONG_RUN_ONLY, (t) =>
  compare(t, 2_040_204),
);
// It also copies bitmaps of hundreds of MB, which have no part in that bug.
t.test('a seed that mutates a timeout', LONG_RUN_ONLY, (t) =>
  compare(t, 2_050_205, REGRESSION_COUNT, runSize('1mb', '512mb')),
);

async function compare(
  t,
  seed: number,
  count = REGRESSION_COUNT,
  maxString = '512mb',
): Promise<void> {
  const settings = ['--appendonly', 'yes', '--appendfsync', 'no'];
  const reference = await needReference(t, settings);
  if (reference === null) return;
  const directory = mkdtempSync(join(tmpdir(), 'appended-'));
  const config = { appendonly: 'yes', appendfsync: 'no', dir: directory };
  const server = await createServer({
    seed,
    config: { ...config, ...likeReference(), 'enable-debug-command': 'yes' },
  });
  const wire = await connect(server.port);
  t.teardown(async () => {
    wire.close();
    await server.close();
    rmSync(directory, { recursive: true, force: true });
  });
  for (const one of [wire, reference.wire]) {
    await ask(one, ['DEBUG', 'SET-ACTIVE-EXPIRE', '0']);
    await ask(one, ['CONFIG', 'SET', 'proto-max-bulk-len', maxString]);
  }
  const random = new Random(seed);
  const generator = writeGenerator(random);
  const [ours, real] = [new Tail(directory), new Tail(reference.directory)];
  const replicas = [await RawReplica.follow(server.port), await RawReplica.follow(reference.port)];
  const differences: string[] = [];
  const askBoth = (words: Words) => Promise.all([ask(wire, words), ask(reference.wire, words)]);
  const bitfieldLength = async ([name, key = '']: Words) =>
    /^bitfield$/i.test(name) ? `${await askBoth(['STRLEN', key])}` : null;
  /** Requests that only one of the servers propagates (see docs/valkey-faults.md). */
  const uncompared = new Set<string>();
  for (let i = 0; i < count && differences.length < MAX_REPORTED; i++) {
    const words = keepInBounds(generator.next(), random);
    if (meetsKnownFault(words) || usesNewerSyntax(words) || waitsLong(words)) continue;
    const lengthBefore = await bitfieldLength(words);
    const replies = await askBoth(words);
    const hasGrown = lengthBefore !== (await bitfieldLength(words));
    const [mine, other] = [ours.read(), real.read()];
    // Valkey does not propagate a BITFIELD that only lengthens its string.
    if (hasGrown && other.length === 0) {
      other.push(words);
      uncompared.add(`${words}`);
    }
    if (same(mine, other)) continue;
    const [effects, theirs] = [mine, other].map((all) => all.filter(isOwnRequest));
    if (areEffectsOf(words, effects)) {
      for (const one of [...effects, ...theirs]) uncompared.add(`${one}`);
      continue;
    }
    // The SELECT before a consumer moves, and is compared in the replication stream below.
    const plain = (requests: Words[]) =>
      withoutConsumers(requests.filter(([name]) => name !== 'SELECT'));
    if (same(plain(mine), plain(other))) continue;
    differences.push(
      `${words.join(' ').slice(0, 200)} -> ${replies[0]} / ${replies[1]}\n  ours ${shown(mine)}\n  real ${shown(other)}`,
    );
  }
  t.strictSame(differences, []);
  const streams: (readonly Words[])[] = [];
  for (const [i, one] of [wire, reference.wire].entries()) {
    await ask(one, ['PUBLISH', 'channel', 'last message']);
    const [text = ''] = (await replicas[i]?.until(/^.*last message\r\n/s)) ?? [];
    const isCompared = (words: Words) => words[0] !== 'ping' && !uncompared.has(`${words}`);
    streams.push(withoutConsumers(requestsIn(text).filter(isCompared)));
    replicas[i]?.close();
  }
  const [mine = [], other = []] = streams;
  t.ok(mine.length > count / 10, `${mine.length} requests are in the stream`);
  const at = mine.findIndex((words, i) => !same([words], [other[i] ?? []]));
  t.equal(
    at,
    -1,
    `ours ${shown(mine.slice(at, at + 4))}\n  real ${shown(other.slice(at, at + 4))}`,
  );
  t.equal(mine.length, other.length);
}
