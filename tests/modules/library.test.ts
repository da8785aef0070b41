/** The option `modules` of the library, and the plain values of both built-in types. */
import assert from 'node:assert/strict';
import t from 'tap';
import { bloom, createServer, expiring, json, Serialized } from 'valkey-ts';
import { startCluster, startServer } from '../helpers/library.js';

const modules = ['json', 'bloom'];
const data = {
  user: json({ name: 'Ada', tags: ['é'] }),
  session: expiring(json(null), 1000),
  seen: bloom(['a', 1], { capacity: 10, errorRate: 0.001, expansion: 0 }),
};

t.test('modules are off by default', async (t) => {
  const { call, server } = await startServer(t, { data: { k: 'kept' } });
  await t.rejects(call('JSON.GET', 'k'), /unknown command/);
  t.throws(() => server.load({ k: 'new', ...data }), /key user: .*no type ReJSON-RL.*`modules`/);
  t.strictSame(server.dump(), { k: 'kept' });
});

t.test('their settings are given in config', async (t) => {
  const config = { 'json.max-path-limit': 2, 'bf.bloom-use-random-seed': false };
  const { call, server } = await startServer(t, { modules, config });
  await t.rejects(call('JSON.SET', 'k', '$', '[[[1]]]'), /^LIMIT/);
  await call('CONFIG', 'SET', 'json.max-path-limit', 9);
  await server.reset();
  t.strictSame(await call('CONFIG', 'GET', 'json.max-path-limit'), ['json.max-path-limit', '2']);
  const refused = (options: object, error: RegExp) =>
    t.rejects(createServer({ listen: false, ...options }), error);
  await refused({ modules: ['json'], config }, /no parameter is called "bf\..*`modules`/);
  await refused({ config: { loadmodule: 'json' } }, /`modules`/);
  await refused({ modules, config: { 'json.max-path-limit': -1 } }, /json.max-path-limit/);
  await refused({ modules: ['graph'] }, /modules must be an array of 'json', 'bloom'/);
  await refused({ modules: [{ name: 'mine' }] }, /Cannot load module mine: version/);
});

t.test('load and dump', async (t) => {
  const { call, server } = await startServer(t, { modules, data });
  t.equal(await call('JSON.GET', 'user', '$.tags[0]'), '["é"]');
  t.strictSame(await call('BF.MEXISTS', 'seen', 'a', '1', 'b'), [1, 1, 0]);
  t.equal(await call('BF.INFO', 'seen', 'CAPACITY'), 10);
  const { seen, ...documents } = server.dump();
  assert.deepEqual(documents, { session: data.session, user: data.user });
  t.type(seen, Serialized);

  const exact = '{"b":9007199254740993,"1":2.50}';
  await call('JSON.SET', 'exact', '$', exact);
  const dumped = server.dump();
  const other = await startServer(t, { modules, data: dumped });
  t.equal(await other.call('JSON.GET', 'exact'), exact, 'what JavaScript cannot hold is kept');
  t.strictSame(await other.call('DUMP', 'seen'), await call('DUMP', 'seen'));
  dumped.exact.value.b = 1;
  other.server.load(dumped);
  t.equal(await other.call('JSON.GET', 'exact', '.b'), '1', 'a changed value counts');

  t.throws(() => json(undefined), TypeError);
  t.throws(() => json({ n: 1n }), TypeError);
  t.throws(() => bloom([], { errorRate: 1 }), RangeError);
  const tooMany = bloom(['a', 'b', 'c'], { capacity: 1, expansion: 0 });
  t.throws(() => server.load({ tooMany }), /filter is full/);
});

t.test('reset, restore, restart and a replica have the values', async (t) => {
  const { call, server } = await startServer(t, { modules, data });
  const [initial, snapshot] = [server.dump(), server.snapshot()];
  await call('FLUSHALL');
  server.restore(snapshot);
  t.strictSame(server.dump(), initial);
  await call('JSON.DEL', 'user', '$.name');
  await server.reset();
  t.strictSame(server.dump({ match: 'user' }), { user: data.user });
  await server.restart();
  const replica = await startServer(t, { replicaOf: server });
  await call('BF.ADD', 'seen', 'b');
  await replica.server.inSync();
  t.strictSame(replica.server.dump(), server.dump());
  t.equal(await replica.call('BF.CARD', 'seen'), 3);
});

t.test('a cluster keeps the values through a slot move and a failover', async (t) => {
  const cluster = await startCluster(t, { modules, data, shards: 2, replicas: 1 });
  const initial = cluster.dump({ match: '*[rn]' });
  const target = cluster.nodes.find(
    (node) => node !== cluster.primaryOf('user') && cluster.replicasOf(node).length > 0,
  );
  await cluster.moveSlots(['user', 'seen'], target);
  await cluster.failover(target);
  const { seen, user } = cluster.dump();
  t.strictSame([seen, user], [initial.seen, initial.user]);
  await t.rejects(cluster.call('JSON.MGET', 'user', 'seen', '$'), /CROSSSLOT/);
  await t.rejects(cluster.nodes[0].call('BF.ADD'), /wrong number of arguments/);
});
