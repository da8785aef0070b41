/** XCLAIM and XAUTOCLAIM: assign pending entries to another consumer. */

import { type Count, countOf, oneMore } from '../../protocol/bytes/int64.js';
import { SYNTAX_ERROR } from '../../protocol/refusals/common.js';
import type { Refusal } from '../../protocol/refusals/refusal.js';
import {
  invalidClaimArgument,
  noSuchKeyOrGroup,
  unrecognizedClaimOption,
  XAUTOCLAIM_COUNT,
  XAUTOCLAIM_COUNT_TOO_HIGH,
} from '../../protocol/refusals/streams.js';
import { integer, key, keyArg, text, unixTime, word } from '../../protocol/spec.js';
import type { Call } from '../command/call.js';
import { command, FAST_PATH } from '../command/command.js';
import { HeapBytes } from '../heap.js';
import { StreamId } from '../store/encodings/stream-id.js';
import type { RecordPlace } from '../store/records/record-list.js';
import type { Consumer } from './consumers.js';
import { isNewConsumer, propagateIfIdle, requireConsumer } from './deliver.js';
import type { ConsumerGroup } from './group.js';
import { propagateClaim, propagateGroupId } from './propagation.js';
import {
  readId,
  readStart,
  readStreamToChange,
  replyEntry,
  replyId,
  scratchOf,
  streamOf,
} from './shared.js';
import type { Stream } from './value.js';

/** Pending entries that XAUTOCLAIM examines for each that it may return. */
const ATTEMPTS_PER_ENTRY = 10;
const AUTOCLAIM_COUNT = 100;
/** The largest COUNT that Valkey accepts: that many IDs of 16 bytes fit its address space. */
const MAX_COUNT = 2n ** 63n / 16n - 1n;
/** From this COUNT on, Valkey fails to allocate the memory for the IDs. */
const TOO_LARGE_COUNT = 2 ** 43;
/** Before this version, the reply had a nil for each deleted entry. XAUTOCLAIM now lists their IDs separately. */
const DELETED_ENTRIES = { since: '7.0.0', reply: ['2'] };

interface Claim {
  readonly stream: Stream;
  readonly group: ConsumerGroup;
  readonly consumer: Consumer;
  readonly minIdleMs: number;
  /** The new delivery time, ms since 1970. */
  readonly deliveredAtMs: number;
  /** The new delivery count; null for one more than before. */
  readonly deliveries: Count | null;
  /** With JUSTID, only IDs are replied and the delivery count does not grow. */
  readonly justIds: boolean;
}

interface ClaimOptions {
  deliveredAtMs: number;
  deliveries: Count | null;
  force: boolean;
  justIds: boolean;
  /** Null without LASTID. */
  lastId: StreamId | null;
}

export const xclaim = command(
  {
    name: 'xclaim',
    group: 'stream',
    since: '5.0.0',
    arity: -6,
    flags: ['fast', 'write'],
    tips: ['nondeterministic_output'],
    keys: [key(1, ['RW', 'update'])],
    args: [
      keyArg(),
      text('group'),
      text('consumer'),
      text('min-idle-time'),
      text('id', { multiple: true }),
      integer('ms', { token: 'IDLE', optional: true }),
      unixTime('unix-time-milliseconds', { token: 'TIME', optional: true }),
      integer('count', { token: 'RETRYCOUNT', optional: true }),
      word('FORCE', { optional: true }),
      word('JUSTID', { optional: true }),
      text('lastid', { token: 'LASTID', optional: true }),
    ],
    complexity: 'O(M log N) to claim M of N pending entries.',
    summary: 'Transfers the given pending entries to a consumer, as a new delivery.',
  },
  (call) => {
    const [stream, group] = requireGroup(call, readStreamToChange(call, 1));
    const minIdleMs = readIdle(call, 'XCLAIM');
    const { id, pendingPlace: place } = scratchOf(call);
    let idsEnd = 5;
    while (idsEnd < call.argc) {
      if (!id.parseStrict(call.buffer, call.start(idsEnd), call.end(idsEnd))) break;
      idsEnd++;
    }
    const options = readOptions(call, idsEnd);
    call.effects.propagateNothing();
    const hasAdvanced = advanceLastId(group, options.lastId);
    const isNew = isNewConsumer(call, group, 3);
    const consumer = requireConsumer(call, 1, group, 3);
    const claim: Claim = { stream, group, consumer, minIdleMs, ...options };
    const deferred = call.reply.defer();
    let entries = 0;
    let dropped = 0;
    for (let i = 5; i < idsEnd; i++) {
      readId(call, i, id);
      const isPending = group.pending.seek(id, place);
      // An AOF rewrite or a slot migration of Valkey restores the pending entries of deleted messages this way.
      const isRestored = !isPending && options.force && options.justIds && call.mustObey;
      if (!isRestored && !stream.find(id)) {
        if (!isPending) continue;
        dropDeleted(call, group, place, id);
        dropped++;
        if (!call.predates(DELETED_ENTRIES)) continue;
        replyClaimed(call, claim, id);
        entries++;
        continue;
      }
      if (!isPending && !options.force) continue;
      if (!isPending) forcePending(group, consumer, place, id);
      if (!claimEntry(call, isPending ? claim : { ...claim, minIdleMs: 0 }, place, id)) continue;
      replyClaimed(call, claim, id);
      entries++;
    }
    call.reply.resolveArray(deferred, entries);
    if (isNew) propagateIfIdle(call, 1, group, 3);
    if (!hasAdvanced) return;
    call.changedMetadata(1, null);
    // A propagated claim contains the group's last ID, so XGROUP SETID is needed only without one.
    if (entries + dropped === 0) propagateGroupId(call, call.bytes(1), group);
  },
  FAST_PATH,
);

export const xautoclaim = command(
  {
    name: 'xautoclaim',
    group: 'stream',
    since: '6.2.0',
    arity: -6,
    flags: ['fast', 'write'],
    tips: ['nondeterministic_output'],
    keys: [key(1, ['RW', 'delete'])],
    args: [
      keyArg(),
      text('group'),
      text('consumer'),
      text('min-idle-time'),
      text('start'),
      integer('count', { token: 'COUNT', optional: true }),
      word('JUSTID', { optional: true }),
    ],
    complexity: 'O(COUNT × log N) for N pending entries.',
    changes: [DELETED_ENTRIES],
    summary: 'Scans for idle pending entries and transfers them to a consumer.',
  },
  (call) => {
    // Like Valkey, which counts a keyspace hit or miss before it checks the other arguments.
    const ref = call.readToChange(1);
    const minIdleMs = readIdle(call, 'XAUTOCLAIM');
    const { id, pendingPlace: place } = scratchOf(call);
    readStart(call, 5, id);
    const { count, justIds } = readAutoOptions(call);
    const [stream, group] = requireGroup(call, streamOf(call, ref));
    if (count >= TOO_LARGE_COUNT) throw XAUTOCLAIM_COUNT_TOO_HIGH;
    call.heap.reserve(Math.min(count, group.pending.size) * HeapBytes.object);
    call.effects.propagateNothing();
    const isNew = isNewConsumer(call, group, 3);
    const consumer = requireConsumer(call, 1, group, 3);
    const deliveredAtMs = call.clock.now();
    const claim = {
      stream,
      group,
      consumer,
      minIdleMs,
      deliveredAtMs,
      deliveries: null,
      justIds,
    };
    group.pending.seek(id, place);
    replyAutoClaim(call, claim, place, count);
    if (isNew) propagateIfIdle(call, 1, group, 3);
  },
  { takesFastPath: true },
);

/**
 * Claims up to `count` entries from `place` on. Replies with the ID to continue from, the claimed entries, and the IDs
 * of entries that are no longer in the stream.
 */
function replyAutoClaim(call: Call, claim: Claim, place: RecordPlace, count: number): void {
  const { reply } = call;
  const { stream, group } = claim;
  const { pending } = group;
  const id = new StreamId();
  const claimed: StreamId[] = [];
  const deleted: StreamId[] = [];
  for (let left = count * ATTEMPTS_PER_ENTRY; left > 0 && pending.isAt(place); left--) {
    if (claimed.length + deleted.length === count) break;
    pending.readId(place, id);
    if (!stream.find(id)) {
      (call.predates(DELETED_ENTRIES) ? claimed : deleted).push(new StreamId().copy(id));
      dropDeleted(call, group, place, id);
      continue;
    }
    if (claimEntry(call, claim, place, id)) claimed.push(new StreamId().copy(id));
    pending.next(place);
  }
  reply.array(3);
  replyId(call, pending.isAt(place) ? pending.readId(place, id) : id.toZero());
  reply.array(claimed.length);
  for (const one of claimed) replyClaimed(call, claim, one);
  reply.array(deleted.length);
  for (const one of deleted) replyId(call, one);
}

function replyClaimed(call: Call, claim: Claim, id: StreamId): void {
  const { stream, justIds } = claim;
  if (justIds) replyId(call, id);
  else if (stream.find(id)) replyEntry(call, stream.node);
  else call.reply.nil();
}

/** The stream, and its group named in argument 2. @throws {Refusal} noSuchKeyOrGroup. */
function requireGroup(call: Call, stream: Stream | null): [Stream, ConsumerGroup] {
  const group = stream?.groups.find(call.buffer, call.start(2), call.end(2));
  if (stream === null || group === undefined) throw noSuchKeyOrGroup(call.text(1), call.text(2));
  return [stream, group];
}

/** Reads argument 4, the minimum idle time, in ms. */
function readIdle(call: Call, name: string): number {
  return Math.max(0, call.int(4, invalidClaimArgument('min-idle-time', name)));
}

/** Reads the options of XCLAIM from argument `from` on. */
function readOptions(call: Call, from: number): ClaimOptions {
  const nowMs = call.clock.now();
  const options: ClaimOptions = {
    deliveredAtMs: nowMs,
    deliveries: null,
    force: false,
    justIds: false,
    lastId: null,
  };
  const invalid = (option: string): Refusal => invalidClaimArgument(`${option} option`, 'XCLAIM');
  for (let i = from; i < call.argc; i++) {
    const more = i + 1 < call.argc;
    if (call.is(i, 'force')) options.force = true;
    else if (call.is(i, 'justid')) options.justIds = true;
    else if (call.is(i, 'idle') && more) {
      options.deliveredAtMs = nowMs - call.int(++i, invalid('IDLE'));
    } else if (call.is(i, 'time') && more) {
      options.deliveredAtMs = call.int(++i, invalid('TIME'));
    } else if (call.is(i, 'retrycount') && more) {
      const count = countOf(call.bigint(++i, invalid('RETRYCOUNT')));
      options.deliveries = count < 0 ? null : count;
    } else if (call.is(i, 'lastid') && more) {
      options.lastId = readId(call, ++i, new StreamId());
    } else throw unrecognizedClaimOption(call.text(i));
  }
  // A delivery time before 1970 or in the future, as from another machine's clock, becomes the current time.
  const { deliveredAtMs } = options;
  if (deliveredAtMs < 0 || deliveredAtMs > nowMs) options.deliveredAtMs = nowMs;
  return options;
}

/** Reads `[COUNT count] [JUSTID]` from argument 6 on. */
function readAutoOptions(call: Call): { count: number; justIds: boolean } {
  let count = AUTOCLAIM_COUNT;
  let justIds = false;
  for (let i = 6; i < call.argc; i++) {
    if (call.is(i, 'count') && i + 1 < call.argc) {
      const given = call.bigint(++i, XAUTOCLAIM_COUNT);
      if (given < 1n || given > MAX_COUNT) throw XAUTOCLAIM_COUNT;
      count = Number(given);
    } else if (call.is(i, 'justid')) justIds = true;
    else throw SYNTAX_ERROR;
  }
  return { count, justIds };
}

/** Moves the group's last ID forward to `lastId`. Returns false when the group is already that far. */
function advanceLastId(group: ConsumerGroup, lastId: StreamId | null): boolean {
  if (lastId === null || lastId.compare(group.lastId) <= 0) return false;
  group.lastId = lastId;
  return true;
}

/** Removes a pending entry that is no longer in the stream. */
function dropDeleted(call: Call, group: ConsumerGroup, place: RecordPlace, id: StreamId): void {
  propagateClaim(call, call.bytes(1), group, place, id);
  call.changedMetadata(1, null);
  group.drop(place, id);
}

/** Makes an entry pending that is not, as XCLAIM FORCE does. */
function forcePending(
  group: ConsumerGroup,
  consumer: Consumer,
  place: RecordPlace,
  id: StreamId,
): void {
  group.add(id, consumer, place);
  group.setDeliveredAtMs(place, 0);
  group.setDeliveries(place, 1);
}

/** Claims the pending entry at `place`. Returns false when it has not been idle for long enough. */
function claimEntry(call: Call, claim: Claim, place: RecordPlace, id: StreamId): boolean {
  const { group, consumer, minIdleMs, deliveries } = claim;
  const nowMs = call.clock.now();
  if (minIdleMs > 0 && nowMs - Number(group.deliveredAtMs(place)) < minIdleMs) return false;
  group.assign(place, id, consumer);
  group.setDeliveredAtMs(place, claim.deliveredAtMs);
  if (deliveries !== null) group.setDeliveries(place, deliveries);
  else if (!claim.justIds) group.setDeliveries(place, oneMore(group.deliveries(place)));
  consumer.activeAtMs = nowMs;
  call.changedMetadata(1, null);
  propagateClaim(call, call.bytes(1), group, place, id);
  return true;
}
