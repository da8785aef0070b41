import t from 'tap';
import type { Client } from '../../../server/clients/state/client.js';
import { memoryOf } from '../../../server/clients/state/memory.js';
import { closing } from '../../helpers/closing.js';
import { refusalOf, startServer } from '../../helpers/server.js';
import { connect } from '../../helpers/wire.js';

type Tap = Parameters<typeof startServer>[0];

const DEBUG = { 'enable-debug-command': 'yes' };

/** Starts a server with two clients, where expired keys are deleted only when a command accesses them. */
async function startPair(t: Tap, config: Record<string, string> = {}) {
  const started = await startServer(t, { config: { ...DEBUG, ...config } });
  await started.call('DEBUG', 'SET-ACTIVE-EXPIRE', '0');
  const other = started.server.client();
  return { ...started, engine: started.server.engine, other };
}

async function infoField(call: (...args: string[]) => Promise<unknown>, name: string) {
  return new RegExp(`^${name}:(.*)\r$`, 'm').exec(String(await call('INFO', 'everything')))?.[1];
}

t.test('EXEC runs all queued commands, even after an error, and returns all replies', async (t) => {
  const { call } = await startPair(t);
  t.equal(await call('MULTI'), 'OK');
  t.equal(await call('SET', 'k', 'v'), 'QUEUED');
  t.equal(await call('LPUSH', 'k', 'x'), 'QUEUED');
  t.equal(await call('GET', 'k'), 'QUEUED');
  const [set, push, get] = (await call('EXEC')) as unknown[];
  t.equal(set, 'OK');
  t.matchStrict(push, { message: /^WRONGTYPE/ });
  t.equal(get, 'v');
  t.equal(await refusalOf(call('EXEC')), 'ERR EXEC without MULTI');
});

t.test('a pipeline that has skipped the gate is still checked after MULTI', async (t) => {
  const { call, port } = await startServer(t, { listen: true });
  await call('ACL', 'SETUSER', 'app', 'on', 'nopass', '~app:*', '+@all');
  const wire = closing(t, await connect(port));
  const codes = async (...requests) =>
    (await wire.pipeline(requests)).map((reply) => /^\S+/.exec(`${reply}`)[0]);
  const [set, multi, exec] = [['SET', 'app:k', 'v'], ['MULTI'], ['EXEC']];
  t.strictSame(await codes(set, multi, set, multi, exec), [
    '+OK',
    '+OK',
    '+QUEUED',
    '-ERR',
    '-EXECABORT',
  ]);
  t.strictSame(await codes(set, multi, ['GET'], exec), ['+OK', '+OK', '-ERR', '-EXECABORT']);
  await wire.send(['AUTH', 'app', 'any']);
  t.strictSame(await codes(multi, set, ['GET', 'other'], exec), [
    '+OK',
    '+QUEUED',
    '-NOPERM',
    '-EXECABORT',
  ]);
});

t.test('the queued requests of one client stay its own while others run theirs', async (t) => {
  const { call, other } = await startPair(t);
  const transaction = async (...requests) => {
    await other.call('MULTI');
    for (const request of requests) await other.call(...request);
    await other.call('EXEC');
  };
  await transaction(['SET', 'a', '1'], ['DEL', 'a']);
  const many = Array.from({ length: 40 }, (_, i) => `${i}`);
  await call('MULTI');
  await call('RPUSH', 'list', ...many);
  await call('LRANGE', 'list', 0, -1);
  for (let i = 0; i < 200; i++) await transaction(['SET', 'b', 'x'.repeat(i)], ['INCR', 'n']);
  t.strictSame(await call('EXEC'), [40, many]);
  t.equal(await call('GET', 'n'), '200');
});

t.test('EXEC runs nothing if a request could not be queued', async (t) => {
  const { call } = await startPair(t);
  await call('MULTI');
  await call('SET', 'k', 'v');
  t.equal(await refusalOf(call('SET', 'k')), "ERR wrong number of arguments for 'set' command");
  t.equal(await call('SET', 'k', 'v'), 'QUEUED');
  t.match(await call('CLIENT', 'LIST'), 'QUEUED');
  t.equal(
    await refusalOf(call('EXEC')),
    'EXECABORT Transaction discarded because of previous errors.',
  );
  t.equal(await call('EXISTS', 'k'), 0);
});

t.test('DISCARD and RESET end the transaction and unwatch all keys', async (t) => {
  for (const word of ['DISCARD', 'RESET']) {
    const { call, engine, other } = await startPair(t);
    await call('WATCH', 'k');
    await call('MULTI');
    await call('SET', 'k', 'v');
    await call(word);
    t.equal(engine.watchedKeys.keyCount, 0);
    await other.call('SET', 'k', 'other');
    await call('MULTI');
    await call('GET', 'k');
    t.strictSame(await call('EXEC'), ['other']);
  }
});

const CHANGES: readonly (readonly string[])[] = [
  ['SET', 'k', 'v'],
  ['DEL', 'k'],
  ['UNLINK', 'k'],
  ['EXPIRE', 'k', '100'],
  ['PEXPIREAT', 'k', '1'],
  ['RENAME', 'k', 'x'],
  ['RENAME', 'string', 'k'],
  ['COPY', 'string', 'k', 'REPLACE'],
  ['MOVE', 'k', '1'],
  ['FLUSHDB'],
  ['FLUSHALL', 'ASYNC'],
  ['SWAPDB', '0', '1'],
  ['RPUSH', 'k', 'x'],
  ['LPOP', 'k'],
  ['LSET', 'k', '0', 'x'],
  ['LMOVE', 'k', 'x', 'LEFT', 'LEFT'],
  ['LMOVE', 'list', 'k', 'LEFT', 'LEFT'],
  ['SORT', 'list', 'ALPHA', 'STORE', 'k'],
  ['ZUNIONSTORE', 'k', '1', 'zset'],
  ['SUNIONSTORE', 'k', 'set'],
  ['BITOP', 'NOT', 'k', 'string'],
  ['PFMERGE', 'k'],
];

t.test('EXEC runs nothing if any client has changed a watched key', async (t) => {
  const { call, other } = await startPair(t);
  for (const change of CHANGES) {
    await call('FLUSHALL');
    await call('SET', 'string', 'v');
    await call('RPUSH', 'list', 'a');
    await call('SADD', 'set', 'a');
    await call('ZADD', 'zset', '1', 'a');
    if (change[0] !== 'PFMERGE') await call('RPUSH', 'k', 'a', 'b');
    await call('WATCH', 'k', 'none');
    await other.call(...change);
    await call('MULTI');
    await call('PING');
    t.equal(await call('EXEC'), null, change.join(' '));
  }
});

t.test('EXEC runs if only other keys were changed, or nothing', async (t) => {
  const { call, other } = await startPair(t);
  const harmless = [
    ['GET', 'k'],
    ['SET', 'other', 'v'],
    ['DEL', 'none'],
    ['SETNX', 'k', 'x'],
    ['PERSIST', 'k'],
    ['COPY', 'k', 'x'],
    ['SWAPDB', '1', '2'],
    ['SWAPDB', '0', '0'],
  ];
  await call('SET', 'k', 'v');
  for (const request of harmless) {
    await call('WATCH', 'k', 'none');
    await other.call(...request);
    await call('MULTI');
    await call('PING');
    t.strictSame(await call('EXEC'), ['PONG'], request.join(' '));
  }
});

t.test(
  'a key that expires while it is watched has changed, even if it was not accessed',
  async (t) => {
    const { call, other, clock } = await startPair(t);
    for (const meets of [false, true]) {
      await call('SET', 'k', 'v', 'PX', '10');
      await call('WATCH', 'k');
      await clock.advance(11);
      if (meets) await other.call('GET', 'k');
      await call('MULTI');
      await call('PING');
      t.equal(await call('EXEC'), null);
    }
  },
);

t.test('deleting a key that had expired before WATCH is not a change', async (t) => {
  const { call, other, clock } = await startPair(t);
  const harmless = [['GET', 'k'], ['DEL', 'k'], ['FLUSHALL'], ['SWAPDB', '0', '1']];
  for (const request of harmless) {
    await call('SET', 'k', 'v', 'PX', '10');
    await clock.advance(11);
    await call('WATCH', 'k');
    await other.call(...request);
    await call('MULTI');
    await call('PING');
    t.strictSame(await call('EXEC'), ['PONG'], request.join(' '));
  }
  await call('SET', 'k', 'v', 'PX', '10');
  await clock.advance(11);
  await call('WATCH', 'k');
  await other.call('DEL', 'k');
  await other.call('SET', 'k', 'new');
  await call('MULTI');
  await call('PING');
  t.equal(await call('EXEC'), null, 'a new value is a change');
});

t.test('changes of keys are not reported while no key is watched', async (t) => {
  const { call, engine, other } = await startPair(t);
  t.equal(engine.context.effects.hasListeners, false);
  await call('WATCH', 'a', 'b', 'a');
  t.equal(engine.context.effects.hasListeners, true);
  t.equal(await infoField(call, 'total_watched_keys'), '2');
  t.equal(await infoField(call, 'watching_clients'), '1');
  t.match(await call('CLIENT', 'INFO'), / multi=0 watch=2 /);
  await other.call('SET', 'a', '1');
  t.equal(
    engine.context.effects.hasListeners,
    false,
    'EXEC is sure to fail, so the keys need not be watched any more',
  );
  t.match(await call('CLIENT', 'INFO'), / flags=d .* watch=0 /);
  await call('UNWATCH');
  t.match(await call('CLIENT', 'INFO'), / flags=N /);
  await other.call('WATCH', 'a');
  other.close();
  t.equal(engine.watchedKeys.clientCount, 0);
  t.equal(engine.context.effects.hasListeners, false);
});

t.test('WATCH watches a key in the selected database only', async (t) => {
  const { call, other } = await startPair(t);
  await call('WATCH', 'k');
  await other.call('SELECT', '1');
  await other.call('SET', 'k', 'v');
  await call('MULTI');
  await call('PING');
  t.strictSame(await call('EXEC'), ['PONG']);
});

t.test(
  'above maxmemory, EXEC is refused if it contains denyoom commands, and the transaction ends',
  async (t) => {
    const { call, other } = await startPair(t);
    await call('MULTI');
    await call('SET', 'k', 'v');
    await other.call('CONFIG', 'SET', 'maxmemory', '1');
    t.equal(
      await refusalOf(call('EXEC')),
      "EXECABORT Transaction discarded because of: OOM command not allowed when used memory > 'maxmemory'.",
    );
    await call('MULTI');
    await call('GET', 'k');
    t.strictSame(await call('EXEC'), [null]);
  },
);

t.test('CLIENT PAUSE WRITE delays EXEC only if the transaction writes', async (t) => {
  const { call, other } = await startPair(t);
  await other.call('MULTI');
  await other.call('SET', 'k', 'v');
  await call('CLIENT', 'PAUSE', '1000', 'WRITE');
  const held = other.call('EXEC');
  await call('MULTI');
  await call('GET', 'k');
  t.strictSame(await call('EXEC'), [null]);
  await call('CLIENT', 'UNPAUSE');
  t.strictSame(await held, ['OK']);
});

t.test(
  'each command of a transaction is counted, logged and sent to monitors separately',
  async (t) => {
    const { call, server } = await startPair(t, { 'commandlog-execution-slower-than': '0' });
    const shown: string[] = [];
    const { monitors } = server.engine;
    const spy = server.engine.clients.make(null);
    monitors.add(spy);
    t.teardown(() => monitors.remove(spy));
    monitors.feed = (fed) => shown.push(fed.text(0));
    await call('CONFIG', 'RESETSTAT');
    await call('SLOWLOG', 'RESET');
    await call('MULTI');
    await call('SET', 'k', 'v');
    await call('INCR', 'k');
    await call('EXEC');
    t.strictSame(shown, ['MULTI', 'SET', 'INCR', 'EXEC']);
    const stats = String(await call('INFO', 'commandstats'));
    t.match(stats, /cmdstat_exec:calls=1,.*failed_calls=0/);
    t.match(stats, /cmdstat_incr:calls=1,.*failed_calls=1/);
    t.match(stats, /cmdstat_set:calls=1,/);
    const logged = (await call('SLOWLOG', 'GET')) as unknown[][];
    t.strictSame(
      logged.map((entry) => (entry[3] as string[])[0]),
      ['INFO', 'EXEC', 'INCR', 'SET', 'MULTI', 'SLOWLOG'],
    );
  },
);

t.test('queued commands count towards the memory of their client', async (t) => {
  const { other, engine } = await startPair(t);
  await other.call('MULTI');
  await other.call('SET', 'k', 'v'.repeat(100_000));
  const [client] = [...engine.clients.values()] as [Client];
  t.ok(memoryOf(client) > 100_000);
  t.ok((client.transaction?.queue.memoryBytes ?? 0) > 100_000);
  await other.call('DISCARD');
  t.ok(memoryOf(client) < 10_000);
});

t.test('SELECT and HELLO within a transaction apply to the following commands', async (t) => {
  const { call } = await startPair(t);
  await call('MULTI');
  await call('SELECT', '3');
  await call('SET', 'k', 'v');
  await call('HELLO', '3');
  await call('HSET', 'h', 'f', 'v');
  await call('HGETALL', 'h');
  const replies = (await call('EXEC')) as unknown[];
  t.strictSame(replies[4], new Map([['f', 'v']]));
  t.equal(await call('GET', 'k'), 'v');
  t.match(await call('CLIENT', 'INFO'), / db=3 .* resp=3 /);
});
