/**
 * JSON numbers. What fits 64 bits without a point or exponent is an integer. Every other number keeps the text that it
 * came with until arithmetic changes it.
 */
import { latin1, toLatin1 } from '../../../protocol/bytes/bytes.js';
import { formatSeventeen } from '../../../protocol/bytes/doubles.js';
import { grisuDigits, LOWER_DIGITS } from '../../../protocol/bytes/grisu.js';
import { type Count, countOf } from '../../../protocol/bytes/int64.js';
import { parseBigInt64, parseSafeInteger } from '../../../protocol/bytes/numbers.js';
import { kindOf, LONG_SCALAR, type Node, nodeEnd, scalarNode, tagOf, textStart } from './nodes.js';

/** The value of a number whose text is that of an integer; null for others. */
export function integerOf({ bytes, at }: Node): Count | null {
  const [start, end] = [textStart(bytes, at), nodeEnd(bytes, at)];
  const value = parseSafeInteger(bytes, start, end);
  if (!Number.isNaN(value)) return value;
  const exact = end - start > 15 ? parseBigInt64(bytes, start, end) : null;
  return exact === null ? null : countOf(exact);
}

/** A BigInt only for an integer beyond 2^53. */
export function numberOf(node: Node): number | bigint {
  const { bytes, at } = node;
  return integerOf(node) ?? Number(toLatin1(bytes, textStart(bytes, at), nodeEnd(bytes, at)));
}

/** Whether a scalar is a double that is printed as an integer, such as the sum of 1.5 and 1.5. */
export function isWholeDouble(node: Node): boolean {
  return kindOf(node) === 'number' && integerOf(node) !== null;
}

/** For a value that is used with many others: a number with very many digits is parsed only once. */
export function shortened(node: Node): Node {
  if (tagOf(node) !== LONG_SCALAR || kindOf(node) !== 'number') return node;
  const value = Number(numberOf(node));
  return scalarNode(latin1(value.toExponential()));
}

export function integerNode(value: Count): Node {
  return scalarNode(latin1(String(value)), true);
}

export function doubleNode(value: number): Node {
  // The text `-0` would be loaded as the integer 0.
  return scalarNode(latin1(Object.is(value, -0) ? '-0.0' : formatSeventeen(value)));
}

/** The shortest digits of a double, as JSON.RESP gives them: 1.5, 2.0, 1e21, 1.5e-7. */
export function formatShortDouble(value: number): string {
  const sign = value < 0 || Object.is(value, -0) ? '-' : '';
  if (value === 0 || !Number.isFinite(value)) return sign + (value === 0 ? '0.0' : 'inf');
  const { upper, lower, exponent } = grisuDigits(Math.abs(value));
  const all = upper === 0 ? String(lower) : upper + String(lower).padStart(LOWER_DIGITS, '0');
  const digits = all.replace(/0+$/, '');
  /** After how many digits the point comes. */
  const point = all.length + exponent;
  if (point > 21 || point <= -6) {
    return `${sign}${digits[0]}${digits.length > 1 ? '.' : ''}${digits.slice(1)}e${point - 1}`;
  }
  if (point <= 0) return `${sign}0.${'0'.repeat(-point)}${digits}`;
  return `${sign}${digits.slice(0, point).padEnd(point, '0')}.${digits.slice(point) || '0'}`;
}
