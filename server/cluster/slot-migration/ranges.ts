/** Some hash slots, as a list of ranges in the order in which they were named. */
import {
  endOfRun,
  hasAnySlot,
  hasSlot,
  markSlots,
  noSlots,
} from '../../../datatypes/keyspace/slot-set.js';

export class SlotRanges {
  readonly ranges: readonly (readonly [first: number, last: number])[];
  private readonly slots = noSlots();
  /** Each log line of a migration has it. */
  private text: string | null = null;

  constructor(ranges: SlotRanges['ranges']) {
    this.ranges = ranges;
    for (const [first, last] of ranges) if (first <= last) markSlots(this.slots, first, last, true);
  }

  has(slot: number): boolean {
    return hasSlot(this.slots, slot);
  }

  overlaps({ ranges }: SlotRanges): boolean {
    return ranges.some(([first, last]) => hasAnySlot(this.slots, first, last));
  }

  /** The first slot from `slot` on that is one of these, or `SLOT_COUNT`. */
  from(slot: number): number {
    return endOfRun(this.slots, slot, false);
  }

  *[Symbol.iterator](): Generator<number> {
    for (const [first, last] of this.ranges)
      for (let slot = first; slot <= last; slot++) yield slot;
  }

  /** For example `0-99 200-200`. */
  toString(): string {
    this.text ??= this.ranges.map(([first, last]) => `${first}-${last}`).join(' ');
    return this.text;
  }
}
