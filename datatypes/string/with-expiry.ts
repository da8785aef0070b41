/** Strings set with conditions or an expiry: SET with options, SETEX, GETEX, MSETEX and their like. */
import { SYNTAX_ERROR } from '../../protocol/refusals/common.js';
import { INVALID_NUMKEYS } from '../../protocol/refusals/strings.js';
import { block, integer, key, keyArg, oneOf, text, unixTime, word } from '../../protocol/spec.js';
import { wordsAfter } from '../../protocol/words.js';
import { ArgumentList } from '../command/argument-list.js';
import { type Call, EventClass } from '../command/call.js';
import { command, FAST_PATH } from '../command/command.js';
import { type ExpireTime, expireNow, isAlreadyPast, notifyExpire } from '../command/expire-time.js';
import {
  CONDITION_OPTIONS,
  EXPIRY_OPTIONS,
  isExpiryOption,
  readExpireAt,
  readSetOptions,
  SetOption,
  type SetOptions,
} from '../command/options.js';
import { NONE, type Ref } from '../store/arena.js';
import { NEVER } from '../store/entry.js';
import { asString, equalsArgument, replyString, setArgument } from './value.js';

const SET_OPTIONS = CONDITION_OPTIONS | EXPIRY_OPTIONS | SetOption.get | SetOption.keepTtl;
const GETEX_OPTIONS = EXPIRY_OPTIONS | SetOption.persist;
const MSETEX_OPTIONS = SetOption.nx | SetOption.xx | EXPIRY_OPTIONS | SetOption.keepTtl;
const MAX_NUMKEYS = 2 ** 31 - 1;

/** SET with options. */
export function setWithOptions(call: Call): void {
  const options = readSetOptions(call, 3, SET_OPTIONS);
  const { given, expiryAt } = options;
  const expires = expiryAt !== 0;
  const expireAtMs = expires ? readExpireAt(call, expiryAt, given, 'set') : NEVER;
  const isIfne = (given & SetOption.ifne) !== 0;
  if (isIfne) call.effects.usedNewerSyntax('translated');
  const repliesOld = (given & SetOption.get) !== 0;
  // The old value is replied first, as setting the key frees it.
  const ref = repliesOld ? asString(call, call.read(1)) : call.write(1);
  if (repliesOld) replyString(call, ref);
  if (!conditionHolds(call, ref, options)) {
    if (!repliesOld) call.reply.nil();
    return;
  }
  // PXAT means the same time everywhere, so such a request is propagated as it is.
  const isAbsolute = (given & SetOption.pxat) !== 0 && !isIfne;
  const rewritten = call.argc === 5 ? Propagation.sameName : Propagation.asSet;
  const propagation = isAbsolute ? Propagation.original : rewritten;
  if (expires) setExpiring(call, 1, 2, ref, expireAtMs, propagation);
  else if ((given & SetOption.keepTtl) !== 0) setArgument(call, 1, 2, expiryOf(call, ref));
  else setArgument(call, 1, 2, NEVER);
  if (!expires && (repliesOld || isIfne)) propagatePlainly(call, options);
  if (!repliesOld) call.reply.ok();
}

/** Whether SET's NX, XX, IFEQ or IFNE, if given, holds. `ref` is the key's entry, or NONE. */
function conditionHolds(call: Call, ref: Ref, options: SetOptions): boolean {
  const { given, comparisonAt } = options;
  if ((given & SetOption.nx) !== 0) return ref === NONE;
  if ((given & SetOption.xx) !== 0) return ref !== NONE;
  if (comparisonAt === 0) return true;
  const isEqual = asString(call, ref) !== NONE && equalsArgument(call, ref, comparisonAt);
  return isEqual === ((given & SetOption.ifeq) !== 0);
}

/** The entry's expire time; NEVER also for NONE. */
function expiryOf(call: Call, ref: Ref): ExpireTime {
  return ref === NONE ? NEVER : call.db.expiryOf(ref);
}

/**
 * How a request is propagated: as it came (`original`), or with PXAT as its expiry, under the name the client used
 * (`sameName`, e.g. `set`) or as `SET`.
 */
const Propagation = { original: 0, sameName: 1, asSet: 2 } as const;
type Propagation = (typeof Propagation)[keyof typeof Propagation];

/** Sets a key that expires; with an expire time in the past, deletes it. `ref` is the key's old entry, or NONE. */
function setExpiring(
  call: Call,
  keyAt: number,
  valueAt: number,
  ref: Ref,
  expireAtMs: ExpireTime,
  propagation: Propagation = Propagation.asSet,
): void {
  if (isAlreadyPast(call, expireAtMs)) {
    if (ref !== NONE) expireNow(call, keyAt, ref);
    return;
  }
  setArgument(call, keyAt, valueAt, expireAtMs);
  notifyExpire(call, keyAt);
  if (propagation === Propagation.original || !call.effects.propagates) return;
  const name = propagation === Propagation.sameName ? call.bytes(0) : 'SET';
  const expireTime = String(expireAtMs);
  call.effects.propagateAs([name, call.bytes(keyAt), call.bytes(valueAt), 'PXAT', expireTime]);
}

/** Propagates SET without GET, as nobody reads the reply there, and without IFNE, which Valkey 9.1 does not know. */
function propagatePlainly(call: Call, options: SetOptions): void {
  if (!call.effects.propagates) return;
  const kept = new ArgumentList();
  for (let i = 3; i < call.argc; i++) {
    if (i + 1 === options.comparisonAt && call.is(i, 'ifne')) i++;
    else if (i === options.comparisonAt || !call.is(i, 'get')) kept.push(i);
  }
  call.effects.propagateAs(kept.wordsAfter([call.bytes(0), call.bytes(1), call.bytes(2)], call));
}

function setFor(call: Call, option: number, name: string): void {
  const expireAtMs = readExpireAt(call, 2, option, name);
  setExpiring(call, 1, 3, call.write(1), expireAtMs);
  call.reply.ok();
}

export const setex = command(
  {
    name: 'setex',
    group: 'string',
    since: '2.0.0',
    arity: 4,
    flags: ['write', 'denyoom'],
    keys: [key(1, ['OW', 'update'])],
    args: [keyArg(), integer('seconds'), text('value')],
    complexity: 'O(1)',
    summary: 'Stores a string with a TTL in seconds.',
  },
  (call) => setFor(call, SetOption.ex, 'setex'),
  FAST_PATH,
);

export const psetex = command(
  {
    name: 'psetex',
    group: 'string',
    since: '2.6.0',
    arity: 4,
    flags: ['write', 'denyoom'],
    keys: [key(1, ['OW', 'update'])],
    args: [keyArg(), integer('milliseconds'), text('value')],
    complexity: 'O(1)',
    summary: 'Stores a string with a TTL in milliseconds.',
  },
  (call) => setFor(call, SetOption.px, 'psetex'),
  FAST_PATH,
);

export const setnx = command(
  {
    name: 'setnx',
    group: 'string',
    since: '1.0.0',
    arity: 3,
    flags: ['write', 'denyoom', 'fast'],
    keys: [key(1, ['OW', 'insert'])],
    args: [keyArg(), text('value')],
    complexity: 'O(1)',
    summary: 'Stores a string unless the key already exists.',
  },
  (call) => {
    if (call.write(1) !== NONE) return call.reply.integer(0);
    setArgument(call, 1, 2, NEVER);
    call.reply.integer(1);
  },
  FAST_PATH,
);

export const getset = command(
  {
    name: 'getset',
    group: 'string',
    since: '1.0.0',
    arity: 3,
    flags: ['write', 'denyoom', 'fast'],
    keys: [key(1, ['RW', 'access', 'update'])],
    args: [keyArg(), text('value')],
    complexity: 'O(1)',
    summary: "Stores a string and returns the key's previous value.",
  },
  (call) => {
    replyString(call, asString(call, call.read(1)));
    setArgument(call, 1, 2, NEVER);
    if (!call.effects.propagates) return;
    call.effects.propagateAs(['SET', call.bytes(1), call.bytes(2)]);
  },
  FAST_PATH,
);

export const getex = command(
  {
    name: 'getex',
    group: 'string',
    since: '6.2.0',
    arity: -2,
    flags: ['write', 'fast'],
    keys: [key(1, ['RW', 'access', 'update'])],
    args: [
      keyArg(),
      oneOf(
        'expiration',
        [
          integer('seconds', { token: 'EX' }),
          integer('milliseconds', { token: 'PX' }),
          unixTime('unix-time-seconds', { token: 'EXAT' }),
          unixTime('unix-time-milliseconds', { token: 'PXAT' }),
          word('PERSIST'),
        ],
        { optional: true },
      ),
    ],
    complexity: 'O(1)',
    summary: 'Reads a string, and optionally sets or removes its TTL.',
  },
  (call) => {
    const { given, expiryAt } = readSetOptions(call, 2, GETEX_OPTIONS);
    const expireAtMs = expiryAt === 0 ? NEVER : readExpireAt(call, expiryAt, given, 'getex');
    const ref = asString(call, call.read(1));
    replyString(call, ref);
    if (ref === NONE) return;
    if (expiryAt !== 0) expireAt(call, ref, expireAtMs);
    else if ((given & SetOption.persist) !== 0) persist(call, ref);
  },
  FAST_PATH,
);

/** Sets the expiry of the key in argument 1; with an expire time in the past, deletes the key. */
function expireAt(call: Call, ref: Ref, expireAtMs: ExpireTime): void {
  if (isAlreadyPast(call, expireAtMs)) return expireNow(call, 1, ref);
  call.db.setExactExpiry(ref, expireAtMs);
  call.changed(1, EventClass.generic, 'expire');
  if (!call.effects.propagates) return;
  call.effects.propagateAs(['PEXPIREAT', call.bytes(1), String(expireAtMs)]);
}

/** Removes the expiry, if any, of the key in argument 1. */
function persist(call: Call, ref: Ref): void {
  if (!call.keyspace.entries.hasExpiry(ref)) return;
  call.db.setExpiry(ref, NEVER);
  call.changed(1, EventClass.generic, 'persist');
  if (call.effects.propagates) call.effects.propagateAs(['PERSIST', call.bytes(1)]);
}

export const msetex = command(
  {
    name: 'msetex',
    group: 'string',
    since: '9.1.0',
    redisSince: '8.4.0',
    arity: -4,
    flags: ['write', 'denyoom', 'movablekeys'],
    tips: ['request_policy:multi_shard', 'response_policy:all_succeeded'],
    keys: [
      {
        flags: ['OW', 'update'],
        begin: { index: 1 },
        find: { countAt: 0, first: 1, step: 2 },
      },
    ],
    args: [
      integer('numkeys'),
      block('data', [keyArg(), text('value')], { multiple: true }),
      oneOf('condition', [word('NX'), word('XX')], { optional: true }),
      oneOf(
        'expiration',
        [
          integer('seconds', { token: 'EX' }),
          integer('milliseconds', { token: 'PX' }),
          unixTime('unix-time-seconds', { token: 'EXAT' }),
          unixTime('unix-time-milliseconds', { token: 'PXAT' }),
          word('KEEPTTL'),
        ],
        { optional: true },
      ),
    ],
    complexity: 'O(N) for N keys.',
    summary: 'Stores strings at several keys, with an optional shared condition and TTL.',
  },
  (call) => {
    const count = call.int(1, INVALID_NUMKEYS);
    if (count < 1 || count > MAX_NUMKEYS) throw INVALID_NUMKEYS;
    const end = 2 + count * 2;
    if (end > call.argc) throw SYNTAX_ERROR;
    const { given, expiryAt } = readSetOptions(call, end, MSETEX_OPTIONS);
    const expireAtMs = expiryAt === 0 ? NEVER : readExpireAt(call, expiryAt, given, 'msetex');
    if (!allAllowed(call, end, given)) return call.reply.integer(0);
    const keeps = (given & SetOption.keepTtl) !== 0;
    for (let i = 2; i < end; i += 2) {
      setArgument(call, i, i + 1, keeps ? expiryOf(call, call.write(i)) : expireAtMs);
      if (expiryAt !== 0) notifyExpire(call, i);
    }
    const isAbsolute = (given & SetOption.pxat) !== 0;
    if (expiryAt !== 0 && !isAbsolute) propagateExpireTime(call, end, expireAtMs);
    call.reply.integer(1);
  },
  FAST_PATH,
);

/** Whether MSETEX's NX (no key exists) or XX (all keys exist), if given, holds. */
function allAllowed(call: Call, end: number, given: number): boolean {
  if ((given & (SetOption.nx | SetOption.xx)) === 0) return true;
  const wanted = (given & SetOption.xx) !== 0;
  for (let i = 2; i < end; i += 2) if ((call.write(i) !== NONE) !== wanted) return false;
  return true;
}

/** Propagates MSETEX with PXAT in place of its expiry option. */
function propagateExpireTime(call: Call, optionsFrom: number, expireAtMs: ExpireTime): void {
  if (!call.effects.propagates) return;
  const wordAt = (i: number) => {
    if (i < optionsFrom) return call.bytes(i);
    if (isExpiryOption(call, i)) return 'PXAT';
    return i > optionsFrom && isExpiryOption(call, i - 1) ? String(expireAtMs) : call.bytes(i);
  };
  call.effects.propagateAs(wordsAfter([], call.argc, wordAt));
}
