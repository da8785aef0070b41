/** Replicas in a test's process, in virtual time. */
import { chmodSync, readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { needsPosix } from '../../helpers/platform.js';
import { advanceUntil, folder } from '../../helpers/replicas.js';
import { type StartedServer, startServer } from '../../helpers/server.js';

const CONFIG = {
  'enable-debug-command': 'yes',
  'repl-diskless-sync-delay': 0,
  'repl-diskless-load': 'flush-before-load',
};

type Options = Parameters<typeof startServer>[1];

const startPrimary = (t: Test, options: Options = {}) =>
  startServer(t, { config: CONFIG, ...options });

function startReplica(t: Test, { clock, server }: StartedServer): Promise<StartedServer> {
  return startServer(t, { config: CONFIG, clock, replicaOf: server });
}

async function follow(replica: StartedServer, primary: StartedServer): Promise<void> {
  const { host, port } = primary.server.network.addressOf(primary.server);
  await replica.call('REPLICAOF', host, port);
  await primary.clock.advance(1000);
}

t.test('a replica has all data from the start, and then what is written', async (t) => {
  const primary = await startPrimary(t, { data: { a: '1', tags: new Set(['x']) } });
  await primary.call(
    'FUNCTION',
    'LOAD',
    "#!lua name=l\nserver.register_function('f', function() end)",
  );
  const replica = await startReplica(t, primary);
  t.strictSame(replica.server.dump(), { a: '1', tags: new Set(['x']) });
  t.match(JSON.stringify(await replica.call('FUNCTION', 'LIST')), /"l"/);
  await primary.call('SET', 'a', 2);
  await replica.server.inSync();
  t.equal(await replica.call('GET', 'a'), '2');
  t.match(await primary.call('INFO', 'stats'), /sync_full:0\r\nsync_partial_ok:1/);
  await t.rejects(replica.call('SET', 'a', 3), /^READONLY/);
});

t.test('a test decides when a read is stale', async (t) => {
  const primary = await startPrimary(t, { data: { a: 'old' } });
  const replica = await startReplica(t, primary);
  primary.server.network.delay(primary.server, replica.server, 200);
  await primary.call('SET', 'a', 'new');
  await primary.clock.advance(199);
  t.equal(await replica.call('GET', 'a'), 'old');
  await primary.clock.advance(1);
  t.equal(await replica.call('GET', 'a'), 'new');
});

t.test('after a failover, writes that the new primary never got are gone', async (t) => {
  const old = await startPrimary(t);
  const next = await startReplica(t, old);
  const { network } = old.server;
  network.cut(old.server, next.server);
  await old.call('SET', 'a', 'lost');
  await next.call('REPLICAOF', 'NO', 'ONE');
  await next.call('SET', 'b', 1);
  network.heal();
  await follow(old, next);
  await old.server.inSync();
  t.strictSame(old.server.dump(), { b: '1' });
});

t.test('reset restores who follows whom', async (t) => {
  const primary = await startPrimary(t, { data: { a: '1' } });
  const replica = await startReplica(t, primary);
  for (let i = 0; i < 3; i++) {
    primary.server.network.cut(primary.server, replica.server);
    await replica.call('REPLICAOF', 'NO', 'ONE');
    await replica.call('SET', 'b', i);
    await follow(primary, replica);
    primary.server.reset();
    replica.server.reset();
    t.strictSame(replica.server.dump(), { a: '1' });
    await primary.call('SET', 'c', i);
    await replica.server.inSync();
    t.strictSame(replica.server.dump(), { a: '1', c: `${i}` });
  }
});

t.test('faults and the command history of a replica are about its clients only', async (t) => {
  const primary = await startPrimary(t);
  const replica = await startReplica(t, primary);
  const { commands, faults } = replica.server;
  faults.fail({ command: 'set' }, 'ERR no luck');
  await primary.call('SET', 'a', 1);
  await replica.server.inSync();
  t.equal(await replica.call('GET', 'a'), '1');
  t.strictSame(commands.matching({ command: 'set' }), []);

  const frozen = faults.freeze();
  await primary.call('SET', 'a', 2);
  await primary.clock.advance(1000);
  t.equal(replica.server.dump().a, '1', 'a frozen server does not follow either');
  frozen.remove();
  await replica.server.inSync();
  t.equal(await replica.call('GET', 'a'), '2');
});

t.test("a replica's handshake is not in the history, and uses up no fault", async (t) => {
  const primary = await startPrimary(t);
  const { commands, faults } = primary.server;
  const fault = faults.fail({ command: 'ping', times: 1 }, 'ERR for the application');
  const replica = await startReplica(t, primary);
  await primary.call('CLIENT', 'KILL', 'TYPE', 'replica');
  await primary.clock.advance(2000);
  await replica.server.inSync();
  t.strictSame([commands.all, fault.hits], [[], 0]);
  await t.rejects(primary.server.client().call('PING'), /for the application/);
});

t.test('replicas work while a test runner fakes nextTick', async (t) => {
  const primary = await startPrimary(t);
  const { nextTick } = process;
  process.nextTick = () => {};
  try {
    const replica = await startReplica(t, primary);
    for (let i = 0; i < 3; i++) {
      await primary.call('SET', 'a', i);
      await replica.server.inSync();
      t.equal(await replica.call('GET', 'a'), `${i}`);
    }
  } finally {
    process.nextTick = nextTick;
  }
});

t.test('inSync needs a primary in the same network', async (t) => {
  const { server } = await startPrimary(t);
  await t.rejects(server.inSync(), /is not a replica/);
});

t.test('a replica obeys what its primary has rewritten', async (t) => {
  const primary = await startPrimary(t);
  const replica = await startReplica(t, primary);
  // This is propagated with `=` in place of `~`, which clients may not combine with LIMIT.
  await primary.call('XADD', 's', 'MINID', '~', 5, 'LIMIT', 10, '7-0', 'f', 'v');
  await replica.server.inSync();
  t.equal(await replica.call('XLEN', 's'), 1);
});

t.test('a former primary applies writes, however many replicas it wanted', async (t) => {
  const old = await startPrimary(t);
  const next = await startReplica(t, old);
  await old.call('CONFIG', 'SET', 'min-replicas-to-write', 5);
  await next.call('REPLICAOF', 'NO', 'ONE');
  const { host, port } = next.server.network.addressOf(next.server);
  await old.call('REPLICAOF', host, port);
  await next.call('SET', 'a', 1);
  await old.server.inSync();
  t.equal(await old.call('GET', 'a'), '1');
});

t.test('a writable replica expires the keys of its own clients, a primary all keys', async (t) => {
  const primary = await startPrimary(t);
  const replica = await startReplica(t, primary);
  const { clock } = primary;
  const tracked = async (count: number) =>
    t.match(await replica.call('INFO', 'stats'), `slave_expires_tracked_keys:${count}\r\n`);
  await replica.call('CONFIG', 'SET', 'replica-read-only', 'no');
  await primary.call('SET', 'theirs', 1, 'PX', 100);
  await replica.server.inSync();
  await replica.call('SET', 'own', 1, 'PX', 100);
  await tracked(1);
  primary.server.network.cut(primary.server, replica.server);
  await clock.advance(500);
  t.equal(await replica.call('DBSIZE'), 1, 'the primary tells when its key is gone');
  await tracked(0);

  await replica.call('SET', 'own', 1, 'PX', 100);
  await replica.call('DEBUG', 'SET-ACTIVE-EXPIRE', 0);
  await replica.call('REPLICAOF', 'NO', 'ONE');
  await clock.advance(500);
  await tracked(1);
  await replica.call('DEBUG', 'SET-ACTIVE-EXPIRE', 1);
  await clock.advance(500);
  await tracked(0);
  t.equal(await replica.call('DBSIZE'), 0);
});

t.test('scripts write nothing on a replica, and nothing without enough replicas', async (t) => {
  const primary = await startPrimary(t);
  const replica = await startReplica(t, primary);
  const write = "return server.call('SET', 'a', 1)";
  const flagged = (flags: string) => `#!lua${flags}\n${write}`;
  await t.rejects(replica.call('EVAL', write, 0), /^READONLY You can't write/);
  await t.rejects(replica.call('EVAL', flagged(''), 0), /^READONLY You can't write/);
  await t.rejects(replica.call('EVAL', flagged(' flags=no-writes'), 0), /from read-only scripts/);
  t.equal(await replica.call('EVAL', "return server.call('EXISTS', 'a')", 0), 0);

  await replica.call('CONFIG', 'SET', 'replica-serve-stale-data', 'no');
  primary.server.network.cut(primary.server, replica.server);
  await replica.call('CLIENT', 'KILL', 'TYPE', 'primary');
  await t.rejects(replica.call('EVAL', 'return 1', 0), /^MASTERDOWN Link with MASTER is down and/);
  await t.rejects(replica.call('EVAL', '#!lua flags=no-writes\nreturn 1', 0), /^MASTERDOWN Link/);

  await primary.call('CONFIG', 'SET', 'min-replicas-to-write', 2);
  await t.rejects(primary.call('EVAL', write, 0), /^NOREPLICAS/);
  await t.rejects(primary.call('EVAL', flagged(''), 0), /^NOREPLICAS/);
});

t.test('EXEC is refused for what its queue demands, as it stands now', async (t) => {
  const server = await startPrimary(t);
  await server.call('CONFIG', 'SET', 'replica-serve-stale-data', 'no');
  const queue = async (...requests: string[][]) => {
    const client = server.server.client();
    await client.call('MULTI');
    for (const [command = '', ...args] of requests) await client.call(command, ...args);
    return () => client.call('EXEC');
  };
  const reads = await queue(['GET', 'a']);
  const pings = await queue(['PING']);
  const runsOnOldData = await queue(['EVAL', '#!lua flags=no-writes,allow-stale\nreturn 1', '0']);
  const script = await queue(['EVAL', '#!lua\nreturn 1', '0']);
  const harmless = await queue(['ROLE']);
  await server.call('REPLICAOF', '127.0.0.1', 1);
  const old = /^EXECABORT Transaction discarded because of: MASTERDOWN Link with MASTER is down/;
  await t.rejects(reads(), old);
  await t.rejects(pings(), old);
  t.strictSame(await runsOnOldData(), [1]);
  await t.rejects(
    script(),
    /^EXECABORT Transaction discarded because of: READONLY You can't write/,
  );
  t.matchStrict(await harmless(), [['slave']]);
});

t.test('a replica without replicas keeps its place in the stream', async (t) => {
  const primary = await startPrimary(t);
  const replica = await startReplica(t, primary);
  await replica.call('CONFIG', 'SET', 'repl-backlog-ttl', 1);
  await primary.clock.advance(5000);
  await replica.call('CLIENT', 'KILL', 'TYPE', 'primary');
  await primary.clock.advance(1000);
  t.match(await primary.call('INFO', 'stats'), /sync_full:0\r\nsync_partial_ok:2/);
});

t.test('the stream goes on in the database that it had selected', async (t) => {
  const primary = await startPrimary(t);
  const replica = await startReplica(t, primary);
  const client = primary.server.client();
  await client.call('SELECT', 3);
  await client.call('SET', 'a', 1);
  await replica.server.inSync();
  await replica.call('CLIENT', 'KILL', 'TYPE', 'primary');
  await client.call('SET', 'b', 1);
  await replica.server.inSync();
  t.strictSame(replica.server.dump({ db: 3 }), { a: '1', b: '1' });

  const second = await startReplica(t, replica);
  const { network } = primary.server;
  const third = await startPrimary(t, { network, clock: primary.clock });
  await follow(third, replica);
  const config = { ...CONFIG, 'dual-channel-replication-enabled': 'yes' };
  await replica.call('CONFIG', 'SET', 'dual-channel-replication-enabled', 'yes');
  const fourth = await startPrimary(t, { network, clock: primary.clock, config });
  await follow(fourth, replica);
  await client.call('SET', 'c', 1);
  await replica.server.inSync();
  for (const one of [second, third, fourth]) {
    await one.server.inSync();
    t.strictSame(one.server.dump({ db: 3 }), { a: '1', b: '1', c: '1' });
  }
});

for (const appendonly of ['no', 'yes']) {
  t.test(
    `a full sync keeps the mode of dump.rdb: appendonly ${appendonly}`,
    needsPosix('modes'),
    async (t) => {
      const primary = await startPrimary(t, { data: { a: '1' } });
      const { clock, network } = primary.server;
      const config = { appendonly, dir: folder(t), save: '' };
      const replica = await startServer(t, { clock, config, network });
      const path = join(config.dir, 'dump.rdb');
      await replica.call('SAVE');
      chmodSync(path, 0o640);
      await follow(replica, primary);
      await advanceUntil(replica, /master_link_status:up/);
      t.equal(statSync(path).mode & 0o777, 0o640);
      t.strictSame(
        readdirSync(config.dir).filter((name) => name.includes('temp-')),
        [],
      );
    },
  );
}
