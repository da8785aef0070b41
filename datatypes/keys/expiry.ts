/** Expire times of keys: EXPIRE and its variants, PERSIST, TTL and its variants. */

import { INT64_MAX, INT64_MIN, parseSafeInteger } from '../../protocol/bytes/numbers.js';
import { invalidExpire } from '../../protocol/refusals/common.js';
import { GT_WITH_LT, NX_WITH_OTHERS, unsupportedOption } from '../../protocol/refusals/keys.js';
import { type CommandSpec, integer, key, keyArg, unixTime } from '../../protocol/spec.js';
import { type Call, EventClass } from '../command/call.js';
import { type Command, command, FAST_PATH } from '../command/command.js';
import { type ExpireTime, expireNow, isAlreadyPast } from '../command/expire-time.js';
import { conditionArgument } from '../command/options.js';
import { NONE, type Ref } from '../store/arena.js';
import { NEVER } from '../store/entry.js';

/** Conditions on the current expire time, one bit each. */
const Condition = { nx: 1, xx: 2, gt: 4, lt: 8 } as const;

const CONDITION_WORDS = [
  ['nx', Condition.nx],
  ['xx', Condition.xx],
  ['gt', Condition.gt],
  ['lt', Condition.lt],
] as const;

/** The form in which a command takes or returns a time. */
export interface TimeForm {
  readonly inSeconds: boolean;
  /** Whether it is relative to now. */
  readonly relative: boolean;
}

/** The form in which a command that sets an expire time takes it. */
export interface SetterForm extends TimeForm {
  /** The command's name, for error messages. */
  readonly name: string;
}

const SCALE = 1000n;
/** Below this many milliseconds, the sum with a date is exact as a number. */
const PLAIN_LIMIT = 1e15;

const EXPIRE_SPEC = {
  group: 'generic',
  arity: -3,
  flags: ['fast', 'write'],
  acl: ['keyspace'],
  keys: [key(1, ['RW', 'update'])],
  complexity: 'O(1)',
} satisfies Partial<CommandSpec>;

export const expire = command(
  {
    ...EXPIRE_SPEC,
    name: 'expire',
    since: '1.0.0',
    args: [keyArg(), integer('seconds'), conditionArgument('7.0.0')],
    changes: [{ since: '7.0.0', arity: 3 }],
    summary: "Sets a key's TTL in seconds.",
  },
  expireBy({ name: 'expire', inSeconds: true, relative: true }),
  FAST_PATH,
);

export const pexpire = command(
  {
    ...EXPIRE_SPEC,
    name: 'pexpire',
    since: '2.6.0',
    args: [keyArg(), integer('milliseconds'), conditionArgument('7.0.0')],
    changes: [{ since: '7.0.0', arity: 3 }],
    summary: "Sets a key's TTL in milliseconds.",
  },
  expireBy({ name: 'pexpire', inSeconds: false, relative: true }),
  FAST_PATH,
);

export const expireat = command(
  {
    ...EXPIRE_SPEC,
    name: 'expireat',
    since: '1.2.0',
    args: [keyArg(), unixTime('unix-time-seconds'), conditionArgument('7.0.0')],
    changes: [{ since: '7.0.0', arity: 3 }],
    summary: 'Sets a key to expire at a Unix timestamp in seconds.',
  },
  expireBy({ name: 'expireat', inSeconds: true, relative: false }),
  FAST_PATH,
);

export const pexpireat = command(
  {
    ...EXPIRE_SPEC,
    name: 'pexpireat',
    since: '2.6.0',
    args: [keyArg(), unixTime('unix-time-milliseconds'), conditionArgument('7.0.0')],
    changes: [{ since: '7.0.0', arity: 3 }],
    summary: 'Sets a key to expire at a Unix timestamp in milliseconds.',
  },
  expireBy({ name: 'pexpireat', inSeconds: false, relative: false }),
  FAST_PATH,
);

function expireBy(form: SetterForm): Command['run'] {
  return (call) => call.reply.integer(expireKey(call, form) ? 1 : 0);
}

/** Sets the expire time of the key in argument 1, or deletes the key if the time has passed. Returns false if not. */
function expireKey(call: Call, form: SetterForm): boolean {
  const condition = readCondition(call, 3);
  const exactMs = readExpireTime(call, 2, form);
  const ref = call.write(1);
  if (ref === NONE) return false;
  if (!conditionAllows(condition, call.db.expiryOf(ref), exactMs)) return false;
  if (isAlreadyPast(call, exactMs)) {
    expireNow(call, 1, ref);
    return true;
  }
  call.db.setExactExpiry(ref, exactMs);
  if (form.name !== 'pexpireat') propagateExpireTime(call, exactMs);
  reportRetimed(call, EventClass.generic, 'expire');
  return true;
}

/** Like `call.changed`, if only expire times have changed: modules then need not read the value again. */
export function reportRetimed(
  call: Call,
  eventClass: EventClass,
  event: string,
  changes = 1,
): void {
  const { db, effects } = call;
  if (!effects.hasListeners) return call.changedWithoutEvent(1, changes);
  const key = call.bytes(1);
  effects.retimed(db, key, changes);
  effects.notify(db, eventClass, event, key);
}

/** Propagates an absolute time, so that the key expires at the same time on replicas. */
function propagateExpireTime(call: Call, exactMs: ExpireTime): void {
  if (!call.effects.propagates) return;
  const head = ['PEXPIREAT', call.bytes(1), String(exactMs < 0 ? 0 : exactMs)];
  call.effects.propagateAs(call.wordsAfter(head, 3));
}

/** Reads `[NX|XX|GT|LT]` from argument `from` up to `to`. @throws {Refusal} For unknown and conflicting options. */
export function readCondition(call: Call, from: number, to = call.argc): number {
  let condition = 0;
  for (let i = from; i < to; i++) {
    const found = CONDITION_WORDS.find(([name]) => call.is(i, name));
    if (found === undefined) throw unsupportedOption(call.text(i));
    condition |= found[1];
  }
  if (condition & Condition.nx && condition !== Condition.nx) throw NX_WITH_OTHERS;
  if (condition & Condition.gt && condition & Condition.lt) throw GT_WITH_LT;
  return condition;
}

/** Whether `condition` allows changing expire time `current` to `atMs`. For GT and LT, NEVER is later than any time. */
export function conditionAllows(condition: number, current: ExpireTime, atMs: ExpireTime): boolean {
  if (condition === 0) return true;
  if (condition & Condition.nx && current !== NEVER) return false;
  if (condition & Condition.xx && current === NEVER) return false;
  if (condition & Condition.gt && (current === NEVER || atMs <= current)) return false;
  return !(condition & Condition.lt && current !== NEVER && atMs >= current);
}

/**
 * Reads argument `i` as an expire time.
 *
 * @throws {Refusal} NOT_AN_INTEGER, or invalidExpire if the time overflows an int64.
 */
export function readExpireTime(call: Call, i: number, form: SetterForm): ExpireTime {
  const baseMs = form.relative ? call.clock.now() : 0;
  const plain = parseSafeInteger(call.buffer, call.start(i), call.end(i));
  const plainMs = form.inSeconds ? plain * 1000 : plain;
  if (Math.abs(plainMs) < PLAIN_LIMIT) return plainMs + baseMs;
  const exact = call.bigint(i);
  const ms = form.inSeconds ? exact * SCALE : exact;
  const atMs = ms + BigInt(baseMs);
  if (ms < INT64_MIN || atMs > INT64_MAX) throw invalidExpire(form.name);
  return atMs;
}

export const persist = command(
  {
    name: 'persist',
    group: 'generic',
    since: '2.2.0',
    arity: 2,
    flags: ['fast', 'write'],
    acl: ['keyspace'],
    keys: [key(1, ['RW', 'update'])],
    args: [keyArg()],
    complexity: 'O(1)',
    summary: "Removes a key's TTL, so that it never expires.",
  },
  (call) => {
    const ref = call.write(1);
    if (ref === NONE || !call.keyspace.entries.hasExpiry(ref)) return call.reply.integer(0);
    call.db.setExpiry(ref, NEVER);
    reportRetimed(call, EventClass.generic, 'persist');
    call.reply.integer(1);
  },
  FAST_PATH,
);

const NO_KEY = -2;
const NO_EXPIRY = -1;

/** Replies with the expire time of the key in argument 1. */
function replyExpiry(form: TimeForm): Command['run'] {
  return (call) => {
    const { entries } = call.keyspace;
    const ref = call.inspect(1);
    if (ref === NONE) return call.reply.integer(NO_KEY);
    const atMs = entries.expireAtMs(ref);
    if (atMs === NEVER) return call.reply.integer(NO_EXPIRY);
    if (atMs > Number.MAX_SAFE_INTEGER) return replyFarExpiry(call, ref, form);
    const ms = form.relative ? Math.max(0, atMs - call.clock.now()) : atMs;
    call.reply.integer(form.inSeconds ? Math.floor((ms + 500) / 1000) : ms);
  };
}

/** As `replyExpiry`, for times above 2^53. */
function replyFarExpiry(call: Call, ref: Ref, form: TimeForm): void {
  const atMs = call.keyspace.entries.exactExpireAtMs(ref);
  const ms = form.relative ? atMs - BigInt(call.clock.now()) : atMs;
  call.reply.integer(form.inSeconds ? (ms + 500n) / SCALE : ms);
}

const TTL_SPEC = {
  group: 'generic',
  arity: 2,
  flags: ['fast', 'readonly'],
  acl: ['keyspace'],
  keys: [key(1, ['RO', 'access'])],
  args: [keyArg()],
  complexity: 'O(1)',
} satisfies Partial<CommandSpec>;

export const ttl = command(
  {
    ...TTL_SPEC,
    name: 'ttl',
    since: '1.0.0',
    tips: ['nondeterministic_output'],
    summary: "Returns a key's remaining TTL in seconds.",
  },
  replyExpiry({ inSeconds: true, relative: true }),
  FAST_PATH,
);

export const pttl = command(
  {
    ...TTL_SPEC,
    name: 'pttl',
    since: '2.6.0',
    tips: ['nondeterministic_output'],
    summary: "Returns a key's remaining TTL in milliseconds.",
  },
  replyExpiry({ inSeconds: false, relative: true }),
  FAST_PATH,
);

export const expiretime = command(
  {
    ...TTL_SPEC,
    name: 'expiretime',
    since: '7.0.0',
    summary: 'Returns when a key expires, as a Unix timestamp in seconds.',
  },
  replyExpiry({ inSeconds: true, relative: false }),
  FAST_PATH,
);

export const pexpiretime = command(
  {
    ...TTL_SPEC,
    name: 'pexpiretime',
    since: '7.0.0',
    summary: 'Returns when a key expires, as a Unix timestamp in milliseconds.',
  },
  replyExpiry({ inSeconds: false, relative: false }),
  FAST_PATH,
);
