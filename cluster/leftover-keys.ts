/**
 * Keys in slots that a primary does not own. After startup or a promotion, its data may be older than its view of the
 * slots: a migration's cleanup was unfinished, or a file is outdated.
 */
import type { ClusterState } from './state.js';

/**
 * Deletes the keys of other nodes' slots, unless they are being imported. An unassigned slot may have an owner that this
 * node has not heard from, so only a node that is alone takes it. Valkey: `verifyClusterConfigWithData`.
 */
export function verifySlotsWithData(state: ClusterState): void {
  const { host, myself, nodes, slots } = state;
  for (const slot of host.slotsWithKeys()) {
    if (slots.ownerOf(slot) === null && nodes.list.length === 1) {
      host.log('notice', `I have keys for unassigned slot ${slot}. Taking responsibility for it.`);
      slots.assign(slot, myself);
      state.changed('synced');
    } else if (slots.ownerOf(slot) !== myself) slots.leftover.add(slot);
  }
  settleLeftoverSlots(state);
  const [first] = slots.leftover;
  if (first === undefined) return;
  host.log(
    'warning',
    `I have keys for ${slots.leftover.size} unassigned slot(s), such as ${first}. They are deleted when another node claims the slot. To serve them, use CLUSTER ADDSLOTS.`,
  );
}

/** Decides about the leftover keys whose slots have an owner by now. */
export function settleLeftoverSlots({ host, myself, slots }: ClusterState): void {
  const foreign: number[] = [];
  for (const slot of slots.leftover) {
    const owner = slots.ownerOf(slot);
    const isKept = owner === myself || slots.importing.has(slot) || myself.isReplica;
    if (isKept || owner !== null) slots.leftover.delete(slot);
    if (isKept || owner === null) continue;
    host.log(
      'notice',
      `I have keys for slot ${slot}, but the slot is assigned to another node. Deleting keys in the slot.`,
    );
    foreign.push(slot);
  }
  if (foreign.length > 0) host.deleteKeys(foreign);
}
