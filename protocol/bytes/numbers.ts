/** Integers as text: parsing and printing without a string in between. */
import type { ViewedBytes } from './native-copy.js';

const ZERO = 0x30;
const NINE = 0x39;
const MINUS = 0x2d;

/** Numbers of up to this many digits are always safe integers. */
const SAFE_DIGITS = 15;

export const INT64_MIN = -(2n ** 63n);
export const INT64_MAX = 2n ** 63n - 1n;
export const UINT64_MAX = 2n ** 64n - 1n;

/**
 * Parses a canonical decimal integer: no plus sign, space, leading zero or `-0`.
 *
 * @returns NaN for any other text, and for numbers beyond ±(2^53-1). `parseBigInt64` tells the two cases apart.
 */
export function parseSafeInteger(bytes: Uint8Array, start: number, end: number): number {
  const negative = start < end && bytes[start] === MINUS;
  const first = negative ? start + 1 : start;
  const length = end - first;
  if (length <= 0 || length > 16) return NaN;
  if (bytes[first] === ZERO) return length === 1 && !negative ? 0 : NaN;
  let value = 0;
  for (let i = first; i < end; i++) {
    const byte = bytes[i] as number;
    if (byte < ZERO || byte > NINE) return NaN;
    value = value * 10 + (byte - ZERO);
  }
  if (length > SAFE_DIGITS && value > Number.MAX_SAFE_INTEGER) return NaN;
  return negative ? -value : value;
}

/** Parses a canonical unsigned integer of up to 20 digits; null for any other text. */
function parseBigDigits(bytes: Uint8Array, start: number, end: number): bigint | null {
  const length = end - start;
  if (length <= 0 || length > 20) return null;
  if (bytes[start] === ZERO && length > 1) return null;
  let high = 0;
  let low = 0;
  const split = Math.max(start, end - SAFE_DIGITS);
  for (let i = start; i < end; i++) {
    const byte = bytes[i] as number;
    if (byte < ZERO || byte > NINE) return null;
    if (i < split) high = high * 10 + (byte - ZERO);
    else low = low * 10 + (byte - ZERO);
  }
  return BigInt(high) * 1_000_000_000_000_000n + BigInt(low);
}

/** Parses a canonical decimal int64; null for any other text. */
export function parseBigInt64(bytes: Uint8Array, start: number, end: number): bigint | null {
  const negative = start < end && bytes[start] === MINUS;
  const digits = parseBigDigits(bytes, negative ? start + 1 : start, end);
  if (digits === null || (negative && digits === 0n)) return null;
  const value = negative ? -digits : digits;
  return value >= INT64_MIN && value <= INT64_MAX ? value : null;
}

/** Parses a canonical decimal uint64; null for any other text. */
export function parseBigUint64(bytes: Uint8Array, start: number, end: number): bigint | null {
  const value = parseBigDigits(bytes, start, end);
  return value !== null && value <= UINT64_MAX ? value : null;
}

/**
 * Parses a uint64 the way stream IDs and cursors are read: canonical text, or else anything that C's strtoull
 * accepts, with leading white space, a sign and leading zeros. With strtoull a minus sign wraps around, but canonical
 * negative numbers are refused.
 */
export function parseLenientUint64(bytes: Uint8Array, start: number, end: number): bigint | null {
  const strict = parseBigInt64(bytes, start, end);
  if (strict !== null) return strict >= 0n ? strict : null;
  return parseLenient(bytes, start, untilZero(bytes, start, end));
}

/** The offset of the first zero byte, or `end`. */
function untilZero(bytes: Uint8Array, start: number, end: number): number {
  const zero = bytes.indexOf(0, start);
  return zero === -1 || zero > end ? end : zero;
}

function parseLenient(bytes: Uint8Array, start: number, end: number): bigint | null {
  let at = start;
  while (at < end && isSpace(bytes[at] as number)) at++;
  const negative = bytes[at] === MINUS && at < end;
  if (at < end && (negative || bytes[at] === 0x2b)) at++;
  if (at === end) return null;
  while (at < end - 1 && bytes[at] === ZERO) at++;
  const value = parseBigUint64(bytes, at, end);
  if (value === null) return null;
  return negative ? BigInt.asUintN(64, -value) : value;
}

/** Whether C's isspace counts a byte as white space. */
function isSpace(byte: number): boolean {
  return byte === 0x20 || (byte >= 0x09 && byte <= 0x0d);
}

const BILLION = 1_000_000_000;

const POWERS_OF_TEN = Int32Array.from({ length: 10 }, (_, i) => 10 ** i);

/**
 * Number of digits of an integer from 0 to below 2^31, from the number of its bits: 1233 / 4096 is about log10(2).
 * Source: Warren, "Hacker's Delight", 11-4.
 */
function digitsOf(value: number): number {
  // As 1, zero has a digit. No other number gets more by it.
  const odd = value | 1;
  const estimate = ((32 - Math.clz32(odd)) * 1233) >> 12;
  return estimate + Number(odd >= (POWERS_OF_TEN[estimate] as number));
}

/** Number of bytes that `writeInteger` needs for a safe integer. */
export function integerLength(value: number): number {
  if (value < 0) return 1 + integerLength(-value);
  return value < BILLION ? digitsOf(value) : 9 + digitsOf(Math.floor(value / BILLION));
}

/**
 * Writes a safe integer in decimal.
 *
 * @returns The offset after its last digit.
 */
export function writeInteger(value: number, into: Uint8Array, at: number): number {
  if (value < 0) {
    into[at] = MINUS;
    return writeInteger(-value, into, at + 1);
  }
  if (value < BILLION) {
    const end = at + digitsOf(value);
    writeDigits(value | 0, into, at, end);
    return end;
  }
  // Dividing integers of 31 bits is several times faster, so the number is split into two of them.
  const upper = Math.floor(value / BILLION);
  const middle = at + digitsOf(upper);
  writeDigits(upper | 0, into, at, middle);
  return writeNineDigits((value - upper * BILLION) | 0, into, middle);
}

/** The three digits of each number below 1,000, as the upper bytes of a little-endian word. */
const TRIPLES = new Int32Array(1000);
for (let n = 0; n < 1000; n++) {
  TRIPLES[n] = ((n / 100) << 8) | (((n / 10) % 10) << 16) | ((n % 10) << 24) | 0x3030_3000;
}

/** As `writeDigits`, for an integer below a billion, in half the time. Returns the offset after its nine digits. */
export function writeNineDigits(value: number, into: ViewedBytes, at: number): number {
  const { view } = into;
  if (view === undefined) writeDigits(value, into, at, at + 9);
  else {
    const thousands = (value / 1000) | 0;
    const millions = (value / 1_000_000) | 0;
    const middle = TRIPLES[(thousands - Math.imul(millions, 1000)) | 0] as number;
    view.setInt32(at + 5, TRIPLES[(value - Math.imul(thousands, 1000)) | 0] as number, true);
    view.setInt32(at + 2, middle, true);
    view.setInt32(at, ((TRIPLES[millions] as number) >> 8) | ((middle >> 8) << 24), true);
  }
  return at + 9;
}

/** Fills `into[start, end)` with the last digits of an integer of 31 bits. */
export function writeDigits(value: number, into: ViewedBytes, start: number, end: number): void {
  const { view } = into;
  let rest = value | 0;
  let at = end;
  // The lowest byte of each word is overwritten by the next digit.
  for (; view !== undefined && at - start > 3; at -= 3) {
    const quotient = (rest / 1000) | 0;
    view.setInt32(at - 4, TRIPLES[(rest - Math.imul(quotient, 1000)) | 0] as number, true);
    rest = quotient;
  }
  while (at > start) {
    const quotient = (rest / 10) | 0;
    into[--at] = ZERO + (rest - quotient * 10);
    rest = quotient;
  }
}
