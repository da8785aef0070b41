/**
 * Who is a primary, and who replicates from whom.
 *
 * A replica follows a primary, never a replica. News can be late: packets overtake each other between the two links of
 * a pair. So what is older than the epoch of the slots in question changes nothing.
 */
import { type ClusterNode, isInSameShard, nameOf, placeOf } from './node.js';
import { NodeFlag, type Sender } from './packet.js';
import type { ClusterState } from './state.js';

/** Takes note that another node is a primary. */
export function seeAsPrimary(state: ClusterState, node: ClusterNode): void {
  if (node.isPrimary) return;
  logPromotion(state, node);
  // It had a primary with replicas, so it should have some too.
  if (node.primary !== null) node.mark(NodeFlag.wantsReplicas, true);
  state.nodes.setPrimary(node, null);
  node.mark(NodeFlag.replica, false);
  node.mark(NodeFlag.primary, true);
  state.changed();
}

function logPromotion({ host }: ClusterState, node: ClusterNode): void {
  host.log('notice', `Reconfiguring node ${nameOf(node)} as primary for shard ${node.shardId}`);
}

/** Makes this node a replica of another one. It must have given away its slots. */
export function becomeReplica(
  state: ClusterState,
  primary: ClusterNode,
  closesSlots: boolean,
): void {
  const { host, nodes, self, slots } = state;
  const needsFullSync = !isInSameShard(self, primary);
  stopFailovers(state);
  self.mark(NodeFlag.primary | NodeFlag.wantsReplicas, false);
  self.mark(NodeFlag.replica, true);
  self.mark(NodeFlag.seesPrimaryFailed, primary.isFailed);
  nodes.setPrimary(self, primary);
  self.shardId = primary.shardId;
  if (closesSlots) slots.closeAll();
  state.host.log('notice', `I am a replica of node ${nameOf(primary)} now`);
  state.changed('synced');
  host.follow(primary, needsFullSync);
}

/** Makes this replica a primary. What slots it has is up to the caller. */
export function becomePrimary(state: ClusterState): void {
  const { host, nodes, self } = state;
  logPromotion(state, self);
  stopFailovers(state);
  nodes.setPrimary(self, null);
  self.mark(NodeFlag.replica | NodeFlag.seesPrimaryFailed, false);
  self.mark(NodeFlag.primary, true);
  state.changed('synced');
  host.promote();
}

/** Ends the election and the manual failover, as the roles have changed. */
export function stopFailovers(state: ClusterState): void {
  state.election = null;
  endManualFailover(state);
}

/** Lets writes go on. An election that the failover has called can no longer be won: see `continueElection`. */
export function endManualFailover(state: ClusterState): void {
  if (state.manualFailover?.replica) state.host.resumeWrites();
  state.manualFailover = null;
}

/**
 * Learns the role that a node says it has.
 *
 * @param askedAtMs - When the ping was sent that this answers; 0: it answers none, so it may be old.
 * @returns Whether the packet is worth reading on.
 */
export function learnRole(
  state: ClusterState,
  node: ClusterNode,
  sender: Sender,
  askedAtMs: number,
): boolean {
  if (sender.primaryId === '') {
    // Even if that is old news: which slots it gets is decided by epochs.
    node.contact.saidPrimaryAtMs = state.nowMs;
    seeAsPrimary(state, node);
    return true;
  }
  const primary = state.nodes.get(sender.primaryId) ?? null;
  // An answer is newer than all that had come before the question.
  const isNew = askedAtMs > node.contact.saidPrimaryAtMs;
  if (node.isPrimary && !isNew && isOlder(sender, node, primary)) {
    const known = Math.max(node.epoch, primary?.epoch ?? 0);
    const epochs = `gossip config epoch: ${sender.configEpoch}, current config epoch: ${known}`;
    state.host.log('notice', `Ignore stale message from ${placeOf(node)}; ${epochs}`);
    return false;
  }
  if (primary !== null) inferPrimary(state, primary, sender);
  if (node.isPrimary) demote(state, node, primary);
  if (primary === null || primary === node || node.primary === primary) return true;
  state.host.log('notice', `Node ${nameOf(node)} is now a replica of node ${placeOf(primary)}`);
  state.nodes.setPrimary(node, primary);
  // While the shards are the old ones: they show whether this node has the same history as the new primary.
  avoidChain(state);
  node.shardId = primary.shardId;
  state.changed();
  return true;
}

/**
 * Whether a primary seems to have been a replica before, not after, it became a primary.
 *
 * Within a shard each primary has a newer epoch than the one before. A primary that moves to another shard may have had
 * any epoch, but no slots any more.
 */
function isOlder({ configEpoch }: Sender, node: ClusterNode, primary: ClusterNode | null): boolean {
  if (primary !== null && isInSameShard(node, primary)) {
    return Math.max(node.epoch, primary.epoch) > configEpoch;
  }
  return node.slotCount > 0 && node.epoch > configEpoch;
}

/** A replica may tell of a failover before its new primary does. What this node is itself, it knows best. */
function inferPrimary(state: ClusterState, primary: ClusterNode, { configEpoch }: Sender): void {
  if (primary.isPrimary || primary.isMyself || configEpoch <= primary.epoch) return;
  seeAsPrimary(state, primary);
  primary.configEpoch = configEpoch;
}

/** A primary has become a replica. Within a shard, its slots are those of the new primary. */
function demote(state: ClusterState, node: ClusterNode, primary: ClusterNode | null): void {
  const heir = primary?.isPrimary && isInSameShard(node, primary) ? primary : null;
  if (heir === null) leaveShard(state, node, primary);
  else inherit(state, node, heir);
  node.mark(NodeFlag.primary | NodeFlag.wantsReplicas, false);
  node.mark(NodeFlag.replica, true);
  state.changed('synced');
}

/** A former primary leaves its slots to nobody. */
function leaveShard(
  { host, slots }: ClusterState,
  node: ClusterNode,
  primary: ClusterNode | null,
): void {
  const log = (message: string) => host.log('notice', `Node ${nameOf(node)} ${message}`);
  const loss = `removed all ${node.slotCount} slot(s) it used to own`;
  log(`is no longer primary of shard ${node.shardId}; ${loss}`);
  if (primary !== null) log(`is now part of shard ${primary.shardId}`);
  slots.giveAll(node, null);
}

/** The new primary of a shard gets the slots of the old one, and those on their way to it or from it. */
function inherit(state: ClusterState, node: ClusterNode, heir: ClusterNode): void {
  const { slots } = state;
  const log = (message: string) => state.host.log('notice', message);
  const name = nameOf(heir);
  const place = `node ${placeOf(heir)}`;
  if (node.slotCount > 0) {
    const loss = `node ${nameOf(node)} lost ${node.slotCount} slot(s)`;
    const cause = `failed over to node ${name} with a config epoch of ${heir.configEpoch}`;
    log(`A failover occurred in shard ${node.shardId}; ${loss} and ${cause}`);
  }
  slots.giveAll(node, heir);
  const { importing, migrating } = slots.redirect(node, heir);
  const detail = (message: string) => state.host.log('verbose', `Failover occurred in ${message}`);
  for (const slot of importing) {
    detail(`migration source. Update importing source for slot ${slot} to ${place}.`);
  }
  for (const slot of migrating) {
    detail(`migration target. Slot ${slot} is now being migrated to ${place}.`);
  }
  const update = (moves: string, { length }: readonly number[]) =>
    `A failover occurred in migration ${moves} of ${length} slot(s) to ${place}.`;
  if (importing.length > 0) log(update('source. Update importing source', importing));
  if (migrating.length > 0) log(update('target. Update migrating target', migrating));
}

/** A primary that became a replica takes its own replicas along. */
function avoidChain(state: ClusterState): void {
  const { self } = state;
  const above = self.primary?.primary ?? null;
  if (above === null || above === self) return;
  const places = `${above.id} from ${self.primary?.id}`;
  state.host.log('notice', `I'm a sub-replica! Reconfiguring myself as a replica of ${places}`);
  becomeReplica(state, above, true);
}
