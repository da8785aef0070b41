/** HINCRBY and HINCRBYFLOAT. */
import { ownText } from '../../protocol/bytes/byte-views.js';
import { addLongDoubleTexts, parseLongDouble } from '../../protocol/bytes/long-double.js';
import {
  INT64_MAX,
  INT64_MIN,
  parseBigInt64,
  parseSafeInteger,
} from '../../protocol/bytes/numbers.js';
import {
  HASH_NOT_A_FLOAT,
  HASH_NOT_AN_INTEGER,
  NAN_OR_INFINITY,
} from '../../protocol/refusals/collections.js';
import { NOT_A_FLOAT } from '../../protocol/refusals/common.js';
import { INCREMENT_OVERFLOW, NOT_FINITE } from '../../protocol/refusals/strings.js';
import { double, integer, key, keyArg, text } from '../../protocol/spec.js';
import { type Call, EventClass } from '../command/call.js';
import { type Command, command, FAST_PATH } from '../command/command.js';
import { NumberText } from '../command/number-text.js';
import type { FieldExpireTime } from '../store/encodings/field-table.js';
import { NEVER } from '../store/entry.js';
import { propagateValue } from './expiry.js';
import { type HashValue, KEEP_TTL, writeHash } from './value.js';

/** Sets the field in argument 2, last looked up by `hash.find`, to `digits`. Returns its expire time, which stays. */
function putNumber(call: Call, hash: HashValue, digits: string, event: string): FieldExpireTime {
  const { buffer } = call;
  const expireTime = hash.found ? hash.foundExpireTime : NEVER;
  const value = call.keyspace.singleton(NumberText).encode(digits);
  hash.create(call, 1);
  hash.put(buffer, call.start(2), call.end(2), value, 0, digits.length, KEEP_TTL);
  hash.writeBack(call.db);
  hash.notifyOverwritten(call, 1);
  call.changed(1, EventClass.hash, event);
  return expireTime;
}

/**
 * The sum of the field that `hash.find` looked up and `delta`.
 *
 * @throws {Refusal} HASH_NOT_AN_INTEGER, INCREMENT_OVERFLOW.
 */
function sumOf(hash: HashValue, delta: number | bigint): number | bigint {
  if (!hash.found) return delta;
  const { bytes, start, end } = hash.value;
  if (typeof delta === 'number') {
    const plain = parseSafeInteger(bytes, start, end) + delta;
    if (Number.isSafeInteger(plain)) return plain;
  }
  const value = parseBigInt64(bytes, start, end);
  if (value === null) throw HASH_NOT_AN_INTEGER;
  const sum = value + BigInt(delta);
  if (sum > INT64_MAX || sum < INT64_MIN) throw INCREMENT_OVERFLOW;
  return sum;
}

const hincrby = command(
  {
    name: 'hincrby',
    group: 'hash',
    since: '2.0.0',
    arity: 4,
    flags: ['denyoom', 'fast', 'write'],
    keys: [key(1, ['RW', 'access', 'update'])],
    args: [keyArg(), text('field'), integer('increment')],
    complexity: 'O(1)',
    summary: 'Increments a hash field by an integer.',
  },
  (call) => {
    const plain = parseSafeInteger(call.buffer, call.start(3), call.end(3));
    const delta = Number.isNaN(plain) ? call.bigint(3) : plain;
    const hash = writeHash(call, 1);
    hash.find(call.buffer, call.start(2), call.end(2));
    const sum = sumOf(hash, delta);
    const digits = String(sum);
    // A field may expire sooner or later on a replica, which then must not add to another value.
    const mayDiffer = hash.isVolatile;
    const expireTime = putNumber(call, hash, digits, 'hincrby');
    if (mayDiffer) propagateValue(call, 2, digits, expireTime);
    call.reply.integer(sum);
  },
  FAST_PATH,
);

const ZERO = ownText('0');

const hincrbyfloat = command(
  {
    name: 'hincrbyfloat',
    group: 'hash',
    since: '2.6.0',
    arity: 4,
    flags: ['denyoom', 'fast', 'write'],
    keys: [key(1, ['RW', 'access', 'update'])],
    args: [keyArg(), text('field'), double('increment')],
    complexity: 'O(1)',
    summary: 'Increments a hash field by a floating-point number.',
  },
  (call) => {
    const { buffer } = call;
    const from = call.start(3);
    const to = call.end(3);
    const increment = parseLongDouble(buffer, from, to);
    if (increment === null) throw NOT_A_FLOAT;
    if (increment.infinite) throw NAN_OR_INFINITY;
    const hash = writeHash(call, 1);
    const found = hash.find(buffer, call.start(2), call.end(2));
    const bytes = found ? hash.value.bytes : ZERO;
    const start = found ? hash.value.start : 0;
    const end = found ? hash.value.end : 1;
    const digits = addLongDoubleTexts(bytes, start, end, buffer, from, to);
    if (digits === null) {
      throw parseLongDouble(bytes, start, end) === null ? HASH_NOT_A_FLOAT : NOT_FINITE;
    }
    const expireTime = putNumber(call, hash, digits, 'hincrbyfloat');
    // A replica may add with another precision.
    propagateValue(call, 2, digits, expireTime);
    call.reply.latin1(digits);
  },
  FAST_PATH,
);

export const HASH_INCREMENT_COMMANDS: readonly Command[] = [hincrby, hincrbyfloat];
