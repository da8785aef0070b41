/** Commands that also set the expiry of fields, or delete them: HSETEX, HGETEX, HGETDEL. */
import { block, integer, key, keyArg, oneOf, text, unixTime, word } from '../../protocol/spec.js';
import { ArgumentList } from '../command/argument-list.js';
import { type Call, EventClass } from '../command/call.js';
import { type Command, command, FAST_PATH } from '../command/command.js';
import { isAlreadyPast } from '../command/expire-time.js';
import { EXPIRY_OPTIONS, readExpireAt, readSetOptions, SetOption } from '../command/options.js';
import { reportRetimed } from '../keys/expiry.js';
import { NONE } from '../store/arena.js';
import type { FieldExpireTime } from '../store/encodings/field-table.js';
import { NEVER } from '../store/entry.js';
import { listForFound, propagateFields, propagateValue, reportExpired } from './expiry.js';
import { findFields, isNamedFields, readFieldCount, requireFieldsAt } from './fields-argument.js';
import { type HashValue, KEEP_TTL, readHash, replyValue, writeHash } from './value.js';

const HSETEX_OPTIONS =
  EXPIRY_OPTIONS | SetOption.keepTtl | SetOption.nx | SetOption.xx | SetOption.fnx | SetOption.fxx;
const CONDITIONS = SetOption.nx | SetOption.xx | SetOption.fnx | SetOption.fxx;

/** The arguments of HSETEX or HGETEX. */
interface ExpiryRequest {
  /** The options given, as bits of `SetOption`. */
  readonly given: number;
  readonly expireTime: FieldExpireTime;
  /** Argument index of the first field. */
  readonly first: number;
  readonly count: number;
  readonly hash: HashValue;
}

/**
 * Reads the options and opens the hash.
 *
 * @param step - Arguments per field: 2 for HSETEX, which writes values, 1 for HGETEX.
 */
function readRequest(call: Call, name: string, allowed: number, step: number): ExpiryRequest {
  const fieldsAt = findFields(call, 2);
  const { given, expiryAt } = readSetOptions(call, 2, allowed, fieldsAt);
  const count = readFieldCount(call, fieldsAt, step);
  const hash = step === 1 ? readHash(call, 1) : writeHash(call, 1);
  if (hash.ref !== NONE) call.db.beforeChange(hash.ref);
  // When NX or XX already fails, Valkey does not validate the expire time.
  const isValidated = expiryAt > 0 && allowsKey(given, hash);
  const expireTime = isValidated ? readExpireAt(call, expiryAt, given, name, 0n) : NEVER;
  return { given, expireTime, first: fieldsAt + 2, count, hash };
}

const hsetex = command(
  {
    name: 'hsetex',
    group: 'hash',
    since: '9.0.0',
    redisSince: '8.0.0',
    arity: -6,
    flags: ['denyoom', 'fast', 'write'],
    keys: [key(1, ['RW', 'insert'])],
    args: [
      keyArg(),
      oneOf('key-condition', [word('NX'), word('XX')], { actualSince: '9.1.0', optional: true }),
      oneOf('fields-condition', [word('FNX'), word('FXX')], { optional: true }),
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
      block(
        'fields',
        [integer('numfields'), block('data', [text('field'), text('value')], { multiple: true })],
        { token: 'FIELDS' },
      ),
    ],
    complexity: 'O(N) for N fields.',
    summary: 'Sets hash fields, with an optional condition and TTL.',
  },
  (call) => {
    const request = readRequest(call, 'hsetex', HSETEX_OPTIONS, 2);
    if (!isAllowed(call, request)) return call.reply.integer(0);
    request.hash.create(call, 1);
    const { expireTime } = request;
    if (expireTime !== NEVER && isAlreadyPast(call, expireTime)) removeAll(call, request);
    else setAll(call, request);
    call.reply.integer(1);
  },
  FAST_PATH,
);

/** Whether NX (no such key) or XX (the key exists), if given, holds. */
function allowsKey(given: number, { ref }: HashValue): boolean {
  return (given & (ref === NONE ? SetOption.xx : SetOption.nx)) === 0;
}

/** Whether NX, XX, FNX (no field exists) or FXX (all fields exist), if given, holds. */
function isAllowed(call: Call, { given, hash, first, count }: ExpiryRequest): boolean {
  if (!allowsKey(given, hash)) return false;
  if ((given & (SetOption.fnx | SetOption.fxx)) === 0) return true;
  const wanted = (given & SetOption.fxx) !== 0;
  for (let i = first; i < first + count * 2; i += 2) {
    if (hash.find(call.buffer, call.start(i), call.end(i)) !== wanted) return false;
  }
  return true;
}

/** Deletes fields that were to be set with an expire time in the past. */
function removeAll(call: Call, { hash, first, count }: ExpiryRequest): void {
  const deleted = new ArgumentList();
  for (let i = first; i < first + count * 2; i += 2) {
    if (hash.removeEvenExpired(call.buffer, call.start(i), call.end(i))) deleted.push(i);
  }
  hash.writeBack(call.db);
  call.countAndNotify(1, EventClass.hash, 'hset', count);
  if (!call.speaksRedis) call.effects.notify(call.db, EventClass.hash, 'hexpire', call.bytes(1));
  reportExpired(call, hash, deleted);
  call.keyspace.stats.expiredFields += count - deleted.length;
}

function setAll(call: Call, request: ExpiryRequest): void {
  const { hash, first, count, given, expireTime } = request;
  const { buffer, effects } = call;
  const expired = new ArgumentList();
  const atMs = (given & SetOption.keepTtl) !== 0 ? KEEP_TTL : expireTime;
  hash.expectPuts(count);
  for (let i = first; i < first + count * 2; i += 2) {
    const before = hash.overwrittenExpired;
    const valueStart = call.start(i + 1);
    const valueEnd = call.end(i + 1);
    hash.put(buffer, call.start(i), call.end(i), buffer, valueStart, valueEnd, atMs);
    if (hash.overwrittenExpired > before) expired.push(i);
  }
  hash.writeBack(call.db);
  hash.notifyOverwritten(call, 1);
  call.changed(1, EventClass.hash, 'hset', count);
  if (expireTime !== NEVER) effects.notify(call.db, EventClass.hash, 'hexpire', call.bytes(1));
  if (!effects.propagates) return;
  if (isNamedFields(call.bytes(1))) return propagateEach(call, request);
  if (atMs === KEEP_TTL && expired.length > 0) {
    // With KEEPTTL, a replica that still has the expired field would keep its old expire time.
    // HDEL of all fields would also delete the key, and with it the key's TTL.
    const head = call.keyspace.entries.hasExpiry(hash.ref)
      ? ['HPERSIST', call.bytes(1), 'FIELDS', String(expired.length)]
      : ['HDEL', call.bytes(1)];
    effects.propagateBefore(call.db, expired.wordsAfter(head, call));
  }
  if ((given & (CONDITIONS | EXPIRY_OPTIONS)) !== 0) propagateSet(call, request);
}

/** Propagates HSETEX field by field. */
function propagateEach(call: Call, { first, expireTime }: ExpiryRequest): void {
  const hash = writeHash(call, 1);
  for (let i = first; i < call.argc; i += 2) {
    const isLive = hash.find(call.buffer, call.start(i), call.end(i));
    propagateValue(call, i, call.bytes(i + 1), isLive ? hash.foundExpireTime : expireTime);
  }
}

/** Propagates HSETEX without its conditions, which held here, and with PXAT as its expiry. */
function propagateSet(call: Call, { first, given, expireTime }: ExpiryRequest): void {
  const request: (string | Uint8Array)[] = [call.bytes(0), call.bytes(1)];
  if (expireTime !== NEVER) request.push('PXAT', String(expireTime));
  else if ((given & SetOption.keepTtl) !== 0) request.push('KEEPTTL');
  call.effects.propagateAs(call.wordsAfter(request, first - 2));
}

const hgetex = command(
  {
    name: 'hgetex',
    group: 'hash',
    since: '9.0.0',
    redisSince: '8.0.0',
    arity: -5,
    flags: ['fast', 'write'],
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
      block('fields', [integer('numfields'), text('field', { multiple: true })], {
        token: 'FIELDS',
      }),
    ],
    complexity: 'O(N) for N fields.',
    summary: 'Reads hash fields, and optionally sets or removes their TTL.',
  },
  (call) => {
    const request = readRequest(call, 'hgetex', EXPIRY_OPTIONS | SetOption.persist, 1);
    const { hash, first, count, given, expireTime } = request;
    const persists = (given & SetOption.persist) !== 0;
    const isPast = expireTime !== NEVER && isAlreadyPast(call, expireTime);
    const done = new ArgumentList();
    hash.expectExpiries(count);
    call.reply.array(count);
    for (let i = first; i < first + count; i++) {
      replyValue(call, hash, i);
      if (given === 0 || !hash.found) continue;
      if (persists && hash.foundExpireTime === NEVER) continue;
      if (isPast) hash.remove(call.buffer, call.start(i), call.end(i));
      else hash.setFoundExpireTime(call.buffer, call.start(i), call.end(i), expireTime);
      done.push(i);
    }
    hash.writeBack(call.db);
    if (done.length === 0) return;
    if (isPast) return reportExpired(call, hash, done);
    reportRetimed(call, EventClass.hash, persists ? 'hpersist' : 'hexpire', done.length);
    const fields = ['FIELDS', String(done.length)];
    if (persists) propagateFields(call, ['HPERSIST', call.bytes(1), ...fields], done);
    else propagateFields(call, ['HPEXPIREAT', call.bytes(1), String(expireTime), ...fields], done);
  },
  FAST_PATH,
);

const hgetdel = command(
  {
    name: 'hgetdel',
    group: 'hash',
    since: '9.1.0',
    redisSince: '8.0.0',
    arity: -5,
    flags: ['fast', 'write'],
    keys: [key(1, ['RW', 'access', 'delete'])],
    args: [
      keyArg(),
      block('fields', [integer('numfields'), text('field', { multiple: true })], {
        token: 'FIELDS',
      }),
    ],
    complexity: 'O(N) for N fields.',
    summary: 'Reads hash fields, then deletes them.',
  },
  (call) => {
    requireFieldsAt(call, 2);
    const count = readFieldCount(call, 2, 1);
    const hash = writeHash(call, 1);
    const found = listForFound(call, hash);
    let deleted = 0;
    call.reply.array(count);
    for (let i = 4; i < call.argc; i++) {
      replyValue(call, hash, i);
      if (!hash.found || !hash.remove(call.buffer, call.start(i), call.end(i))) continue;
      deleted++;
      found?.push(i);
    }
    hash.writeBack(call.db);
    if (deleted === 0) return;
    call.changed(1, EventClass.hash, 'hdel', deleted);
    if (hash.size === 0) call.removeEmptied(1);
    if (found !== null && deleted < count) propagateFields(call, ['HDEL', call.bytes(1)], found);
  },
  FAST_PATH,
);

export const HASH_WITH_EXPIRY_COMMANDS: readonly Command[] = [hsetex, hgetex, hgetdel];
