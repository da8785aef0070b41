/** Which replica a primary hands over to when it shuts down. */
import t from 'tap';
import { addReplica, formCluster, startClusterNode } from '../../helpers/cluster-nodes.js';
import { untilReply } from '../../helpers/until.js';

t.test('SHUTDOWN FAILOVER passes over a replica with cluster-replica-no-failover', async (t) => {
  const settings = [{}, { 'cluster-replica-no-failover': 'yes' }, {}];
  const [primary, unwilling, willing] = await Promise.all(
    settings.map((more) => startClusterNode(t, 'ours', { ...more, 'repl-diskless-sync-delay': 0 })),
  );
  await formCluster([primary]);
  await addReplica(primary, unwilling);
  await addReplica(primary, willing);
  await untilReply(() => primary.ask('CLUSTER NODES'), /nofailover/);
  await primary.ask('SET k v');
  await untilReply(() => primary.ask('WAIT 2 100'), /:2/);
  // Until it has synced, this replica announces `nofailover` too.
  await untilReply(() => primary.ask('CLUSTER NODES'), new RegExp(`${willing.id} \\S+ slave `));
  primary.ask('SHUTDOWN FAILOVER').catch(() => {});
  await untilReply(async () => primary.log(), /auto failover/);
  t.match(primary.log(), `Perform auto failover to replica ${willing.id}`);
});
