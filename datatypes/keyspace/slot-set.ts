/**
 * Sets of slots, as packets of the cluster bus have them: slot s is bit `s & 7` of byte `s >> 3`.
 *
 * Each change of the cluster has every node look at the sets of all others, so whole bytes are passed over at once.
 */
import { SLOT_COUNT } from './slots.js';

export function hasSlot(slots: Uint8Array, slot: number): boolean {
  return (((slots[slot >> 3] ?? 0) >> (slot & 7)) & 1) === 1;
}

export function isSameSet(a: Uint8Array, b: Uint8Array): boolean {
  return Buffer.compare(a, b) === 0;
}

/** The slots that are in `slots`, and not in `others`. */
export function without(slots: Uint8Array, others: Uint8Array): Uint8Array {
  const rest = new Uint8Array(slots.length);
  for (let i = 0; i < rest.length; i++) rest[i] = (slots[i] ?? 0) & ~(others[i] ?? 0);
  return rest;
}

/** The first and last slot of each range in a set, in their order. */
export function slotRanges(slots: Uint8Array): [first: number, last: number][] {
  const ranges: [number, number][] = [];
  for (let first = endOfRun(slots, 0, 0); first < SLOT_COUNT; ) {
    const end = endOfRun(slots, first, 0xff);
    ranges.push([first, end - 1]);
    first = endOfRun(slots, end, 0);
  }
  return ranges;
}

/** The slots in a set, in their order. */
export function slotsIn(slots: Uint8Array): number[] {
  const all: number[] = [];
  for (const [first, last] of slotRanges(slots)) {
    for (let slot = first; slot <= last; slot++) all.push(slot);
  }
  return all;
}

/** The first slot from `from` on whose bit differs from those of `run`, 0 or 0xff; else `SLOT_COUNT`. */
function endOfRun(slots: Uint8Array, from: number, run: number): number {
  let mask = (0xff << (from & 7)) & 0xff;
  for (let byte = from >> 3; byte < slots.length; byte++) {
    const different = ((slots[byte] ?? 0) ^ run) & mask;
    if (different !== 0) return byte * 8 + 31 - Math.clz32(different & -different);
    mask = 0xff;
  }
  return SLOT_COUNT;
}
