/** Replica migration: a spare replica moves to an orphaned primary. Valkey: `clusterHandleReplicaMigration`. */
import { broadcastPong } from './gossip.js';
import { type ClusterNode, nameWithShard } from './node.js';
import { NodeFlag } from './packet.js';
import { becomeReplica } from './roles.js';
import type { ClusterState } from './state.js';

/** After a failover, the new primary looks orphaned until its replicas have announced it. */
const DELAY_MS = 5000;

/** Moves this replica if it is the one that should. */
export function migrateReplica(state: ClusterState): void {
  const { nodes, nowMs, myself, settings } = state;
  if (!myself.isReplica || !settings.allowReplicaMigration) return;
  const primaries = nodes.list.filter(({ isPrimary }) => isPrimary);
  for (const primary of primaries) noteOrphaned(state, primary);
  if (myself.primary === null || !state.isOk) return;
  const orphan = primaries.find(
    ({ orphanedAtMs, slotCount }) =>
      slotCount > 0 && orphanedAtMs > 0 && nowMs - orphanedAtMs > DELAY_MS,
  );
  if (orphan === undefined || !isSpare(state, primaries)) return;
  state.host.log('notice', `Migrating to orphaned primary ${nameWithShard(orphan)}`);
  becomeReplica(state, orphan, true);
  broadcastPong(state);
}

function noteOrphaned({ nowMs }: ClusterState, primary: ClusterNode): void {
  let isOrphaned = !primary.isFailed && primary.has(NodeFlag.migrateTo);
  for (const { isFailed } of primary.replicas) isOrphaned &&= isFailed;
  if (!isOrphaned) primary.orphanedAtMs = 0;
  else if (primary.orphanedAtMs === 0) primary.orphanedAtMs = nowMs;
}

/** Whether this is the replica with the smallest ID of the primaries that have most of them. */
function isSpare(
  { nodes, myself, settings }: ClusterState,
  primaries: readonly ClusterNode[],
): boolean {
  const groups = primaries.map((primary) => nodes.healthyReplicas(primary));
  const most = Math.max(...groups.map(({ length }) => length));
  if (most < 2 || most <= settings.migrationBarrier) return false;
  const ids = groups
    .filter(({ length }) => length === most)
    .flatMap((group) => group.map(({ id }) => id));
  return ids.sort()[0] === myself.id;
}
