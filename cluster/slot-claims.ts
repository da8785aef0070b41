/**
 * Who gets a slot when several nodes claim it, and what follows for this node and its keys.
 *
 * Each primary tells in every packet which slots it has, and the epoch in which it got them. A claim holds against all
 * older ones. Who claims a slot that has a newer owner is told so by an UPDATE.
 *
 * A primary that loses a slot deletes its keys, so a wrong claim destroys data. These invariants prevent one:
 *
 * 1. A claim pairs slots only with an epoch in which their owner had them. A slot that the owner has stopped claiming is
 *    left out of packets and nodes.conf, and does not pass to a promoted replica (`SlotMap.claimedBy`).
 * 2. A node gains a slot from an administrator, a migration or the primary that it replaces. Keys are no evidence of
 *    ownership, unless the node knows no other (leftover-keys.ts).
 * 3. Keys are deleted only when their slot has another owner, never because it has none.
 * 4. A packet that predates its sender's known epoch changes no slot (`isStale`).
 * 5. An imported slot is kept against its former shard, whatever the epochs, until that shard stops claiming it. The
 *    importer raises its own epoch above that shard's (`secureImportedSlots`). nodes.conf does not record imports, so
 *    after the importer restarts, only that epoch protects the slot.
 * 6. A primary supports one successor for a slot at a time. While it has granted slots to a target, it neither reports its
 *    final offset to its replica nor votes for it. While that replica's failover runs, it grants none (`isBeingReplaced`).
 * 7. Nor does it then take a slot from a migration: the replica would not claim it, and both would stay primaries.
 */

import {
  hasSlot,
  markSlots,
  noSlots,
  slotRanges,
  slotsIn,
  without,
} from '../datatypes/keyspace/slot-set.js';
import { broadcastPong } from './gossip.js';
import { type ClusterNode, isInSameShard, nameOf, nameWithShard } from './node.js';
import type { Packet } from './packet.js';
import { becomeReplica, setNodeAsPrimary } from './roles.js';
import type { ClusterState } from './state.js';

/** The ranges of one claim that get a log line each. Thousands of lines would cost more than the migration. */
const MAX_LOGGED_RANGES = 32;

/** A primary says which slots it has. */
interface Claim {
  readonly claimant: ClusterNode;
  readonly epoch: number;
  /** The claimed slots, as a bitmap like that of packets. */
  readonly slots: Uint8Array;
}

/** Slots in a row that have come from another shard. */
interface MovedRange {
  readonly source: ClusterNode;
  readonly first: number;
  last: number;
}

/** Applies a primary's claim, and handles the slots that this node loses. Valkey: `clusterUpdateSlotsConfigWith`. */
export function receiveClaim(state: ClusterState, claim: Claim): void {
  const { myself, slots } = state;
  const { claimant } = claim;
  if (claimant.isMyself) return;
  const ownPrimary = myself.primary ?? myself;
  const lost = noSlots();
  const moved: MovedRange[] = [];
  let isAnyTaken = false;
  let isTakenFromShard = false;
  for (const [first, last] of slots.rangesToSettle(claimant, claim.slots)) {
    const owner = slots.ownerOf(first);
    if (!hasSlot(claim.slots, first)) updateMigration(state, claim, first);
    else if (owner !== claimant && winsSlot(state, claim, first)) {
      isAnyTaken = true;
      isTakenFromShard ||= owner === ownPrimary;
      if (owner === myself) markSlots(lost, first, last, true);
      if (owner !== null && !isInSameShard(owner, claimant))
        addMoved(moved, { source: owner, first, last });
      endMigration(state, claimant, first);
      slots.assignRange(first, last, claimant);
    }
  }
  if (isAnyTaken) state.changed('written');
  logMoved(state, moved, claimant);
  // A replica may have no link to the new owner, and must not claim the slots after a failover.
  if (moved.some(({ source }) => source === myself))
    for (const replica of myself.replicas) sendUpdate(state, replica, claimant);
  const isNewPrimary = isTakenFromShard || isNewerEmptyPrimary(state, claim);
  const next = isNewPrimary && ownPrimary.slotCount === 0 ? nextPrimary(state, claimant) : null;
  if (next !== null) {
    const role = `a replica of node ${nameWithShard(next)}`;
    state.host.log('notice', `Configuration change detected. Reconfiguring myself as ${role}`);
    becomeReplica(state, next, !isInSameShard(myself, next));
    broadcastPong(state);
  } else if (isTakenFromShard && ownPrimary === myself) {
    if (myself.slotCount === 0) logEmptied(state, claimant);
    state.host.deleteKeys(slotsIn(lost));
  }
}

/** Whether a claim holds for a slot that its node does not have yet. */
function winsSlot(state: ClusterState, { claimant, epoch }: Claim, slot: number): boolean {
  const { slots } = state;
  const owner = slots.ownerOf(slot);
  if (owner === null) return true;
  if (owner.isMyself && wasImportedFrom(state, slot, claimant)) return false;
  return slots.isFree(slot) || owner.configEpoch < epoch || slots.granted.get(slot) === claimant;
}

function addMoved(ranges: MovedRange[], next: MovedRange): void {
  const latest = ranges.at(-1);
  if (latest?.source === next.source && latest.last === next.first - 1) latest.last = next.last;
  else ranges.push(next);
}

function logMoved({ host }: ClusterState, ranges: readonly MovedRange[], to: ClusterNode): void {
  for (const { first, last, source } of ranges.slice(0, MAX_LOGGED_RANGES)) {
    const way = `from node ${nameWithShard(source)} to node ${nameWithShard(to)}`;
    host.log('notice', `Slot range [${first}, ${last}] is migrated ${way}.`);
  }
  const others = ranges.length - MAX_LOGGED_RANGES;
  if (others > 0)
    host.log('notice', `${others} more slot ranges are migrated to node ${nameWithShard(to)}.`);
}

/** Tells the log that this node stays a primary although its last slot has gone. */
export function logEmptied({ host }: ClusterState, owner: ClusterNode): void {
  host.log(
    'notice',
    `My last slot was migrated to node ${nameWithShard(owner)}. I am now an empty primary.`,
  );
}

/**
 * Whether a slot was migrated here from the claimant's shard.
 *
 * Such a migration wins whatever the epochs. This node bumped its epoch, but the source may have had a higher one, and
 * its claim may be stale. Believing it would leave each of the two taking the other for the owner.
 */
function wasImportedFrom(state: ClusterState, slot: number, claimant: ClusterNode): boolean {
  const source = state.slots.imported.get(slot);
  // The former owner may have joined this shard since. Then a claim from here means that this node is replaced.
  if (source === undefined || isInSameShard(claimant, state.myself)) return false;
  return isInSameShard(source, claimant);
}

/**
 * Bumps the config epoch above that of the source of imported slots, so that its stale packets cannot win them back.
 *
 * @param isFirstHand - Whether the claim comes from the source itself, which will not claim its missing slots again.
 */
export function secureImportedSlots(
  state: ClusterState,
  { claimant: formerOwner, epoch, slots: claimed }: Claim,
  isFirstHand: boolean,
): void {
  const { myself, slots } = state;
  let isNewer = false;
  for (const slot of slots.imported.keys()) {
    if (!wasImportedFrom(state, slot, formerOwner)) continue;
    isNewer ||= epoch > myself.configEpoch;
    if (isFirstHand && !hasSlot(claimed, slot)) slots.imported.delete(slot);
  }
  if (!isNewer || myself.isReplica) return;
  state.bumpEpoch();
  broadcastPong(state);
}

/**
 * Whom this node follows when `owner` has taken its primary's last slot; null if nobody. If a failover has taken the other
 * slots, the shard is not empty, and its new primary needs its replicas.
 */
export function nextPrimary(state: ClusterState, owner: ClusterNode): ClusterNode | null {
  const { myself, nodes, settings } = state;
  if (isInSameShard(myself, owner)) return owner;
  const successor = nodes.voters.find(
    (node) => isInSameShard(myself, node) && node.configEpoch > myself.epoch,
  );
  return successor ?? (settings.allowReplicaMigration ? owner : null);
}

/** Of two primaries without slots in one shard, the older one follows the newer one. */
function isNewerEmptyPrimary({ myself }: ClusterState, { claimant, epoch, slots }: Claim): boolean {
  if (myself.slotCount > 0 || myself.primary === claimant || !isInSameShard(myself, claimant))
    return false;
  return myself.epoch < epoch && slotRanges(slots).length === 0;
}

/** A slot has a new owner. A move of it goes on if that one has only replaced a primary, else it is over. */
function endMigration(state: ClusterState, owner: ClusterNode, slot: number): void {
  const { host, myself, slots } = state;
  const target = slots.migrating.get(slot);
  if (target !== undefined && !isInSameShard(owner, myself)) {
    host.log(
      'notice',
      `Slot ${slot} is no longer being migrated to node ${nameWithShard(target)}.`,
    );
    slots.migrating.delete(slot);
  }
  const source = slots.importing.get(slot);
  if (source === undefined || source === owner) return;
  if (isInSameShard(source, owner)) {
    slots.importing.set(slot, owner);
    const place = `node ${nameWithShard(owner)}`;
    host.log(
      'verbose',
      `Failover occurred in migration source. Update importing source for slot ${slot} to ${place}.`,
    );
  } else {
    host.log(
      'notice',
      `Slot ${slot} is no longer being imported from node ${nameWithShard(source)}.`,
    );
    slots.importing.delete(slot);
  }
}

/**
 * Updates the migration of a slot that a primary does not claim: its target has failed over, or its source has given
 * the slot up.
 */
function updateMigration(state: ClusterState, { claimant, epoch }: Claim, slot: number): void {
  const { myself, slots } = state;
  const target = slots.migrating.get(slot);
  if (
    target !== undefined &&
    target !== claimant &&
    isInSameShard(target, claimant) &&
    (target.isReplica || target.configEpoch < epoch)
  ) {
    slots.migrating.set(slot, claimant);
    const place = `node ${nameWithShard(claimant)}`;
    state.host.log(
      'verbose',
      `Failover occurred in migration target. Slot ${slot} is now being migrated to ${place}.`,
    );
    state.changed('written');
  }
  if (!myself.isPrimary || slots.importing.get(slot) !== claimant || state.isBeingReplaced) return;
  // The source has given it up, and nobody else has told this node that it is the owner.
  state.host.log(
    'notice',
    `Slot ${slot} is no longer being imported from node ${nameWithShard(claimant)}; Clear my importing source for the slot.`,
  );
  slots.importing.delete(slot);
  if (slots.ownerOf(slot) !== myself) {
    slots.assign(slot, myself);
    state.bumpEpochIfBehind();
  }
  state.changed('written');
}

/**
 * Sends an UPDATE for each owner that has a higher epoch than the claim. @returns One such slot, for the log, or ''.
 */
export function sendUpdateIfStale(
  state: ClusterState,
  to: ClusterNode,
  epoch: number,
  claimed: Uint8Array,
): string {
  const owners = new Set<ClusterNode>();
  let example = '';
  for (const slot of slotsIn(without(claimed, to.slots))) {
    if (state.slots.isFree(slot)) continue;
    const owner = state.slots.ownerOf(slot);
    if (owner === null || owner.configEpoch <= epoch) continue;
    owners.add(owner);
    example ||= `slot ${slot} epoch (${owner.configEpoch}) > reqConfigEpoch (${epoch})`;
  }
  for (const owner of owners) {
    state.host.log(
      'verbose',
      `Node ${nameOf(to)} has old slots configuration, ` +
        `sending an UPDATE message about ${nameOf(owner)}`,
    );
    sendUpdate(state, to, owner);
  }
  return example;
}

function sendUpdate(state: ClusterState, to: ClusterNode, owner: ClusterNode): void {
  state.send(to, {
    type: 'update',
    sender: state.sender(),
    ownerId: owner.id,
    ownerEpoch: owner.configEpoch,
    ownerSlots: state.slots.claimedBy(owner),
  });
}

/** Another node knows a newer owner of slots that this one has claimed. */
export function receiveUpdate(
  state: ClusterState,
  sender: ClusterNode,
  packet: Extract<Packet, { readonly type: 'update' }>,
): void {
  const { ownerEpoch: epoch, ownerSlots: slots } = packet;
  const owner = state.nodes.get(packet.ownerId);
  if (owner === undefined || owner.isMyself || owner.configEpoch >= epoch) return;
  state.host.log(
    'notice',
    `Processing UPDATE message received from ${nameWithShard(sender)} about node ${nameWithShard(owner)}. ` +
      `old configEpoch ${owner.configEpoch}, new configEpoch ${epoch}`,
  );
  setNodeAsPrimary(state, owner);
  owner.configEpoch = epoch;
  state.slots.confirm(owner, slots);
  state.changed('synced');
  const claim = { claimant: owner, epoch, slots };
  receiveClaim(state, claim);
  secureImportedSlots(state, claim, false);
}

/**
 * No two primaries may keep the same epoch: the one with the smaller ID takes a new one.
 *
 * If both claim the same slots, a new epoch would win them. So a node that has less of the data follows instead.
 */
export function resolveEpochCollision(
  state: ClusterState,
  other: ClusterNode,
  claimed: Uint8Array,
): void {
  const { host, myself, slots } = state;
  if (!myself.isPrimary || !other.isPrimary || other.configEpoch !== myself.configEpoch) return;
  if (myself.id > other.id) return;
  const own = slots.slotsOf(myself);
  const isReplaced =
    own.length > 0 && isInSameShard(myself, other) && own.every((slot) => hasSlot(claimed, slot));
  if (isReplaced && host.replicationOffset() < other.replicationOffset) {
    slots.assignAll(myself, other);
    becomeReplica(state, other, false);
    broadcastPong(state);
    return;
  }
  state.bumpEpoch();
  host.log(
    'notice',
    `configEpoch collision with node ${nameOf(other)}. configEpoch set to ${myself.configEpoch}`,
  );
  broadcastPong(state);
}
