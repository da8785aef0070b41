/** DEBUG RESTART and DEBUG CRASH-AND-RECOVER. */

import { once } from 'node:events';
import { isBuiltin } from 'node:module';
import { connect, createServer as createListener } from 'node:net';
import t from 'tap';
import { createCluster, createSentinel, createServer } from '../../in-process/index.js';
import { temporaryFolder } from '../helpers/program.js';
import { slowTest } from '../helpers/slow.js';
import { until } from '../helpers/until.js';
import { ask } from '../helpers/wire.js';

async function start(t, options = {}, create = createServer) {
  // Outside a known test runner, a server with `dir` needs the parameter.
  const config = options.config?.dir
    ? { 'enable-debug-command': 'local', ...options.config }
    : options.config;
  const server = await create({ clock: 'manual', ...options, config });
  t.teardown(() => server.close({ save: false }));
  return server;
}

const interrupt = (t, server, ...args) => t.rejects(server.call('DEBUG', ...args), /closed/);
const isBack = (server) => until(() => server.lifetime.pendingRestarts === 0);

t.test('connections are refused for that long, and the data stays', async (t) => {
  const server = await start(t, { data: { a: '1' } });
  const client = connect(server.port, '127.0.0.1');
  client.write('INCR a\r\nDEBUG RESTART 500\r\nINCR a\r\n');
  await once(client.resume(), 'close');
  await server.clock.advance(499);
  await t.rejects(ask(server.port, 'PING'), { code: 'ECONNREFUSED' });
  await server.clock.advance(1);
  t.equal(await server.call('GET', 'a'), '2');
  await interrupt(t, server, 'crash-and-recover');
  await isBack(server);
  t.matchStrict(`${await ask(server.port, 'DBSIZE')}`, /0/);
});

for (const [config, expected] of [
  [{}, 'saved'],
  [{ save: '3600 1' }, 'restarted'],
  [{ appendonly: 'yes' }, 'last'],
]) {
  t.test(`a crash keeps what the files have: ${JSON.stringify(config)}`, async (t) => {
    const server = await start(t, {
      clock: 'system',
      config: { save: '', dir: temporaryFolder(t), ...config },
    });
    for (const line of ['SET a saved', 'SAVE', 'SET a restarted'])
      await server.call(...line.split(' '));
    await interrupt(t, server, 'RESTART');
    await isBack(server);
    t.equal(await server.call('GETSET', 'a', 'last'), 'restarted');
    await interrupt(t, server, 'CRASH-AND-RECOVER', 5);
    await isBack(server);
    t.equal(await server.call('GET', 'a'), expected);
  });
}

t.test('close() and restart() end an outage, and save nothing that a crash has lost', async (t) => {
  for (const [name, data] of Object.entries({ RESTART: { a: '1' }, 'CRASH-AND-RECOVER': {} })) {
    const config = { dir: temporaryFolder(t), save: '3600 1' };
    const first = await start(t, { config });
    await first.call('INCR', 'a');
    await interrupt(t, first, name, 9000);
    await first.close();
    await first.clock.advance(9000);
    t.ok(first.isDown);
    t.strictSame((await start(t, { config })).dump(), data);
    const second = await start(t, { data: { a: '1' } });
    await interrupt(t, second, name, 9000);
    await second.restart();
    t.strictSame(second.dump(), data);
  }
});

const skip = process.platform !== 'linux' && 'only Linux lets a listener take a reserved port';
t.test('a server that cannot return says so, and keeps its data', { skip }, async (t) => {
  const warnings = [];
  const server = await start(t, { data: { a: '1' }, onWarning: (text) => warnings.push(text) });
  await interrupt(t, server, 'RESTART', 10);
  // As where the port cannot be reserved.
  server.lifetime.owner.ports.unreserve();
  const other = createListener().listen(server.port, '127.0.0.1');
  await once(other, 'listening');
  await server.clock.advance(10);
  await until(() => warnings.length > 0);
  t.matchStrict(warnings, [/^The restart has failed: .*EADDRINUSE/]);
  other.close();
  await server.restart();
  t.strictSame(server.dump(), { a: '1' });
});

t.test('a rejected restart leaves the server running', async (t) => {
  const server = await start(t, {
    users: { app: 'on nopass ~* &* +@all -shutdown' },
    config: { 'enable-module-command': 'yes' },
  });
  await t.rejects(server.call('DEBUG', 'RESTART', 'x'), /not an integer/);
  await t.rejects(
    server.client({ user: 'app' }).call('DEBUG', 'RESTART'),
    /DEBUG command not allowed/,
  );
  await t.rejects(server.client().call('DEBUG', 'SLEEP', 0), /DEBUG command not allowed/);
  for (const line of ['MULTI', 'DEBUG RESTART']) await server.call(...line.split(' '));
  t.matchStrict(await server.call('EXEC'), [{ message: /not allowed in a transaction/ }]);
  for (const line of ['MODULE LOAD bloom', 'BF.ADD b 1']) await server.call(...line.split(' '));
  await t.rejects(server.call('DEBUG', 'RESTART'), /^ERR Cannot restart the server/);
  t.equal(await server.call('DBSIZE'), 1);
  const locked = await start(t, { config: { 'enable-debug-command': 'no' } });
  await t.rejects(locked.client().call('DEBUG', 'RESTART'), /DEBUG command not allowed/);
});

slowTest('each node recovers only its own file', async (t) => {
  const { nodes } = await start(
    t,
    { shards: 2, config: { save: '', dir: temporaryFolder(t) } },
    createCluster,
  );
  await nodes[1].call('SET', 'a', 1);
  await nodes[1].call('SAVE');
  for (const [i, node] of nodes.entries()) {
    await interrupt(t, node, 'CRASH-AND-RECOVER');
    await isBack(node);
    t.matchStrict(
      await node.call('INFO', 'persistence'),
      new RegExp(`rdb_last_load_keys_loaded:${i}`),
    );
    t.equal(await node.call('DBSIZE'), i);
  }
});

for (const appendonly of ['no', 'yes']) {
  for (const victim of [0, 1]) {
    slowTest(
      `replication recovers from a crash: server ${victim}, appendonly ${appendonly}`,
      async (t) => {
        const config = () => ({
          appendonly,
          dir: temporaryFolder(t),
          save: '',
          'repl-diskless-sync-delay': 0,
        });
        const primary = await start(t, { config: config() });
        const { clock } = primary;
        const servers = [
          primary,
          await start(t, { clock, config: config(), replicaOf: primary, onWarning() {} }),
        ];
        const write = async (...lines) => {
          for (const line of lines) await primary.call(...line.split(' '));
          await until(async () => {
            await clock.advance(100);
            return servers[1].inSync({ timeoutMs: 1 }).then(
              () => true,
              () => false,
            );
          });
        };
        // The file has a TTL that ends during the outage, but the primary removes it in time.
        await write('INCR n', 'SET a 1 EX 100');
        await servers[victim].call('SAVE');
        await write('INCR n');
        await interrupt(t, servers[victim], 'CRASH-AND-RECOVER', 200_000);
        if (victim === 1) await primary.call('PERSIST', 'a');
        await clock.advance(200_000);
        await isBack(servers[victim]);
        await write('INCRBY n 10', `SET long ${'x'.repeat(200)}`, 'DEL long');
        const expected =
          victim === 1 ? { a: '1', n: '12' } : { n: appendonly === 'yes' ? '12' : '11' };
        for (const server of servers) t.strictSame(server.dump(), expected);
      },
    );
  }
}

const TOPOLOGIES = {
  async cluster(t) {
    const cluster = await start(
      t,
      { shards: 3, replicas: 1, config: { 'cluster-node-timeout': 1000 } },
      createCluster,
    );
    return [cluster, cluster.nodes[0]];
  },
  async Sentinel(t) {
    const primary = await start(t);
    await start(t, { clock: primary.clock, replicaOf: primary });
    const sentinel = await createSentinel({ downAfterMs: 1000, primaries: { main: primary } });
    t.teardown(() => sentinel.close());
    return [sentinel, primary];
  },
};

for (const [name, startAll] of Object.entries(TOPOLOGIES)) {
  slowTest(`a ${name} fails over during an outage, and its reset ends one`, async (t) => {
    const [topology, primary] = await startAll(t);
    await primary.call('SET', 'b', 1);
    await primary.clock.advance(1000);
    await interrupt(t, primary, 'CRASH-AND-RECOVER', 10_000);
    await primary.clock.advance(10_000);
    await until(async () => {
      await primary.clock.advance(1000);
      return (await primary.call('ROLE'))[3] === 'connected';
    });
    t.strictSame(primary.dump(), { b: '1' });
    await interrupt(t, primary, 'RESTART', 5000);
    await topology.reset();
    const { engine } = primary;
    await primary.clock.advance(5000);
    t.ok(primary.engine === engine);
    t.strictSame([(await primary.call('ROLE'))[0], primary.dump()], ['master', {}]);
  });
}

t.test(
  'no other program gets the port meanwhile',
  { skip: !isBuiltin('node:ffi') && 'it needs node:ffi' },
  async (t) => {
    const server = await start(t);
    const take = (host) => once(createListener().unref().listen(server.port, host), 'listening');
    await interrupt(t, server, 'RESTART', 500);
    await server.clock.advance(100);
    for (const host of ['127.0.0.1', '0.0.0.0'])
      await t.rejects(take(host), { code: 'EADDRINUSE' });
    await t.rejects(ask(server.port, 'PING'), { code: 'ECONNREFUSED' });
    await server.clock.advance(400);
    await isBack(server);
    t.equal(`${await ask(server.port, 'PING')}`, '+PONG\r\n');
    await interrupt(t, server, 'RESTART', 500);
    await server.close();
    await t.resolves(take('127.0.0.1'), 'a server that is closed frees it');
  },
);
