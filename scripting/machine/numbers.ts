/** Prints and parses numbers as Lua 5.1 does. */
import { scratchBytes } from '../../protocol/bytes/byte-views.js';
import { toLatin1, writeLatin1 } from '../../protocol/bytes/bytes.js';
import { EXACT_TENS } from '../../protocol/bytes/exact-product.js';
import { integerLength, writeInteger } from '../../protocol/bytes/numbers.js';

const [MINUS, POINT, ZERO] = [0x2d, 0x2e, 0x30];

/** Prints a mantissa and a decimal exponent in the layout of C's `%g` with `precision` digits. */
function layOut(mantissa: string, exponent: number, precision: number): string {
  const digits = mantissa.replace('.', '').replace(/0+$/, '') || '0';
  if (exponent < -4 || exponent >= precision) {
    const fraction = digits.length > 1 ? `.${digits.slice(1)}` : '';
    const power = Math.abs(exponent);
    return `${digits[0]}${fraction}e${exponent < 0 ? '-' : '+'}${power < 10 ? '0' : ''}${power}`;
  }
  if (exponent < 0) return `0.${'0'.repeat(-exponent - 1)}${digits}`;
  if (digits.length <= exponent + 1) return digits.padEnd(exponent + 1, '0');
  return `${digits.slice(0, exponent + 1)}.${digits.slice(exponent + 1)}`;
}

/** Whether `text` is an exact tie that JavaScript rounded up, and that C rounds down to the even digit. */
function isTieToEven(value: number, text: string, digits: number): boolean {
  // A double whose digits end at the nth decimal is a multiple of 2^-n.
  const decimals = digits - Number(text.slice(text.indexOf('e') + 1));
  if (!Number.isInteger(value * 2 ** decimals)) return false;
  if (!value.toExponential(digits).includes('5e')) return false;
  const exact = value.toExponential(Math.min(digits + 30, 100));
  const rest = exact.slice(exact.indexOf('.') + digits, exact.indexOf('e'));
  return /^50*$/.test(rest) && Number(text.at(text.indexOf('e') - 1)) % 2 === 1;
}

/** `toExponential` with ties rounded to the even digit, as in C. */
function toExponent(value: number, digits: number): string {
  const text = value.toExponential(digits);
  if (digits > 70 || !isTieToEven(value, text, digits + 1)) return text;
  const last = text.indexOf('e') - 1;
  return `${text.slice(0, last)}${Number(text[last]) - 1}${text.slice(last + 1)}`;
}

/**
 * C's `%.<precision>g`, with a precision of at least 1. JavaScript hides the sign of NaN: `-nan` is what x86 usually
 * makes.
 */
export function formatGeneral(value: number, precision: number): string {
  if (Number.isNaN(value)) return '-nan';
  if (value === Infinity) return 'inf';
  if (value === -Infinity) return '-inf';
  if (value === 0) return Object.is(value, -0) ? '-0' : '0';
  const text = toExponent(Math.abs(value), precision - 1);
  const e = text.indexOf('e');
  const laidOut = layOut(text.slice(0, e), Number(text.slice(e + 1)), precision);
  return value < 0 ? `-${laidOut}` : laidOut;
}

/** The digits of `tostring`, `..` and `print`, which print as C's `%.14g`. */
export const USUAL_PRECISION = 14;
/** The most bytes that `writeNumber` needs. */
export const MAX_NUMBER_BYTES = 24;
const SCRATCH = scratchBytes(MAX_NUMBER_BYTES);

/** Prints a number with the usual precision. */
export function formatNumber(value: number): string {
  if ((value | 0) === value && value !== 0) return `${value | 0}`;
  return toLatin1(SCRATCH, 0, writeNumber(value, SCRATCH, 0));
}

/** As `formatNumber`. @returns The offset after the number. */
export function writeNumber(value: number, into: Uint8Array, at: number): number {
  if ((value | 0) === value && (value !== 0 || 1 / value > 0)) return writeInteger(value, into, at);
  const size = Math.abs(value);
  if (size >= 1e-4 && size < 9.9e13) {
    const decimals = USUAL_PRECISION - digitsBeforePoint(size);
    const scaled = size * (EXACT_TENS[decimals] as number);
    const units = Math.round(scaled);
    // The product is off by at most 1/128, which matters only near a tie.
    if (Math.abs(scaled - units) < 0.49) {
      if (value < 0) into[at++] = MINUS;
      return writeDecimal(units, decimals, into, at);
    }
  }
  const text = formatGeneral(value, USUAL_PRECISION);
  writeLatin1(text, into, at);
  return at + text.length;
}

/** For sizes from 1e-4. Zeros after the point count as negative digits. */
function digitsBeforePoint(size: number): number {
  if (size >= 1) return integerLength(Math.floor(size));
  if (size >= 0.01) return size >= 0.1 ? 0 : -1;
  return size >= 0.001 ? -2 : -3;
}

/** Writes `units` / 10^`decimals` without zeros at the end of the fraction. */
function writeDecimal(units: number, decimals: number, into: Uint8Array, at: number): number {
  const scale = EXACT_TENS[decimals] as number;
  const whole = Math.floor(units / scale);
  const fraction = units - whole * scale;
  let end = writeInteger(whole, into, at);
  if (fraction === 0) return end;
  into[end++] = POINT;
  for (let zeros = decimals - integerLength(fraction); zeros > 0; zeros--) into[end++] = ZERO;
  end = writeInteger(fraction, into, end);
  while (into[end - 1] === ZERO) end--;
  return end;
}

const DECIMAL = /^[+-]?(?:[0-9]+\.?[0-9]*|\.[0-9]+)(?:[eE][+-]?[0-9]+)?/;
const HEXADECIMAL = /^([+-]?)0[xX]([0-9a-fA-F]*)\.?([0-9a-fA-F]*)(?:[pP]([+-]?[0-9]+))?/;
const NAMED = /^([+-]?)(inf(?:inity)?|nan(?:\([0-9a-zA-Z_]*\))?)/i;
const SPACE = /[\t\n\v\f\r ]/;

/** Parses the start of `text` as C's `strtod` does. `length` is the number of characters used. */
export function readDouble(text: string): { value: number; length: number } | null {
  const hexadecimal = HEXADECIMAL.exec(text);
  if (hexadecimal !== null && (hexadecimal[2] !== '' || hexadecimal[3] !== '')) {
    const [whole, sign, integer = '', fraction = '', power = '0'] = hexadecimal;
    let value = 0;
    for (const digit of integer + fraction) value = value * 16 + Number.parseInt(digit, 16);
    value *= 2 ** (Number(power) - 4 * fraction.length);
    return { value: sign === '-' ? -value : value, length: whole.length };
  }
  const decimal = DECIMAL.exec(text);
  if (decimal !== null) return { value: Number(decimal[0]), length: decimal[0].length };
  const named = NAMED.exec(text);
  if (named === null) return null;
  const magnitude = /^n/i.test(named[2] ?? '') ? Number.NaN : Infinity;
  return { value: named[1] === '-' ? -magnitude : magnitude, length: named[0].length };
}

/**
 * Converts a string to a number by the rules of arithmetic and `tonumber`: decimal, hexadecimal, `inf` or `nan`, with
 * white space around it. Everything from a NUL byte on is ignored.
 *
 * @returns `undefined` when it is not a number.
 */
export function parseNumber(text: string): number | undefined {
  const plain = parseDigits(text);
  if (plain >= 0) return plain;
  const nul = text.indexOf('\0');
  if (nul >= 0) text = text.slice(0, nul);
  let start = 0;
  while (start < text.length && SPACE.test(text.charAt(start))) start++;
  let end = text.length;
  while (end > start && SPACE.test(text.charAt(end - 1))) end--;
  if (start > 0 || end < text.length) text = text.slice(start, end);
  const read = readDouble(text);
  return read !== null && read.length === text.length ? read.value : undefined;
}

/** Integers with up to this many digits are exact. */
const EXACT_DIGITS = 15;

/** The value of a few decimal digits with at most one point, as most arguments of scripts are; -1 for any other text. */
function parseDigits(text: string): number {
  if (text.length === 0 || text.length > EXACT_DIGITS) return -1;
  let value = 0;
  let point = -1;
  for (let i = 0; i < text.length; i++) {
    const digit = text.charCodeAt(i) - ZERO;
    if (digit >= 0 && digit <= 9) value = value * 10 + digit;
    else if (digit === POINT - ZERO && point < 0 && i > 0) point = i;
    else return -1;
  }
  // The quotient of two exact numbers is rounded correctly.
  return point < 0 ? value : value / (EXACT_TENS[text.length - 1 - point] as number);
}

/** The value of a digit in bases up to 36; 99 for other characters. */
function digitOf(code: number): number {
  if (code >= 48 && code <= 57) return code - 48;
  const letter = code | 32;
  return letter >= 97 && letter <= 122 ? letter - 87 : 99;
}

/**
 * Parses an integer in a given base as C's `strtoul` does: with 64 bits, where a minus sign wraps around and overflow
 * gives the largest number.
 *
 * @returns `undefined` when it is not a number.
 */
export function parseInBase(text: string, base: number): number | undefined {
  const match = /^[\t\n\v\f\r ]*([+-]?)([0-9a-zA-Z]+)[\t\n\v\f\r ]*(?:\0|$)/.exec(text);
  if (match === null) return undefined;
  const [, sign, written = ''] = match;
  const digits = base === 16 ? written.replace(/^0[xX](?=[0-9a-fA-F])/, '') : written;
  let value = 0n;
  for (let i = 0; i < digits.length; i++) {
    const digit = digitOf(digits.charCodeAt(i));
    if (digit >= base) return undefined;
    value = value * BigInt(base) + BigInt(digit);
  }
  const largest = 2n ** 64n - 1n;
  if (value > largest) return Number(largest);
  return Number(sign === '-' ? BigInt.asUintN(64, -value) : value);
}

/**
 * Converts a double to a C `int64` as library functions do: truncated, and -2^63 for NaN and numbers out of range. `|
 * 0` of the result gives a C `int`.
 */
export function toInteger(value: number): number {
  const whole = Math.trunc(value);
  return whole >= -(2 ** 63) && whole < 2 ** 63 ? whole : -(2 ** 63);
}
