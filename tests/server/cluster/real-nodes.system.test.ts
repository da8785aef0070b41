/** Clusters of our nodes and those of each version of Valkey, while clients write. No write may be lost. */

import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import t, { type Test } from 'tap';
import { keySlot } from '../../../protocol/slots.js';
import {
  addReplica,
  type ClusterProgram,
  formCluster,
  type Kind,
  ownerOf,
  startClusterNode,
  untilAgreed,
} from '../../helpers/cluster-nodes.js';
import { startWriters, stopWriters, untilWritten } from '../../helpers/cluster-writer.js';
import {
  FIRST_REPLICA_VERSION,
  findRealVersions,
  findReference,
  type RealVersion,
  startReference,
} from '../../helpers/reference.js';
import { until } from '../../helpers/until.js';

/** A hash tag whose slot is in the first third. */
const TAG = '{bar}';
const SLOT = keySlot(Buffer.from(TAG));
const SETTINGS = { 'cluster-node-timeout': 1500, 'repl-diskless-sync-delay': 0 };

const startAll = (t: Test, kinds: readonly Kind[]) =>
  Promise.all(kinds.map((kind) => startClusterNode(t, kind, SETTINGS)));
const addressOf = ({ port }: ClusterProgram) => `127.0.0.1:${port}`;

/** Each election needs the vote of one of our nodes, or goes to one. */
async function failOver(t: Test, primaryKind: Kind, replicaKind: Kind, real: Kind): Promise<void> {
  const nodes = await startAll(t, [primaryKind, 'ours', real, replicaKind]);
  const [primary, , , replica] = nodes as [ClusterProgram, unknown, unknown, ClusterProgram];
  await formCluster(nodes.slice(0, 3));
  await addReplica(primary, replica);
  await untilAgreed(nodes);
  const writers = startWriters(t, [`${TAG}a`, `${TAG}b`], nodes, { waits: true });
  const takesOver = async (node: ClusterProgram, living: readonly ClusterProgram[]) => {
    await until(async () => (await ownerOf(SLOT, living)) === node, 'a replica has taken over');
    await untilWritten(writers);
  };

  for (const node of [replica, primary]) {
    await untilWritten(writers, 'safe');
    await untilAgreed(nodes);
    t.match(await node.ask('CLUSTER FAILOVER'), '+OK');
    await takesOver(node, nodes);
  }
  t.strictSame(await stopWriters(writers, nodes), [], 'after manual failovers');

  const later = startWriters(t, [`${TAG}c`, `${TAG}d`], nodes, { waits: true });
  await untilWritten(later, 'safe');
  await untilAgreed(nodes);
  primary.process.kill('SIGKILL');
  await until(async () => {
    return (await ownerOf(SLOT, nodes.slice(1))) === replica;
  }, 'the replica has taken over');
  await untilWritten(later);
  t.strictSame(await stopWriters(later, nodes.slice(1), 'safe'), [], 'after a crash');
}

/** The life of a cluster, in the hands of `valkey-cli --cluster`. */
async function administer(t: Test, real: RealVersion): Promise<void> {
  // The node's own client: that of Valkey 9.1 aborts when it moves slots of an older node.
  const cli = real.program.replace(/-server$/, '-cli');
  // An older node refuses what DUMP of Valkey 9 makes.
  const takesOurKeys = real.version >= 9;
  const run = async (...words: string[]) => {
    const env = { REDISCLI_CLUSTER_YES: '1' };
    return (await promisify(execFile)(cli, ['--cluster', ...words], { env })).stdout;
  };
  const nodes = await startAll(t, [real, 'ours', real, 'ours']);
  const [first, second, third, added] = nodes as [
    ...[ClusterProgram, ClusterProgram],
    ...[ClusterProgram, ClusterProgram],
  ];
  const reshard = async (from: ClusterProgram, to: ClusterProgram, slots: number) => {
    const ends = ['--cluster-from', from.id, '--cluster-to', to.id];
    await run('reshard', addressOf(from), ...ends, '--cluster-slots', `${slots}`);
    await untilAgreed(nodes);
  };
  await run('create', ...[first, second, third].map(addressOf));
  await untilAgreed([first, second, third]);
  await run('add-node', addressOf(added), addressOf(first));
  await untilAgreed(nodes);

  // The slots with the lowest numbers are moved first.
  const keys = Array.from({ length: 20_000 }, (_, i) => `k${i}`);
  const moving = keys.filter((key) => keySlot(Buffer.from(key)) < 10);
  const writers = startWriters(t, moving, nodes);
  await untilWritten(writers);
  await reshard(first, added, 10);
  t.equal(await added.ask('DBSIZE'), `:${moving.length}\r\n`);

  await added.ask(`CLUSTER SETSLOT 0 MIGRATING ${second.id}`);
  await second.ask(`CLUSTER SETSLOT 0 IMPORTING ${added.id}`);
  t.match(await run('fix', addressOf(first)), 'Fixing open slot 0');
  await untilAgreed(nodes);
  t.equal(await ownerOf(0, nodes), second);

  const heir = takesOurKeys ? third : second;
  const weights = nodes.map((node) => `${node.id}=${node === added ? 0 : 1}`);
  await reshard(added, heir, 5);
  // The client of 9.2 fails, also among Valkeys, if an emptied node turns into a replica before the last move.
  if (real.version >= 9.2) await added.ask('CONFIG SET cluster-allow-replica-migration no');
  if (takesOurKeys) await run('rebalance', addressOf(first), '--cluster-weight', ...weights);
  else await reshard(added, heir, 4);
  await untilAgreed(nodes);
  t.not(await ownerOf(9, nodes), added);
  await run('del-node', addressOf(second), added.id);
  t.strictSame(await stopWriters(writers, [first, second, third]), []);
  t.match(await run('check', addressOf(second)), `${moving.length} keys in 3 `);

  if (!takesOurKeys) return;
  const alone = await startReference(t);
  await alone.wire.send(['DEBUG', 'POPULATE', '30']);
  await run('import', addressOf(second), '--cluster-from', `127.0.0.1:${alone.port}`);
  t.match(await run('info', addressOf(first)), `${moving.length + 30} keys in 3 `);
}

if (findReference() === null) t.plan(0, 'SKIPPED: Valkey is not on this machine');
else {
  // Nodes spend most of the time waiting for each other.
  t.jobs = 3;
  for (const real of findRealVersions()) {
    const { name, version } = real;
    t.test(`our node replaces ${name}`, (t) => failOver(t, real, 'ours', real));
    if (version >= FIRST_REPLICA_VERSION)
      t.test(`${name} replaces our node`, (t) => failOver(t, 'ours', real, real));
    t.test(`valkey-cli --cluster, with ${name}`, (t) => administer(t, real));
  }
}
