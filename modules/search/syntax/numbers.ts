/** Numbers as text, in documents, queries and replies. */
import { parseHexadecimal } from '../../../protocol/bytes/doubles.js';
import { failure, trimBlanks } from './arguments.js';

const DECIMAL = /^[+-]?(\d+(\.\d*)?|\.\d+)(e[+-]?\d+)?$/i;
const INFINITY = /^[+-]?inf(inity)?$/i;
const HEXADECIMAL = /^[+-]?0x/i;

/** Takes what C's strtod takes, with blanks around it. NaN for any other text. */
export function parseNumber(given: string): number {
  const text = trimBlanks(given);
  if (DECIMAL.test(text)) return Number(text);
  if (INFINITY.test(text)) return text.startsWith('-') ? -Infinity : Infinity;
  return HEXADECIMAL.test(text) ? parseHexadecimal(text) : NaN;
}

/** @throws {Refusal} Unless the value of the option is a finite number from 0 on. */
export function parseNonNegative(option: string, text: string): number {
  const number = parseNumber(text);
  if (number >= 0 && number < Infinity) return number;
  throw failure(`${option} must be a non-negative number, got \`${text}\``);
}

/** The significant digits of scores and distances in replies. */
export const SCORE_DIGITS = 12;

/** The fewest digits that read back as the same double, in the notation of C's `%g`. */
export function formatExactly(value: number): string {
  if (!Number.isFinite(value) || value === 0) return formatNumber(value, 1);
  const text = Math.abs(value) < 1e-4 ? value.toExponential() : String(value);
  return text.replace(/e-(\d)$/, 'e-0$1');
}

/** The number with the fewest digits that rounds to the same 32-bit float. */
export function shortestFloat(value: number): number {
  const float = Math.fround(value);
  for (let digits = 1; ; digits++) {
    const short = Number(float.toPrecision(digits));
    if (Math.fround(short) === float || Number.isNaN(short)) return short;
  }
}

/** Enough digits to tell a tie from a near one. */
const EXACT_DIGITS = 60;

/** Prints as C's `%.<digits>g`. */
export function formatNumber(value: number, digits: number): string {
  if (Number.isNaN(value)) return 'nan';
  if (!Number.isFinite(value)) return value > 0 ? 'inf' : '-inf';
  if (Object.is(value, -0)) return '-0';
  if (Number.isInteger(value) && Math.abs(value) < 10 ** digits) return String(value);
  const [mantissa = '', power = ''] = rounded(value, digits).split('e');
  const exponent = Number(power);
  if (exponent >= -4 && exponent < digits) return String(Number(`${mantissa}e${power}`));
  return `${Number(mantissa)}e${power.charAt(0)}${power.slice(1).padStart(2, '0')}`;
}

/** C rounds a tie to the even digit, JavaScript away from zero. */
function rounded(value: number, digits: number): string {
  if (/[02468]5e/.test(value.toExponential(digits))) {
    const [, kept = '', power] = /^(.*)50*(e.*)$/.exec(value.toExponential(EXACT_DIGITS)) ?? [];
    if (kept.replace(/\D/g, '').length === digits) return kept + power;
  }
  return value.toExponential(digits - 1);
}
