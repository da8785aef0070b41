/**
 * Parses and prints 64-bit integers as two words, without a BigInt or a string.
 *
 * A double approximates such a number to within a few thousand, and 32-bit arithmetic gives its lower word exactly.
 * Together they determine it.
 */
import { parseSafeInteger, writeInteger, writeNineDigits } from './numbers.js';

const ZERO = 0x30;
const MINUS = 0x2d;
const TWO_31 = 2 ** 31;
const TWO_32 = 2 ** 32;
const BILLION = 1_000_000_000;
const MAX_DIGITS = 19;
const MAX_SAFE_DIGITS = 15;

/** The value of at most nine digits; -1 if there is another byte. */
function parseDigits(bytes: Uint8Array, start: number, end: number): number {
  let value = 0;
  for (let i = start; i < end; i++) {
    const digit = (bytes[i] as number) - ZERO;
    if (digit >>> 0 > 9) return -1;
    value = (Math.imul(value, 10) + digit) | 0;
  }
  return value;
}

/** A mutable int64. */
export class Int64 {
  /** The nearest double, which is exact up to 2^53. */
  rounded = NaN;
  /** The lower word, with a sign. */
  low = 0;

  get high(): number {
    return upperWord(this.rounded, this.low) | 0;
  }

  /** @param value - A safe integer. */
  set(value: number): void {
    this.rounded = value;
    this.low = value | 0;
  }

  /** Reads eight little-endian bytes. */
  read(view: DataView, at: number): void {
    this.low = view.getInt32(at, true);
    this.rounded = view.getInt32(at + 4, true) * TWO_32 + (this.low >>> 0);
  }

  write(view: DataView, at: number): void {
    view.setInt32(at, this.low, true);
    view.setInt32(at + 4, this.high, true);
  }

  /** Reads a canonical decimal int64. Returns false for any other text, and leaves the value undefined. */
  parse(bytes: Uint8Array, start: number, end: number): boolean {
    if (end - start > MAX_SAFE_DIGITS) return this.parseLong(bytes, start, end);
    const value = parseSafeInteger(bytes, start, end);
    if (Number.isNaN(value)) return false;
    this.set(value);
    return true;
  }

  private parseLong(bytes: Uint8Array, start: number, end: number): boolean {
    const sign = bytes[start] === MINUS ? -1 : 1;
    const first = sign < 0 ? start + 1 : start;
    if (end - first > MAX_DIGITS || bytes[first] === ZERO) return false;
    const split = Math.max(first, end - 18);
    const top = parseDigits(bytes, first, split);
    const middle = parseDigits(bytes, split, end - 9);
    const bottom = parseDigits(bytes, end - 9, end);
    if ((top | middle | bottom) < 0) return false;
    const billions = top * BILLION + middle;
    this.low = Math.imul(sign, Math.imul(billions, BILLION) + bottom);
    const high = upperWord(sign * (billions * BILLION + bottom), this.low);
    this.rounded = high * TWO_32 + (this.low >>> 0);
    return high >= -TWO_31 && high < TWO_31;
  }
}

function upperWord(approximation: number, low: number): number {
  return Math.floor((approximation - (low >>> 0)) / TWO_32 + 0.5);
}

/**
 * Writes an int64 in decimal, given its nearest double and its lower word.
 *
 * JavaScript has no fast 64-bit division, so the number is printed in three parts.
 *
 * @returns The offset after its last digit.
 */
export function writeInt64Text(rounded: number, low: number, into: Uint8Array, at: number): number {
  if (Number.isSafeInteger(rounded)) return writeInteger(rounded, into, at);
  const sign = rounded < 0 ? -1 : 1;
  const billions = Math.floor(Math.abs(rounded) * (1 / BILLION));
  const rest = (Math.imul(sign, low) - Math.imul(billions, BILLION)) | 0;
  // The estimate of the billions may be off by one.
  const carry = Number(rest >= BILLION) - Number(rest < 0);
  const top = ((billions + carry) / BILLION) | 0;
  const middle = (billions + carry - top * BILLION) | 0;
  let end = at;
  if (sign < 0) into[end++] = MINUS;
  if (top === 0) end = writeInteger(middle, into, end);
  else {
    into[end] = ZERO + top;
    end = writeNineDigits(middle, into, end + 1);
  }
  return writeNineDigits((rest - carry * BILLION) | 0, into, end);
}

/** Whether a text is an int64 in canonical form. */
export function isInt64(bytes: Uint8Array, start: number, end: number): boolean {
  // Most values are ruled out by their first byte.
  const first = bytes[start] ?? 0;
  return ((first - ZERO) >>> 0 <= 9 || first === MINUS) && SCRATCH.parse(bytes, start, end);
}

/** Unused between calls. */
const SCRATCH = new Int64();
