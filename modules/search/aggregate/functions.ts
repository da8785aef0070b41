/** The operators and functions of expressions. An argument of the wrong type makes the result nil. */
import { failure } from '../syntax/arguments.js';
import { lowerCase, upperCase } from '../text/characters.js';
import { dayOfYear, formatTime, ISO_FORMAT, parseTime } from './time.js';
import { asNumber, asText, compare, isTrue, type RowValue } from './values.js';

export type BinaryOperator = (a: RowValue, b: RowValue) => RowValue;

export function arithmetic(operation: (a: number, b: number) => number): BinaryOperator {
  return (a, b) => {
    const [x, y] = [asNumber(a), asNumber(b)];
    return x === undefined || y === undefined ? undefined : operation(x, y);
  };
}

/** As C's `pow`: JavaScript gives NaN for 1 to the power of infinity. */
function power(base: number, exponent: number): number {
  return base === 1 || (base === -1 && Math.abs(exponent) === Infinity) ? 1 : base ** exponent;
}

/** @param comparison - Makes an operator from a test of the order of its operands. */
export function comparisons(
  comparison: (holds: (order: number) => boolean) => BinaryOperator,
): OperatorTable[number] {
  return {
    '<=': comparison((order) => order <= 0),
    '>=': comparison((order) => order >= 0),
    '==': comparison((order) => order === 0),
    '!=': comparison((order) => order !== 0),
    '<': comparison((order) => order < 0),
    '>': comparison((order) => order > 0),
  };
}

/** By precedence, the weakest first. They associate to the left, except `^` on a level of its own. A longer symbol stands before its beginning. */
export type OperatorTable = readonly Readonly<Record<string, BinaryOperator>>[];

export const OPERATORS: OperatorTable = [
  {
    '||': (a, b) => Number(isTrue(a) || isTrue(b)),
    '&&': (a, b) => Number(isTrue(a) && isTrue(b)),
  },
  comparisons((holds) => (a, b) => Number(holds(compare(a, b)))),
  { '+': arithmetic((a, b) => a + b), '-': arithmetic((a, b) => a - b) },
  {
    '*': arithmetic((a, b) => a * b),
    '/': arithmetic((a, b) => a / b),
    '^': arithmetic(power),
  },
];

export interface ExpressionFunction {
  readonly minArguments: number;
  readonly maxArguments: number;
  /** The heap that it needs for each byte of its arguments, if that is more than one. */
  readonly growth?: number;
  /** A column whose value it gets before its arguments. */
  readonly reads?: string;
  /** Whether it gets fields in the form of `ExpressionContext.storedText`. */
  readonly takesStrings?: boolean;
  run(values: readonly RowValue[]): RowValue;
}

/** Each APPLY could otherwise multiply the length of a string. */
const MAX_STRING_BYTES = 1024 * 1024;
const MAX_CONCATENATED = 50;

export function checkLength(length: number): void {
  if (length <= MAX_STRING_BYTES) return;
  throw failure(`Expression makes a string of more than ${MAX_STRING_BYTES} bytes`);
}

function ofNumber(run: (number: number) => RowValue): ExpressionFunction {
  return {
    minArguments: 1,
    maxArguments: 1,
    run([value]) {
      const number = asNumber(value);
      return number === undefined ? undefined : run(number);
    },
  };
}

function ofTexts(
  min: number,
  max: number,
  run: (...texts: string[]) => RowValue,
): ExpressionFunction {
  return {
    minArguments: min,
    maxArguments: max,
    takesStrings: true,
    run: (values) =>
      values.every((one) => one !== undefined) ? run(...values.map(asText)) : undefined,
  };
}

function dateOf(seconds: RowValue): Date | undefined {
  const date = new Date(Math.trunc(asNumber(seconds) ?? NaN) * 1000);
  return Number.isNaN(date.getTime()) ? undefined : date;
}

function ofDate(run: (date: Date) => number): ExpressionFunction {
  return ofNumber((seconds) => {
    const date = dateOf(seconds);
    return date && run(date);
  });
}

function roundedDown(unitSeconds: number): ExpressionFunction {
  return ofDate((date) => Math.floor(date.getTime() / 1000 / unitSeconds) * unitSeconds);
}

/** A negative offset counts from the end; a negative length leaves out so many at the end. */
function substring([value, offsetValue, lengthValue]: readonly RowValue[]): RowValue {
  const [offset, length] = [asNumber(offsetValue), asNumber(lengthValue)];
  if (value === undefined || offset === undefined || length === undefined) return undefined;
  const text = asText(value);
  return -offset > text.length ? '' : text.slice(offset).slice(0, length);
}

function occurrences(text: string, part: string): number {
  if (part === '') return text.length + 1;
  let count = 0;
  for (let at = text.indexOf(part); at >= 0; at = text.indexOf(part, at + part.length)) count++;
  return count;
}

function concatenated(...texts: string[]): string {
  checkLength(texts.reduce((sum, text) => sum + text.length, 0));
  return texts.join('');
}

function timeText(values: readonly RowValue[]): RowValue {
  const [date, format] = [dateOf(values[0]), values.length > 1 ? values[1] : ISO_FORMAT];
  if (date === undefined || format === undefined) return undefined;
  checkLength(asText(format).length);
  const text = formatTime(date, asText(format));
  checkLength(text.length);
  return text;
}

export const FUNCTIONS: ReadonlyMap<string, ExpressionFunction> = new Map(
  Object.entries({
    abs: ofNumber(Math.abs),
    ceil: ofNumber(Math.ceil),
    floor: ofNumber(Math.floor),
    exp: ofNumber(Math.exp),
    log: ofNumber(Math.log),
    log2: ofNumber(Math.log2),
    sqrt: ofNumber(Math.sqrt),
    exists: { minArguments: 1, maxArguments: 1, run: ([value]) => Number(value !== undefined) },
    strlen: ofTexts(1, 1, (text) => text.length),
    upper: { ...ofTexts(1, 1, upperCase), growth: 4 },
    lower: { ...ofTexts(1, 1, lowerCase), growth: 4 },
    startswith: ofTexts(2, 2, (text, start) => Number(text.startsWith(start))),
    contains: ofTexts(2, 2, occurrences),
    concat: ofTexts(0, MAX_CONCATENATED, concatenated),
    substr: { minArguments: 3, maxArguments: 3, run: substring },
    timefmt: { minArguments: 1, maxArguments: 2, growth: 256, run: timeText },
    parsetime: { ...ofTexts(2, 2, (text, format) => parseTime(text, format)), growth: 64 },
    year: ofDate((date) => date.getUTCFullYear()),
    monthofyear: ofDate((date) => date.getUTCMonth()),
    dayofmonth: ofDate((date) => date.getUTCDate()),
    dayofweek: ofDate((date) => date.getUTCDay()),
    dayofyear: ofDate(dayOfYear),
    month: ofDate((date) => new Date(date.setUTCDate(1)).setUTCHours(0, 0, 0) / 1000),
    day: roundedDown(86_400),
    hour: roundedDown(3600),
    minute: roundedDown(60),
  } satisfies Record<string, ExpressionFunction>),
);
