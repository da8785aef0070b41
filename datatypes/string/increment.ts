/**
 * INCR, DECR, INCRBYFLOAT and their like.
 *
 * Integers up to 2^53 are added as JavaScript numbers and written in place. Only larger ones, up to an int64, need a
 * BigInt.
 */
import { ownText } from '../../protocol/bytes/byte-views.js';
import { addLongDoubleTexts, parseLongDouble } from '../../protocol/bytes/long-double.js';
import {
  INT64_MAX,
  INT64_MIN,
  parseBigInt64,
  parseSafeInteger,
} from '../../protocol/bytes/numbers.js';
import { NOT_A_FLOAT, NOT_AN_INTEGER } from '../../protocol/refusals/common.js';
import type { Refusal } from '../../protocol/refusals/refusal.js';
import {
  DECREMENT_OVERFLOW,
  INCREMENT_OVERFLOW,
  NOT_FINITE,
} from '../../protocol/refusals/strings.js';
import { double, integer, key, keyArg } from '../../protocol/spec.js';
import { type Call, EventClass } from '../command/call.js';
import { command, FAST_PATH } from '../command/command.js';
import { NumberText } from '../command/number-text.js';
import { NONE, type Ref } from '../store/arena.js';
import { NEVER } from '../store/entry.js';
import { asString } from './value.js';

/** Adds to the integer of the key in argument 1, a missing key counting as 0, and replies with the sum. */
function add(call: Call, delta: number): void {
  const ref = asString(call, call.write(1));
  let sum = delta;
  if (ref !== NONE) {
    const { bytes, start, end } = call.db.stringAt(ref);
    // NaN, when the value is no integer, is not a safe integer either.
    sum += parseSafeInteger(bytes, start, end);
  }
  if (!Number.isSafeInteger(sum)) return addExactly(call, ref, BigInt(delta));
  call.db.setInteger(call.buffer, call.start(1), call.end(1), ref, sum);
  call.changed(1, EventClass.string, 'incrby');
  call.reply.integer(sum);
}

/** As `add`, for the whole int64 range. `ref` is the key's string, or NONE. */
function addExactly(call: Call, ref: Ref, delta: bigint): void {
  let value = 0n;
  if (ref !== NONE) {
    const { bytes, start, end } = call.db.stringAt(ref);
    const old = parseBigInt64(bytes, start, end);
    if (old === null) throw NOT_AN_INTEGER;
    value = old;
  }
  const sum = value + delta;
  if (sum > INT64_MAX || sum < INT64_MIN) throw INCREMENT_OVERFLOW;
  replaceText(call, ref, sum.toString(), true);
  call.changed(1, EventClass.string, 'incrby');
  call.reply.integer(sum);
}

/** Sets the key in argument 1 to ASCII text. The key keeps its expiry. */
function replaceText(call: Call, ref: Ref, digits: string, isInteger: boolean): void {
  const bytes = call.keyspace.singleton(NumberText).encode(digits);
  const expireAtMs = ref === NONE ? NEVER : call.keyspace.entries.expireAtMs(ref);
  const { buffer, db } = call;
  db.setString(buffer, call.start(1), call.end(1), bytes, 0, digits.length, expireAtMs, isInteger);
}

export const incr = command(
  {
    name: 'incr',
    group: 'string',
    since: '1.0.0',
    arity: 2,
    flags: ['write', 'denyoom', 'fast'],
    keys: [key(1, ['RW', 'access', 'update'])],
    args: [keyArg()],
    complexity: 'O(1)',
    summary: 'Increments the integer stored at a key by 1.',
  },
  (call) => add(call, 1),
  FAST_PATH,
);

export const decr = command(
  {
    name: 'decr',
    group: 'string',
    since: '1.0.0',
    arity: 2,
    flags: ['write', 'denyoom', 'fast'],
    keys: [key(1, ['RW', 'access', 'update'])],
    args: [keyArg()],
    complexity: 'O(1)',
    summary: 'Decrements the integer stored at a key by 1.',
  },
  (call) => add(call, -1),
  FAST_PATH,
);

export const incrby = command(
  {
    name: 'incrby',
    group: 'string',
    since: '1.0.0',
    arity: 3,
    flags: ['write', 'denyoom', 'fast'],
    keys: [key(1, ['RW', 'access', 'update'])],
    args: [keyArg(), integer('increment')],
    complexity: 'O(1)',
    summary: 'Increments the integer stored at a key by a given amount.',
  },
  (call) => {
    const delta = parseSafeInteger(call.buffer, call.start(2), call.end(2));
    if (!Number.isNaN(delta)) return add(call, delta);
    const exact = call.bigint(2);
    addExactly(call, asString(call, call.write(1)), exact);
  },
  FAST_PATH,
);

export const decrby = command(
  {
    name: 'decrby',
    group: 'string',
    since: '1.0.0',
    arity: 3,
    flags: ['write', 'denyoom', 'fast'],
    keys: [key(1, ['RW', 'access', 'update'])],
    args: [keyArg(), integer('decrement')],
    complexity: 'O(1)',
    summary: 'Decrements the integer stored at a key by a given amount.',
  },
  (call) => {
    const delta = parseSafeInteger(call.buffer, call.start(2), call.end(2));
    if (!Number.isNaN(delta)) return add(call, 0 - delta);
    const exact = call.bigint(2);
    if (exact === INT64_MIN) throw DECREMENT_OVERFLOW;
    addExactly(call, asString(call, call.write(1)), -exact);
  },
  FAST_PATH,
);

/** The value of a missing key. */
const ZERO = { bytes: ownText('0'), start: 0, end: 1 };

/** The error for `bytes[start, end)` and argument 2, which have no sum: one is no number, or the sum is infinite. */
function whyNoSum(call: Call, bytes: Uint8Array, start: number, end: number): Refusal {
  const value = parseLongDouble(bytes, start, end);
  const increment = parseLongDouble(call.buffer, call.start(2), call.end(2));
  return value === null || increment === null ? NOT_A_FLOAT : NOT_FINITE;
}

export const incrbyfloat = command(
  {
    name: 'incrbyfloat',
    group: 'string',
    since: '2.6.0',
    arity: 3,
    flags: ['write', 'denyoom', 'fast'],
    keys: [key(1, ['RW', 'access', 'update'])],
    args: [keyArg(), double('increment')],
    complexity: 'O(1)',
    summary: 'Increments the number stored at a key by a floating-point amount.',
  },
  (call) => {
    const { buffer, effects } = call;
    const ref = asString(call, call.write(1));
    const value = ref === NONE ? ZERO : call.db.stringAt(ref);
    const { bytes, start, end } = value;
    const digits = addLongDoubleTexts(bytes, start, end, buffer, call.start(2), call.end(2));
    if (digits === null) throw whyNoSum(call, bytes, start, end);
    // Never encoded as `int`, not even a whole number: Valkey stores the text.
    replaceText(call, ref, digits, false);
    call.changed(1, EventClass.string, 'incrbyfloat');
    call.reply.latin1(digits);
    // Propagates the result, as another machine may add with another precision.
    if (effects.propagates) effects.propagateAs(['SET', call.bytes(1), digits, 'KEEPTTL']);
  },
  FAST_PATH,
);
