/** Some hash slots, as a list of ranges in the order in which they were named. */
import { SLOT_COUNT } from '../../../datatypes/keyspace/slots.js';

export class SlotRanges {
  readonly ranges: readonly (readonly [first: number, last: number])[];

  constructor(ranges: SlotRanges['ranges']) {
    this.ranges = ranges;
  }

  has(slot: number): boolean {
    for (const [first, last] of this.ranges) if (slot >= first && slot <= last) return true;
    return false;
  }

  overlaps({ ranges }: SlotRanges): boolean {
    return ranges.some(([first, last]) => this.ranges.some(([a, b]) => first <= b && a <= last));
  }

  /** The first slot from `slot` on that is one of these, or `SLOT_COUNT`. */
  from(slot: number): number {
    const following = this.ranges.filter(([, last]) => last >= slot);
    return Math.min(SLOT_COUNT, ...following.map(([first]) => Math.max(first, slot)));
  }

  *[Symbol.iterator](): Generator<number> {
    for (const [first, last] of this.ranges)
      for (let slot = first; slot <= last; slot++) yield slot;
  }

  /** For example `0-99 200-200`. */
  toString(): string {
    return this.ranges.map(([first, last]) => `${first}-${last}`).join(' ');
  }
}
