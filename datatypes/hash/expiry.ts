/** Commands that set or remove the expiry of fields: HEXPIRE and its variants, HPERSIST. */

import { invalidExpire } from '../../protocol/refusals/common.js';
import {
  block,
  type CommandSpec,
  integer,
  key,
  keyArg,
  text,
  unixTime,
} from '../../protocol/spec.js';
import type { Word } from '../../protocol/words.js';
import { ArgumentList } from '../command/argument-list.js';
import { type Call, EventClass } from '../command/call.js';
import { type Command, command, FAST_PATH } from '../command/command.js';
import { isAlreadyPast } from '../command/expire-time.js';
import { conditionArgument } from '../command/options.js';
import {
  conditionAllows,
  readCondition,
  readExpireTime,
  reportRetimed,
  type SetterForm,
} from '../keys/expiry.js';
import type { FieldExpireTime } from '../store/encodings/field-table.js';
import { NEVER } from '../store/entry.js';
import { findFields, isNamedFields, readFieldCount, requireFieldsAt } from './fields-argument.js';
import { type HashValue, writeHash } from './value.js';

/** The replies for a field. */
export const FieldReply = {
  absent: -2,
  /** The field has no expiry. */
  persistent: -1,
  /** NX, XX, GT or LT does not hold. */
  refused: 0,
  done: 1,
  /** The field was deleted, as the expire time has passed. */
  deleted: 2,
} as const;

const EXPIRE_SPEC = {
  group: 'hash',
  arity: -6,
  flags: ['fast', 'write'],
  keys: [key(1, ['RW', 'update'])],
  complexity: 'O(N) for N fields.',
} satisfies Partial<CommandSpec>;

const hexpire = command(
  {
    ...EXPIRE_SPEC,
    name: 'hexpire',
    since: '9.0.0',
    redisSince: '7.4.0',
    args: [
      keyArg(),
      integer('seconds'),
      conditionArgument(),
      block('fields', [integer('numfields'), text('field', { multiple: true })], {
        token: 'FIELDS',
      }),
    ],
    summary: 'Sets the TTL of hash fields in seconds.',
  },
  expireBy({ name: 'hexpire', inSeconds: true, relative: true }),
  FAST_PATH,
);

const hpexpire = command(
  {
    ...EXPIRE_SPEC,
    name: 'hpexpire',
    since: '9.0.0',
    redisSince: '7.4.0',
    args: [
      keyArg(),
      integer('milliseconds'),
      { ...conditionArgument('9.0.0'), redisSince: '7.4.0' },
      block('fields', [integer('numfields'), text('field', { multiple: true })], {
        token: 'FIELDS',
      }),
    ],
    summary: 'Sets the TTL of hash fields in milliseconds.',
  },
  expireBy({ name: 'hpexpire', inSeconds: false, relative: true }),
  FAST_PATH,
);

const hexpireat = command(
  {
    ...EXPIRE_SPEC,
    name: 'hexpireat',
    since: '9.0.0',
    redisSince: '7.4.0',
    args: [
      keyArg(),
      unixTime('unix-time-seconds'),
      { ...conditionArgument('9.0.0'), redisSince: '7.4.0' },
      block('fields', [integer('numfields'), text('field', { multiple: true })], {
        token: 'FIELDS',
      }),
    ],
    summary: 'Sets hash fields to expire at a Unix timestamp in seconds.',
  },
  expireBy({ name: 'hexpireat', inSeconds: true, relative: false }),
  FAST_PATH,
);

const hpexpireat = command(
  {
    ...EXPIRE_SPEC,
    name: 'hpexpireat',
    since: '9.0.0',
    redisSince: '7.4.0',
    args: [
      keyArg(),
      unixTime('unix-time-milliseconds'),
      { ...conditionArgument('9.0.0'), redisSince: '7.4.0' },
      block('fields', [integer('numfields'), text('field', { multiple: true })], {
        token: 'FIELDS',
      }),
    ],
    summary: 'Sets hash fields to expire at a Unix timestamp in milliseconds.',
  },
  expireBy({ name: 'hpexpireat', inSeconds: false, relative: false }),
  FAST_PATH,
);

function expireBy(form: SetterForm): Command['run'] {
  return (call) => {
    const fieldsAt = findFields(call, 3);
    const condition = readCondition(call, 3, fieldsAt);
    const count = readFieldCount(call, fieldsAt, 1);
    const expireTime = readExpireTime(call, 2, form);
    if (call.int(2) < 0) throw invalidExpire(form.name);
    const hash = writeHash(call, 1);
    const found = listForFound(call, hash);
    const isPast = isAlreadyPast(call, expireTime);
    const first = fieldsAt + 2;
    const done = new ArgumentList();
    hash.expectExpiries(count);
    call.reply.array(count);
    for (let i = first; i < first + count; i++) {
      const start = call.start(i);
      const end = call.end(i);
      const exists = hash.find(call.buffer, start, end);
      if (exists) found?.push(i);
      if (!exists) call.reply.integer(FieldReply.absent);
      else if (!conditionAllows(condition, hash.foundExpireTime, expireTime))
        call.reply.integer(FieldReply.refused);
      else {
        if (isPast) hash.remove(call.buffer, start, end);
        else hash.setFoundExpireTime(call.buffer, start, end, expireTime);
        call.reply.integer(isPast ? FieldReply.deleted : FieldReply.done);
        done.push(i);
      }
    }
    hash.writeBack(call.db);
    if (done.length === 0) return;
    if (isPast) return reportExpired(call, hash, done);
    reportRetimed(call, EventClass.hash, 'hexpire', done.length);
    if (!call.effects.propagates) return;
    const request = ['HPEXPIREAT', call.bytes(1), String(expireTime)];
    if (found !== null && found.length < count) {
      const options = Array.from({ length: fieldsAt - 3 }, (_, i) => call.bytes(3 + i));
      return propagateFields(call, [...request, ...options, 'FIELDS', String(found.length)], found);
    }
    if (form.name === 'hpexpireat') return;
    call.effects.propagateAs(call.wordsAfter(request, 3));
  };
}

/**
 * Reports that the fields in arguments `deleted` got an expire time in the past and were deleted. Deletes the key if
 * the hash is empty.
 */
export function reportExpired(call: Call, hash: HashValue, deleted: ArgumentList): void {
  call.keyspace.stats.expiredFields += deleted.length;
  const event = call.speaksRedis ? 'hdel' : 'hexpired';
  if (deleted.length > 0) call.changed(1, EventClass.hash, event, deleted.length);
  else call.countAndNotify(1, EventClass.hash, event, 0);
  if (hash.size === 0) call.removeEmptied(1);
  propagateFields(call, ['HDEL', call.bytes(1)], deleted);
}

/**
 * An empty list for the indexes of the fields that a command finds; null if it may be propagated as the client sent it.
 *
 * Replicas execute what they get as if nothing expired. So they still find fields that have expired here, and are sent
 * only those that were found.
 */
export function listForFound(call: Call, hash: HashValue): ArgumentList | null {
  return hash.isVolatile && call.effects.propagates ? new ArgumentList() : null;
}

/** Propagates `words`, followed by the fields in arguments `fields`, in place of the request; without any, nothing. */
export function propagateFields(call: Call, words: readonly Word[], fields: ArgumentList): void {
  if (fields.length === 0) return call.effects.propagateNothing();
  if (!call.effects.propagates) return;
  call.effects.propagateAs(fields.wordsAfter(words, call));
}

/** Propagates the value and the expire time of the field in argument `i`. */
export function propagateValue(
  call: Call,
  i: number,
  value: Word,
  expireTime: FieldExpireTime,
): void {
  const { effects } = call;
  if (!effects.propagates) return;
  const [key, field] = [call.bytes(1), call.bytes(i)];
  if (expireTime === NEVER) return effects.propagateAs(['HSET', key, field, value]);
  const timed = [String(expireTime), 'FIELDS', '1', field];
  if (!isNamedFields(key)) return effects.propagateAs(['HSETEX', key, 'PXAT', ...timed, value]);
  effects.propagateAs(['HSET', key, field, value]);
  effects.propagateAs(['HPEXPIREAT', key, ...timed]);
}

const hpersist = command(
  {
    name: 'hpersist',
    group: 'hash',
    since: '9.0.0',
    redisSince: '7.4.0',
    arity: -5,
    flags: ['fast', 'write'],
    keys: [key(1, ['RW', 'update'])],
    args: [
      keyArg(),
      block('fields', [integer('numfields'), text('field', { multiple: true })], {
        token: 'FIELDS',
      }),
    ],
    complexity: 'O(N) for N fields.',
    summary: 'Removes the TTL from hash fields.',
  },
  (call) => {
    requireFieldsAt(call, 2);
    const count = readFieldCount(call, 2, 1);
    const hash = writeHash(call, 1);
    const found = listForFound(call, hash);
    let persisted = 0;
    call.reply.array(count);
    for (let i = 4; i < call.argc; i++) {
      const start = call.start(i);
      const end = call.end(i);
      const exists = hash.find(call.buffer, start, end);
      if (exists) found?.push(i);
      if (!exists) call.reply.integer(FieldReply.absent);
      else if (hash.foundExpireTime === NEVER) call.reply.integer(FieldReply.persistent);
      else {
        hash.setFoundExpireTime(call.buffer, start, end, NEVER);
        call.reply.integer(FieldReply.done);
        persisted++;
      }
    }
    hash.writeBack(call.db);
    if (persisted === 0) return;
    reportRetimed(call, EventClass.hash, 'hpersist', persisted);
    if (found === null || found.length === count) return;
    propagateFields(call, ['HPERSIST', call.bytes(1), 'FIELDS', String(found.length)], found);
  },
  FAST_PATH,
);

export const HASH_EXPIRY_COMMANDS: readonly Command[] = [
  hexpire,
  hpexpire,
  hexpireat,
  hpexpireat,
  hpersist,
];
