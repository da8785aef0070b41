/**
 * After any history, neither a defragmentation nor a reload raises `used_memory` by more than a tenth.
 *
 * The exception, as in Valkey, is a load that chooses another encoding: after the limits of listpacks and intsets or
 * `list-compress-depth` were lowered, or when an AOF's commands turn a listpack of integers into an intset.
 */
import t, { type Test } from 'tap';
import { COMMANDS } from '../../server/commands/index.js';
import { runSize } from '../helpers/long-run.js';
import { memoryGrowthOf } from '../helpers/memory-growth.js';
import { startWithSeries } from '../helpers/modules.js';
import { seeded } from '../helpers/seeded.js';
import { Requests, writeSpecs } from '../simulation/requests.js';

type Words = readonly (string | number)[];

const COPIES = 6;
const times = <T>(count: number, make: (i: number) => T) =>
  Array.from({ length: count }, (_, i) => make(i));
const names = (count: number, length = 0) => times(count, (i) => `m${i}`.padEnd(length, '.'));
const scored = (members: string[]) => members.flatMap((member, i) => [i, member]);
const LONG = names(600, 120);

/** Requests that store a large value at the key `a`. */
const VALUES: Readonly<Record<string, readonly Words[]>> = {
  string: [['SET', 'a', 'x'.repeat(50_000)]],
  listpack: [['HSET', 'a', ...names(1000, 60)]],
  hash: [['HSET', 'a', ...LONG]],
  list: [['RPUSH', 'a', ...LONG]],
  set: [['SADD', 'a', ...LONG]],
  zset: [['ZADD', 'a', ...scored(LONG)]],
  geo: [['GEOADD', 'a', ...LONG.flatMap((name, i) => [i / 100, 0, name])]],
  stream: LONG.map((name) => ['XADD', 'a', '1-*', 'f', name]),
  'path hash': LONG.map((name) => ['PHSET', 'a', name, 'FIELDS', 1, 'f', name]),
  json: [['JSON.SET', 'a', '$', JSON.stringify({ outer: { inner: LONG } })]],
  bloom: [['BF.RESERVE', 'a', 0.01, 50_000]],
  cuckoo: [['CF.RESERVE', 'a', 50_000]],
  'count-min': [['CMS.INITBYDIM', 'a', 5000, 3]],
  'top-k': [['TOPK.RESERVE', 'a', 10, 2000, 4, 0.9]],
  series: [['TS.CREATE', 'a', 'UNCOMPRESSED'], ...times(20, (j) => samplesFrom(j * 200))],
};

function samplesFrom(first: number): Words {
  return ['TS.MADD', ...times(200, (i) => ['a', first + i, i]).flat()];
}

/** Requests that derive the key `b` from `a`, apart from COPY and RESTORE. */
const STORES: Readonly<Record<string, readonly string[]>> = {
  list: ['SORT a ALPHA STORE b'],
  set: ['SUNIONSTORE b a none', 'SINTERSTORE b a a', 'SDIFFSTORE b a none', 'ZUNIONSTORE b 1 a'],
  zset: [
    'ZRANGESTORE b a 0 -1',
    'ZRANGESTORE b a 5 -5',
    'ZUNIONSTORE b 1 a',
    'ZINTERSTORE b 2 a a',
    'ZDIFFSTORE b 2 a none',
  ],
  geo: ['GEOSEARCHSTORE b a FROMLONLAT 0 0 BYRADIUS 9000 km'],
  string: ['BITOP OR b a'],
};

/** Returns a function that runs requests on an empty server, and resolves to what has grown. */
async function start(t: Test) {
  const { call, server } = await startWithSeries(t, { replays: false });
  const growthAfter = async (requests: readonly Words[]) => {
    await call('FLUSHALL', 'SYNC');
    await Promise.all(requests.map((words) => call(...words)));
    return memoryGrowthOf(server);
  };
  return { call, growthAfter };
}

t.test('a key shares no memory with the key that it was made from', async (t) => {
  const { call, growthAfter } = await start(t);
  for (const [name, value] of Object.entries(VALUES)) {
    t.strictSame(await growthAfter(value), [], name);
    for (const line of ['COPY a b', ...(STORES[name] ?? [])]) {
      const copies = times(COPIES, (i) => line.replace(' b', ` b${i}`).split(' '));
      t.strictSame(await growthAfter([...value, ...copies]), [], `${name}: ${line}`);
      t.equal(await call('DBSIZE'), COPIES + 1);
    }
  }
});

t.test('the places of a JSON document share no memory', async (t) => {
  const { call, growthAfter } = await start(t);
  const document = ['JSON.SET', 'a', '$', JSON.stringify(times(COPIES, () => ({ list: [] })))];
  const [array, object] = [JSON.stringify(LONG), JSON.stringify({ x: LONG, y: { z: LONG } })];
  for (const words of [
    ['JSON.SET', 'a', '$[*].list', array],
    ['JSON.SET', 'a', '$[*].new', object],
    ['JSON.MSET', 'a', '$[*].list', object],
    ['JSON.MERGE', 'a', '$[*]', object],
    ['JSON.MERGE', 'a', '$[*].list', object],
    ['JSON.ARRAPPEND', 'a', '$[*].list', object],
    ['JSON.ARRINSERT', 'a', '$[*].list', 0, array],
  ]) {
    t.strictSame(await growthAfter([document, words]), [], `${words[0]} ${words[2]}`);
    const places = JSON.parse((await call('JSON.GET', 'a')) as string);
    t.ok(JSON.stringify(places[0]).includes(array));
    t.strictSame(places, Array(COPIES).fill(places[0]));
  }
});

t.test('a load gives tables and lists no more room than they had', async (t) => {
  const { growthAfter } = await start(t);
  // Tables double, so the sizes cover one doubling.
  for (let size = 1400; size < 2800; size += runSize(100, 20)) {
    const sets = times(8, (i) => ['SADD', `set${i}`, ...names(size)]);
    t.strictSame(await growthAfter(sets), [], `sets of ${size} members`);
  }
  const keys = times(26, (j) => ['MSET', ...times(1000, (i) => [`${j}:${i}`, 1]).flat()]);
  t.strictSame(await growthAfter(keys), [], 'keys');
  const pending = [
    ...times(40, (i) => ['XADD', 'a', '1-*', 'f', i]),
    ['XGROUP', 'CREATE', 'a', 'g', 0],
    ['XREADGROUP', 'GROUP', 'g', 'c', 'STREAMS', 'a', '>'],
    ...times(100, (i) => ['COPY', 'a', `b${i}`]),
  ];
  t.strictSame(await growthAfter(pending), [], 'copies of pending entries');
});

t.test('random writes of all kinds', async (t) => {
  const random = seeded(t);
  const { call, clock, raw, server } = await startWithSeries(t, { replays: false });
  const specs = writeSpecs(COMMANDS).filter(({ name }) => !/^(b[lrz]|xread|flush)/.test(name));
  let payload = '';
  const surroundings = { hasModules: true, now: () => clock.now(), payload: () => payload };
  const requests = new Requests(random, specs, surroundings);
  const send = (words: readonly string[]) =>
    call(...words.map((word) => Buffer.from(word, 'latin1'))).catch(() => {});
  for (let round = 0; round < runSize(4, 40, 200); round++) {
    await call('FLUSHALL', 'SYNC');
    for (let i = 0; i < 300; i++) {
      for (const words of i % 5 === 0 ? requests.fill() : [requests.next()]) await send(words);
      // Whatever the history has made of a value is multiplied, so that it outweighs the fixed amount.
      const key = requests.key('generic');
      await send(['COPY', key, `copy${i}`]);
      if (i % 20 === 0)
        payload = (raw('DUMP', key) as Buffer | null)?.toString('latin1') ?? payload;
    }
    t.strictSame(await memoryGrowthOf(server), [], `round ${round}`);
  }
});
