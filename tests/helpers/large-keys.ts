/** One key of each type and layout, at any size. */

import { createHash } from 'node:crypto';
import { dumpValue } from '../../persistence/dump-commands.js';

export const MODULES = ['json', 'bloom', 'timeseries', 'sketches'] as const;

/** Repeatable bytes that do not compress. */
export const noise = (seed, length) =>
  createHash('shake128', { outputLength: length }).update(`${seed}`).digest();

const ELEMENT_BYTES = 250;
const TEXT = noise('text', 50_000).toString('base64');
/** Compresses a little. */
const element = (i) => `${i}:${TEXT.substr((i * 211) % 60_000, 200)}`.padEnd(ELEMENT_BYTES, '.');
const times = (count, make) => Array.from({ length: Math.ceil(count) }, (_, i) => make(i));
const elements = (bytes, make) => times(bytes / ELEMENT_BYTES, (i) => make(element(i), i));
const longElements = (bytes, make) =>
  times(bytes / 100_000, (i) => make(noise(i, Math.min(bytes, 100_000)), i));

/** Requests with 500 items each. `head` gets their number. */
const batches = (head, items) =>
  times(items.length / 500, (i) => {
    const some = items.slice(500 * i, 500 * (i + 1));
    return [...head(some.length), ...some.flat()];
  });

/** Each function returns the requests that create the key `k`, which takes about `bytes` in a file. */
export const LARGE_KEYS = {
  string: (bytes) => [['SET', 'k', noise(0, bytes)]],
  'compressible string': (bytes) => [['SET', 'k', elements(bytes, String).join(''), 'EX', 9999]],
  list: (bytes) => batches(() => ['RPUSH', 'k'], elements(bytes, String)),
  'list of long elements': (bytes) => longElements(bytes, (text) => ['RPUSH', 'k', text]),
  set: (bytes) => batches(() => ['SADD', 'k'], elements(bytes, String)),
  'sorted set': (bytes) =>
    batches(
      () => ['ZADD', 'k'],
      elements(bytes, (text, i) => [i % 99, text]),
    ),
  hash: (bytes) =>
    batches(
      () => ['HSET', 'k'],
      elements(bytes / 2, (text, i) => [text, element(i + 1)]),
    ),
  'hash of long values': (bytes) => longElements(bytes, (text, i) => ['HSET', 'k', i, text]),
  'hash with TTLs': (bytes) =>
    batches(
      (count) => ['HSETEX', 'k', 'EX', 9999, 'FIELDS', count],
      elements(bytes, (text, i) => [i, text]),
    ),
  stream: (bytes) => [
    ...elements(bytes / 2, (text, i) => [
      'XADD',
      'k',
      `${i + 1}-1`,
      'a',
      text,
      'b',
      element(i + 99),
    ]),
    ['XGROUP', 'CREATE', 'k', 'group', 0],
    ['XREADGROUP', 'GROUP', 'group', 'second', 'COUNT', 1, 'STREAMS', 'k', '>'],
    ['XREADGROUP', 'GROUP', 'group', 'first', 'STREAMS', 'k', '>'],
  ],
  'stream of long entries': (bytes) => longElements(bytes, (text) => ['XADD', 'k', '*', 'a', text]),
  'path hash': (bytes) =>
    elements(bytes / 2, (text, i) => [
      'PHSET',
      'k',
      i % 2 ? 'a' : i,
      'FIELDS',
      1,
      text,
      element(i + 1),
    ]),
  'path hash of long values': (bytes) =>
    longElements(bytes, (text, i) => ['PHSET', 'k', 'a', 'FIELDS', 1, i, text]),
  JSON: (bytes) => {
    const members = elements(bytes / 2, (text, i) => [`m${i}`, { text }]);
    return [['JSON.SET', 'k', '.', JSON.stringify([members, Object.fromEntries(members)])]];
  },
  'Bloom filter': (bytes) => [
    ['BF.RESERVE', 'k', 0.01, bytes],
    ['BF.MADD', 'k', 'a', 'b'],
  ],
  'count-min sketch': (bytes) => [
    ['CMS.INITBYDIM', 'k', bytes / 8, 2],
    ['CMS.INCRBY', 'k', 'a', 1],
  ],
  'cuckoo filter': (bytes) => [
    ['CF.RESERVE', 'k', 2 ** Math.floor(Math.log2(bytes))],
    ['CF.ADD', 'k', 'a'],
  ],
  'time series': (bytes) => [
    ['TS.CREATE', 'k', 'LABELS', 'a', 'b'],
    ...batches(
      () => ['TS.MADD'],
      times(bytes / 50, (i) => ['k', i * i, Math.sin(i)]),
    ),
  ],
};

export async function createKey(server, kind, bytes) {
  for (const request of LARGE_KEYS[kind](bytes)) await server.call(...request);
}

export function dumpKey({ engine }) {
  const { keyspace } = engine.context;
  return Buffer.from(dumpValue(keyspace, keyspace.databases[0].entryOf(Buffer.from('k'), 0, 1)));
}
