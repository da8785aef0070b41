/** The values of FT.AGGREGATE, and how they convert and compare. */
import { formatExactly, formatNumber, parseNumber } from '../syntax/numbers.js';

/** Undefined is nil. Conditions are 1 and 0. Some reducers and functions make lists. */
export type RowValue = number | string | undefined | readonly RowValue[];

export function asNumber(value: RowValue): number | undefined {
  if (typeof value !== 'string') return typeof value === 'number' ? value : undefined;
  const number = parseNumber(value);
  return Number.isNaN(number) ? undefined : number;
}

export function asText(value: RowValue): string {
  if (typeof value !== 'string' && typeof value !== 'number')
    return value?.map(asText).join() ?? '';
  return typeof value === 'string' ? value : formatExactly(value);
}

/** A whole number has all of its digits, and any other 12. */
export function asRoundedText(value: RowValue): string {
  if (typeof value !== 'number') return asText(value);
  const isWhole = Number.isInteger(value) && Math.abs(value) < 2 ** 63;
  return isWhole ? `${BigInt(value)}` : formatNumber(value, 12);
}

export function isMissing(value: RowValue): boolean {
  return value === undefined || Number.isNaN(value);
}

/** Only what is a number other than 0. */
export function isTrue(value: RowValue): boolean {
  return (asNumber(value) ?? 0) !== 0;
}

/** Two strings compare as strings, and so does a number with a string that is none. NaN if either is nil or NaN. */
export function compare(a: RowValue, b: RowValue): number {
  if (a === undefined || b === undefined) return NaN;
  if (typeof a === typeof b) return a < b ? -1 : a > b ? 1 : a >= b ? 0 : NaN;
  const [x, y] = [asNumber(a), asNumber(b)];
  return x === undefined || y === undefined ? compare(asText(a), asText(b)) : compare(x, y);
}
