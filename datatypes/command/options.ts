/** Parsing of arguments and options that several commands share. Nothing here reads or changes keys. */

import { formatDouble, isHexadecimal } from '../../protocol/bytes/doubles.js';
import { longDoubleToNumber, parseLongDouble } from '../../protocol/bytes/long-double.js';
import { INT64_MAX, parseSafeInteger } from '../../protocol/bytes/numbers.js';
import {
  invalidExpire,
  LIMIT_NEGATIVE,
  NOT_AN_INTEGER,
  OUT_OF_INT_RANGE,
  OUT_OF_RANGE,
  SYNTAX_ERROR,
  TIMEOUT_NEGATIVE,
  TIMEOUT_NOT_A_FLOAT,
  TIMEOUT_NOT_AN_INTEGER,
  TIMEOUT_OUT_OF_RANGE,
} from '../../protocol/refusals/common.js';
import type { Refusal } from '../../protocol/refusals/refusal.js';
import { type ArgumentSpec, block, oneOf, optional, word } from '../../protocol/spec.js';
import type { Call } from './call.js';
import type { ExpireTime } from './expire-time.js';

/** The options of SET and similar commands, one bit each. */
export const SetOption = {
  nx: 1 << 0,
  xx: 1 << 1,
  ifeq: 1 << 2,
  get: 1 << 3,
  keepTtl: 1 << 4,
  persist: 1 << 5,
  ex: 1 << 6,
  px: 1 << 7,
  exat: 1 << 8,
  pxat: 1 << 9,
  fnx: 1 << 10,
  fxx: 1 << 11,
  ifne: 1 << 12,
} as const;

/** The options followed by an expire time. */
export const EXPIRY_OPTIONS = SetOption.ex | SetOption.px | SetOption.exat | SetOption.pxat;
/** The options followed by a value to compare with. */
const COMPARISONS = SetOption.ifeq | SetOption.ifne;
/** The options that make SET depend on the current value. */
export const CONDITION_OPTIONS = SetOption.nx | SetOption.xx | COMPARISONS;

const IN_SECONDS = SetOption.ex | SetOption.exat;
const RELATIVE = SetOption.ex | SetOption.px;
const LIFETIME_OPTIONS = EXPIRY_OPTIONS | SetOption.keepTtl | SetOption.persist;

interface OptionRule {
  readonly word: string;
  readonly bit: number;
  /** The options that must not stand before it, as bits. */
  readonly excludes: number;
  /** Whether the next argument is its value. */
  readonly takesValue: boolean;
}

function lifetime(word: string, bit: number): OptionRule {
  const excludes = LIFETIME_OPTIONS & ~bit;
  return { word, bit, excludes, takesValue: (bit & EXPIRY_OPTIONS) !== 0 };
}

/** Options may be repeated, and the last one counts. Only IFEQ and IFNE exclude themselves. */
const RULES: readonly OptionRule[] = [
  lifetime('ex', SetOption.ex),
  lifetime('px', SetOption.px),
  { word: 'nx', bit: SetOption.nx, excludes: SetOption.xx | COMPARISONS, takesValue: false },
  { word: 'xx', bit: SetOption.xx, excludes: SetOption.nx | COMPARISONS, takesValue: false },
  { word: 'get', bit: SetOption.get, excludes: 0, takesValue: false },
  lifetime('keepttl', SetOption.keepTtl),
  lifetime('exat', SetOption.exat),
  lifetime('pxat', SetOption.pxat),
  { word: 'ifeq', bit: SetOption.ifeq, excludes: CONDITION_OPTIONS, takesValue: true },
  { word: 'ifne', bit: SetOption.ifne, excludes: CONDITION_OPTIONS, takesValue: true },
  lifetime('persist', SetOption.persist),
  { word: 'fnx', bit: SetOption.fnx, excludes: SetOption.fxx, takesValue: false },
  { word: 'fxx', bit: SetOption.fxx, excludes: SetOption.fnx, takesValue: false },
];

export interface SetOptions {
  /** The options given, as bits of `SetOption`. */
  readonly given: number;
  /** Argument index of the number after EX, PX, EXAT or PXAT, or 0. */
  readonly expiryAt: number;
  /** Argument index of the value after IFEQ or IFNE, or 0. */
  readonly comparisonAt: number;
}

/**
 * Reads the options in the arguments from `from` up to, not including, `to`. Any order and case is allowed.
 *
 * @param allowed - The options that the command has, as bits of `SetOption`.
 * @throws {Refusal} SYNTAX_ERROR for unknown or conflicting options, and for a missing value.
 */
export function readSetOptions(
  call: Call,
  from: number,
  allowed: number,
  to = call.argc,
): SetOptions {
  let given = 0;
  let expiryAt = 0;
  let comparisonAt = 0;
  for (let i = from; i < to; i++) {
    const rule = ruleOf(call, i);
    if (rule === undefined || (rule.bit & allowed) === 0 || (rule.excludes & given) !== 0) {
      throw SYNTAX_ERROR;
    }
    given |= rule.bit;
    if (!rule.takesValue) continue;
    if (++i === to) throw SYNTAX_ERROR;
    if ((rule.bit & COMPARISONS) !== 0) comparisonAt = i;
    else expiryAt = i;
  }
  return { given, expiryAt, comparisonAt };
}

function ruleOf(call: Call, i: number): OptionRule | undefined {
  for (const rule of RULES) if (call.is(i, rule.word)) return rule;
  return undefined;
}

/** Whether argument `i` is EX, PX, EXAT or PXAT. */
export function isExpiryOption(call: Call, i: number): boolean {
  return ((ruleOf(call, i)?.bit ?? 0) & EXPIRY_OPTIONS) !== 0;
}

/**
 * Reads argument `i`, the value of EX, PX, EXAT or PXAT, as an expire time.
 *
 * @param option - Has the bit of the option. Other bits are ignored.
 * @param command - The command's name, for the error message.
 * @param least - The smallest value allowed.
 * @throws {Refusal} NOT_AN_INTEGER, or invalidExpire if the value is below `least` or the time overflows an int64.
 */
export function readExpireAt(
  call: Call,
  i: number,
  option: number,
  command: string,
  least = 1n,
): ExpireTime {
  const scale = (option & IN_SECONDS) !== 0 ? 1000 : 1;
  const nowMs = (option & RELATIVE) !== 0 ? call.clock.now() : 0;
  const amount = parseSafeInteger(call.buffer, call.start(i), call.end(i));
  const atMs = amount * scale + nowMs;
  if (amount > 0 && atMs <= Number.MAX_SAFE_INTEGER) return atMs;
  const exactAmount = call.bigint(i);
  if (exactAmount < least) throw invalidExpire(command);
  const exactAtMs = exactAmount * BigInt(scale) + BigInt(nowMs);
  if (exactAtMs > INT64_MAX) throw invalidExpire(command);
  return exactAtMs <= Number.MAX_SAFE_INTEGER ? Number(exactAtMs) : exactAtMs;
}

/** Argument `i` as a double. @throws {Refusal} `otherwise`. */
export function readDouble(call: Call, i: number, otherwise: Refusal): number {
  const { buffer } = call;
  const value = call.double(i, otherwise);
  // Valkey 9.1.0 to 9.1.2 refuse hexadecimal numbers, also as replicas.
  if (isHexadecimal(buffer, call.start(i), call.end(i))) {
    call.effects.propagateArgumentAs(i, formatDouble(value));
  }
  return value;
}

/**
 * Whether the position in argument `i`, rounded to `first`, is after the one in the next argument, rounded to `last`.
 */
export function isReversed(call: Call, i: number, first: number, last: number): boolean {
  if (first !== last || Number.isSafeInteger(first)) return first > last;
  return call.bigint(i) > call.bigint(i + 1);
}

/** Reads argument `i`, an integer of at least 1. Rounded above 2^53. @throws {Refusal} `otherwise` */
export function readPositive(call: Call, i: number, otherwise: Refusal): number {
  const value = call.int(i, otherwise);
  if (value < 1) throw otherwise;
  return value;
}

const INT32_MIN = -0x8000_0000;
const INT32_MAX = 0x7fff_ffff;

/** Reads argument `i` as a 32-bit integer. @throws {Refusal} `malformed`, or `outOfRange` for larger integers. */
export function readInt32(
  call: Call,
  i: number,
  malformed: Refusal = NOT_AN_INTEGER,
  outOfRange: Refusal = OUT_OF_INT_RANGE,
): number {
  const value = call.int(i, malformed);
  if (value < INT32_MIN || value > INT32_MAX) throw outOfRange;
  return value;
}

/** Timeouts are int64 in Valkey. */
const TIMEOUT_LIMIT_MS = 2 ** 63;

/**
 * Reads argument `i`, the timeout of a blocking command in seconds with decimals. Returns ms. 0 means no timeout.
 *
 * @throws {Refusal} TIMEOUT_NOT_A_FLOAT, TIMEOUT_OUT_OF_RANGE or TIMEOUT_NEGATIVE.
 */
export function readTimeout(call: Call, i: number): number {
  const ms = readSeconds(call, i) * 1000;
  if (ms >= TIMEOUT_LIMIT_MS) throw TIMEOUT_OUT_OF_RANGE;
  if (ms <= -1) throw TIMEOUT_NEGATIVE;
  return Math.max(Math.ceil(ms), 0);
}

/** @throws {Refusal} TIMEOUT_NOT_A_FLOAT. */
function readSeconds(call: Call, i: number): number {
  const whole = parseSafeInteger(call.buffer, call.start(i), call.end(i));
  if (!Number.isNaN(whole)) return whole;
  const seconds = parseLongDouble(call.buffer, call.start(i), call.end(i));
  if (seconds === null) throw TIMEOUT_NOT_A_FLOAT;
  return longDoubleToNumber(seconds);
}

/**
 * Reads argument `i`, the timeout of a blocking command in whole milliseconds. 0 means no timeout.
 *
 * @throws {Refusal} TIMEOUT_NOT_AN_INTEGER, TIMEOUT_NEGATIVE or TIMEOUT_OUT_OF_RANGE.
 */
export function readMilliseconds(call: Call, i: number): number {
  const timeoutMs = call.int(i, TIMEOUT_NOT_AN_INTEGER);
  if (timeoutMs < 0) throw TIMEOUT_NEGATIVE;
  if (timeoutMs + call.clock.now() >= TIMEOUT_LIMIT_MS) throw TIMEOUT_OUT_OF_RANGE;
  return timeoutMs;
}

/** Valkey has no such limit, and replies until it runs out of memory. */
const MAX_RANDOM_COUNT = 2 ** 30;

/** Checks how many random elements, with repetitions, a client asks for. @throws {Refusal} OUT_OF_RANGE */
export function checkRandomCount(count: number): void {
  if (count > MAX_RANDOM_COUNT) throw OUT_OF_RANGE;
}

/** Reads `[LIMIT limit]` from argument `from` on. Without a limit, or with 0, returns Infinity. */
export function readLimit(call: Call, from: number): number {
  let limit = 0n;
  for (let i = from; i < call.argc; i += 2) {
    if (!call.is(i, 'limit') || i + 1 === call.argc) throw SYNTAX_ERROR;
    limit = call.bigint(i + 1, LIMIT_NEGATIVE);
    if (limit < 0n) throw LIMIT_NEGATIVE;
  }
  return limit === 0n ? Infinity : Number(limit);
}

/** `NX | [XX] [GT | LT]`, in a command's description. */
export function conditionArgument(since?: string, comparisonSince?: string): ArgumentSpec {
  const comparison = oneOf('comparison', [word('GT'), word('LT')], {
    optional: true,
    ...(comparisonSince && { since: comparisonSince }),
  });
  const others = block('xx-comparison', [optional(word('XX')), comparison]);
  return oneOf('condition', [word('NX'), others], { optional: true, ...(since && { since }) });
}
