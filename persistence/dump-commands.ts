/** DUMP and RESTORE: values as bytes that any compatible server can restore. */

import { type Call, EventClass } from '../datatypes/command/call.js';
import { type Command, command } from '../datatypes/command/command.js';
import { OnExpiry } from '../datatypes/keyspace/expired-keys.js';
import type { Keyspace } from '../datatypes/keyspace/keyspace.js';
import { NONE, type Ref } from '../datatypes/store/arena.js';
import { NEVER } from '../datatypes/store/entry.js';
import { INT64_MAX } from '../protocol/bytes/numbers.js';
import { invalidExpire, SYNTAX_ERROR } from '../protocol/refusals/common.js';
import {
  BAD_DATA_FORMAT,
  BAD_PAYLOAD_FOOTER,
  BUSY_KEY,
  INVALID_FREQ,
  INVALID_IDLETIME,
  INVALID_TTL,
} from '../protocol/refusals/keys.js';
import { lackedType } from '../protocol/refusals/redis.js';
import { integer, key, keyArg, oneOf, text, word } from '../protocol/spec.js';
import { wordsAfter } from '../protocol/words.js';
import { corruptionOf } from './rdb/corruption.js';
import { Crc64 } from './rdb/crc64.js';
import {
  checkDumpPayload,
  finishDump,
  isForeignVersion,
  RDB_VERSION,
  versionOfPayload,
  withOlderFooter,
} from './rdb/dump-payload.js';
import { RdbReader } from './rdb/reader.js';
import { readNow } from './rdb/reading.js';
import { RdbWriter } from './rdb/writer.js';
import type { KeyMetadata } from './values/format.js';
import { compressorOf, formatOf, readerFor } from './values/formats.js';
import { LACKED_TYPES } from './values/redis.js';
import { packAsValkey } from './values/sorted-set.js';

const EVICTION = oneOf(
  'eviction',
  [
    integer('seconds', { token: 'IDLETIME', since: '5.0.0' }),
    integer('frequency', { token: 'FREQ', since: '5.0.0' }),
  ],
  { optional: true },
);

const dump = command(
  {
    name: 'dump',
    group: 'generic',
    since: '2.6.0',
    arity: 2,
    flags: ['readonly'],
    acl: ['keyspace'],
    tips: ['nondeterministic_output'],
    keys: [key(1, ['RO', 'access'])],
    args: [keyArg()],
    complexity: 'O(N) for a value of N bytes.',
    summary: "Serializes a key's value into a payload for RESTORE.",
  },
  (call) => {
    const ref = call.read(1);
    if (ref === NONE) return call.reply.nil();
    call.reply.bulk(dumpValue(call.keyspace, ref));
  },
);

/** The value of an entry as bytes for RESTORE. @param version - The RDB version, unless the type needs a newer one. */
export function dumpValue(keyspace: Keyspace, ref: Ref, version = RDB_VERSION): Uint8Array {
  const { rdb: writer, rdbVersion = version } = formatOf(keyspace, ref);
  const out = new RdbWriter(compressorOf(keyspace));
  out.byte(writer.typeOf(keyspace, ref));
  writer.write(keyspace, ref, out);
  return finishDump(out, keyspace.singleton(Crc64), rdbVersion);
}

const restore = command(
  {
    name: 'restore',
    group: 'generic',
    since: '2.6.0',
    arity: -4,
    flags: ['denyoom', 'write'],
    acl: ['dangerous', 'keyspace'],
    keys: [key(1, ['OW', 'update'])],
    args: [
      keyArg(),
      integer('ttl'),
      text('serialized-value'),
      word('REPLACE', { since: '3.0.0', optional: true }),
      word('ABSTTL', { since: '5.0.0', optional: true }),
      EVICTION,
    ],
    complexity: 'O(N) for a payload of N bytes; O(N log N) for a sorted set.',
    summary: 'Creates a key from a DUMP payload.',
  },
  restoreKey,
);

const restoreAsking = command(
  {
    name: 'restore-asking',
    group: 'server',
    since: '3.0.0',
    arity: -4,
    flags: ['asking', 'denyoom', 'write'],
    acl: ['dangerous', 'keyspace'],
    keys: [key(1, ['OW', 'update'])],
    args: [
      keyArg(),
      integer('ttl'),
      text('serialized-value'),
      word('REPLACE', { since: '3.0.0', optional: true }),
      word('ABSTTL', { since: '5.0.0', optional: true }),
      EVICTION,
    ],
    complexity: 'O(N) for a payload of N bytes; O(N log N) for a sorted set.',
    internal: true,
    summary: 'Like RESTORE, but accepted by a cluster node that is importing the slot.',
  },
  restoreKey,
);

export const DUMP_COMMANDS: readonly Command[] = [dump, restore, restoreAsking];

interface RestoreOptions {
  replace: boolean;
  absoluteTtl: boolean;
  /** -1 for none. */
  idleSeconds: number;
  /** -1 for none. */
  frequency: number;
}

const NO_OPTIONS: RestoreOptions = {
  replace: false,
  absoluteTtl: false,
  idleSeconds: -1,
  frequency: -1,
};

function restoreKey(call: Call): void {
  const options = readRestoreOptions(call);
  if (!options.replace && call.write(1) !== NONE) throw BUSY_KEY;
  const expireAtMs = readExpiry(call, options);
  const ref = entryOfPayload(call, call.bytes(3), 1, expireAtMs, options);
  const [start, end] = [call.start(1), call.end(1)];
  if (isPast(call, expireAtMs)) {
    call.keyspace.releaseEntry(ref);
    if (options.replace && call.db.deleteEvenExpired(call.buffer, start, end)) reportDeleted(call);
  } else {
    if (call.isFromForeignPrimary) packAsValkey(call.keyspace, ref);
    call.db.deleteAndAdd(options.replace ? call.db.entryOf(call.buffer, start, end) : NONE, ref);
    propagateRestore(call, options.absoluteTtl ? 0n : expireAtMs, ref);
    call.changed(1, EventClass.generic, 'restore');
  }
  call.reply.ok();
}

/** Reads `[REPLACE] [ABSTTL] [IDLETIME seconds] [FREQ frequency]` from argument 4 on. */
function readRestoreOptions(call: Call): RestoreOptions {
  const options = { ...NO_OPTIONS };
  for (let i = 4; i < call.argc; i++) {
    const hasValue = i + 1 < call.argc;
    if (call.is(i, 'replace')) options.replace = true;
    else if (call.is(i, 'absttl')) options.absoluteTtl = true;
    else if (call.is(i, 'idletime') && hasValue && options.frequency === -1) {
      options.idleSeconds = readIdleSeconds(call, ++i);
    } else if (call.is(i, 'freq') && hasValue && options.idleSeconds === -1) {
      options.frequency = readFrequency(call, ++i);
    } else throw SYNTAX_ERROR;
  }
  return options;
}

/** Seconds modulo 2^24, the range of the LRU clock. */
function readIdleSeconds(call: Call, i: number): number {
  const seconds = call.bigint(i);
  if (seconds < 0n) throw INVALID_IDLETIME;
  return Number(BigInt.asUintN(24, seconds));
}

function readFrequency(call: Call, i: number): number {
  const frequency = call.bigint(i);
  if (frequency < 0n || frequency > 255n) throw INVALID_FREQ;
  return Number(frequency);
}

/** The expire time in argument 2, in ms since 1970; 0 for none. */
function readExpiry(call: Call, options: RestoreOptions): bigint {
  const ttl = call.bigint(2);
  if (ttl < 0n) throw INVALID_TTL;
  if (ttl === 0n || options.absoluteTtl) return ttl;
  const expireAtMs = ttl + BigInt(call.clock.now());
  if (expireAtMs > INT64_MAX) throw invalidExpire('restore');
  return expireAtMs;
}

/** Makes an entry of a payload, with the key in argument `keyAt`. It is not in a database yet. */
export function entryOfPayload(
  call: Call,
  payload: Uint8Array,
  keyAt: number,
  expireAtMs = 0n,
  options = NO_OPTIONS,
): Ref {
  const { keyspace } = call;
  const relaxed = keyspace.settings.rdbVersionCheck === 'relaxed';
  const rules = { relaxed, skipsChecksum: keyspace.skipsChecksums };
  if (checkDumpPayload(payload, rules, keyspace.singleton(Crc64)) < 0) throw BAD_PAYLOAD_FOOTER;
  const [type, version] = [payload[0] as number, versionOfPayload(payload)];
  const lacked = isForeignVersion(version) ? LACKED_TYPES.get(type) : undefined;
  if (lacked !== undefined) throw lackedType(lacked);
  const target = {
    key: call.buffer,
    keyStart: call.start(keyAt),
    keyEnd: call.end(keyAt),
    access: accessOf(call, options),
  };
  return readPayload(keyspace, payload, target, expireAtMs);
}

/** As `entryOfPayload`, for a payload whose footer is valid. @param expireAtMs - 0 for none. */
export function readPayload(
  keyspace: Keyspace,
  payload: Uint8Array,
  { access, key, keyEnd, keyStart }: Omit<KeyMetadata, 'expireAtMs'>,
  expireAtMs: bigint,
): Ref {
  const type = payload[0] as number;
  const read = readerFor(type, versionOfPayload(payload));
  const atMs = expireAtMs === 0n ? NEVER : Math.max(0, Number(expireAtMs));
  const target = { key, keyStart, keyEnd, expireAtMs: atMs, access };
  // As in Valkey, a truncated value may continue into the footer.
  const reader = keyspace.singleton(RdbReader).point(payload, 1, payload.length);
  const result = read === undefined ? NONE : read(keyspace, reader, target);
  const ref = typeof result === 'number' ? result : readNow(result, NONE);
  if (ref === NONE) {
    const damage = corruptionOf(type, reader);
    if (damage !== null) {
      keyspace.observer.payloadRefused(`Internal error in RDB reading offset 0 -> ${damage}`);
    }
    throw BAD_DATA_FORMAT;
  }
  if (atMs > Number.MAX_SAFE_INTEGER) keyspace.entries.setExactExpireAtMs(ref, expireAtMs);
  return ref;
}

/** Uses only the option that fits `maxmemory-policy`: FREQ for LFU, otherwise IDLETIME. */
function accessOf(call: Call, { idleSeconds, frequency }: RestoreOptions): number {
  const { accessClock } = call.keyspace;
  if (accessClock.isLfu && frequency !== -1) return accessClock.fromFrequency(frequency);
  if (!accessClock.isLfu && idleSeconds !== -1) return accessClock.fromIdle(idleSeconds);
  return call.keyspace.accessClock.initial();
}

/** Whether the key has expired already, so that it is not created. */
function isPast(call: Call, expireAtMs: bigint): boolean {
  if (expireAtMs === 0n || call.keyspace.onExpiry !== OnExpiry.remove) return false;
  return expireAtMs <= BigInt(call.clock.now());
}

/** Reports that RESTORE only deleted the old key. */
function reportDeleted(call: Call): void {
  call.changed(1, EventClass.generic, 'del');
  if (!call.effects.propagates) return;
  const name = call.keyspace.settings.lazyfreeLazyServerDel ? 'UNLINK' : 'DEL';
  call.effects.propagateAs([name, call.bytes(1)]);
}

/**
 * Propagates a time to live as an absolute time, and a payload of Redis or Valkey 9.2 in a form that 9.1 accepts.
 *
 * @param expireAtMs - 0 if the request needs no other time.
 */
function propagateRestore(call: Call, expireAtMs: bigint, ref: Ref): void {
  const { effects, keyspace } = call;
  const payload = call.bytes(3);
  const version = versionOfPayload(payload);
  const isNewerType = formatOf(keyspace, ref).rdbVersion !== undefined;
  const needsOlderForm = !isNewerType && (version > RDB_VERSION || isForeignVersion(version));
  if (isNewerType) effects.usedNewerSyntax('verbatim');
  else if (needsOlderForm) effects.usedNewerSyntax('translated');
  if (!keyspace.singleton(RdbReader).isPortable) effects.propagatesResults = true;
  if (effects.propagatesResults) return;
  if (!effects.propagates || (expireAtMs === 0n && !needsOlderForm)) return;
  const olderForm = () =>
    isForeignVersion(version)
      ? dumpValue(keyspace, ref)
      : withOlderFooter(payload, keyspace.singleton(Crc64));
  const request = [
    'RESTORE',
    call.bytes(1),
    expireAtMs === 0n ? call.bytes(2) : String(expireAtMs),
    needsOlderForm ? olderForm() : payload,
  ];
  const wordAt = (n: number) => (4 + n < call.argc ? call.bytes(4 + n) : 'ABSTTL');
  effects.propagateAs(wordsAfter(request, call.argc - 4 + (expireAtMs === 0n ? 0 : 1), wordAt));
}
