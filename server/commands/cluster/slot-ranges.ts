/** Reads `SLOTSRANGE first last …`, as CLUSTER MIGRATESLOTS and SYNCSLOTS have it. */
import type { ClusterNode } from '../../../cluster/node.js';
import type { ClusterState } from '../../../cluster/state.js';
import { readSlot } from '../../../datatypes/keys/scan.js';
import { hasAnySlot, markSlots, noSlots } from '../../../datatypes/keyspace/slot-set.js';
import {
  NO_END_SLOT,
  NO_SLOT_RANGES,
  SLOTS_IN_SEVERAL_SHARDS,
  slotHasNoNode,
  slotRangesOverlap,
  wrongSlotRange,
} from '../../../protocol/refusals/slot-migration.js';
import { SlotRanges } from '../../cluster/slot-migration/ranges.js';
import type { ServerCall } from '../../server.js';

export interface NamedSlots {
  readonly ranges: SlotRanges;
  /** The node that has all of them. */
  readonly owner: ClusterNode;
  /** The argument after them. */
  readonly next: number;
}

/**
 * Reads ranges from argument `from` on, up to the first one that is no number.
 *
 * @param state - All slots must have the same owner in it. On a replica or in a file they need not: this server may know
 *   less of the cluster than who wrote the request.
 */
export function readSlotRanges(call: ServerCall, from: number, state: ClusterState): NamedSlots {
  const ranges: [number, number][] = [];
  const named = noSlots();
  let owner: ClusterNode | null = null;
  let next = from;
  for (; next < call.argc && /^-?\d+$/.test(call.text(next)); next += 2) {
    const first = readSlot(call, next);
    if (next + 1 >= call.argc) throw NO_END_SLOT;
    const last = readSlot(call, next + 1);
    if (first > last) throw wrongSlotRange(first, last);
    for (let slot = first; slot <= last && !call.mustObey; slot++) {
      const node = state.slots.ownerOf(slot);
      if (node === null) throw slotHasNoNode(slot);
      owner ??= node;
      if (node !== owner) throw SLOTS_IN_SEVERAL_SHARDS;
    }
    const earlier =
      hasAnySlot(named, first, last) && ranges.find(([a, b]) => first <= b && a <= last);
    if (earlier) throw slotRangesOverlap(`${first}-${last}`, earlier.join('-'));
    markSlots(named, first, last, true);
    ranges.push([first, last]);
  }
  if (ranges.length === 0) throw NO_SLOT_RANGES;
  return { ranges: new SlotRanges(ranges), owner: owner ?? state.myself, next };
}
