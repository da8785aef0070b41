/** INCREX: an increment with a condition, bounds and an expiry, as rate limiters need it. */
import {
  addLongDoubles,
  compareLongDoubles,
  formatLongDouble,
  type LongDouble,
  negated,
  parseLongDouble,
} from '../../protocol/bytes/long-double.js';
import { INT64_MAX, INT64_MIN, parseBigInt64 } from '../../protocol/bytes/numbers.js';
import { NOT_A_FLOAT, NOT_AN_INTEGER, SYNTAX_ERROR } from '../../protocol/refusals/common.js';
import type { Refusal } from '../../protocol/refusals/refusal.js';
import {
  APPLIED_INCREMENT_INFINITE,
  APPLIED_INCREMENT_OVERFLOW,
  BOUNDS_REVERSED,
  ENX_WITHOUT_EXPIRY,
  INFINITE_INCREMENT,
  INFINITE_VALUE,
  notAFloat,
  notAnInteger,
} from '../../protocol/refusals/strings.js';
import type { ReplyWriter } from '../../protocol/reply.js';
import { double, integer, key, keyArg, oneOf, text, unixTime, word } from '../../protocol/spec.js';
import { type Call, EventClass } from '../command/call.js';
import { command, FAST_PATH } from '../command/command.js';
import { type ExpireTime, expireNow, isAlreadyPast, notifyExpire } from '../command/expire-time.js';
import { readExpireAt, SetOption } from '../command/options.js';
import { NONE, type Ref } from '../store/arena.js';
import { NEVER } from '../store/entry.js';
import { asString } from './value.js';

/** The numbers that INCREX works with: int64, or with BYFLOAT long doubles. */
interface Arithmetic<T> {
  readonly zero: T;
  readonly one: T;
  /** The range of the type. */
  readonly min: T;
  readonly max: T;
  readonly event: string;
  /** For a stored value that is no such number, for an argument, and for an amount added that is out of range. */
  readonly badValue: Refusal;
  readonly badArgument: (name: string) => Refusal;
  readonly badAmount: Refusal;
  parse(bytes: Uint8Array, start: number, end: number): T | null;
  isFinite(value: T): boolean;
  /** `add` and `subtract` return null for a result outside the range of the type. */
  add(a: T, b: T): T | null;
  subtract(a: T, b: T): T | null;
  compare(a: T, b: T): number;
  format(value: T): string;
  reply(reply: ReplyWriter, value: T): void;
}

const asInt64 = (value: bigint) => (value < INT64_MIN || value > INT64_MAX ? null : value);

const INTEGERS: Arithmetic<bigint> = {
  zero: 0n,
  one: 1n,
  min: INT64_MIN,
  max: INT64_MAX,
  event: 'incrby',
  badValue: NOT_AN_INTEGER,
  badArgument: notAnInteger,
  badAmount: APPLIED_INCREMENT_OVERFLOW,
  parse: parseBigInt64,
  isFinite: () => true,
  add: (a, b) => asInt64(a + b),
  subtract: (a, b) => asInt64(a - b),
  compare: (a, b) => Number(a - b),
  format: String,
  reply: (reply, value) => reply.integer(value),
};

const LARGEST_FLOAT: LongDouble = { mantissa: 2n ** 64n - 1n, exponent: 16_320, infinite: false };

const FLOATS: Arithmetic<LongDouble> = {
  zero: { mantissa: 0n, exponent: 0, infinite: false },
  one: { mantissa: 1n, exponent: 0, infinite: false },
  min: negated(LARGEST_FLOAT),
  max: LARGEST_FLOAT,
  event: 'incrbyfloat',
  badValue: NOT_A_FLOAT,
  badArgument: notAFloat,
  badAmount: APPLIED_INCREMENT_INFINITE,
  parse: parseLongDouble,
  isFinite: (value) => !value.infinite,
  add: addLongDoubles,
  subtract: (a, b) => addLongDoubles(a, negated(b)),
  compare: compareLongDoubles,
  format: formatLongDouble,
  reply: (reply, value) => reply.decimal(formatLongDouble(value)),
};

/** At most one option of each kind may be given. */
type Kind = 'condition' | 'increment' | 'lbound' | 'ubound' | 'saturate' | 'lifetime' | 'enx';

const OPTIONS: ReadonlyMap<string, readonly [Kind, takesValue: boolean]> = new Map([
  ['nx', ['condition', false]],
  ['xx', ['condition', false]],
  ['byint', ['increment', true]],
  ['byfloat', ['increment', true]],
  ['lbound', ['lbound', true]],
  ['ubound', ['ubound', true]],
  ['saturate', ['saturate', false]],
  ['ex', ['lifetime', true]],
  ['px', ['lifetime', true]],
  ['exat', ['lifetime', true]],
  ['pxat', ['lifetime', true]],
  ['persist', ['lifetime', false]],
  ['enx', ['enx', false]],
]);

/** The index of the keyword of each option that was given. */
type Options = Partial<Record<Kind, number>>;

function readOptions(call: Call): Options {
  const options: Options = {};
  for (let i = 2; i < call.argc; i++) {
    const [kind, takesValue] = OPTIONS.get(call.word(i)) ?? [];
    if (kind === undefined || options[kind] !== undefined) throw SYNTAX_ERROR;
    options[kind] = i;
    if (takesValue && ++i === call.argc) throw SYNTAX_ERROR;
  }
  return options;
}

/** The expire time that the request names: NEVER for PERSIST, and null for none. */
function readLifetime(call: Call, { enx, lifetime }: Options): ExpireTime | null {
  const expires = lifetime !== undefined && !call.is(lifetime, 'persist');
  if (enx !== undefined && !expires)
    throw lifetime === undefined || call.speaksRedis ? ENX_WITHOUT_EXPIRY : SYNTAX_ERROR;
  if (!expires) return lifetime === undefined ? null : NEVER;
  const unit = SetOption[call.word(lifetime) as 'ex' | 'px' | 'exat' | 'pxat'];
  return readExpireAt(call, lifetime + 1, unit, 'increx');
}

interface Increment<T> {
  readonly amount: T;
  readonly lower: T;
  readonly upper: T;
  readonly saturates: boolean;
}

function readIncrement<T>(call: Call, options: Options, numbers: Arithmetic<T>): Increment<T> {
  const read = (at: number | undefined, name: string, otherwise: T): T => {
    if (at === undefined) return otherwise;
    const value = numbers.parse(call.buffer, call.start(at + 1), call.end(at + 1));
    if (value === null) throw numbers.badArgument(name);
    return value;
  };
  const amount = read(options.increment, 'Increment', numbers.one);
  if (!numbers.isFinite(amount)) throw INFINITE_INCREMENT;
  const lower = read(options.lbound, 'LBOUND', numbers.min);
  const upper = read(options.ubound, 'UBOUND', numbers.max);
  if (numbers.compare(lower, upper) > 0) throw BOUNDS_REVERSED;
  return { amount, lower, upper, saturates: options.saturate !== undefined };
}

function storedValue<T>(call: Call, ref: Ref, numbers: Arithmetic<T>): T {
  if (ref === NONE) return numbers.zero;
  const { bytes, start, end } = call.db.stringAt(ref);
  const value = numbers.parse(bytes, start, end);
  if (value === null) throw numbers.badValue;
  if (!numbers.isFinite(value)) throw INFINITE_VALUE;
  return value;
}

/** The new value; null if it would be out of bounds. */
function bounded<T>(old: T, increment: Increment<T>, numbers: Arithmetic<T>): T | null {
  const { amount, lower, saturates, upper } = increment;
  const exact = numbers.add(old, amount);
  const sum = exact ?? (numbers.compare(amount, numbers.zero) < 0 ? numbers.min : numbers.max);
  if (numbers.compare(sum, lower) < 0) return saturates ? lower : null;
  if (numbers.compare(sum, upper) > 0) return saturates ? upper : null;
  return saturates ? sum : exact;
}

function incrementKey<T>(call: Call, options: Options, numbers: Arithmetic<T>): void {
  const { condition, enx } = options;
  const increment = readIncrement(call, options, numbers);
  const lifetime = readLifetime(call, options);
  const ref = asString(call, call.write(1));
  const old = storedValue(call, ref, numbers);
  const isAllowed = condition === undefined || call.is(condition, ref === NONE ? 'nx' : 'xx');
  const next = isAllowed ? bounded(old, increment, numbers) : null;
  const added = next === null ? numbers.zero : numbers.subtract(next, old);
  if (added === null) throw numbers.badAmount;
  if (next !== null) {
    const keeps = enx !== undefined && ref !== NONE && call.keyspace.entries.hasExpiry(ref);
    store(call, ref, numbers.format(next), numbers.event, keeps ? null : lifetime);
  }
  call.reply.array(2);
  numbers.reply(call.reply, next ?? old);
  numbers.reply(call.reply, added);
}

/** Sets the key, and propagates the result as SET. @param lifetime - Null keeps the key's expiry. */
function store(call: Call, ref: Ref, digits: string, event: string, lifetime: ExpireTime | null) {
  const { buffer, db, effects } = call;
  const expires = lifetime !== null && lifetime !== NEVER;
  if (expires && isAlreadyPast(call, lifetime)) {
    if (ref !== NONE) expireNow(call, 1, ref);
    return;
  }
  const before = ref === NONE ? NEVER : db.expiryOf(ref);
  const atMs = lifetime ?? before;
  const [start, end] = [call.start(1), call.end(1)];
  const bytes = Buffer.from(digits, 'latin1');
  db.setString(buffer, start, end, bytes, 0, bytes.length, Number(atMs), event === INTEGERS.event);
  if (typeof atMs === 'bigint') db.setExactExpiry(db.entryOf(buffer, start, end), atMs);
  call.changed(1, EventClass.string, event);
  if (expires) notifyExpire(call, 1);
  else if (atMs !== before) effects.notify(db, EventClass.generic, 'persist', call.bytes(1));
  if (!effects.propagates) return;
  const request = ['SET', call.bytes(1), digits];
  if (expires) request.push('PXAT', String(lifetime));
  else if (lifetime === null) request.push('KEEPTTL');
  effects.propagateAs(request);
}

export const increx = command(
  {
    name: 'increx',
    group: 'string',
    since: '9.2.0',
    redisSince: '8.8.0',
    arity: -2,
    flags: ['write', 'denyoom', 'fast'],
    keys: [key(1, ['RW', 'access', 'update'])],
    args: [
      keyArg(),
      oneOf('condition', [word('NX'), word('XX')], { actualSince: '9.2.0', optional: true }),
      oneOf(
        'expiration',
        [
          integer('ex', { token: 'EX' }),
          integer('px', { token: 'PX' }),
          unixTime('unix-time-seconds', { token: 'EXAT' }),
          unixTime('unix-time-milliseconds', { token: 'PXAT' }),
          word('PERSIST'),
        ],
        { optional: true },
      ),
      word('ENX', { optional: true }),
      oneOf(
        'increment',
        [integer('integer', { token: 'BYINT' }), double('float', { token: 'BYFLOAT' })],
        { optional: true },
      ),
      text('lowerbound', { token: 'LBOUND', optional: true }),
      text('upperbound', { token: 'UBOUND', optional: true }),
      word('SATURATE', { optional: true }),
    ],
    complexity: 'O(1)',
    summary:
      'Increments a number, with optional bounds and TTL. Returns the new value and the amount added.',
  },
  (call) => {
    const options = readOptions(call);
    const isFloat = options.increment !== undefined && call.is(options.increment, 'byfloat');
    if (isFloat) incrementKey(call, options, FLOATS);
    else incrementKey(call, options, INTEGERS);
  },
  FAST_PATH,
);
