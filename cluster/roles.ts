/**
 * Changes of role.
 *
 * A replica replicates from a primary, never from a replica. Packets can overtake each other between the two links of a
 * pair, so a role change with a config epoch below the known one is ignored.
 */
import { type ClusterNode, isInSameShard, nameOf, nameWithShard } from './node.js';
import { NodeFlag, type Sender } from './packet.js';
import type { ClusterState } from './state.js';

/** Takes note that another node is a primary. */
export function setNodeAsPrimary(state: ClusterState, node: ClusterNode): void {
  if (node.isPrimary) return;
  logPromotion(state, node);
  // The node was a replica, so its shard had replicas, and others may migrate to it.
  if (node.primary !== null) node.setFlag(NodeFlag.migrateTo, true);
  state.nodes.setPrimary(node, null);
  node.setFlag(NodeFlag.replica, false);
  node.setFlag(NodeFlag.primary, true);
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
  const { host, nodes, myself, slots } = state;
  const needsFullSync = !isInSameShard(myself, primary);
  if (state.manualFailover?.replica === primary) state.handedOverAtMs = state.nowMs;
  stopFailovers(state);
  myself.setFlag(NodeFlag.primary | NodeFlag.migrateTo, false);
  myself.setFlag(NodeFlag.replica, true);
  myself.setFlag(NodeFlag.myPrimaryFail, primary.isFailed);
  nodes.setPrimary(myself, primary);
  myself.shardId = primary.shardId;
  if (closesSlots) slots.closeAll();
  state.host.log('notice', `I am a replica of node ${nameOf(primary)} now`);
  state.changed('synced');
  host.replicateFrom(primary, needsFullSync);
}

/** Makes this replica a primary. What slots it has is up to the caller. */
export function becomePrimary(state: ClusterState): void {
  const { host, nodes, myself } = state;
  logPromotion(state, myself);
  stopFailovers(state);
  nodes.setPrimary(myself, null);
  myself.setFlag(NodeFlag.replica | NodeFlag.myPrimaryFail, false);
  myself.setFlag(NodeFlag.primary, true);
  state.changed('synced');
  host.promote();
}

/** Ends the election and the manual failover, as the roles have changed. */
export function stopFailovers(state: ClusterState): void {
  state.election = null;
  state.challengedUntilMs = 0;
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
export function updateRole(
  state: ClusterState,
  node: ClusterNode,
  sender: Sender,
  askedAtMs: number,
): boolean {
  if (sender.primaryId === '') {
    // Even if the packet is stale: config epochs decide which slots it gets.
    node.contact.claimedPrimaryAtMs = state.nowMs;
    setNodeAsPrimary(state, node);
    return true;
  }
  const primary = state.nodes.get(sender.primaryId) ?? null;
  // A PONG is newer than every packet that arrived before its PING was sent.
  const isNew = askedAtMs > node.contact.claimedPrimaryAtMs;
  if (node.isPrimary && !isNew && isStaleDemotion(sender, node, primary)) {
    const known = Math.max(node.epoch, primary?.epoch ?? 0);
    const epochs = `gossip config epoch: ${sender.configEpoch}, current config epoch: ${known}`;
    state.host.log('notice', `Ignore stale message from ${nameWithShard(node)}; ${epochs}`);
    return false;
  }
  if (primary !== null) inferPrimary(state, primary, sender);
  // An incomplete nodes.conf may have left it without a role.
  if (!node.isReplica) demote(state, node, primary, sender);
  if (primary === null || primary === node || node.primary === primary) return true;
  // The view of the other nodes is stale, and their own packets will correct it.
  if (chainOf(primary).has(node)) {
    const claim = `claim of node ${nameOf(node)} that it replicates node ${nameOf(primary)}`;
    state.host.log('notice', `Ignoring ${claim}: it would close a replicaof cycle`);
    return true;
  }
  state.host.log(
    'notice',
    `Node ${nameOf(node)} is now a replica of node ${nameWithShard(primary)}`,
  );
  state.nodes.setPrimary(node, primary);
  // While the shards are the old ones: they show whether this node has the same history as the new primary.
  fixSubReplica(state);
  node.shardId = primary.shardId;
  state.changed();
  return true;
}

/** A node, its primary, that one's primary, and so on. The nodes.conf of an older version may have a cycle. */
function chainOf(node: ClusterNode): Set<ClusterNode> {
  const chain = new Set([node]);
  for (const { primary } of chain) if (primary !== null) chain.add(primary);
  return chain;
}

/**
 * Whether a packet in which a primary calls itself a replica dates from before its promotion.
 *
 * Within a shard, each primary has a higher config epoch than its predecessor. One that moves to another shard may have
 * any epoch, but has no slots any more.
 */
function isStaleDemotion(
  { configEpoch }: Sender,
  node: ClusterNode,
  primary: ClusterNode | null,
): boolean {
  if (primary !== null && isInSameShard(node, primary)) {
    return Math.max(node.epoch, primary.epoch) > configEpoch;
  }
  return node.slotCount > 0 && node.epoch > configEpoch;
}

/** A replica may announce a failover before its new primary does. This node's own role is never inferred. */
function inferPrimary(state: ClusterState, primary: ClusterNode, { configEpoch }: Sender): void {
  if (primary.isPrimary || primary.isMyself) return;
  if (
    chainOf(primary)
      .values()
      .some(({ epoch }) => configEpoch <= epoch)
  )
    return;
  setNodeAsPrimary(state, primary);
  primary.configEpoch = configEpoch;
}

/** A primary has become a replica. Within a shard, its slots are those of the new primary. */
function demote(
  state: ClusterState,
  node: ClusterNode,
  primary: ClusterNode | null,
  sender: Sender,
): void {
  const hasSuccessor = node.isPrimary && primary?.isPrimary && isInSameShard(node, primary);
  const successor = hasSuccessor ? primary : null;
  if (successor === null) leaveShard(state, node, primary);
  else handOverSlots(state, node, successor, sender);
  node.setFlag(NodeFlag.primary | NodeFlag.migrateTo, false);
  node.setFlag(NodeFlag.replica, true);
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
  slots.assignAll(node, null);
  // Its new shard never had the slots that were imported from it, so a claim from there is not a stale one.
  for (const [slot, source] of slots.imported) if (source === node) slots.imported.delete(slot);
}

/** The new primary of a shard gets the slots of the old one, and those on their way to it or from it. */
function handOverSlots(
  state: ClusterState,
  node: ClusterNode,
  successor: ClusterNode,
  sender: Sender,
): void {
  const { slots } = state;
  const log = (message: string) => state.host.log('notice', message);
  const name = nameOf(successor);
  const place = `node ${nameWithShard(successor)}`;
  if (node.slotCount > 0) {
    const loss = `node ${nameOf(node)} lost ${node.slotCount} slot(s)`;
    const cause = `failed over to node ${name} with a config epoch of ${successor.configEpoch}`;
    log(`A failover occurred in shard ${node.shardId}; ${loss} and ${cause}`);
  }
  // Some slots may have left the shard meanwhile. The successor's own claim shows which, or else its replica's packet.
  const claimed = successor.slotCount > 0 ? slots.claimedBy(successor) : sender.slots;
  if (successor.isMyself) slots.releaseUnclaimed(node);
  slots.assignAll(node, successor);
  if (!successor.isMyself) slots.confirm(successor, claimed);
  const { importing, migrating } = slots.redirect(node, successor);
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

/** If this node's primary has become a replica, replicates from that one's primary instead. */
function fixSubReplica(state: ClusterState): void {
  const { myself } = state;
  const above = myself.primary?.primary ?? null;
  if (above === null || above === myself) return;
  const places = `${above.id} from ${myself.primary?.id}`;
  state.host.log('notice', `I'm a sub-replica! Reconfiguring myself as a replica of ${places}`);
  becomeReplica(state, above, true);
}
