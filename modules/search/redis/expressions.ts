/** The operators and functions of Redis' expressions, where they differ from those of valkey-search. */

import { distance } from '../../../datatypes/geo/distance.js';
import {
  arithmetic,
  type BinaryOperator,
  checkLength,
  type ExpressionFunction,
  FUNCTIONS,
  OPERATORS,
  type OperatorTable,
  occurrences,
  ofDate,
} from '../aggregate/functions.js';
import { ISO_FORMAT, parseTime } from '../aggregate/time.js';
import { asNumber, asText, isTrue, type RowValue } from '../aggregate/values.js';
import { parsePosition } from '../index/geo.js';
import { failure, lowerAscii } from '../syntax/arguments.js';
import { formatNumber } from '../syntax/numbers.js';
import {
  charactersOf,
  countCharacters,
  lowerCase,
  skipCharacters,
  upperCase,
} from '../text/characters.js';

const VALKEY: Readonly<Record<string, BinaryOperator>> = Object.assign({}, ...OPERATORS);

const level = (...symbols: string[]) =>
  Object.fromEntries(symbols.map((symbol) => [symbol, VALKEY[symbol] as BinaryOperator]));

/** Nil equals nothing, and is neither above nor below anything. */
function comparisons(): Record<string, BinaryOperator> {
  const entries = Object.entries(level('<=', '>=', '==', '!=', '<', '>'));
  return Object.fromEntries(
    entries.map(([symbol, holds]): [string, BinaryOperator] => [
      symbol,
      (a, b) => (a === undefined || b === undefined ? Number(symbol === '!=') : holds(a, b)),
    ]),
  );
}

export const REDIS_OPERATORS: OperatorTable = [
  level('||'),
  level('&&'),
  comparisons(),
  level('+', '-'),
  { ...level('*'), '/': arithmetic((a, b) => a / b), '%': arithmetic((a, b) => a % b) },
  level('^'),
];

/** Redis writes a whole number with all of its digits, and any other with 12. */
export function textOf(value: RowValue): string {
  if (typeof value !== 'number') return asText(value);
  const isWhole = Number.isInteger(value) && Math.abs(value) < 2 ** 63;
  return isWhole ? `${BigInt(value)}` : formatNumber(value, 12);
}

/** Each of the two points is a text `longitude,latitude` or two numbers. In metres, to the centimetre. */
function geoDistance(values: readonly RowValue[]): RowValue {
  const numbers = values.flatMap((value) => {
    const position = typeof value === 'string' ? parsePosition(value) : null;
    return position === null ? (asNumber(value) ?? NaN) : [position.longitude, position.latitude];
  });
  const [a = NaN, b = NaN, c = NaN, d = NaN] = numbers;
  const metres = numbers.length === 4 ? distance(a, b, c, d) : NaN;
  return Number.isNaN(metres) ? undefined : Math.round(metres * 100) / 100;
}

function formatted([format, ...values]: readonly RowValue[]): RowValue {
  const texts = values.map((value) => (value === undefined ? '(null)' : textOf(value)));
  checkLength(texts.reduce((sum, { length }) => sum + length, textOf(format).length));
  return textOf(format).replace(/%(.?)/gs, (_, letter) => {
    const text = letter === 's' ? texts.shift() : undefined;
    if (text === undefined && letter !== '%')
      throw failure('format takes one argument for each %s, and no other conversion');
    return text ?? '%';
  });
}

const taking = (min: number, max: number, run: ExpressionFunction['run']): ExpressionFunction => ({
  minArguments: min,
  maxArguments: max,
  run,
});

/** Nil if its first argument is. */
function ofText(
  min: number,
  max: number,
  run: (text: string, ...others: RowValue[]) => RowValue,
): ExpressionFunction {
  return taking(min, max, ([value, ...others]) =>
    value === undefined ? value : run(textOf(value), ...others),
  );
}

/** A negative offset counts from the end. A count of -1 is all the rest, and a lower one leaves out so many at the end. */
function substring(text: string, offsetValue: RowValue, countValue: RowValue): RowValue {
  const [offset, count] = [asNumber(offsetValue), asNumber(countValue)];
  if (offset === undefined || count === undefined) return undefined;
  const length = countCharacters(text);
  const first = Math.max(Math.trunc(offset) + (offset < 0 ? length : 0), 0);
  const taken = count === -1 ? length : Math.trunc(count) + (count < 0 ? length - first : 0);
  const start = skipCharacters(text, 0, first);
  return text.slice(start, skipCharacters(text, start, taken));
}

function contains(text: string, part: RowValue): RowValue {
  if (part === undefined) return undefined;
  return part === '' ? countCharacters(text) + 1 : occurrences(text, textOf(part));
}

/** Cuts at each of the separators, takes the characters of `strip` from both ends of the parts, and drops empty ones. */
function split(text: string, separators: RowValue = ',', strip: RowValue = ' '): string[] {
  const cuts = new Set(charactersOf(textOf(separators)));
  const stripped = new Set(charactersOf(textOf(strip)));
  const parts: string[] = [];
  let [start, end] = [-1, -1];
  for (let at = 0, next = 0; at <= text.length; at = Math.max(next, at + 1)) {
    next = skipCharacters(text, at, 1);
    const character = text.slice(at, next);
    if (character === '' || cuts.has(character)) {
      if (start >= 0) parts.push(text.slice(start, end));
      start = -1;
    } else if (!stripped.has(character)) [start, end] = [start < 0 ? at : start, next];
  }
  return parts;
}

/** The hidden column of `matched_terms`. No expression can name it. */
export const MATCHED_WORDS = 'matched terms';

function matchedTerms([words, max]: readonly RowValue[]): RowValue {
  return (JSON.parse(asText(words)) as string[]).slice(0, Math.max(asNumber(max) ?? Infinity, 0));
}

const BY_NAME: ReadonlyMap<string, ExpressionFunction> = new Map([
  ...FUNCTIONS,
  ['month', ofDate((date) => new Date(date.setUTCDate(1)).setUTCHours(0, 0, 0) / 1000)],
  [
    'parsetime',
    { ...ofText(1, 2, (text, format = ISO_FORMAT) => parseTime(text, textOf(format))), growth: 64 },
  ],
  ['geodistance', taking(2, 4, geoDistance)],
  ['format', { ...taking(1, 50, formatted), growth: 32 }],
  ['strlen', ofText(1, 1, countCharacters)],
  ['upper', { ...ofText(1, 1, upperCase), growth: 4 }],
  ['lower', { ...ofText(1, 1, lowerCase), growth: 4 }],
  ['substr', ofText(3, 3, substring)],
  ['contains', ofText(2, 2, contains)],
  ['split', { ...ofText(1, 3, split), growth: 32 }],
  ['matched_terms', { ...taking(0, 1, matchedTerms), reads: MATCHED_WORDS, growth: 16 }],
  ['to_number', taking(1, 1, ([value]) => asNumber(value))],
  ['to_str', taking(1, 1, ([value]) => textOf(value))],
  ['case', taking(3, 3, ([condition, then, otherwise]) => (isTrue(condition) ? then : otherwise))],
]);

export const REDIS_FUNCTIONS = { get: (name: string) => BY_NAME.get(lowerAscii(name)) };
