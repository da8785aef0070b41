/**
 * SCAN, and the cursors and options that HSCAN, SSCAN and ZSCAN share with it.
 *
 * A cursor is a 32-bit position in the order of hashes (see Dict), at which the next call continues.
 */

import { globMatch, literalEnd } from '../../protocol/bytes/glob.js';
import { parseLenientUint64 } from '../../protocol/bytes/numbers.js';
import { REPEATED_SLOT, SLOT_OUT_OF_RANGE } from '../../protocol/refusals/cluster-commands.js';
import { SYNTAX_ERROR } from '../../protocol/refusals/common.js';
import {
  INVALID_CURSOR,
  NOSCORES_NOT_ZSCAN,
  NOVALUES_NOT_HSCAN,
  unknownTypeName,
} from '../../protocol/refusals/keys.js';
import { SLOT_COUNT } from '../../protocol/slots.js';
import { integer, pattern, text } from '../../protocol/spec.js';
import type { Call } from '../command/call.js';
import { command } from '../command/command.js';
import { HeapBytes } from '../heap.js';
import { OnExpiry } from '../keyspace/expired-keys.js';
import { hasSlots, scanKeys } from '../keyspace/slot-keys.js';
import { patternSlot } from '../keyspace/slots.js';
import type { Ref } from '../store/arena.js';
import type { Type } from '../store/entry.js';
import { isStar, replyKey } from './keys.js';
import { storedTypeName, typeNameOf } from './type-names.js';

/** The kind of elements that a command scans; `cluster`: keys slot by slot. It decides which options the command has. */
export type ScanFamily = 'keys' | 'cluster' | 'hash' | 'set' | 'zset';

export interface ScanOptions {
  /** About how many elements to scan. */
  count: number;
  /** Argument index of the MATCH pattern, or 0. */
  matchAt: number;
  /** The type that keys must have, or -1 for any. */
  type: Type | -1;
  /** The hash slot that CLUSTERSCAN is to scan alone, or -1. */
  slot: number;
  /** Whether to omit the values of fields or the scores of members. */
  namesOnly: boolean;
  /** Upstash's WITHTYPE: each key is followed by its type. */
  withType: boolean;
}

const DEFAULT_COUNT = 10;

/** Reads argument `i` as a cursor. @throws {Refusal} INVALID_CURSOR. */
export function readScanCursor(call: Call, i: number): number {
  const cursor = call.length(i) > 0 && parseLenientUint64(call.buffer, call.start(i), call.end(i));
  if (typeof cursor !== 'bigint') throw INVALID_CURSOR;
  return Number(BigInt.asUintN(53, cursor));
}

/** Reads MATCH, COUNT and the other options of the family from argument `from` on. */
export function readScanOptions(call: Call, from: number, family: ScanFamily): ScanOptions {
  const options: ScanOptions = {
    count: DEFAULT_COUNT,
    matchAt: 0,
    type: -1,
    slot: -1,
    namesOnly: false,
    withType: false,
  };
  for (let i = from; i < call.argc; i++) {
    if (call.is(i, 'novalues')) {
      if (family !== 'hash') throw NOVALUES_NOT_HSCAN;
      options.namesOnly = true;
    } else if (call.is(i, 'noscores')) {
      if (family !== 'zset') throw NOSCORES_NOT_ZSCAN;
      options.namesOnly = true;
    } else if (family === 'keys' && call.is(i, 'withtype') && call.isRest) {
      options.withType = true;
    } else if (++i < call.argc) {
      readScanOption(call, i, family, options);
    } else {
      throw SYNTAX_ERROR;
    }
  }
  return options;
}

/** Reads an option that has a value. `i` is the argument index of the value. */
function readScanOption(call: Call, i: number, family: ScanFamily, options: ScanOptions): void {
  if (call.is(i - 1, 'count')) options.count = readCount(call, i);
  else if (call.is(i - 1, 'match')) options.matchAt = isStar(call, i) ? 0 : i;
  else if (call.is(i - 1, 'type') && (family === 'keys' || family === 'cluster')) {
    options.type = readType(call, i);
  } else if (call.is(i - 1, 'slot') && family === 'cluster') {
    if (options.slot !== -1) throw REPEATED_SLOT;
    options.slot = readSlot(call, i);
  } else throw SYNTAX_ERROR;
}

function readCount(call: Call, i: number): number {
  const count = call.bigint(i);
  if (count < 1n) throw SYNTAX_ERROR;
  return Number(count);
}

/** Argument `i` as a hash slot. @throws {Refusal} SLOT_OUT_OF_RANGE. */
export function readSlot(call: Call, i: number): number {
  const slot = call.int(i, SLOT_OUT_OF_RANGE);
  if (slot < 0 || slot >= SLOT_COUNT) throw SLOT_OUT_OF_RANGE;
  return slot;
}

function readType(call: Call, i: number): Type {
  const name = call.text(i);
  const wanted = (call.speaksRedis ? storedTypeName(name) : name).toLowerCase();
  const index = call.keyspace.typeNames.findIndex((one) => one.toLowerCase() === wanted);
  if (index >= 0) return index as Type;
  // In older versions, an unknown type matches no key.
  if (call.predates({ since: '8.0.0' })) return call.keyspace.typeNames.length as Type;
  throw unknownTypeName(name);
}

/** Whether `bytes[start, end)` matches the MATCH pattern, if there is one. */
export function matchesPattern(
  call: Call,
  options: Pick<ScanOptions, 'matchAt'>,
  bytes: Uint8Array,
  start: number,
  end: number,
): boolean {
  const i = options.matchAt;
  return i === 0 || globMatch(call.buffer, call.start(i), call.end(i), bytes, start, end, false);
}

export const scan = command(
  {
    name: 'scan',
    group: 'generic',
    since: '2.8.0',
    arity: -2,
    flags: ['readonly'],
    acl: ['keyspace'],
    tips: ['nondeterministic_output', 'request_policy:special', 'response_policy:special'],
    args: [
      integer('cursor'),
      pattern('pattern', { token: 'MATCH', optional: true }),
      integer('count', { token: 'COUNT', optional: true }),
      text('type', { token: 'TYPE', since: '6.0.0', optional: true }),
    ],
    complexity: 'O(COUNT) for one call; O(N) to scan all N elements.',
    summary: 'Returns the next batch of keys in the selected database for a cursor.',
  },
  (call) => {
    const cursor = readScanCursor(call, 1);
    const options = readScanOptions(call, 2, 'keys');
    const slot = matchedSlot(call, options);
    const slots = slot === null ? undefined : ([slot, slot] as const);
    replyKeys(
      call,
      options,
      (visit) => `${scanKeys(call.db, cursor, options.count, visit, slots)}`,
    );
  },
  { takesFastPath: true },
);

/** In a cluster: the one slot that keys of the MATCH pattern can be in; null if there may be several. */
export function matchedSlot(call: Call, { matchAt }: ScanOptions): number | null {
  return matchAt === 0 || !hasSlots(call.db) ? null : patternSlot(call.bytes(matchAt));
}

/**
 * Replies with the next cursor and with the keys that fit the options, and deletes expired ones.
 *
 * @param scanSome - Hands some keys to `visit`. Returns the next cursor.
 */
export function replyKeys(
  call: Call,
  options: ScanOptions,
  scanSome: (visit: (ref: Ref) => void) => string,
): void {
  const found: Ref[] = [];
  const expired: Ref[] = [];
  const { arena, entries } = call.keyspace;
  const { matchAt, type } = options;
  const { buffer } = call;
  const [from, to] = [call.start(matchAt), call.end(matchAt)];
  // Most keys differ in the last byte before the first wildcard, or are shorter.
  const prefix = matchAt === 0 ? 0 : literalEnd(buffer, from, to) - from;
  const probe = buffer[from + prefix - 1];
  const next = scanSome((ref) => {
    if (type !== -1 && entries.type(ref) !== type) return;
    if (matchAt !== 0) {
      const page = arena.bytes[ref >>> 16] as Uint8Array;
      const [start, length] = [entries.keyStart(ref), entries.keyLength(ref)];
      if (prefix > 0 && (length < prefix || page[start + prefix - 1] !== probe)) return;
      if (!globMatch(buffer, from, to, page, start, start + length, false)) return;
    }
    call.heap.reserve(HeapBytes.slot);
    (call.db.isExpired(ref) ? expired : found).push(ref);
  });
  call.reply.array(2);
  call.reply.text(next);
  call.reply.array(found.length * (options.withType ? 2 : 1));
  for (const ref of found) {
    replyKey(call, ref);
    if (options.withType) call.reply.text(typeNameOf(call, ref));
  }
  if (call.keyspace.onExpiry !== OnExpiry.remove || expired.length === 0) return;
  call.effects.propagateSeparately();
  for (const ref of expired) call.db.expire(call.db.hashOf(ref), ref);
}
