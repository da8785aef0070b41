/**
 * Adds as INCRBYFLOAT and HINCRBYFLOAT do: in the 80-bit floating point of x86.
 *
 * A long double is an integer mantissa of up to 64 bits times a power of two. Text is read as the nearest one (ties
 * to even), the sum is rounded in the same way, and the result is printed with 17 decimals but no zeros at the end.
 * BigInt does this exactly; fixed-point.ts does it faster for plain decimals.
 */
import { toLatin1 } from './bytes.js';
import { addInFixedPoint } from './fixed-point.js';

const MANTISSA_BITS = 64;
/** Exponents of the last mantissa bit: the least one, and the one after the greatest. */
const EXPONENT_MIN = -16445;
const EXPONENT_END = 16384 - MANTISSA_BITS + 1;
/** Decimal exponents beyond ± this overflow or give zero, unless there are as many digits. */
const DECIMAL_EXPONENT_MAX = 5000;

/** A finite number is `mantissa` × 2^`exponent`; an infinite one has a mantissa of 1 or -1. */
export interface LongDouble {
  readonly mantissa: bigint;
  readonly exponent: number;
  readonly infinite: boolean;
}

/** Longer texts are refused, which also limits the time that one number takes. In bytes. */
const TEXT_MAX = 5119;

const DECIMAL = /^([+-]?)(\d*)\.?(\d*)(?:e([+-]?\d+))?$/i;
const HEXADECIMAL = /^([+-]?)0x([\da-f]*)\.?([\da-f]*)(?:p([+-]?\d+))?$/i;
const INFINITE = /^([+-]?)inf(?:inity)?$/i;

function bitLength(value: bigint): number {
  const hex = value.toString(16);
  return hex.length * 4 - Math.clz32(Number.parseInt(hex.charAt(0), 16)) + 28;
}

/** `numerator` / `denominator`, rounded to the nearest integer, ties to even. Both are positive. */
function divideToEven(numerator: bigint, denominator: bigint): bigint {
  const quotient = numerator / denominator;
  const twice = (numerator - quotient * denominator) * 2n;
  if (twice < denominator || (twice === denominator && (quotient & 1n) === 0n)) return quotient;
  return quotient + 1n;
}

function makeInfinite(negative: boolean): LongDouble {
  return { mantissa: negative ? -1n : 1n, exponent: 0, infinite: true };
}

/** Rounds the fraction `numerator` / `denominator` × 2^`power` to a long double. */
function round(
  negative: boolean,
  numerator: bigint,
  denominator: bigint,
  power: number,
): LongDouble {
  if (numerator === 0n) return { mantissa: 0n, exponent: 0, infinite: false };
  // The estimate may be one too low, which gives 65 bits, but never too high.
  let shift = bitLength(numerator) - bitLength(denominator) - MANTISSA_BITS;
  if (
    denominator << BigInt(MANTISSA_BITS + Math.max(shift, 0)) <=
    numerator << BigInt(Math.max(-shift, 0))
  ) {
    shift++;
  }
  shift = Math.max(shift, EXPONENT_MIN - power);
  let mantissa =
    shift >= 0
      ? divideToEven(numerator, denominator << BigInt(shift))
      : divideToEven(numerator << BigInt(-shift), denominator);
  let exponent = shift + power;
  if (mantissa >> 64n !== 0n) {
    mantissa >>= 1n; // Rounding up gave 2^64, so the bit that is lost is 0.
    exponent++;
  }
  if (exponent >= EXPONENT_END) return makeInfinite(negative);
  return { mantissa: negative ? -mantissa : mantissa, exponent, infinite: false };
}

/**
 * Parses a long double: decimal or hexadecimal text with an optional exponent, or an infinity.
 *
 * @returns Null for any other text (`nan` included), and for finite numbers that overflow or round to zero.
 */
export function parseLongDouble(bytes: Uint8Array, start: number, end: number): LongDouble | null {
  if (end - start > TEXT_MAX) return null;
  const text = toLatin1(bytes, start, end);
  const infinite = INFINITE.exec(text);
  if (infinite) return makeInfinite(infinite[1] === '-');
  const decimal = DECIMAL.exec(text);
  const found = decimal ?? HEXADECIMAL.exec(text);
  if (!found) return null;
  const [, sign = '', whole = '', fraction = '', exponentText = '0'] = found;
  if (whole === '' && fraction === '') return null;
  const digits = (whole + fraction).replace(/^0+/, '');
  if (digits === '') return { mantissa: 0n, exponent: 0, infinite: false };
  const negative = sign === '-';
  const value = decimal
    ? fromDecimal(negative, digits, Number(exponentText) - fraction.length)
    : fromHexadecimal(negative, digits, Number(exponentText) - 4 * fraction.length);
  return value === null || value.infinite || value.mantissa === 0n ? null : value;
}

function fromDecimal(negative: boolean, digits: string, exponent: number): LongDouble | null {
  if (Math.abs(exponent + digits.length) > DECIMAL_EXPONENT_MAX) return null;
  const numerator = BigInt(digits);
  if (exponent >= 0) return round(negative, numerator * 10n ** BigInt(exponent), 1n, 0);
  return round(negative, numerator, 10n ** BigInt(-exponent), 0);
}

function fromHexadecimal(negative: boolean, digits: string, exponent: number): LongDouble | null {
  if (Math.abs(exponent + 4 * digits.length) > 4 * DECIMAL_EXPONENT_MAX) return null;
  return round(negative, BigInt(`0x${digits}`), 1n, exponent);
}

/** Adds and rounds; null when the result is not finite. */
export function addLongDoubles(a: LongDouble, b: LongDouble): LongDouble | null {
  if (a.infinite || b.infinite) return null;
  const power = Math.min(a.exponent, b.exponent);
  const exact =
    (a.mantissa << BigInt(a.exponent - power)) + (b.mantissa << BigInt(b.exponent - power));
  const sum = round(exact < 0n, exact < 0n ? -exact : exact, 1n, power);
  return sum.infinite ? null : sum;
}

export function negated(value: LongDouble): LongDouble {
  return { ...value, mantissa: -value.mantissa };
}

/** Returns a number below, at or above 0 as `a` is less than, equal to or greater than `b`. */
export function compareLongDoubles(a: LongDouble, b: LongDouble): number {
  const infinity = ({ infinite, mantissa }: LongDouble) => (infinite ? Number(mantissa) : 0);
  if (a.infinite || b.infinite) return infinity(a) - infinity(b);
  const power = Math.min(a.exponent, b.exponent);
  return Number(
    (a.mantissa << BigInt(a.exponent - power)) - (b.mantissa << BigInt(b.exponent - power)),
  );
}

const DECIMALS = 17;

/** Prints a finite long double: rounded to 17 decimals (ties to even), without zeros at the end. */
export function formatLongDouble(value: LongDouble): string {
  const negative = value.mantissa < 0n;
  const size = negative ? -value.mantissa : value.mantissa;
  if (value.exponent >= 0) return `${negative ? '-' : ''}${size << BigInt(value.exponent)}`;
  const scaled = divideToEven(size * 10n ** BigInt(DECIMALS), 1n << BigInt(-value.exponent));
  return placePoint(negative, String(scaled), DECIMALS);
}

/** Writes `digits` / 10^`decimals`, without zeros at the end. */
function placePoint(negative: boolean, digits: string, decimals: number): string {
  const padded = digits.padStart(decimals + 1, '0');
  const point = padded.length - decimals;
  const fraction = padded.slice(point).replace(/0+$/, '');
  const text = fraction === '' ? padded.slice(0, point) : `${padded.slice(0, point)}.${fraction}`;
  return negative && text !== '0' ? `-${text}` : text;
}

/** Converts to a double, for timeouts. The second rounding may make it wrong by one last bit. */
export function longDoubleToNumber(value: LongDouble): number {
  if (value.infinite) return value.mantissa < 0n ? -Infinity : Infinity;
  const half = Math.trunc(value.exponent / 2);
  return Number(value.mantissa) * 2 ** half * 2 ** (value.exponent - half);
}

/**
 * Adds two numbers given as text and prints the sum as INCRBYFLOAT does.
 *
 * @returns Null when a text is not a long double (`parseLongDouble` tells which), or when the sum is infinite or
 *   NaN.
 */
export function addLongDoubleTexts(
  a: Uint8Array,
  aStart: number,
  aEnd: number,
  b: Uint8Array,
  bStart: number,
  bEnd: number,
): string | null {
  const usual = addInFixedPoint(a, aStart, aEnd, b, bStart, bEnd);
  if (usual !== null) return usual;
  const left = parseLongDouble(a, aStart, aEnd);
  const right = left && parseLongDouble(b, bStart, bEnd);
  const sum = left && right && addLongDoubles(left, right);
  return sum && formatLongDouble(sum);
}
