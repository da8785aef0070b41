/**
 * Reads, writes and adds to integers of 1 to 64 bits that start at any bit of a string, the highest bit first.
 *
 * An integer of up to 41 bits spans at most six bytes, which a JavaScript number holds exactly. Longer ones are
 * BigInts, read and written in two parts.
 */

import { INT64_MAX } from '../../protocol/bytes/numbers.js';

/** Integers of up to this many bits are numbers, longer ones BigInts. */
const NARROW_BITS = 41;
const LOW_BITS = 32;

/** `2 ** n` up to `NARROW_BITS`. V8 computes the operator with a slow call, unless `n` is a constant. */
const twoTo = (n: number): number => (n < 31 ? 1 << n : (1 << (n - 30)) * 2 ** 30);

/** A type of BITFIELD, e.g. `i8` or `u63`. */
export interface IntegerType {
  readonly signed: boolean;
  readonly bits: number;
}

/** How BITFIELD handles a value that is out of its type's range. */
export const Overflow = { wrap: 0, saturate: 1, fail: 2 } as const;
export type Overflow = (typeof Overflow)[keyof typeof Overflow];

/** The string `bytes[start, end)`. Bits after its end read as zero. */
export interface BitString {
  readonly bytes: Uint8Array;
  readonly start: number;
  readonly end: number;
}

/** Reads `bits` bits, at most 41, from bit `offset` on as an unsigned number. */
function readNarrow({ bytes, start, end }: BitString, offset: number, bits: number): number {
  const first = start + Math.floor(offset / 8);
  // An offset far after the end must not reach the loop: beyond 2^53, adding 1 to a number does not change it.
  if (first >= end) return 0;
  const lastBit = (offset % 8) + bits - 1;
  const last = first + (lastBit >>> 3);
  let value = 0;
  for (let at = first; at <= last; at++)
    value = value * 256 + (at < end ? (bytes[at] as number) : 0);
  return Math.floor(value / twoTo(7 - (lastBit & 7))) % twoTo(bits);
}

/** Writes the lowest `bits` bits, at most 41, of an unsigned number from bit `offset` on. */
function writeNarrow(string: BitString, offset: number, bits: number, value: number): void {
  const { bytes, start } = string;
  let rest = value;
  let left = bits;
  let end = offset + bits;
  while (left > 0) {
    const at = start + Math.floor((end - 1) / 8);
    const below = (8 - (end % 8)) % 8;
    const taken = Math.min(left, 8 - below);
    const mask = ((1 << taken) - 1) << below;
    bytes[at] = ((bytes[at] as number) & ~mask) | (((rest % 256) << below) & mask);
    rest = Math.floor(rest / twoTo(taken));
    left -= taken;
    end -= taken;
  }
}

/** Reads the integer at bit `offset`: a number for types of up to 41 bits, otherwise a BigInt. */
export function readInteger(string: BitString, offset: number, type: IntegerType): number | bigint {
  const { signed, bits } = type;
  if (bits <= NARROW_BITS) {
    const value = readNarrow(string, offset, bits);
    return signed && value >= twoTo(bits - 1) ? value - twoTo(bits) : value;
  }
  const high = readNarrow(string, offset, bits - LOW_BITS);
  const low = readNarrow(string, offset + bits - LOW_BITS, LOW_BITS);
  const value = (BigInt(high) << 32n) | BigInt(low);
  return signed ? BigInt.asIntN(bits, value) : value;
}

/** Writes an integer that is in its type's range. The string must be long enough. */
export function writeInteger(
  string: BitString,
  offset: number,
  { bits }: IntegerType,
  value: number | bigint,
): void {
  if (bits <= NARROW_BITS) {
    const number = Number(value);
    return writeNarrow(string, offset, bits, number < 0 ? number + twoTo(bits) : number);
  }
  const pattern = BigInt.asUintN(bits, BigInt(value));
  writeNarrow(string, offset, bits - LOW_BITS, Number(pattern >> 32n));
  writeNarrow(string, offset + bits - LOW_BITS, LOW_BITS, Number(pattern & 0xffff_ffffn));
}

/**
 * The sum of an integer and an increment, after handling overflow.
 *
 * @param value - As `readInteger` returns it.
 * @param increment - An int64.
 * @returns A value for `writeInteger`; null when the sum is out of range and `overflow` is `fail`.
 */
export function sumOf(
  type: IntegerType,
  value: number | bigint,
  increment: number | bigint,
  overflow: Overflow,
): number | bigint | null {
  if (typeof value === 'number' && typeof increment === 'number') {
    const sum = value + increment;
    if (holds(type, sum)) return sum;
  }
  return fitted(type, BigInt(value) + BigInt(increment), overflow);
}

/**
 * The value that BITFIELD SET stores, after handling overflow.
 *
 * As in Valkey, a negative value for an unsigned type counts as too large, not too small. So does a value for
 * a signed type whose distance from the type's largest integer exceeds an int64.
 *
 * @param value - An int64.
 * @returns A value for `writeInteger`; null when `value` is out of range and `overflow` is `fail`.
 */
export function valueToSet(
  type: IntegerType,
  value: number | bigint,
  overflow: Overflow,
): number | bigint | null {
  if (typeof value === 'number' && holds(type, value)) return value;
  const exact = BigInt(value);
  if (!type.signed) return fitted(type, BigInt.asUintN(64, exact), overflow);
  const largest = (1n << BigInt(type.bits - 1)) - 1n;
  if (overflow === Overflow.saturate && type.bits < 64 && largest - exact > INT64_MAX)
    return largest;
  return fitted(type, exact, overflow);
}

/** Whether an integer is in the range of a type of up to 41 bits; false for longer types. */
function holds({ signed, bits }: IntegerType, value: number): boolean {
  if (bits > NARROW_BITS) return false;
  const limit = twoTo(signed ? bits - 1 : bits);
  return value < limit && value >= (signed ? -limit : 0);
}

/** A value of the type as `readInteger` returns it. */
function inForm({ bits }: IntegerType, value: bigint): number | bigint {
  return bits <= NARROW_BITS ? Number(value) : value;
}

/** Handles a value that may be out of the type's range. */
function fitted(type: IntegerType, value: bigint, overflow: Overflow): number | bigint | null {
  const { signed, bits } = type;
  const wrapped = signed ? BigInt.asIntN(bits, value) : BigInt.asUintN(bits, value);
  if (wrapped === value || overflow === Overflow.wrap) return inForm(type, wrapped);
  if (overflow === Overflow.fail) return null;
  const limit = 1n << BigInt(signed ? bits - 1 : bits);
  if (value >= limit) return inForm(type, limit - 1n);
  return inForm(type, signed ? -limit : 0n);
}
