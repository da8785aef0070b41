/** Ordinary workloads that each stress another part of the server. The worst of them matters more than their mean. */
import type { Random } from '../runtime/random.js';
import { connect } from '../tests/helpers/wire.js';
import {
  type ApplicationLoad,
  CONNECTIONS,
  encodePipeline,
  pipelines,
  type Step,
  sendAll,
  type Words,
} from './pipelines.js';

const STRINGS = 100_000;
/** The number of collections of each kind. */
const COLLECTIONS = 100;
const BITMAP_BITS = 8_000_000;

const RELEASE_LOCK = `
  if redis.call('GET', KEYS[1]) ~= ARGV[1] then return 0 end
  return redis.call('DEL', KEYS[1])`;

const COUNT_VIEW = `
  local cart = cjson.decode(redis.call('GET', KEYS[1]))
  cart.views = cart.views + 1
  return redis.call('SET', KEYS[1], cjson.encode(cart))`;

const filler = (bytes: number): string => 'v'.repeat(bytes);
export const many = <T>(length: number, make: (i: number) => T): T[] =>
  Array.from({ length }, (_, i) => make(i));
/** Unix time with microseconds, as job schedulers use it for scores. */
const timestamp = (random: Random): number => 1_800_000_000 + random.int(1e9) / 1e6;

export function workloadData(random: Random): Words[] {
  const cart = JSON.stringify({
    views: 0,
    lines: many(10, (id) => ({ id, price: id + 0.49, name: filler(20) })),
  });
  const collections = (i: number): Words[] => [
    ['HSET', `profile:${i}`, ...many(200, (n) => [`field${n}`, filler(80)]).flat()],
    ['SADD', `tags:${i}`, ...many(20, () => `tag${random.int(60)}`)],
    ['ZADD', `votes:${i}`, ...many(10, () => [random.int(100), `post${random.int(30)}`]).flat()],
    ['ZADD', `retries:${i}`, ...many(100, (n) => [timestamp(random), `job${n}`]).flat()],
    ['ZADD', 'schedule', ...many(200, (n) => [timestamp(random), `job${i}:${n}`]).flat()],
    ['RPUSH', `ids:${i}`, ...many(20, () => random.int(STRINGS))],
    ['PFADD', `visitors:${i % 3}`, ...many(400, () => random.int(STRINGS))],
    [
      'GEOADD',
      'shops',
      ...many(200, (n) => [2 + random.unit(), 48 + random.unit(), `shop${i}:${n}`]).flat(),
    ],
    ['XADD', 'events', '*', 'type', 'click', 'page', filler(60)],
    ['SET', `cart:${i}`, cart],
  ];
  return [
    ...many(STRINGS, (i) => ['SET', `item:${i}`, filler(100)]),
    ...many(COLLECTIONS, collections).flat(),
    ['SETBIT', 'active', BITMAP_BITS, 1],
    ['XGROUP', 'CREATE', 'tasks', 'workers', '$', 'MKSTREAM'],
    ['ACL', 'SETUSER', 'web', 'on', '>password', '~item:*', '+@all'],
  ];
}

export function workloads(random: Random): ApplicationLoad[] {
  const item = () => `item:${random.int(STRINGS)}`;
  const any = (prefix: string) => `${prefix}:${random.int(COLLECTIONS)}`;
  const single = (name: string, count: number, step: Step) => pipelines(name, step, count, 2);
  const pipelined = (name: string, count: number, step: Step) => pipelines(name, step, count, 16);
  const setAndGet =
    (bytes: number): Step =>
    () => {
      const key = `blob:${bytes}:${random.int(10)}`;
      return [
        ['SET', key, filler(bytes)],
        ['GET', key],
      ];
    };
  const dueJobs = (key: string, count: number): Words => [
    'ZRANGE',
    key,
    timestamp(random),
    '+inf',
    'BYSCORE',
    'LIMIT',
    0,
    count,
    'WITHSCORES',
  ];
  return [
    { name: 'a connection per request', run: reconnect },
    { name: 'BRPOP workers, per job', run: wakeWorkers },
    { name: 'PUBLISH to 100 clients', run: fanOut },
    single('INFO', 1000, () => [['INFO']]),
    single('values of 100 kB', 1500, setAndGet(100_000)),
    single('values of 2 MB', 60, setAndGet(2_000_000)),
    single('MGET of 100 keys', 3000, () => [['MGET', ...many(100, item)]]),
    single('HGETALL of 200 fields', 3000, () => [['HGETALL', any('profile')]]),
    single('XRANGE of 100 entries', 3000, () => [['XRANGE', 'events', '-', '+']]),
    single('SCAN with a pattern', 1000, () => [['SCAN', 0, 'MATCH', 'item:*42', 'COUNT', 1000]]),
    pipelined('WATCH and MULTI', 8000, () => {
      const key = item();
      return [['WATCH', key], ['GET', key], ['MULTI'], ['SET', key, filler(100)], ['EXEC']];
    }),
    // The first reply of a pipeline must not be an error.
    single('error replies', 3000, () => [
      ['PING'],
      ...many(8, () => [
        ['XGROUP', 'CREATE', 'tasks', 'workers', '$'],
        ['LLEN', item()],
      ]).flat(),
    ]),
    pipelined('float increments', 5000, () => [
      ['INCRBYFLOAT', any('balance'), 1.07],
      ['HINCRBYFLOAT', 'revenue', random.int(20), 24.95],
    ]),
    pipelined('small schedules', 2500, () => {
      const key = any('retries');
      return [['ZADD', key, timestamp(random), `job${random.int(100)}`], dueJobs(key, 5)];
    }),
    pipelined('a large schedule', 700, () => [dueJobs('schedule', 50)]),
    pipelined('small set operations', 2500, () => [
      ['SINTER', any('tags'), any('tags')],
      ['ZUNIONSTORE', 'top', 2, any('votes'), any('votes')],
    ]),
    pipelined('SORT with GET', 700, () => [['SORT', any('ids'), 'LIMIT', 0, 10, 'GET', 'item:*']]),
    pipelined('a consumer group', 3000, () => [
      ['XADD', 'tasks', 'MAXLEN', '~', 1000, '*', 'payload', filler(100)],
      ['XREADGROUP', 'GROUP', 'workers', 'one', 'COUNT', 1, 'STREAMS', 'tasks', '>'],
    ]),
    pipelined('GEOSEARCH', 200, () => {
      const area = ['FROMLONLAT', 2 + random.unit(), 48.5, 'BYRADIUS', 2, 'km'];
      return [['GEOSEARCH', 'shops', ...area, 'ASC', 'COUNT', 20, 'WITHCOORD', 'WITHDIST']];
    }),
    pipelined('PFCOUNT of three keys', 400, () => [
      ['PFADD', 'visitors:0', item()],
      ['PFCOUNT', 'visitors:0', 'visitors:1', 'visitors:2'],
    ]),
    pipelined('BITCOUNT of 1 MB', 150, () => [
      ['SETBIT', 'active', random.int(BITMAP_BITS), 1],
      ['BITCOUNT', 'active'],
    ]),
    pipelined('locks in Lua', 4000, () => {
      const key = any('lock');
      return [
        ['SET', key, 'owner', 'NX', 'PX', 5000],
        ['EVAL', RELEASE_LOCK, 1, key, 'owner'],
      ];
    }),
    pipelined('JSON in Lua', 300, () => [['EVAL', COUNT_VIEW, 1, any('cart')]]),
  ];
}

/** Each script, and the number of its pipelines. */
const SCRIPTS: Readonly<Record<string, readonly [string, number]>> = {
  '1,000 calls': ["for i = 1, 1000 do redis.call('GET', KEYS[1]) end return 1", 20],
  additions: ['local n = 0 for i = 1, 10000 do n = n + i end return n', 100],
  concatenation: [
    "local t = {} for i = 1, 1000 do t[i] = 'item:' .. i end return #table.concat(t, ',')",
    20,
  ],
  appends: ["local t = {} for i = 1, 1000 do t[#t + 1] = 'x' end return #table.concat(t)", 100],
  fields: [
    'local t, n = {a = 1, b = 2, c = 3}, 0 for i = 1, 1000 do n = n + t.a + t.b + t.c end return n',
    100,
  ],
  recursion: [
    'local function fib(n) if n < 2 then return n end return fib(n - 1) + fib(n - 2) end return fib(20)',
    20,
  ],
};

const longMember = (n: number): string => `${filler(100)}${n}`;

export function microData(): Words[] {
  return many(STRINGS, (i): Words[] => [
    ['HSET', `hash:${i}`, ...many(5, (n) => [`field:${n}`, filler(100)]).flat()],
    ['SADD', `set:${i}`, ...many(5, longMember)],
    ['ZADD', `ranking:${i}`, ...many(5, (n) => [n, longMember(n)]).flat()],
  ]).flat();
}

/** Scripts that compute, and collections of five long elements. They are not part of the mean of the workloads. */
export function microLoads(random: Random): ApplicationLoad[] {
  const ofFive = (command: string, prefix: string, ...args: Words): ApplicationLoad =>
    pipelines(
      `${command}, 5 long elements`,
      () => [[command, `${prefix}:${random.int(STRINGS)}`, ...args]],
      5000,
      16,
    );
  return [
    ...Object.entries(SCRIPTS).map(([name, [script, count]]) =>
      pipelines(`${name} in Lua`, () => [['EVAL', script, 1, 'key']], count, 16),
    ),
    ofFive('HGET', 'hash', 'field:3'),
    ofFive('HSET', 'hash', 'field:3', filler(100)),
    ofFive('SADD', 'set', longMember(3)),
    ofFive('ZADD', 'ranking', 7, longMember(3)),
  ];
}

function repeated(count: number, requests: readonly Words[]): Iterator<Buffer> {
  return new Array<Buffer>(count).fill(encodePipeline(requests)).values();
}

/** As PHP and serverless functions do. */
async function reconnect(port: number): Promise<number> {
  const perClient = 100;
  const requests = [
    ['AUTH', 'web', 'password'],
    ['GET', 'item:1'],
  ];
  await Promise.all(
    many(CONNECTIONS, async () => {
      for (let i = 0; i < perClient; i++) await sendAll(port, repeated(1, requests));
    }),
  );
  return CONNECTIONS * perClient;
}

/** As Sidekiq, Celery and RQ wait for jobs. */
async function wakeWorkers(port: number): Promise<number> {
  const jobs = 5000;
  const pops = repeated(jobs, [['BRPOP', 'critical', 'default', 30]]);
  const pushes = repeated(jobs, [['LPUSH', 'default', filler(300)]]);
  await Promise.all([...many(CONNECTIONS, () => sendAll(port, pops)), sendAll(port, pushes)]);
  return jobs;
}

async function fanOut(port: number): Promise<number> {
  const messages = 1500;
  const subscribers = await Promise.all(many(100, () => connect(port)));
  for (const wire of subscribers) {
    await wire.send(['SUBSCRIBE', 'chat']);
    // The messages are read, but not parsed.
    wire.socket.removeAllListeners('data').resume();
  }
  const unsent = repeated(messages, [['PUBLISH', 'chat', filler(200)]]);
  await Promise.all(many(CONNECTIONS, () => sendAll(port, unsent)));
  for (const wire of subscribers) wire.close();
  return messages;
}
