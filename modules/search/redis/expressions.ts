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
  ofDate,
} from '../aggregate/functions.js';
import { asNumber, asText, isTrue, type RowValue } from '../aggregate/values.js';
import { parsePosition } from '../index/geo.js';
import { failure } from '../syntax/arguments.js';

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
  const texts = values.map((value) => (value === undefined ? '(null)' : asText(value)));
  checkLength(texts.reduce((sum, { length }) => sum + length, asText(format).length));
  return asText(format).replace(/%(.?)/gs, (_, letter) => {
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

export const REDIS_FUNCTIONS: ReadonlyMap<string, ExpressionFunction> = new Map([
  ...FUNCTIONS,
  ['month', ofDate((date) => new Date(date.setUTCDate(1)).setUTCHours(0, 0, 0) / 1000)],
  ['geodistance', taking(2, 4, geoDistance)],
  ['format', { ...taking(1, 50, formatted), growth: 32 }],
  ['to_number', taking(1, 1, ([value]) => asNumber(value))],
  ['to_str', taking(1, 1, ([value]) => asText(value))],
  ['case', taking(3, 3, ([condition, then, otherwise]) => (isTrue(condition) ? then : otherwise))],
]);
