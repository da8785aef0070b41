import assert from 'node:assert/strict';
import { afterEach, beforeEach, test } from 'node:test';
import { Cluster } from 'valkey-ts/ioredis';
import { useCluster } from 'valkey-ts/node-test';

const { cluster } = useCluster({ shards: 3, replicas: 1, clock: 'manual' });
let redis;

beforeEach(() => {
  redis = new Cluster([cluster.url]);
});
afterEach(() => redis.disconnect());

test('an order is still there after its node has failed', async () => {
  await redis.set('order:42', 'open');
  const primary = cluster.primaryOf('order:42');
  const [replica] = cluster.replicasOf(primary);
  await replica.inSync(); // without this, the last writes are lost, as in production
  await primary.close();
  await cluster.clock.advance(25_000); // the other nodes detect the failure, and elect the replica
  assert.equal(await redis.get('order:42'), 'open');
});

test('no visit is lost while its slot moves', async () => {
  const visits = Array.from({ length: 1000 }, () => redis.incr('visits'));
  await cluster.moveSlots(['visits'], cluster.nodes[0]);
  await Promise.all(visits);
  assert.equal(cluster.primaryOf('visits'), cluster.nodes[0]);
  assert.equal(await redis.get('visits'), '1000');
});

test('clients need few requests to learn that all nodes have changed', async () => {
  await redis.get('user:0');
  const histories = cluster.nodes.map((node) => node.commands);
  for (const primary of cluster.nodes.slice(0, 3)) await cluster.failover(primary);
  // Each of these is sent to a former primary, which replies MOVED.
  await Promise.all(Array.from({ length: 1000 }, (_, i) => redis.get(`user:${i}`)));
  const questions = histories.flatMap((history) => history.matching({ command: 'cluster' }));
  assert.ok(questions.length < 10, `${questions.length} times the client asked for the nodes`);
});
