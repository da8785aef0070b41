/** Each exception of the sweep happens with Valkey too. */
import { once } from 'node:events';
import t from 'tap';
import {
  addReplica,
  formCluster,
  startClusterNode,
  untilAgreed,
  untilState,
} from '../../helpers/cluster-nodes.js';
import { temporaryFolder } from '../../helpers/program.js';
import { findReference } from '../../helpers/reference.js';
import { until, untilReply } from '../../helpers/until.js';
import { EXCEPTIONS } from './exceptions.js';
import { slotOf } from './workload.js';

const start = (t, more = {}) =>
  startClusterNode(t, 'real', {
    'cluster-ping-interval': 100,
    'repl-diskless-sync-delay': 0,
    ...more,
  });

/** The key `b` is in the first shard, and `c` in the second. */
async function startCluster(t, replicated: number, ofReplica = {}, ofPrimaries = {}) {
  const nodes = [];
  while (nodes.length < 3) nodes.push(await start(t, ofPrimaries));
  const replica = await start(t, ofReplica);
  await formCluster(nodes);
  await nodes[0].ask('SET b 1');
  await nodes[1].ask('SET c 1');
  await addReplica(nodes[replicated], replica);
  await untilAgreed([...nodes, replica]);
  return [...nodes, replica];
}

async function cutReplication(replica) {
  await replica.ask('CONFIG SET primaryauth wrong');
  await replica.ask('CLIENT KILL TYPE primary');
}

async function kill({ process }) {
  process.kill('SIGKILL');
  await once(process, 'exit');
}

async function hasAsPrimary(node, key: string): Promise<boolean> {
  await untilReply(() => node.ask(`EXISTS ${key}`), /^:/);
  return (await node.ask(`EXISTS ${key}`)) === ':1\r\n';
}

const DEMONSTRATIONS = {
  async 'a failover loses writes that the replica has not confirmed'(t) {
    const [primary, , , replica] = await startCluster(t, 0);
    await cutReplication(replica);
    t.equal(await primary.ask('SET {b}new 1'), '+OK\r\n');
    await kill(primary);
    t.equal(await hasAsPrimary(replica, '{b}new'), false);
  },

  async 'a failover loses the part of a migration that the replica has not received'(t) {
    t.test('on the target', async (t) => {
      const [source, target, other, replica] = await startCluster(t, 1);
      await cutReplication(replica);
      await source.ask(`CLUSTER MIGRATESLOTS SLOTSRANGE 0 ${slotOf('b')} NODE ${target.id}`);
      await untilState(source, 'success');
      await untilAgreed([source, target, other, replica]);
      await kill(target);
      t.equal(await hasAsPrimary(replica, 'b'), false);
    });
    t.test('on the source', async (t) => {
      const [source, target, , replica] = await startCluster(t, 0);
      await target.ask(`CLUSTER SETSLOT ${slotOf('b')} IMPORTING ${source.id}`);
      await source.ask(`CLUSTER SETSLOT ${slotOf('b')} MIGRATING ${target.id} TIMEOUT 30000`);
      await cutReplication(replica);
      await source.ask(`MIGRATE 127.0.0.1 ${target.port} b 0 30000`);
      await target.ask('ASKING');
      t.equal(await target.ask('DEL b'), ':1\r\n');
      await kill(source);
      t.equal(await hasAsPrimary(replica, 'b'), true);
    });
  },

  async 'a primary that recovers from outdated files rolls its replicas back'(t) {
    for (const appendonly of ['no', 'yes']) {
      const settings = { appendonly, dir: temporaryFolder(t) };
      const [primary, replica] = [await start(t, settings), await start(t)];
      await formCluster([primary]);
      await addReplica(primary, replica);
      for (const line of ['SET a 1', 'SAVE', 'CONFIG SET appendonly no', 'SET b 1'])
        await primary.ask(line);
      t.equal(await primary.ask('WAIT 1 0'), ':1\r\n');
      await kill(primary);
      await start(t, settings);
      await t.resolves(untilReply(() => replica.ask('DBSIZE'), /^:1\r/));
    }
  },

  async 'a forced failover promotes a replica without its data'(t) {
    const nodes = await startCluster(t, 0);
    const [, primary, , replica] = nodes;
    await primary.ask('CONFIG SET repl-diskless-sync-delay 600');
    await replica.ask(`CLUSTER REPLICATE ${primary.id}`);
    await untilAgreed(nodes);
    await replica.ask('CLUSTER FAILOVER FORCE');
    t.equal(await hasAsPrimary(replica, 'c'), false);
  },

  async 'a forced failover splits a shard whose primary is just taking over slots'(t) {
    const patient = { 'cluster-manual-failover-timeout': 60_000, 'cluster-node-timeout': 60_000 };
    const nodes = await startCluster(t, 1, patient, patient);
    const [source, target, other, replica] = nodes;
    await target.ask('DEBUG SLOTMIGRATION PREVENT-FAILOVER 1');
    await source.ask(
      `CLUSTER MIGRATESLOTS SLOTSRANGE ${slotOf('b')} ${slotOf('b')} NODE ${target.id}`,
    );
    await untilState(target, 'failover-granted');
    await target.ask('DEBUG DROP-CLUSTER-PACKET-FILTER -2');
    await replica.ask('CLUSTER FAILOVER FORCE');
    t.equal(await hasAsPrimary(replica, 'c'), true);
    // So that the target's claim has a lower epoch than the replica's, and not the same.
    await untilReply(() => other.ask('CLUSTER BUMPEPOCH'), /BUMPED/);
    await untilReply(() => replica.ask('CLUSTER BUMPEPOCH'), /BUMPED/);
    await target.ask('DEBUG SLOTMIGRATION PREVENT-FAILOVER 0');
    await untilState(target, 'success');
    await target.ask('DEBUG DROP-CLUSTER-PACKET-FILTER -1');
    await untilAgreed(nodes);
    t.equal(await hasAsPrimary(target, 'b'), true);
    t.equal(await hasAsPrimary(replica, 'c'), true);
  },

  async 'a cluster does not elect a replica that has had no link since startup'(t) {
    const settings = { dir: temporaryFolder(t) };
    const [primary, , , replica] = await startCluster(t, 0, settings);
    await replica.ask('SAVE');
    await Promise.all([primary, replica].map(kill));
    const restarted = await start(t, settings);
    let log = '';
    restarted.process.stdout.on('data', (text) => {
      log += text;
    });
    await until(() => log.includes('unable to failover: Disconnected from primary for longer'));
    t.equal(await restarted.ask('DBSIZE'), ':1\r\n');
  },
};

t.test('each exception has a demonstration', async (t) => {
  t.strictSame(Object.keys(DEMONSTRATIONS), Object.keys(EXCEPTIONS));
});

for (const [name, demonstrate] of Object.entries(DEMONSTRATIONS))
  t.test(
    `in Valkey, ${name}`,
    { skip: !findReference() && 'Valkey is not installed' },
    demonstrate,
  );
