import t from 'tap';
import type { Database } from '../../datatypes/keyspace/database.js';
import { dumpPayload } from '../helpers/dump-payload.js';
import { startCluster } from '../helpers/library.js';
import { seeded } from '../helpers/seeded.js';
import { refusalOf, type StartedServer, startServer } from '../helpers/server.js';
import { slowTest } from '../helpers/slow.js';

type CallOnly = StartedServer['call'];

const START_MS = 1_700_000_000_000;

/** Collects the keyspace events and propagated requests from now on, as text. */
function listen({ server }: StartedServer): string[] {
  const reported: string[] = [];
  const { effects } = server.engine.context;
  const text = (part: string | Uint8Array) => Buffer.from(part).toString('latin1');
  effects.hasListeners = true;
  effects.propagates = true;
  effects.notify = (database, _class, event, key) => {
    reported.push(`${database.id} ${event} ${text(key)}`);
  };
  const { propagateAs, propagateBefore } = effects;
  effects.propagateAs = (request) => {
    propagateAs.call(effects, request);
    reported.push(`> ${request.map(text).join(' ')}`);
  };
  effects.propagateBefore = (database, request) => {
    propagateBefore.call(effects, database, request);
    reported.push(`${database.id} > ${request.map(text).join(' ')}`);
  };
  return reported;
}

t.test(
  'A key exists until the millisecond of its expire time is over, and then no command finds it',
  async (t) => {
    const { call, clock } = await startServer(t);
    await call('SET', 'k', 'v', 'PX', 100);
    await clock.advance(100);
    t.equal(await call('PTTL', 'k'), 0);
    t.equal(await call('EXISTS', 'k'), 1);
    await clock.advance(1);
    t.equal(await call('DBSIZE'), 1);
    t.strictSame(await call('KEYS', '*'), []);
    t.equal(await call('DBSIZE'), 1);
    t.equal(await call('EXISTS', 'k'), 0);
    t.equal(await call('DBSIZE'), 0);
  },
);

t.test('TTL rounds to the nearest second, PTTL is exact', async (t) => {
  const { call, clock } = await startServer(t);
  await call('SET', 'k', 'v', 'PX', 10_000);
  await clock.advance(499);
  t.equal(await call('TTL', 'k'), 10);
  t.equal(await call('PTTL', 'k'), 9_501);
  await clock.advance(2);
  t.equal(await call('TTL', 'k'), 9);
  t.equal(await call('PEXPIRETIME', 'k'), START_MS + 10_000);
  t.equal(await call('EXPIRETIME', 'k'), START_MS / 1000 + 10);
});

t.test(
  'The event of an expired key comes before the events of the command that finds it',
  async (t) => {
    const started = await startServer(t);
    const { call, clock } = started;
    await call('SET', 'a', '1', 'PX', 1);
    await call('SET', 'b', '2');
    await clock.advance(2);
    const reported = listen(started);
    await call('RENAME', 'b', 'a');
    t.strictSame(reported, ['0 > UNLINK a', '0 expired a', '0 rename_from b', '0 rename_to a']);
    t.equal(await call('GET', 'a'), '2');
  },
);

t.test('DEL of an expired key deletes it and counts nothing', async (t) => {
  const started = await startServer(t);
  await started.call('SET', 'a', '1', 'PX', 1);
  await started.clock.advance(2);
  const reported = listen(started);
  t.equal(await started.call('DEL', 'a'), 0);
  t.strictSame(reported, ['0 > UNLINK a', '0 expired a']);
  t.equal(started.server.engine.context.effects.dirty, 1);
});

t.test('Expired keys are propagated as DEL when lazyfree-lazy-expire is off', async (t) => {
  const started = await startServer(t, { config: { 'lazyfree-lazy-expire': 'no' } });
  await started.call('MSET', 'a', '1', 'b', '2');
  await started.call('PEXPIRE', 'a', 1);
  await started.clock.advance(2);
  const reported = listen(started);
  t.equal(await started.call('GET', 'a'), null);
  t.equal(await started.call('EXPIRE', 'b', 0), 1);
  t.strictSame(reported, ['0 > DEL a', '0 expired a', '0 > DEL b', '0 expired b']);
});

const MEMBERS = Array.from({ length: 1000 }, (_, i) => `member:${i}`);
/** Requests that remove a large value, by the setting that allows freeing it in the background. */
const REMOVALS: readonly (readonly [string, ...string[][]])[] = [
  ['lazyfree-lazy-user-del', ['DEL', 'large']],
  ['lazyfree-lazy-server-del', ['SET', 'large', 'v']],
  ['lazyfree-lazy-server-del', ['SET', 'k', 'v'], ['RENAME', 'k', 'large']],
  ['lazyfree-lazy-server-del', ['SUNIONSTORE', 'large', 'nothing']],
  ['lazyfree-lazy-expire', ['EXPIRE', 'large', '0']],
  [
    'lazyfree-lazy-eviction',
    ['CONFIG', 'SET', 'maxmemory-policy', 'allkeys-random', 'maxmemory', '1'],
    ['PING'],
  ],
];

for (const [setting, ...requests] of REMOVALS) {
  for (const lazy of ['yes', 'no']) {
    t.test(`${requests.at(-1)?.[0]} of a large value with ${setting} ${lazy}`, async (t) => {
      const { call, server } = await startServer(t, { config: { [setting]: lazy } });
      await call('SADD', 'large', ...MEMBERS);
      for (const request of requests) await call(...request);
      const { lazyFree } = server.engine.context.keyspace;
      t.equal(lazyFree.pendingObjects + lazyFree.freedObjects, lazy === 'yes' ? 1 : 0);
      t.not(await call('TYPE', 'large'), 'set');
    });
  }
}

t.test('UNLINK frees a large value in the background whatever the settings', async (t) => {
  const names = ['user-del', 'server-del', 'expire', 'eviction'];
  const config = Object.fromEntries(names.map((name) => [`lazyfree-lazy-${name}`, 'no']));
  const { call, server } = await startServer(t, { config });
  await call('SADD', 'large', ...MEMBERS);
  await call('UNLINK', 'large');
  t.equal(server.engine.context.keyspace.lazyFree.pendingObjects, 1);
  await call('SADD', 'large', ...MEMBERS);
  await call('DEL', 'large');
  t.equal(server.engine.context.keyspace.lazyFree.pendingObjects, 1, 'DEL frees at once again');
});

t.test('EXPIRE is propagated with an absolute time and its conditions', async (t) => {
  const started = await startServer(t);
  await started.call('SET', 'k', 'v');
  const reported = listen(started);
  await started.call('EXPIRE', 'k', 100, 'NX');
  await started.call('PEXPIREAT', 'k', START_MS + 5000);
  await started.call('EXPIREAT', 'k', START_MS / 1000 + 7);
  t.strictSame(reported, [
    `> PEXPIREAT k ${START_MS + 100_000} NX`,
    '0 expire k',
    '0 expire k',
    `> PEXPIREAT k ${START_MS + 7000}`,
    '0 expire k',
  ]);
});

t.test('Expire times above 2^53 stay exact through RENAME, COPY and APPEND', async (t) => {
  const { call, server } = await startServer(t);
  const far = '9007199254740993';
  const { entries, databases } = server.engine.context.keyspace;
  await call('SET', 'a', 'v');
  await call('PEXPIREAT', 'a', far);
  await call('RENAME', 'a', 'b');
  await call('COPY', 'b', 'c');
  await call('APPEND', 'c', 'x'.repeat(9000));
  const times: bigint[] = [];
  (databases[0] as Database).keys.forEach((ref) => {
    times.push(entries.exactExpireAtMs(ref));
  });
  t.strictSame(times, [BigInt(far), BigInt(far)]);
});

t.test('COPY and MOVE put an equal value into another database', async (t) => {
  const started = await startServer(t);
  const { call, server } = started;
  await call('SET', 'k', 'v'.repeat(5000), 'EX', 100);
  const reported = listen(started);
  t.equal(await call('COPY', 'k', 'k', 'DB', 3), 1);
  t.equal(await call('MOVE', 'k', 3), 0);
  t.equal(await call('MOVE', 'k', 5), 1);
  t.strictSame(reported, ['3 copy_to k', '0 move_from k', '5 move_to k']);
  t.strictSame(
    server.engine.context.keyspace.databases.map((database) => database.keys.size).slice(0, 6),
    [0, 0, 0, 1, 0, 1],
  );
  await call('SWAPDB', 0, 5);
  t.equal(await call('TTL', 'k'), 100);
  t.equal(await call('STRLEN', 'k'), 5000);
});

t.test('RANDOMKEY returns every key in time, and no expired one', async (t) => {
  const { call, clock } = await startServer(t);
  for (let i = 0; i < 20; i++) await call('SET', `k${i}`, 'v');
  for (let i = 0; i < 20; i++) await call('SET', `gone${i}`, 'v', 'PX', 1);
  await clock.advance(2);
  const met = new Set<unknown>();
  for (let i = 0; i < 600; i++) met.add(await call('RANDOMKEY'));
  t.strictSame([...met].sort(), Array.from({ length: 20 }, (_, i) => `k${i}`).sort());
});

t.test('SCAN deletes expired keys that match, and no others', async (t) => {
  const { call, clock } = await startServer(t);
  await call('SET', 'a', '1', 'PX', 1);
  await call('SET', 'b', '1', 'PX', 1);
  await clock.advance(2);
  t.strictSame(await call('SCAN', 0, 'TYPE', 'hash'), ['0', []]);
  t.equal(await call('DBSIZE'), 2);
  t.strictSame(await call('SCAN', 0, 'MATCH', 'a*'), ['0', []]);
  t.equal(await call('DBSIZE'), 1);
});

/** Runs SCAN until the cursor is 0, and `between` after each call. */
async function scanAll(call: CallOnly, count: number, between: () => Promise<void>) {
  const met: string[] = [];
  let cursor = '0';
  do {
    const [next, keys] = (await call('SCAN', cursor, 'COUNT', count)) as [string, string[]];
    met.push(...keys);
    cursor = next;
    await between();
  } while (cursor !== '0');
  return met;
}

slowTest(
  'SCAN returns a key that exists throughout exactly once, however the keyspace changes',
  async (t) => {
    const { call } = await startServer(t);
    const random = seeded(t);
    const lasting = Array.from({ length: 700 }, (_, i) => `lasting:${i}`);
    for (const key of lasting) await call('SET', key, 'v');
    let grown = 0;
    const met = await scanAll(call, 7, async () => {
      // The table more than doubles at first, and then shrinks again.
      for (let i = 0; i < 60; i++) {
        if (grown < 3000) await call('SET', `passing:${grown++}`, 'v');
        else await call('DEL', `passing:${random.int(3000)}`);
      }
    });
    const ofLasting = met.filter((key) => key.startsWith('lasting:'));
    t.equal(ofLasting.length, lasting.length);
    t.strictSame(new Set(ofLasting), new Set(lasting));
  },
);

t.test(
  'OBJECT IDLETIME is the seconds since the last use, and EXISTS, TYPE and TTL are no use',
  async (t) => {
    const { call, clock } = await startServer(t);
    await call('SET', 'k', 'v');
    await clock.advance(10_000);
    for (const look of ['EXISTS', 'TYPE', 'TTL', 'PEXPIRETIME']) await call(look, 'k');
    await call('OBJECT', 'ENCODING', 'k');
    t.equal(await call('OBJECT', 'IDLETIME', 'k'), 10);
    await call('TOUCH', 'k');
    t.equal(await call('OBJECT', 'IDLETIME', 'k'), 0);
  },
);

t.test('CLIENT NO-TOUCH keeps the idle time of keys, except for TOUCH', async (t) => {
  const { call, clock } = await startServer(t);
  await call('SET', 'k', 'v');
  await call('CLIENT', 'NO-TOUCH', 'ON');
  await clock.advance(10_000);
  await call('GET', 'k');
  await call('APPEND', 'k', 'w');
  await call('EVAL', "return redis.call('GET', 'k')", 0);
  t.equal(await call('OBJECT', 'IDLETIME', 'k'), 10);
  await call('TOUCH', 'k');
  t.equal(await call('OBJECT', 'IDLETIME', 'k'), 0);
  await clock.advance(10_000);
  await call('CLIENT', 'NO-TOUCH', 'OFF');
  await call('GET', 'k');
  t.equal(await call('OBJECT', 'IDLETIME', 'k'), 0);
});

t.test(
  'OBJECT ENCODING of digits is int if a client sets them, and embstr if a script does',
  async (t) => {
    const { call } = await startServer(t);
    for (const command of ['SET', 'APPEND']) {
      await call(command, `client:${command}`, '12');
      await call('EVAL', `redis.call('${command}', KEYS[1], '12')`, 1, `script:${command}`);
      t.equal(await call('OBJECT', 'ENCODING', `client:${command}`), 'int');
      t.equal(await call('OBJECT', 'ENCODING', `script:${command}`), 'embstr');
    }
  },
);

t.test(
  'RESTORE takes IDLETIME under an LRU policy and FREQ under an LFU policy, and ignores the other',
  async (t) => {
    const { call } = await startServer(t);
    const hello = dumpPayload(0, Buffer.from('\u0005hello'));
    await call('RESTORE', 'k', 0, hello, 'IDLETIME', 1000);
    t.equal(await call('OBJECT', 'IDLETIME', 'k'), 1000);
    await call('RESTORE', 'k', 0, hello, 'FREQ', 33, 'REPLACE');
    t.equal(await call('OBJECT', 'IDLETIME', 'k'), 0);
    await call('CONFIG', 'SET', 'maxmemory-policy', 'allkeys-lfu');
    await call('RESTORE', 'k', 0, hello, 'FREQ', 33, 'REPLACE');
    t.equal(await call('OBJECT', 'FREQ', 'k'), 33);
    t.match(await refusalOf(call('OBJECT', 'IDLETIME', 'k')), /^ERR An LFU maxmemory policy is/);
    t.equal(await call('GET', 'k'), 'hello');
  },
);

t.test('RESTORE sets an expire time and propagates it as an absolute time', async (t) => {
  const started = await startServer(t);
  const reported = listen(started);
  const hello = dumpPayload(0, Buffer.from('\u0005hello'));
  await started.call('RESTORE', 'k', 100, hello);
  const shown = Buffer.from(hello).toString('latin1');
  t.strictSame(reported, [`> RESTORE k ${START_MS + 100} ${shown} ABSTTL`, '0 restore k']);
  await started.clock.advance(101);
  t.equal(await started.call('GET', 'k'), null);
});

t.test('OBJECT FREQ increases with each use and decreases with each minute', async (t) => {
  const { call, clock } = await startServer(t, {
    config: { 'maxmemory-policy': 'allkeys-lfu', 'lfu-log-factor': '0' },
  });
  await call('SET', 'k', 'v');
  t.equal(await call('OBJECT', 'FREQ', 'k'), 5);
  await call('GET', 'k');
  await call('TOUCH', 'k');
  t.equal(await call('OBJECT', 'FREQ', 'k'), 7);
  await clock.advance(3 * 60_000);
  t.equal(await call('OBJECT', 'FREQ', 'k'), 4);
  await call('RENAME', 'k', 'j');
  t.equal(await call('OBJECT', 'FREQ', 'j'), 5);
});

t.test('FLUSHALL frees tables in the background, FLUSHALL SYNC at once', async (t) => {
  const { call, clock, server } = await startServer(t);
  const { keyspace, arena } = server.engine.context;
  const { lazyFree } = keyspace;
  const sizes: number[] = [];
  const addDict = lazyFree.addDict.bind(lazyFree);
  lazyFree.addDict = (dict) => {
    sizes.push(dict.size);
    addDict(dict);
  };
  await call('MSET', 'a', '1', 'b', '2');
  await call('COPY', 'a', 'a', 'DB', 1);
  await call('FLUSHALL', 'SYNC');
  t.strictSame(sizes, []);
  const keys = 20_000;
  // A single call with this many arguments can overflow the stack.
  for (let first = 0; first < keys; first += 1000) {
    await call('MSET', ...Array.from({ length: 1000 }, (_, i) => [`k:${first + i}`, '1']).flat());
  }
  await call('FLUSHALL');
  t.equal(sizes[0], keys);
  t.not(arena.liveBlocks, 0);
  await clock.advance(1);
  t.equal(arena.liveBlocks, 0);
});

t.test('In import mode reads hide expired keys, and writes delete them', async (t) => {
  const started = await startServer(t, { config: { 'import-mode': 'yes' } });
  const { call, clock } = started;
  await call('MSET', 'a', '1', 'b', '2', 'c', '3');
  for (const key of ['a', 'b', 'c']) await call('PEXPIRE', key, 1);
  await clock.advance(2);
  const reported = listen(started);
  t.equal(await call('GET', 'a'), null);
  t.strictSame(await call('SCAN', 0), ['0', []]);
  t.ok(await call('RANDOMKEY'));
  t.equal(await call('DBSIZE'), 3);
  t.equal(await call('DEL', 'a'), 1);
  t.equal(await call('EXPIRE', 'b', 100), 0);
  t.equal(await call('DBSIZE'), 1);
  t.strictSame(reported, ['0 del a', '0 > UNLINK b', '0 expired b']);
  await call('CLIENT', 'IMPORT-SOURCE', 'ON');
  t.equal(await call('GET', 'c'), '3');
  t.equal(await call('EXPIRE', 'c', -100_000_000_000), 1);
  t.equal(await call('PEXPIRETIME', 'c'), 0);
  t.matchStrict(reported.slice(3), ['> PEXPIREAT c 0', '0 expire c']);
});

slowTest('Keys, fields and members with equal hashes are found, scanned and deleted', async (t) => {
  const { call, server } = await startServer(t);
  server.engine.context.keyspace.hash.hash = () => 0xffff_ffff;
  const names = Array.from({ length: 2000 }, (_, i) => `name ${i}`);
  for (const name of names) {
    t.equal(await call('SET', name, name, 'EX', 1000), 'OK');
    await call('HSET', 'hash', name, name);
    await call('SADD', 'set', name);
    await call('ZADD', 'zset', 1, name);
  }
  for (const name of ['name 0', 'name 1999']) {
    t.equal(await call('GET', name), name);
    t.equal(await call('HGET', 'hash', name), name);
    t.equal(await call('SISMEMBER', 'set', name), 1);
    t.equal(await call('ZSCORE', 'zset', name), '1');
  }
  const seen = new Set<unknown>();
  let cursor: unknown = 0;
  do {
    const [next, found] = (await call('SCAN', String(cursor))) as [string, string[]];
    t.ok(found.length < 100, `${found.length} keys at once`);
    for (const name of found) seen.add(name);
    cursor = next;
  } while (cursor !== '0');
  t.equal(seen.size, 2003);
  t.equal(await call('DEL', ...names), 2000);
  t.equal(await call('COPY', 'set', 'copy'), 1);
  t.equal(await call('SCARD', 'copy'), 2000);
  t.equal(await call('SREM', 'set', ...names), 2000);
  t.equal(await call('HDEL', 'hash', ...names), 2000);
  t.equal(await call('ZREM', 'zset', ...names), 2000);
  t.strictSame(await call('KEYS', '*'), ['copy']);
});

for (const isCluster of [false, true]) {
  t.test(
    `commands find many keys of a large database: ${isCluster ? 'cluster' : 'standalone'}`,
    async (t) => {
      const random = seeded(t);
      const options = { config: { 'enable-debug-command': 'yes' } };
      const server = isCluster
        ? (await startCluster(t, { ...options, shards: 1 })).nodes[0]
        : (await startServer(t, options)).server;
      const call = (...args) => server.call(...args);
      await call('DEBUG', 'POPULATE', 101_000, '{a}filler');
      const model = new Map();
      const wrong = [];
      for (let step = 0; step < 300; step++) {
        const keys = Array.from({ length: 1 + random.int(40) }, () => `{a}${random.int(30)}`);
        const check = async (name, wanted, args = keys) => {
          const found = await call(name, ...args);
          if (JSON.stringify(found) !== JSON.stringify(wanted)) wrong.push([name, args, found]);
        };
        const values = keys.map((key) => model.get(key) ?? null);
        await check('MGET', values);
        await check(step % 2 ? 'EXISTS' : 'TOUCH', values.filter((value) => value !== null).length);
        if (step % 3 === 0) await check('DEL', keys.filter((key) => model.delete(key)).length);
        else {
          const pairs = keys.map((key) => [key, 'v'.repeat(random.int(60))]);
          for (const [key, value] of pairs) model.set(key, value);
          await check('MSET', 'OK', pairs.flat());
        }
      }
      t.strictSame(wrong.slice(0, 3), []);
    },
  );
}
