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
} from '../aggregate/functions.js';
import {
  asNumber,
  asText,
  isTrue,
  type RowValue,
  asRoundedText as textOf,
} from '../aggregate/values.js';
import { parsePosition } from '../index/geo.js';
import { failure, lowerAscii } from '../syntax/arguments.js';
import { charactersOf, lowerCase, skipCharacters, upperCase } from '../text/characters.js';

const BY_SYMBOL: Readonly<Record<string, BinaryOperator>> = Object.assign({}, ...OPERATORS, {
  '%': arithmetic((a, b) => a % b),
});

/** JSON values reach expressions as text. */
const FALSE_TEXTS: readonly string[] = ['', 'false', 'null'];

export function isTrueInRedis(value: RowValue): boolean {
  if (typeof value !== 'string') return isTrue(value);
  return !FALSE_TEXTS.includes(value) && asNumber(value) !== 0;
}

/** Converts a string to a number, and leaves other values as they are. @throws {Refusal} */
function operandOf(value: RowValue): RowValue {
  if (typeof value !== 'string') return value;
  const number = asNumber(value);
  if (number === undefined) throw failure('Could not convert a string to a number');
  return number;
}

function calculation(symbol: string): BinaryOperator {
  const calculate = BY_SYMBOL[symbol] as BinaryOperator;
  return (a, b) => calculate(operandOf(a), operandOf(b));
}

/** A number can only be ordered against a number. */
function comparison(symbol: string): BinaryOperator {
  const holds = BY_SYMBOL[symbol] as BinaryOperator;
  const isOrdering = /[<>]/.test(symbol);
  return (a, b) => {
    if (a === undefined || b === undefined) return holds(a, b);
    return isOrdering && (typeof a === 'number' || typeof b === 'number')
      ? holds(operandOf(a), operandOf(b))
      : holds(a, b);
  };
}

function named<T>(names: string, make: (name: string) => T): [string, T][] {
  return names.split(' ').map((name) => [name, make(name)]);
}

export const REDIS_OPERATORS: OperatorTable = [
  { '||': (a, b) => Number(isTrueInRedis(a) || isTrueInRedis(b)) },
  { '&&': (a, b) => Number(isTrueInRedis(a) && isTrueInRedis(b)) },
  Object.fromEntries(named('<= >= == != < >', comparison)),
  ...['+ -', '* / %', '^'].map((symbols) => Object.fromEntries(named(symbols, calculation))),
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

function shared(name: string): ExpressionFunction {
  return FUNCTIONS.get(name) as ExpressionFunction;
}

/** Rejects numbers as the arguments at these positions. */
function needingStrings(base: ExpressionFunction, ...positions: number[]): ExpressionFunction {
  return {
    ...base,
    takesStrings: true,
    run(values) {
      if (positions.some((i) => typeof values[i] === 'number'))
        throw failure('Invalid type for a function argument: expected a string, got a number');
      return base.run(values);
    },
  };
}

/** NaN for a string that is not a number. */
function mathematical({ run }: ExpressionFunction): ExpressionFunction {
  return taking(1, 1, ([value]) =>
    run([typeof value === 'string' ? (asNumber(value) ?? NaN) : value]),
  );
}

/** Nil for a time before 1970. */
function calendrical({ run }: ExpressionFunction): ExpressionFunction {
  return taking(1, 1, ([value]) => {
    const seconds = asNumber(value) ?? NaN;
    return seconds >= 0 ? run([seconds]) : undefined;
  });
}

/** Nil for anything but a string. */
function changingCase(change: (text: string) => string): ExpressionFunction {
  return {
    ...taking(1, 1, ([value]) => (typeof value === 'string' ? change(value) : undefined)),
    takesStrings: true,
    growth: 4,
  };
}

function timeText(values: readonly RowValue[]): RowValue {
  return shared('timefmt').run(values) || undefined;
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
  ...named('abs ceil floor exp log log2 sqrt', (name) => mathematical(shared(name))),
  ...named('year month monthofyear dayofmonth dayofweek dayofyear day hour minute', (name) =>
    calendrical(shared(name)),
  ),
  ...named('strlen startswith contains parsetime', (name) => needingStrings(shared(name), 0, 1)),
  ['exists', shared('exists')],
  [
    'timefmt',
    { ...needingStrings({ ...shared('timefmt'), run: timeText }, 1), takesStrings: false },
  ],
  ['geodistance', taking(2, 4, geoDistance)],
  ['format', { ...taking(1, 50, formatted), takesStrings: true, growth: 32 }],
  ['upper', changingCase(upperCase)],
  ['lower', changingCase(lowerCase)],
  ['substr', needingStrings(shared('substr'), 0)],
  ['split', { ...ofText(1, 3, split), takesStrings: true, growth: 32 }],
  ['matched_terms', { ...taking(0, 1, matchedTerms), reads: MATCHED_WORDS, growth: 16 }],
  ['to_number', taking(1, 1, ([value]) => asNumber(value))],
  ['to_str', { ...taking(1, 1, ([value]) => textOf(value)), takesStrings: true }],
  [
    'case',
    taking(3, 3, ([condition, then, otherwise]) => (isTrueInRedis(condition) ? then : otherwise)),
  ],
]);

export const REDIS_FUNCTIONS = { get: (name: string) => BY_NAME.get(lowerAscii(name)) };

/** With those that only valkey-search has. */
export const ALL_FUNCTIONS = {
  get: (name: string) => REDIS_FUNCTIONS.get(name) ?? FUNCTIONS.get(name),
};
