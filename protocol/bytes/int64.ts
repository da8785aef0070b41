/** Counts that are int64 in Valkey: numbers while those are exact, otherwise bigints. */

import { INT64_MAX } from './numbers.js';

export type Count = number | bigint;

const TWO_32 = 2 ** 32;
/** An int64 whose upper half is less than this is below 2^53: a number holds it exactly. */
const SAFE_HIGH = 2 ** 21;

/** Adds, wrapping around as an int64 does. */
export function plus(count: Count, addend: number): Count {
  if (typeof count === 'number') {
    const sum = count + addend;
    if (Number.isSafeInteger(sum)) return sum;
  }
  return countOf(BigInt.asIntN(64, BigInt(count) + BigInt(addend)));
}

/** Adds 1, but stays at the largest int64: a counter that has wrapped around cannot be set by a command. */
export function oneMore(count: Count): Count {
  return count === INT64_MAX ? count : plus(count, 1);
}

export function minus(count: Count, subtrahend: Count): Count {
  if (typeof count === 'number' && typeof subtrahend === 'number') {
    const difference = count - subtrahend;
    if (Number.isSafeInteger(difference)) return difference;
  }
  return countOf(BigInt.asIntN(64, BigInt(count) - BigInt(subtrahend)));
}

/** Converts a bigint to a number if that is exact. */
export function countOf(exact: bigint): Count {
  const count = Number(exact);
  return Number.isSafeInteger(count) ? count : exact;
}

/** Reads an int64 from two words: its upper half, then its lower half. */
export function readInt64(words: Int32Array, at: number): Count {
  const high = words[at] as number;
  const low = (words[at + 1] as number) >>> 0;
  if (high < SAFE_HIGH && high > -SAFE_HIGH) return high * TWO_32 + low;
  return countOf((BigInt(high) << 32n) | BigInt(low));
}

/** Writes what `readInt64` reads. */
export function writeInt64(words: Int32Array, at: number, value: Count): void {
  if (typeof value === 'number') {
    const high = Math.floor(value / TWO_32);
    words[at] = high;
    // Not `%`, which is a slow call for numbers beyond 32 bits.
    words[at + 1] = value - high * TWO_32;
    return;
  }
  words[at] = Number(BigInt.asIntN(32, value >> 32n));
  words[at + 1] = Number(BigInt.asIntN(32, value));
}

/** Adds 1 to what `readInt64` reads. */
export function incrementInt64(words: Int32Array, at: number): void {
  const low = ((words[at + 1] as number) + 1) | 0;
  words[at + 1] = low;
  if (low === 0) words[at] = (words[at] as number) + 1;
}
