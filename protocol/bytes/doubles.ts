/** Doubles as text: parsing as ZADD and GEOADD do, and printing as ZSCORE does. */
import { toLatin1, writeLatin1 } from './bytes.js';
import { EXACT_TENS, productError } from './exact-product.js';
import { formatInFixedPoint } from './fixed-point.js';
import { grisuDigits, LOWER_DIGITS, MILLION, millionthsOf } from './grisu.js';
import { writeInt64Text } from './int64-text.js';
import { parseSafeInteger, writeDigits, writeInteger } from './numbers.js';

const DECIMAL = /^[+-]?(\d+\.?\d*|\.\d+)(e[+-]?\d+)?$/i;
const HEXADECIMAL = /^([+-]?)0x([\da-f]*)(?:\.([\da-f]*))?(?:p([+-]?\d+))?$/i;
const INFINITE = /^[+-]?inf(inity)?$/i;
/** Matches text with a digit other than 0 before the exponent. It is not zero, even if it rounds to zero. */
const NOT_ZERO = /^[^e]*[1-9]/i;
const HEXADECIMAL_NOT_ZERO = /^[^p]*[1-9a-f]/i;

const ZERO = 0x30;
const POINT = 0x2e;
const MINUS = 0x2d;
const PLUS = 0x2b;
const LETTER_E = 0x65;
const LETTER_X = 0x78;

/**
 * Parses a double: decimal or hexadecimal text with an optional exponent, or an infinity in any case.
 *
 * @returns NaN for any other text (`nan` included), and for finite numbers that overflow or round to zero.
 */
export function parseDouble(bytes: Uint8Array, start: number, end: number): number {
  const usual = parseUsualDecimal(bytes, start, end);
  if (!Number.isNaN(usual)) return usual;
  const text = toLatin1(bytes, start, end);
  if (INFINITE.test(text)) return bytes[start] === MINUS ? -Infinity : Infinity;
  const isDecimal = DECIMAL.test(text);
  const value = isDecimal ? Number(text) : parseHexadecimal(text);
  const isUnderflow = value === 0 && (isDecimal ? NOT_ZERO : HEXADECIMAL_NOT_ZERO).test(text);
  return Number.isFinite(value) && !isUnderflow ? value : NaN;
}

/** Whether a text that was parsed as a double is hexadecimal. */
export function isHexadecimal(bytes: Uint8Array, start: number, end: number): boolean {
  const at = bytes[start] === ZERO ? start + 1 : start + 2;
  return at < end && ((bytes[at] as number) | 0x20) === LETTER_X;
}

const MANTISSA_BITS = 53;
/** The exponent of the smallest subnormal double. */
const MIN_EXPONENT = -1074;
/** Hexadecimal digits that hold a mantissa and the bits that decide how it is rounded. */
const KEPT_DIGITS = 16;

/** Parses text such as `-0x1.8p3` as C's strtod does: rounded to even, infinite if too large. NaN for other text. */
export function parseHexadecimal(text: string): number {
  const [, sign, whole = '', fraction = '', power = '0'] = HEXADECIMAL.exec(text) ?? [];
  if (whole === '' && fraction === '') return NaN;
  const digits = (whole + fraction).replace(/^0+/, '');
  // One more digit stands for all that are cut off.
  const sticky = /[^0]/.test(digits.slice(KEPT_DIGITS)) ? '1' : '0';
  const mantissa = BigInt(`0x${digits.slice(0, KEPT_DIGITS).padEnd(KEPT_DIGITS, '0')}${sticky}`);
  const exponent = Number(power) + 4 * (digits.length - fraction.length - KEPT_DIGITS - 1);
  const bits = mantissa.toString(2).length;
  const dropped = Math.max(bits - MANTISSA_BITS, MIN_EXPONENT - exponent);
  if (mantissa === 0n || dropped > bits) return sign === '-' ? -0 : 0;
  const shift = BigInt(dropped);
  const rounded = (mantissa + (1n << (shift - 1n)) - 1n + ((mantissa >> shift) & 1n)) >> shift;
  const size = Number(rounded) * 2 ** (exponent + dropped);
  return sign === '-' ? -size : size;
}

/** Matches what C's strtod reads at the start of a text. */
const LEADING = /^[+-]?((\d+\.?\d*|\.\d+)(e[+-]?\d+)?|inf(inity)?|nan)/i;

/**
 * Parses the double at the start of a text as C's strtod does, and ignores what follows it. Numbers too large are
 * infinite.
 *
 * @returns 0 when the text begins with no number, NaN when it begins with `nan`.
 */
export function parseLeadingDouble(bytes: Uint8Array, start: number, end: number): number {
  const found = LEADING.exec(toLatin1(bytes, start, end))?.[0].toLowerCase() ?? '0';
  if (found.endsWith('n')) return NaN;
  return Number(found.replace(/inf(inity)?/, 'Infinity'));
}

/** While the digits so far are below this, a 32-bit integer holds one more of them. */
const FIRST_DIGITS_END = 1e8;
/** With so many more, a double holds them exactly. */
const MAX_MIDDLE_DIGITS = 6;
/** The most digits that may follow those. */
const MAX_TAIL_DIGITS = 4;

/**
 * Parses the usual decimals without making a string: up to 19 digits with at most one point, and perhaps an exponent as
 * this server prints it. NaN for any other text, for very small and large numbers, and for a few that are hard to
 * round.
 */
export function parseUsualDecimal(bytes: Uint8Array, start: number, end: number): number {
  const negative = start < end && bytes[start] === MINUS;
  const first = negative ? start + 1 : start;
  let leading = 0;
  let middle = 0;
  let middleDigits = 0;
  let tail = 0;
  let tailDigits = 0;
  let pointAt = -1;
  let i = first;
  for (; i < end; i++) {
    const digit = (bytes[i] as number) - ZERO;
    if (digit >>> 0 > 9) {
      if (digit !== POINT - ZERO || pointAt !== -1) break;
      pointAt = i;
    } else if (leading < FIRST_DIGITS_END) leading = (leading * 10 + digit) | 0;
    else if (middleDigits < MAX_MIDDLE_DIGITS) {
      middle = (middle * 10 + digit) | 0;
      middleDigits++;
    } else if (tailDigits++ < MAX_TAIL_DIGITS) tail = (tail * 10 + digit) | 0;
    else return NaN;
  }
  if (i - first === (pointAt === -1 ? 0 : 1)) return NaN;
  const decimals =
    (pointAt === -1 ? 0 : i - pointAt - 1) - (i < end ? exponentAt(bytes, i, end) : 0);
  if (!(decimals >= 0 && decimals < EXACT_TENS.length)) return NaN;
  const scale = EXACT_TENS[decimals] as number;
  const head = leading * (EXACT_TENS[middleDigits] as number) + middle;
  // The quotient of two exact numbers is rounded correctly.
  const size = tailDigits === 0 ? head / scale : longQuotient(head, tail, tailDigits, scale);
  return negative ? -size : size;
}

/** Parses `e`, a sign and one or two digits. NaN for any other text. */
function exponentAt(bytes: Uint8Array, start: number, end: number): number {
  if (end - start < 3 || end - start > 4 || bytes[start] !== LETTER_E) return NaN;
  const size = parseSafeInteger(bytes, start + 2, end);
  if (!(size >= 0)) return NaN;
  if (bytes[start + 1] === PLUS) return size;
  return bytes[start + 1] === MINUS ? -size : NaN;
}

/** The correction in `longQuotient` is wrong by far less than this part of itself, where it decides the result. */
const DOUBT = 1e-6;

/** Divides the digits of `head` and `tail` together by `scale`. NaN when that is too near the middle of two doubles. */
function longQuotient(head: number, tail: number, tailDigits: number, scale: number): number {
  const shift = EXACT_TENS[tailDigits] as number;
  const quotient = (head * shift) / scale;
  const lacking = productError(head, shift) + tail;
  // For an integer, both terms are exact, so their sum is rounded correctly.
  if (scale === 1) return quotient + lacking;
  const remainder = head * shift - quotient * scale - productError(quotient, scale) + lacking;
  const correction = remainder / scale;
  const result = quotient + correction * (1 + DOUBT);
  return result === quotient + correction * (1 - DOUBT) ? result : NaN;
}

/** Integers up to this size are printed exactly, larger ones by their shortest digits. */
const EXACT_INTEGER_MAX = 2 ** 62;
/** The most bytes that `writeDouble` changes. */
export const MAX_DOUBLE = 32;

/**
 * Prints a double as Valkey does in both protocol versions: 0.1, -0, inf, 2.5e-9, 1e+19.
 *
 * @returns The offset after its last byte.
 */
export function writeDouble(value: number, into: Uint8Array, at: number): number {
  const isExact = Number.isInteger(value) && value !== 0 && Math.abs(value) <= EXACT_INTEGER_MAX;
  if (isExact) return writeInt64Text(value, value | 0, into, at);
  const millionths = millionthsOf(Math.abs(value));
  if (Number.isNaN(millionths)) return writeScientific(value, into, at);
  const whole = Math.trunc(Math.abs(value));
  const point = writeInteger(whole, into, value < 0 ? writeWord('-', into, at) : at);
  let end = point + '.000000'.length;
  writeDigits(millionths - whole * MILLION, into, point, end);
  into[point] = POINT;
  while (into[end - 1] === ZERO) end--;
  return end;
}

/** As `writeDouble`, but returns the text. */
export function formatDouble(value: number): string {
  return Number.isSafeInteger(value) ? formatShortest(value) : textOf(writeDouble, value);
}

/**
 * As `formatDouble`, but integers beyond 2^53 are printed by their shortest digits too. DEBUG DIGEST hashes this
 * form.
 */
export function formatShortest(value: number): string {
  if (Number.isSafeInteger(value)) return Object.is(value, -0) ? '-0' : `${value}`;
  return formatScientific(value);
}

/** As `formatShortest`, but integers that end in many zeros get an exponent too: 5e+9. */
export function formatScientific(value: number): string {
  return textOf(writeScientific, value);
}

function textOf(write: typeof writeDouble, value: number): string {
  const bytes = Buffer.allocUnsafe(MAX_DOUBLE);
  return toLatin1(bytes, 0, write(value, bytes, 0));
}

function writeWord(word: string, into: Uint8Array, at: number): number {
  writeLatin1(word, into, at);
  return at + word.length;
}

function writeScientific(value: number, into: Uint8Array, at: number): number {
  if (Number.isNaN(value)) return writeWord('nan', into, at);
  const start = value < 0 || Object.is(value, -0) ? writeWord('-', into, at) : at;
  const size = Math.abs(value);
  if (size === 0 || size === Infinity) return writeWord(size === 0 ? '0' : 'inf', into, start);
  const { upper, lower, exponent } = grisuDigits(size);
  let end = writeInteger(upper === 0 ? lower : upper, into, start);
  if (upper !== 0) {
    writeDigits(lower | 0, into, end, end + LOWER_DIGITS);
    end += LOWER_DIGITS;
  }
  const point = end - start + exponent;
  while (into[end - 1] === ZERO) end--;
  return layOut(into, start, end, point);
}

/**
 * Adds a point or an exponent to the digits `bytes[start, end)`, and returns the new end. There is no exponent when the
 * last digit is at 10^-6 to 10^7, or when the point comes after at most 4 digits or before at most 2 zeros. These are
 * the bounds of fpconv, which Valkey uses.
 *
 * @param point - After how many digits it comes.
 */
function layOut(bytes: Uint8Array, start: number, end: number, point: number): number {
  const lastPlace = point - (end - start);
  const isPlain = (lastPlace >= -6 && lastPlace <= 7) || (point >= -2 && point <= 4);
  if (!isPlain) {
    const next = end - start > 1 ? insert(bytes, start + 1, end, POINT, 1) : end;
    return writeInteger(point - 1, bytes, writeWord(point > 0 ? 'e+' : 'e', bytes, next));
  }
  if (lastPlace >= 0) return insert(bytes, end, end, ZERO, lastPlace);
  if (point > 0) return insert(bytes, start + point, end, POINT, 1);
  const next = insert(bytes, start, end, ZERO, '0.'.length - point);
  bytes[start + 1] = POINT;
  return next;
}

/** Inserts `byte` so many times before `bytes[at, end)`. Returns the new end. */
function insert(bytes: Uint8Array, at: number, end: number, byte: number, times: number): number {
  for (let i = end - 1; i >= at; i--) bytes[i + times] = bytes[i] as number;
  for (let i = at; i < at + times; i++) bytes[i] = byte;
  return end + times;
}

/** `formatSeventeen` uses an exponent below the first bound and from the second on. */
const MIN_PLAIN = 1e-4;
const MIN_LARGE = 1e17;
/** Multiples of 2^-10 have at most ten decimals, and numbers below 10^5 have at most five digits before the point. */
const FRACTION_SCALE = 2 ** 10;
const SHORT_FRACTIONS_END = 1e5;

/** Prints a double with 17 digits but no zeros at the end: 0.10000000000000001, 1e+17, 2.5e-09. */
export function formatSeventeen(value: number): string {
  if (!Number.isFinite(value)) return value > 0 ? 'inf' : '-inf';
  if (value === 0) return Object.is(value, -0) ? '-0' : '0';
  const size = Math.abs(value);
  if (Number.isSafeInteger(value)) return String(value);
  // A number with at most 15 digits has no others.
  if (size < SHORT_FRACTIONS_END && Number.isInteger(value * FRACTION_SCALE)) return String(value);
  if (size >= MIN_PLAIN && size < MIN_LARGE) return withoutEndZeros(value.toPrecision(17));
  const [digits = '', exponent = ''] = value.toExponential(16).split('e');
  return `${withoutEndZeros(digits)}e${exponent.charAt(0)}${exponent.slice(1).padStart(2, '0')}`;
}

function withoutEndZeros(text: string): string {
  if (!text.includes('.')) return text;
  let end = text.length;
  while (text.charAt(end - 1) === '0') end--;
  if (text.charAt(end - 1) === '.') end--;
  return text.slice(0, end);
}

/** The most decimals that are a small integer to V8, even with a leading 1. */
const MAX_QUICK_DECIMALS = 8;

/** Like `value.toFixed(decimals)`, but avoids its slow call into C++ for the usual numbers. */
export function toFixed(value: number, decimals: number): string {
  const scale = EXACT_TENS[decimals] as number;
  const scaled = value * scale;
  const units = Math.round(scaled);
  const isUsual = decimals > 0 && decimals <= MAX_QUICK_DECIMALS && scaled >= 0 && scaled < 2 ** 52;
  // The rounding of the product matters only if it has made a tie.
  if (!isUsual || units - scaled === 0.5) return value.toFixed(decimals);
  const whole = Math.floor(units / scale);
  return `${whole}.${String((scale + units - whole * scale) | 0).slice(1)}`;
}

/** From this size on `toFixed` prints an exponent. */
const WITH_EXPONENT = 1e21;

/** Prints a double with the given number of decimals as C does: ties go to the even digit. */
export function formatFixed(value: number, decimals: number): string {
  if (!Number.isFinite(value)) return value > 0 ? 'inf' : '-inf';
  if (Math.abs(value) >= WITH_EXPONENT) return `${BigInt(value)}.${'0'.repeat(decimals)}`;
  const scale = 2 ** (decimals + 1);
  // Only multiples of 1 / `scale` can be ties.
  if (!Number.isInteger(value * scale)) return toFixed(value, decimals);
  const negative = value < 0 || Object.is(value, -0);
  const exact = BigInt(Math.abs(value) * scale) * 10n ** BigInt(decimals);
  const digits = String(halfToEven(exact, BigInt(scale))).padStart(decimals + 1, '0');
  const point = digits.length - decimals;
  return `${negative ? '-' : ''}${digits.slice(0, point)}.${digits.slice(point)}`;
}

function halfToEven(numerator: bigint, denominator: bigint): bigint {
  const quotient = numerator / denominator;
  const twice = (numerator % denominator) * 2n;
  const up = twice > denominator || (twice === denominator && quotient % 2n === 1n);
  return up ? quotient + 1n : quotient;
}

/** Prints a double with up to 17 decimals and without an exponent: GEOPOS. */
export function formatDecimals(value: number): string {
  const text = formatInFixedPoint(value) ?? withoutEndZeros(formatFixed(value, 17));
  return text === '-0' ? '0' : text;
}
