/**
 * Adds plain decimals with the same roundings as long-double.ts, but in fixed point instead of BigInt.
 *
 * A number is a whole part and four fractional limbs of 22 bits. A limb times 10^9 is below 2^53, so all arithmetic is
 * exact in doubles. The 88 fractional bits hold the 64-bit mantissa of any number from about 10^-7 on.
 */
import { EXACT_TENS } from './exact-product.js';
import { writeDigits, writeInteger } from './numbers.js';

const MANTISSA_BITS = 64;
const LIMB_BITS = 22;
const LIMB = 2 ** LIMB_BITS;
const LAST = 4;
const MAX_WHOLE_DIGITS = 15;
/** Decimals are converted in two groups of this many digits. */
const GROUP_DIGITS = 9;
const GROUP = 10 ** GROUP_DIGITS;
const PRINTED_DECIMALS = 17;

const ZERO = 0x30;
const POINT = 0x2e;
const MINUS = 0x2d;

/** The whole part, then the limbs from the most significant on. */
type Limbs = Float64Array;

/** Scratch space, unused between calls. */
const SUM: Limbs = new Float64Array(LAST + 1);
const ADDEND: Limbs = new Float64Array(LAST + 1);
const TEXT = Buffer.alloc(40);

/** Returns the sum as INCRBYFLOAT prints it, or null unless both texts are plain decimals within the range. */
export function addInFixedPoint(
  a: Uint8Array,
  aStart: number,
  aEnd: number,
  b: Uint8Array,
  bStart: number,
  bEnd: number,
): string | null {
  if (!parse(a, aStart, aEnd, SUM) || !parse(b, bStart, bEnd, ADDEND)) return null;
  for (let i = 0; i <= LAST; i++) SUM[i] = (SUM[i] as number) + (ADDEND[i] as number);
  multiply(SUM, 1);
  const isNegative = (SUM[0] as number) < 0;
  if (isNegative) multiply(SUM, -1);
  roundMantissa(SUM, false);
  return format(SUM, isNegative);
}

/** Prints a double with up to 17 decimals, or returns null if it does not fit into the limbs. */
export function formatInFixedPoint(value: number): string | null {
  let rest = Math.abs(value);
  if (rest >= 10 ** MAX_WHOLE_DIGITS) return null;
  for (let i = 0; i <= LAST; i++) {
    SUM[i] = Math.floor(rest);
    rest = (rest - Math.floor(rest)) * LIMB;
  }
  return rest === 0 ? format(SUM, value < 0) : null;
}

/** Reads the nearest long double into `limbs`. Returns false for unsupported text. */
function parse(bytes: Uint8Array, start: number, end: number, limbs: Limbs): boolean {
  const isNegative = start < end && bytes[start] === MINUS;
  const first = isNegative ? start + 1 : start;
  let point = first;
  while (point < end && bytes[point] !== POINT) point++;
  if (point === first || point - first > MAX_WHOLE_DIGITS) return false;
  if (end - point - 1 > 2 * GROUP_DIGITS) return false;
  const whole = digitsAt(bytes, first, point, point - first);
  let upper = digitsAt(bytes, point + 1, end, GROUP_DIGITS);
  let lower = digitsAt(bytes, point + 1 + GROUP_DIGITS, end, GROUP_DIGITS);
  if (whole < 0 || upper < 0 || lower < 0) return false;
  limbs[0] = whole;
  // Multiplying the decimal fraction by 2^22 moves its next 22 bits before the point.
  for (let i = 1; i <= LAST; i++) {
    const carry = Math.floor((lower * LIMB) / GROUP);
    const limb = Math.floor((upper * LIMB + carry) / GROUP);
    lower = lower * LIMB - carry * GROUP;
    upper = upper * LIMB + carry - limb * GROUP;
    limbs[i] = limb;
  }
  if (!roundMantissa(limbs, upper + lower > 0)) return false;
  if (isNegative) multiply(limbs, -1);
  return true;
}

/** Parses `count` digits, of which those from `end` on are zeros. Returns -1 for any other character. */
function digitsAt(bytes: Uint8Array, start: number, end: number, count: number): number {
  const given = Math.max(0, Math.min(count, end - start));
  let value = 0;
  for (let i = start; i < start + given; i++) {
    const digit = (bytes[i] as number) - ZERO;
    if (digit < 0 || digit > 9) return -1;
    value = value * 10 + digit;
  }
  return value * (EXACT_TENS[count - given] as number);
}

/** Also propagates carries, so that each limb is in its range and only the whole part has a sign. */
function multiply(limbs: Limbs, factor: number): void {
  let carry = 0;
  for (let i = LAST; i > 0; i--) {
    const product = (limbs[i] as number) * factor + carry;
    carry = Math.floor(product / LIMB);
    limbs[i] = product - carry * LIMB;
  }
  limbs[0] = (limbs[0] as number) * factor + carry;
}

/**
 * Rounds a non-negative number to 64 significant bits. Returns false if that needs more limbs.
 *
 * @param isTruncated - Whether the exact number has further bits after the last limb.
 */
function roundMantissa(limbs: Limbs, isTruncated: boolean): boolean {
  let top = 0;
  while (top < LAST && limbs[top] === 0) top++;
  const head = limbs[top] as number;
  const headBits = head < 2 ** 32 ? 32 - Math.clz32(head) : 64 - Math.clz32(head / 2 ** 32);
  const droppedBits = headBits + (LAST - top) * LIMB_BITS - MANTISSA_BITS;
  if (droppedBits <= 0) return !isTruncated;
  roundToEven(limbs, droppedBits, isTruncated);
  return true;
}

/** Rounds off the last `count` bits, at least one. A tie goes to the even neighbour. */
function roundToEven(limbs: Limbs, count: number, isTruncated: boolean): void {
  // The highest of those bits is worth half a unit of the result.
  const at = LAST - Math.floor((count - 1) / LIMB_BITS);
  const half = 1 << ((count - 1) % LIMB_BITS);
  const limb = limbs[at] as number;
  let hasLowerBits = isTruncated || (limb & (half - 1)) !== 0;
  for (let i = at + 1; i <= LAST; i++) {
    hasLowerBits ||= limbs[i] !== 0;
    limbs[i] = 0;
  }
  const unit = 2 * half;
  const isOdd = (unit === LIMB ? (limbs[at - 1] as number) & 1 : limb & unit) !== 0;
  const roundsUp = (limb & half) !== 0 && (hasLowerBits || isOdd);
  limbs[at] = (limb & -unit) + (roundsUp ? unit : 0);
  multiply(limbs, 1);
}

/** Prints 17 decimals, without trailing zeros. Overwrites `limbs`. */
function format(limbs: Limbs, isNegative: boolean): string {
  const lowerEnd = EXACT_TENS[PRINTED_DECIMALS - GROUP_DIGITS] as number;
  let whole = shiftOut(limbs, GROUP);
  let upper = shiftOut(limbs, lowerEnd);
  roundToEven(limbs, LAST * LIMB_BITS, false);
  const lower = limbs[0] as number;
  // A group that overflows is printed as zeros.
  if (lower === lowerEnd) upper++;
  if (upper === GROUP) whole++;
  if (whole + upper + lower === 0) return '0';
  TEXT[0] = MINUS;
  const point = writeInteger(whole, TEXT, 1);
  const middle = point + 1 + GROUP_DIGITS;
  let end = point + 1 + PRINTED_DECIMALS;
  TEXT[point] = POINT;
  writeDigits(upper | 0, TEXT, point + 1, middle);
  writeDigits(lower | 0, TEXT, middle, end);
  while (TEXT[end - 1] === ZERO) end--;
  return TEXT.toString('latin1', isNegative ? 0 : 1, end === point + 1 ? point : end);
}

/** Removes and returns the whole part, and multiplies the fraction by `factor`. */
function shiftOut(limbs: Limbs, factor: number): number {
  const whole = limbs[0] as number;
  limbs[0] = 0;
  multiply(limbs, factor);
  return whole;
}
