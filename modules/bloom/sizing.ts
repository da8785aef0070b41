/**
 * How large the filters of a key are, and how far it can scale.
 *
 * Sizes are those that valkey-bloom reports for its own structures, so that BF.INFO and `bf.bloom-memory-usage-limit`
 * mean the same on both servers. Ours are smaller.
 */
import type { Count } from '../../protocol/bytes/int64.js';

/** The rules by which a key adds filters. */
export interface Scaling {
  readonly errorRate: number;
  /** Each filter has this many times the capacity of the one before; 0 if there is only one. */
  readonly expansion: number;
  /** Each filter has this fraction of the error rate of the one before. */
  readonly tightening: number;
}

const OBJECT_BYTES = 48;
const SLOT_BYTES = 8;
const FILTER_BYTES = 208;
const MIN_NORMAL_DOUBLE = 2 ** -1022;

/** The maximum capacity of all filters of a key together. */
export const MAX_CAPACITY = 2n ** 63n - 1n;
/** The most bytes of bits in one filter, whatever the limit: it is one block of the arena, and one string in RDB. */
export const MAX_BIT_BYTES = 2 ** 30;
/** More than fit within the default memory limit. */
export const MAX_FILTERS = 2 ** 20;

/** The bytes of bits that keep so many items within an error rate. */
export function bitBytesFor(capacity: Count, errorRate: number): number {
  return Math.ceil((Number(capacity) * Math.log(errorRate)) / (-8 * (Math.LN2 * Math.LN2)));
}

/** The best number of bits per item. */
export function hashCountFor(capacity: Count, bitBytes: number): number {
  return Math.max(1, Math.round(((8 * bitBytes) / Number(capacity)) * Math.LN2));
}

export function filterSize(bitBytes: number): number {
  return FILTER_BYTES + bitBytes;
}

/** The size of a key without its filters, with room for `slots` of them. */
export function objectSize(slots: number): number {
  return OBJECT_BYTES + SLOT_BYTES * slots;
}

/** The room for filters after one more was added to `count`. */
export function slotsAfterAdding(slots: number, count: number): number {
  return count < slots ? slots : Math.max(count === 0 ? 1 : 4, 2 * slots);
}

/** The error rate of filter `index`; 0 when it is too small for a double. */
export function errorRateOf({ errorRate, tightening }: Scaling, index: number): number {
  // By squaring, as valkey-bloom does: `**` rounds differently, which could change the size of a filter.
  let factor = 1;
  for (let rest = index, square = tightening; rest > 0; rest >>>= 1, square *= square) {
    if ((rest & 1) === 1) factor *= square;
  }
  const rate = errorRate * factor;
  return rate > MIN_NORMAL_DOUBLE ? rate : 0;
}

/** The capacity of the filter after one of `capacity`; null beyond 64 bits. */
export function nextCapacity({ expansion }: Scaling, capacity: Count): bigint | null {
  const next = BigInt(capacity) * BigInt(expansion);
  return next > MAX_CAPACITY ? null : next;
}

/** The capacity that a key can reach, and what keeps it from more. Stops as soon as `wanted` is reached. */
export function scaledCapacity(
  scaling: Scaling,
  firstCapacity: Count,
  limitBytes: number,
  wanted = MAX_CAPACITY,
): { readonly capacity: bigint; readonly obstacle: 'errorRate' | 'memory' | null } {
  let [total, filtersSize, slots] = [0n, 0, 4];
  let capacity: bigint | null = BigInt(firstCapacity);
  for (let index = 0; total < wanted; index++) {
    const errorRate = errorRateOf(scaling, index);
    if (errorRate === 0) return { capacity: total, obstacle: 'errorRate' };
    if (capacity === null || index === MAX_FILTERS) return { capacity: total, obstacle: 'memory' };
    if (index > slots) slots *= 2;
    filtersSize += filterSize(bitBytesFor(capacity, errorRate));
    if (objectSize(slots) + filtersSize > limitBytes)
      return { capacity: total, obstacle: 'memory' };
    total += capacity;
    capacity = nextCapacity(scaling, capacity);
  }
  return { capacity: total, obstacle: null };
}
