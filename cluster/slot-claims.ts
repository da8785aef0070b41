/**
 * Who gets a slot when several nodes claim it, and what follows for this node and its keys.
 *
 * Each primary tells in every packet which slots it has, and the epoch in which it got them. A claim holds against all
 * older ones. Who claims a slot that has a newer owner is told so by an UPDATE.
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
import { type ClusterNode, isInSameShard, nameOf, placeOf } from './node.js';
import type { Packet } from './packet.js';
import { becomeReplica, seeAsPrimary } from './roles.js';
import type { ClusterState } from './state.js';

/** A primary says which slots it has. */
interface Claim {
  readonly claimant: ClusterNode;
  readonly epoch: number;
  /** As in packets. */
  readonly slots: Uint8Array;
}

/** Slots in a row that have come from another shard. */
interface MovedRange {
  readonly source: ClusterNode;
  readonly first: number;
  last: number;
}

/** Gives a primary all slots that are its own by now, and acts upon what this node has lost. */
export function receiveClaim(state: ClusterState, claim: Claim): void {
  const { self, slots } = state;
  const { claimant } = claim;
  if (claimant.isMyself) return;
  const ownPrimary = self.primary ?? self;
  const lost = noSlots();
  const moved: MovedRange[] = [];
  let isAnyTaken = false;
  let isTakenFromShard = false;
  for (const [first, last] of slots.rangesToSettle(claimant, claim.slots)) {
    const owner = slots.ownerOf(first);
    const isClaimed = hasSlot(claim.slots, first);
    if (owner === claimant) slots.confirm(first, last, isClaimed);
    if (!isClaimed) followMove(state, claim, first);
    else if (owner !== claimant && holds(state, claim, first)) {
      isAnyTaken = true;
      isTakenFromShard ||= owner === ownPrimary;
      if (owner === self) markSlots(lost, first, last, true);
      if (owner !== null && !isInSameShard(owner, claimant))
        addMoved(moved, { source: owner, first, last });
      endMove(state, claimant, first);
      slots.giveRange(first, last, claimant);
    }
  }
  if (isAnyTaken) state.changed('written');
  logMoved(state, moved, claimant);
  const isNewPrimary = isTakenFromShard || isNewerEmptyPrimary(state, claim);
  if (isNewPrimary && ownPrimary.slotCount === 0 && mayFollow(state, claimant)) {
    const role = `a replica of node ${placeOf(claimant)}`;
    state.host.log('notice', `Configuration change detected. Reconfiguring myself as ${role}`);
    becomeReplica(state, claimant, !isInSameShard(self, claimant));
    broadcastPong(state);
  } else if (isTakenFromShard && ownPrimary === self) {
    if (self.slotCount === 0) logEmptied(state, claimant);
    state.host.deleteKeys(slotsIn(lost));
  }
}

/** Whether a claim holds for a slot that its node does not have yet. */
function holds(state: ClusterState, { claimant, epoch }: Claim, slot: number): boolean {
  const { slots } = state;
  const owner = slots.ownerOf(slot);
  if (owner === null) return true;
  if (owner.isMyself && hasArrivedFrom(state, slot, claimant)) return false;
  return slots.isFree(slot) || owner.configEpoch < epoch || slots.granted.get(slot) === claimant;
}

function addMoved(ranges: MovedRange[], next: MovedRange): void {
  const latest = ranges.at(-1);
  if (latest?.source === next.source && latest.last === next.first - 1) latest.last = next.last;
  else ranges.push(next);
}

function logMoved({ host }: ClusterState, ranges: readonly MovedRange[], to: ClusterNode): void {
  for (const { first, last, source } of ranges) {
    const way = `from node ${placeOf(source)} to node ${placeOf(to)}`;
    host.log('notice', `Slot range [${first}, ${last}] is migrated ${way}.`);
  }
}

/** Tells the log that this node stays a primary although its last slot has gone. */
export function logEmptied({ host }: ClusterState, owner: ClusterNode): void {
  host.log(
    'notice',
    `My last slot was migrated to node ${placeOf(owner)}. I am now an empty primary.`,
  );
}

/**
 * Whether a slot was moved here by hand from this node, or from a primary that it has replaced.
 *
 * Such a move counts, whatever the epochs. This node took the newest epoch that it knew, but the former owner may have
 * had a newer one. And what it says now may be old: it can have given up the slot already. If this node believed it
 * then, each of the two would take the other one for the owner.
 */
function hasArrivedFrom(state: ClusterState, slot: number, claimant: ClusterNode): boolean {
  const source = state.slots.arrived.get(slot);
  // The former owner may have joined this shard since. Then a claim from here means that this node is replaced.
  if (source === undefined || isInSameShard(claimant, state.self)) return false;
  return isInSameShard(source, claimant);
}

/**
 * The epoch of a former owner of slots that were moved here is known: now this node gets a newer one. So old packets
 * that are still on their way change nothing.
 *
 * @param isFirstHand - Whether it says itself which slots it has. Then it will not claim the others any more.
 */
export function secureArrivals(
  state: ClusterState,
  { claimant: formerOwner, epoch, slots: claimed }: Claim,
  isFirstHand: boolean,
): void {
  const { self, slots } = state;
  let isNewer = false;
  for (const slot of slots.arrived.keys()) {
    if (!hasArrivedFrom(state, slot, formerOwner)) continue;
    isNewer ||= epoch > self.configEpoch;
    if (isFirstHand && !hasSlot(claimed, slot)) slots.arrived.delete(slot);
  }
  if (!isNewer) return;
  state.takeNewEpoch();
  broadcastPong(state);
}

function mayFollow({ self, settings }: ClusterState, claimant: ClusterNode): boolean {
  return settings.allowReplicaMigration || isInSameShard(self, claimant);
}

/** Of two primaries without slots in one shard, the older one follows the newer one. */
function isNewerEmptyPrimary({ self }: ClusterState, { claimant, epoch, slots }: Claim): boolean {
  if (self.slotCount > 0 || self.primary === claimant || !isInSameShard(self, claimant))
    return false;
  return self.epoch < epoch && slotRanges(slots).length === 0;
}

/** A slot has a new owner. A move of it goes on if that one has only replaced a primary, else it is over. */
function endMove(state: ClusterState, owner: ClusterNode, slot: number): void {
  const { host, self, slots } = state;
  const target = slots.migrating.get(slot);
  if (target !== undefined && !isInSameShard(owner, self)) {
    host.log('notice', `Slot ${slot} is no longer being migrated to node ${placeOf(target)}.`);
    slots.migrating.delete(slot);
  }
  const source = slots.importing.get(slot);
  if (source === undefined || source === owner) return;
  if (isInSameShard(source, owner)) {
    slots.importing.set(slot, owner);
    const place = `node ${placeOf(owner)}`;
    host.log(
      'verbose',
      `Failover occurred in migration source. Update importing source for slot ${slot} to ${place}.`,
    );
  } else {
    host.log('notice', `Slot ${slot} is no longer being imported from node ${placeOf(source)}.`);
    slots.importing.delete(slot);
  }
}

/** A primary does not claim a slot that may be on its way to it, or from it to this node. */
function followMove(state: ClusterState, { claimant, epoch }: Claim, slot: number): void {
  const { self, slots } = state;
  const target = slots.migrating.get(slot);
  if (
    target !== undefined &&
    target !== claimant &&
    isInSameShard(target, claimant) &&
    (target.isReplica || target.configEpoch < epoch)
  ) {
    slots.migrating.set(slot, claimant);
    const place = `node ${placeOf(claimant)}`;
    state.host.log(
      'verbose',
      `Failover occurred in migration target. Slot ${slot} is now being migrated to ${place}.`,
    );
    state.changed('written');
  }
  if (!self.isPrimary || slots.importing.get(slot) !== claimant) return;
  // The source has given it up, and nobody else has told this node that it is the owner.
  state.host.log(
    'notice',
    `Slot ${slot} is no longer being imported from node ${placeOf(claimant)}; Clear my importing source for the slot.`,
  );
  slots.importing.delete(slot);
  if (slots.ownerOf(slot) !== self) {
    slots.give(slot, self);
    state.takeNewestEpoch();
  }
  state.changed('written');
}

/** Tells a node that claims slots of newer owners who these are. @returns One of these slots in words; empty: none. */
export function correctClaim(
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
    state.send(to, {
      type: 'update',
      sender: state.sender(),
      ownerId: owner.id,
      ownerEpoch: owner.configEpoch,
      ownerSlots: state.slots.claimedBy(owner),
    });
  }
  return example;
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
    `Processing UPDATE message received from ${placeOf(sender)} about node ${placeOf(owner)}. ` +
      `old configEpoch ${owner.configEpoch}, new configEpoch ${epoch}`,
  );
  seeAsPrimary(state, owner);
  owner.configEpoch = epoch;
  state.changed('synced');
  const claim = { claimant: owner, epoch, slots };
  receiveClaim(state, claim);
  secureArrivals(state, claim, false);
}

/**
 * No two primaries may keep the same epoch: the one with the smaller id takes a new one.
 *
 * If both claim the same slots, a new epoch would win them. So a node that has less of the data follows instead.
 */
export function resolveCollision(
  state: ClusterState,
  other: ClusterNode,
  claimed: Uint8Array,
): void {
  const { host, self, slots } = state;
  if (!self.isPrimary || !other.isPrimary || other.configEpoch !== self.configEpoch) return;
  if (self.id > other.id) return;
  const own = slots.slotsOf(self);
  const isReplaced =
    own.length > 0 && isInSameShard(self, other) && own.every((slot) => hasSlot(claimed, slot));
  if (isReplaced && host.replicationOffset() < other.replicationOffset) {
    slots.giveAll(self, other);
    becomeReplica(state, other, false);
    broadcastPong(state);
    return;
  }
  state.takeNewEpoch();
  host.log(
    'notice',
    `configEpoch collision with node ${nameOf(other)}. configEpoch set to ${self.configEpoch}`,
  );
  broadcastPong(state);
}

/**
 * A primary that starts, or replaces another one, may have keys in slots that are not its own: its data may be older
 * than what it knows of the cluster, or be that of another shard.
 *
 * It takes such a slot if nobody has it, and else deletes the keys. Those on their way here stay.
 */
export function settleStrayKeys(state: ClusterState): void {
  const { host, self, slots } = state;
  const foreign: number[] = [];
  for (const slot of host.slotsWithKeys()) {
    const owner = slots.ownerOf(slot);
    if (owner === self || slots.importing.has(slot)) continue;
    if (owner === null) {
      host.log('notice', `I have keys for unassigned slot ${slot}. Taking responsibility for it.`);
      slots.give(slot, self);
      state.changed('synced');
    } else {
      host.log(
        'notice',
        `I have keys for slot ${slot}, but the slot is assigned to another node. Deleting keys in the slot.`,
      );
      foreign.push(slot);
    }
  }
  if (foreign.length > 0) host.deleteKeys(foreign);
}
