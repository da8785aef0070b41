/** What the subcommands of CLUSTER do to several nodes, and to their keys. */
import t, { type Test } from 'tap';
import type { ClusterOptions, ValkeyServer } from 'valkey-ts';
import { clusterOf } from '../../../in-process/cluster/agreement.js';
import { startCluster } from '../../helpers/library.js';
import { slowTest } from '../../helpers/slow.js';

/** The slot of the key `a`, which the last primary has. The first one has `b`. */
const SLOT_OF_A = 15_495;

const idOf = (node: ValkeyServer) => clusterOf(node).state.myself.id;

/** A cluster of two shards. */
async function startTwo(t: Test, options: Omit<ClusterOptions, 'clock'> = {}) {
  const cluster = await startCluster(t, { shards: 2, ...options });
  const [first, second] = cluster.nodes;
  if (first === undefined || second === undefined) throw new Error('There are no nodes');
  return { cluster, clock: cluster.clock, first, second };
}

/** Leaves keys in the slot of `a` at a node that does not have it, as a move does that is given up. */
async function leaveKeys(node: ValkeyServer, owner: ValkeyServer, count: number): Promise<void> {
  await node.call('CLUSTER', 'SETSLOT', SLOT_OF_A, 'IMPORTING', idOf(owner));
  for (let i = 0; i < count; i++) {
    await node.call('ASKING');
    await node.call('SET', `{a}${i}`, 'stray');
  }
  await node.call('CLUSTER', 'SETSLOT', SLOT_OF_A, 'STABLE');
}

t.test('A replica that takes over deletes its keys in the slots of others', async (t) => {
  const { cluster, first, second } = await startTwo(t, { replicas: 1 });
  await first.call('SET', 'b', 'own');
  await leaveKeys(first, second, 1);
  const successor = await cluster.failover(first);
  t.strictSame(await successor.call('KEYS', '*'), ['b']);
  t.strictSame(await first.call('KEYS', '*'), ['b'], 'and so do its replicas');
});

t.test('A replica that takes over keeps the keys of a slot on its way to it', async (t) => {
  const { cluster, first, second } = await startTwo(t, { replicas: 1 });
  await leaveKeys(first, second, 1);
  await first.call('CLUSTER', 'SETSLOT', SLOT_OF_A, 'IMPORTING', idOf(second));
  t.strictSame(await (await cluster.failover(first)).call('KEYS', '*'), ['{a}0']);
});

t.test('A replica that leaves its shard treats its RDB file as FLUSHALL does', async (t) => {
  const { cluster } = await startTwo(t, { replicas: 1 });
  const requests = [['RESET'], ['REPLICATE', 'NO', 'ONE']];
  for (const [i, replica] of cluster.nodes.slice(2).entries()) {
    const flushes = t.capture(replica.engine.context.keyspace.observer, 'flushedAll');
    await replica.call('CLUSTER', ...(requests[i] ?? []));
    t.equal(flushes().length, 1);
  }
});

slowTest('Keys that are imported stay, even if their slot was still being emptied', async (t) => {
  const { clock, first, second } = await startTwo(t);
  await leaveKeys(first, second, 12_000);
  clusterOf(first).cleaner.clean([SLOT_OF_A]);
  await Promise.all([
    first.call('CLUSTER', 'SETSLOT', SLOT_OF_A, 'IMPORTING', idOf(second)),
    first.call('ASKING'),
    first.call('SET', 'a', 'imported'),
  ]);
  await clock.advance(1000);
  t.strictSame(await first.call('KEYS', '*'), ['a']);
});

t.test('A node that closes during a pause leaves no timer for its pending cleanup', async (t) => {
  const { clock, cluster, first, second } = await startTwo(t);
  await leaveKeys(first, second, 1);
  await first.call('CLIENT', 'PAUSE', 60_000, 'WRITE');
  clusterOf(first).cleaner.clean([SLOT_OF_A]);
  await cluster.close();
  const timers = t.capture(clock, 'after', clock.after);
  await clock.advance(100);
  t.equal(timers().length, 0);
});

slowTest('Keys that are being deleted are no reason to refuse CLUSTER RESET', async (t) => {
  const { clock, first, second } = await startTwo(t);
  await leaveKeys(first, second, 12_000);
  clusterOf(first).cleaner.clean([SLOT_OF_A]);
  t.equal(await first.call('CLUSTER', 'RESET'), 'OK');
  await clock.advance(1000);
});

slowTest('A spare replica moves to a new primary that has got its first slot', async (t) => {
  const { cluster, clock, first } = await startTwo(t, { replicas: 2 });
  const newcomer = cluster.nodes[5] as ValkeyServer;
  const { bus, tcp } = clusterOf(first).state.myself.ports;
  await first.call('CLUSTER', 'FORGET', idOf(newcomer));
  await newcomer.call('CLUSTER', 'RESET', 'HARD');
  await newcomer.call('CLUSTER', 'MEET', '127.0.0.1', tcp, bus);
  await clock.advance(10_000);
  t.equal(cluster.replicasOf(newcomer).length, 0);
  await cluster.moveSlots(['a'], newcomer);
  await clock.advance(10_000);
  t.equal(cluster.replicasOf(newcomer).length, 1);
});

slowTest(
  'A spare replica stays if only it cannot reach the last replica of another primary',
  async (t) => {
    const { cluster, clock, first, second } = await startTwo(t, { replicas: 2 });
    const [gone, last] = cluster.replicasOf(second);
    await gone?.close();
    for (const spare of cluster.replicasOf(first)) cluster.network.cut(spare, last as ValkeyServer);
    await clock.advance(40_000);
    t.equal(cluster.replicasOf(first).length, 2);
  },
);

t.test('CLUSTER FORGET removes a node that was forgotten and met again', async (t) => {
  const { clock, first, second } = await startTwo(t);
  const { bus, tcp } = clusterOf(second).state.myself.ports;
  await first.call('CLUSTER', 'FORGET', idOf(second));
  await first.call('CLUSTER', 'MEET', '127.0.0.1', tcp, bus);
  await clock.advance(1000);
  t.matchStrict(await first.call('CLUSTER', 'NODES'), idOf(second));
  await first.call('CLUSTER', 'FORGET', idOf(second));
  t.notMatch(await first.call('CLUSTER', 'NODES'), idOf(second));
});

t.test('CLUSTER MEET shortens an IPv6 address', async (t) => {
  const { first } = await startTwo(t);
  await first.call('CLUSTER', 'MEET', '0:0:0:0:0:0:0:1', 7);
  t.match(await first.call('CLUSTER', 'NODES'), ' ::1:7@10007 handshake');
});

t.test('CLUSTER FAILOVER TAKEOVER needs no votes, even if FORCE follows', async (t) => {
  const { cluster, first, second } = await startTwo(t, { replicas: 1 });
  const replica = cluster.replicasOf(first)[0] as ValkeyServer;
  cluster.network.cut(replica, second);
  await replica.call('CLUSTER', 'FAILOVER', 'TAKEOVER', 'FORCE');
  t.matchStrict(await replica.call('ROLE'), ['master']);
});

t.test('CLUSTER BUMPEPOCH tells the others at once', async (t) => {
  const { clock, first, second } = await startTwo(t);
  t.equal(await first.call('CLUSTER', 'BUMPEPOCH'), 'BUMPED 3');
  await clock.advance(1);
  t.match(await second.call('CLUSTER', 'INFO'), 'cluster_current_epoch:3');
});

slowTest('CLUSTER COUNT-FAILURE-REPORTS counts no old reports', async (t) => {
  const { cluster, clock, first } = await startTwo(t, { shards: 3 });
  const gone = cluster.nodes[2] as ValkeyServer;
  await gone.close();
  await clock.advance(70_000);
  t.equal(await first.call('CLUSTER', 'COUNT-FAILURE-REPORTS', idOf(gone)), 0);
});

t.test('cluster-replica-no-failover shows in CLUSTER NODES at once', async (t) => {
  const { first } = await startTwo(t);
  await first.call('CONFIG', 'SET', 'cluster-replica-no-failover', 'yes');
  t.match(await first.call('CLUSTER', 'NODES'), 'myself,master,nofailover');
});

t.test('CLUSTER HELP tells of moves of slots', async (t) => {
  const { first } = await startTwo(t);
  t.match(`${await first.call('CLUSTER', 'HELP')}`, /MIGRATESLOTS.*GETSLOTMIGRATIONS.*CANCELSLOT/);
});

t.test('A client cannot end an import, and one that is cancelled leaves no keys', async (t) => {
  const { clock, first, second } = await startTwo(t, { config: { 'enable-debug-command': 'yes' } });
  await second.call('SET', 'a', 'moves');
  await second.call('DEBUG', 'SLOTMIGRATION', 'PREVENT-PAUSE', 1);
  await second.call(
    'CLUSTER',
    'MIGRATESLOTS',
    'SLOTSRANGE',
    SLOT_OF_A,
    SLOT_OF_A,
    'NODE',
    idOf(first),
  );
  await clock.advance(1000);
  t.equal(await first.call('CLUSTER', 'COUNTKEYSINSLOT', SLOT_OF_A), 1);
  const name = first.engine.slotMigrations?.jobs[0]?.name ?? '';
  await t.rejects(first.call('CLUSTER', 'SYNCSLOTS', 'FINISH', 'STATE', 'success', 'NAME', name), {
    message: /only be used by slot migration clients/,
  });
  await second.call('CLUSTER', 'CANCELSLOTMIGRATIONS');
  await clock.advance(1000);
  t.equal(await first.call('DBSIZE'), 0);
});
