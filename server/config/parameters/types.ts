/** The simple types of parameters: yes/no, integers, sizes, enumerations, texts. */

import { untilZero } from '../../../protocol/bytes/bytes.js';
import { quoted } from '../../../protocol/split-words.js';
import { type Flags, InvalidSetting, LONG_MAX, type Parameter } from './parameter.js';

/** Checks a value that was parsed. Returns why it is not allowed; undefined when it is. */
export type Check<T> = (value: T) => string | undefined;

const KILOBYTE = 1024n;

function onlyWord(words: readonly string[]): string {
  const [word] = words;
  if (words.length !== 1 || word === undefined)
    throw new InvalidSetting('wrong number of arguments');
  return word;
}

function checked<T>(value: T, check: Check<T> | undefined): T {
  const reason = check?.(value);
  if (reason !== undefined) throw new InvalidSetting(reason);
  return value;
}

export function bool(
  defaultValue: boolean,
  flags?: Flags,
  check?: Check<boolean>,
): Parameter<boolean> {
  return {
    ...flags,
    facts: { type: 'bool' },
    default: defaultValue ? 'yes' : 'no',
    read(words) {
      const text = untilZero(onlyWord(words)).toLowerCase();
      if (text !== 'yes' && text !== 'no') {
        throw new InvalidSetting("argument must be 'yes' or 'no'");
      }
      return { value: checked(text === 'yes', check), text };
    },
    lines: ({ text }) => [text],
  };
}

/** Reads a decimal integer as strictly as command arguments: without blanks, plus sign or leading zeros. */
function readInteger(word: string): bigint {
  if (/^(?:0|-?[1-9][0-9]{0,18})$/.test(word)) {
    const value = BigInt(word);
    if (BigInt.asIntN(64, value) === value) return value;
  }
  throw new InvalidSetting("argument couldn't be parsed into an integer");
}

function inRange(value: bigint, min: bigint, max: bigint, radix = 10): bigint {
  if (value < min || value > max) {
    const bounds = `${min.toString(radix)} and ${max.toString(radix)}`;
    throw new InvalidSetting(`argument must be between ${bounds} inclusive`);
  }
  return value;
}

/** An integer from `min` to `max`, both included. */
export function integer(
  min: number | bigint,
  max: number | bigint,
  defaultValue: number,
  flags?: Flags,
  check?: Check<number>,
): Parameter<number> {
  return {
    ...flags,
    facts: { type: 'numeric', range: [min, max] },
    default: String(defaultValue),
    read(words) {
      const exact = inRange(readInteger(onlyWord(words)), BigInt(min), BigInt(max));
      return { value: checked(Number(exact), check), text: String(exact) };
    },
    lines: ({ text }) => [text],
  };
}

/** An integer that is silently changed by `adjust`: `hz 1000` becomes 500. */
export function adjusted(
  parameter: Parameter<number>,
  adjust: (value: number) => number,
): Parameter<number> {
  return {
    ...parameter,
    read(words, current) {
      const setting = parameter.read(words, current);
      const value = adjust(setting.value);
      return value === setting.value ? setting : { value, text: String(value) };
    },
  };
}

/** File permissions: read and shown in base 8. */
export function octal(max: number, defaultValue: number, flags?: Flags): Parameter<number> {
  return {
    ...flags,
    facts: { type: 'numeric', range: [0, max] },
    default: defaultValue.toString(8),
    read(words) {
      const word = onlyWord(words);
      if (!/^[0-7]{1,21}$/.test(word)) {
        throw new InvalidSetting("argument couldn't be parsed as an octal number");
      }
      const value = Number(inRange(BigInt(`0o${word}`), 0n, BigInt(max), 8));
      return { value, text: value.toString(8) };
    },
    lines: ({ text }) => [text],
  };
}

const UNITS: ReadonlyMap<string, bigint> = new Map([
  ['', 1n],
  ['b', 1n],
  ['k', 1000n],
  ['kb', KILOBYTE],
  ['m', 1000n ** 2n],
  ['mb', KILOBYTE ** 2n],
  ['g', 1000n ** 3n],
  ['gb', KILOBYTE ** 3n],
]);

/** Reads a size such as `64mb`; null if it is none. A result above 64 bits wraps around, as in Valkey. */
function readBytes(word: string): bigint | null {
  const parts = /^([0-9]*)([a-zA-Z]*)$/.exec(word);
  const unit = UNITS.get(parts?.[2]?.toLowerCase() ?? '?');
  const digits = parts?.[1] ?? '';
  if (!parts || unit === undefined || digits.length > 127) return null;
  const count = BigInt(digits);
  if (BigInt.asUintN(64, count) !== count) return null;
  return BigInt.asUintN(64, count * unit);
}

/** Writes a size with the largest unit that divides it, such as `64mb`. */
export function bytesText(bytes: bigint): string {
  for (const unit of ['gb', 'mb', 'kb']) {
    const size = UNITS.get(unit) ?? 1n;
    if (bytes !== 0n && bytes % size === 0n) return `${bytes / size}${unit}`;
  }
  return String(bytes);
}

/** A size in bytes, with or without a unit. If `min` is negative, negative numbers without a unit are allowed. */
export function memory(
  min: number | bigint,
  max: number | bigint,
  defaultValue: number,
  flags?: Flags,
): Parameter<number> {
  return {
    ...flags,
    facts: { type: 'numeric', range: [min, max] },
    default: String(defaultValue),
    read(words) {
      const word = untilZero(onlyWord(words));
      const negative = min < 0 && /^-[1-9][0-9]{0,18}$/.test(word);
      const read = negative ? BigInt(word) : readBytes(word);
      if (read === null) throw new InvalidSetting('argument must be a memory value');
      const bytes = min < 0 ? BigInt.asIntN(64, read) : read;
      const exact = inRange(bytes, BigInt(min), BigInt(max));
      return { value: Number(exact), text: String(exact) };
    },
    lines: ({ text }) => [bytesText(BigInt(text))],
  };
}

/** A size, or -1 for none. CONFIG REWRITE writes it without a unit, which Valkey 9.1 would refuse. */
export function threshold(defaultValue: number): Parameter<number> {
  return { ...memory(-1, LONG_MAX, defaultValue), lines: ({ text }) => [text] };
}

/** A limit in bytes, or in percent of `maxmemory`. */
export interface MemoryOrPercent {
  readonly amount: number;
  readonly unit: 'bytes' | 'percent';
}

function readMemoryOrPercent(word: string): MemoryOrPercent & { exact: bigint } {
  const percent = /^(?:0|[1-9][0-9]{0,17})%$/.test(word);
  const read = percent ? -BigInt(word.slice(0, -1)) : readBytes(word);
  if (read === null) throw new InvalidSetting('argument must be a memory or percent value');
  // As in Valkey, a percentage is stored as a negative number, so a size above 2^63 becomes one too.
  const signed = BigInt.asIntN(64, read);
  if (signed < -100n) {
    throw new InvalidSetting('percentage argument must be less or equal to 100');
  }
  const exact = signed < 0n ? -signed : signed;
  return { exact, amount: Number(exact), unit: signed < 0n ? 'percent' : 'bytes' };
}

/** The bytes of such a setting, whose percentage is one of `maxmemory`. */
export function bytesWithin({ amount, unit }: MemoryOrPercent, maxmemory: number): number {
  return unit === 'percent' ? Math.floor((maxmemory * amount) / 100) : amount;
}

export function memoryOrPercent(defaultValue: number, flags?: Flags): Parameter<MemoryOrPercent> {
  return {
    ...flags,
    facts: { type: 'numeric', range: [-100, LONG_MAX] },
    default: String(defaultValue),
    read(words) {
      const { amount, unit, exact } = readMemoryOrPercent(onlyWord(words));
      return { value: { amount, unit }, text: unit === 'percent' ? `${exact}%` : String(exact) };
    },
    lines: ({ text, value }) => [value.unit === 'percent' ? text : bytesText(BigInt(text))],
  };
}

/** An enumeration: one of `words`, in any case. `synonyms` maps words to the one that is stored for them. */
export function oneOf<const W extends string>(
  words: readonly W[],
  defaultValue: NoInfer<W>,
  flags?: Flags,
  synonyms?: Readonly<Partial<Record<W, W>>>,
): Parameter<W> {
  return {
    ...flags,
    facts: { type: 'enum', values: words },
    default: defaultValue,
    read(given) {
      const sought = untilZero(onlyWord(given)).toLowerCase();
      const word = words.find((one) => one.toLowerCase() === sought);
      if (word === undefined) throw new InvalidSetting(notOneOf(words));
      const value = synonyms?.[word] ?? word;
      return { value, text: value };
    },
    lines: ({ text }) => [text],
  };
}

export function notOneOf(words: readonly string[]): string {
  return `argument(s) must be one of the following: ${words.join(', ')}`;
}

/** Any bytes; empty by default. CONFIG REWRITE writes no line for an empty text. */
export function optionalText(flags?: Flags, check?: Check<string>): Parameter<string> {
  return {
    ...text('', flags, check),
    lines: ({ text: value }) => (value === '' ? [] : [quoted(value)]),
  };
}

/** Any bytes. */
export function text(
  defaultValue: string,
  flags?: Flags,
  check?: Check<string>,
): Parameter<string> {
  return {
    ...flags,
    facts: { type: 'string' },
    default: defaultValue,
    read(words) {
      const value = checked(onlyWord(words), check);
      return { value, text: value };
    },
    lines: ({ text: value }) => [quoted(value)],
  };
}
