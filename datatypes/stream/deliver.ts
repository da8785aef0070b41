/** Delivers entries to a consumer of a group: new ones, and again those that are pending. */

import { oneMore } from '../../protocol/bytes/int64.js';
import type { Call } from '../command/call.js';
import { StreamId } from '../store/encodings/stream-id.js';
import { RecordPlace } from '../store/records/record-list.js';
import type { Consumer } from './consumers.js';
import type { ConsumerGroup } from './group.js';
import { noteDelivered } from './lag.js';
import { propagateClaim, propagateConsumer, propagateGroupId } from './propagation.js';
import { replyEntry, replyId, scratchOf } from './shared.js';
import type { Stream } from './value.js';

/**
 * The consumer named in argument `i`, created if need be, with its seen time set to now.
 *
 * @param isImplied - Whether the caller propagates requests that create the consumer, e.g. XCLAIM. Otherwise a new
 *   consumer is propagated here.
 */
export function requireConsumer(
  call: Call,
  keyAt: number,
  group: ConsumerGroup,
  i: number,
  isImplied = true,
): Consumer {
  const found = group.consumer(call.buffer, call.start(i), call.end(i));
  if (found !== undefined) {
    found.seenAtMs = call.clock.now();
    return found;
  }
  const consumer = createConsumer(call, keyAt, group, i);
  if (!isImplied) propagateConsumer(call, call.bytes(keyAt), group, consumer.name);
  return consumer;
}

/** Whether `requireConsumer` would create a consumer that replicas and the AOF have to hear of. */
export function isNewConsumer(call: Call, group: ConsumerGroup, i: number): boolean {
  if (!call.effects.propagates) return false;
  return group.consumer(call.buffer, call.start(i), call.end(i)) === undefined;
}

/** Propagates a new consumer that got no entry, so that no XCLAIM implies it. Valkey 9.1 forgets to. */
export function propagateIfIdle(call: Call, keyAt: number, group: ConsumerGroup, i: number): void {
  if (group.consumer(call.buffer, call.start(i), call.end(i))?.pending.size !== 0) return;
  propagateConsumer(call, call.bytes(keyAt), group, call.bytes(i));
}

/** Creates the consumer named in argument `i`, which must not exist. */
export function createConsumer(
  call: Call,
  keyAt: number,
  group: ConsumerGroup,
  i: number,
): Consumer {
  const consumer = group.addConsumer(call.buffer, call.start(i), call.end(i), call.clock.now());
  call.changedMetadata(keyAt, 'xgroup-createconsumer');
  return consumer;
}

export interface Delivery {
  readonly stream: Stream;
  readonly group: ConsumerGroup;
  readonly consumer: Consumer;
  /** The most entries to deliver. */
  readonly count: number;
  /** Whether the entries are pending until the consumer acknowledges them; false with NOACK. */
  readonly needsAck: boolean;
}

/** Replies with entries that the group has not read yet, and records that it has read them. */
export function deliverNew(call: Call, key: Uint8Array, delivery: Delivery): void {
  const deferred = call.reply.defer();
  call.reply.resolveArray(deferred, deliverEntries(call, key, delivery));
}

/** As `deliverNew`, within an array of the caller. Returns their number. @param zeros - Added to each entry. */
export function deliverEntries(call: Call, key: Uint8Array, delivery: Delivery, zeros = 0): number {
  const { stream, group, consumer, count, needsAck } = delivery;
  const { cursor } = scratchOf(call);
  const from = new StreamId().copy(group.lastId);
  from.increment();
  let entries = 0;
  cursor.begin(stream, from, new StreamId().toMax(), false);
  while (entries < count && cursor.next()) {
    const { id } = cursor.node;
    noteDelivered(stream, group, id);
    replyEntry(call, cursor.node, zeros);
    for (let i = 0; i < zeros; i++) call.reply.integer(0);
    entries++;
    if (needsAck) makePending(call, key, group, consumer, id);
  }
  call.effects.dirty++;
  propagateGroupId(call, key, group);
  return entries;
}

function makePending(
  call: Call,
  key: Uint8Array,
  group: ConsumerGroup,
  consumer: Consumer,
  id: StreamId,
): void {
  const { pendingPlace: place } = scratchOf(call);
  const nowMs = call.clock.now();
  // The entry is already pending if XGROUP SETID moved the group back.
  if (group.pending.seek(id, place)) group.assign(place, id, consumer);
  else group.add(id, consumer, place);
  group.setDeliveredAtMs(place, nowMs);
  group.setDeliveries(place, 1);
  consumer.activeAtMs = nowMs;
  call.effects.dirty++;
  propagateClaim(call, key, group, place, id);
}

/**
 * Replies with a consumer's pending entries after an ID, which counts as another delivery of those in the stream.
 *
 * @returns The number of these deliveries.
 */
export function replyHistory(
  call: Call,
  key: Uint8Array,
  stream: Stream,
  consumer: Consumer,
  group: ConsumerGroup,
  after: StreamId,
  count: number,
): number {
  const { reply } = call;
  const place = new RecordPlace();
  const { pendingPlace } = scratchOf(call);
  const id = new StreamId();
  const deferred = reply.defer();
  let entries = 0;
  let delivered = 0;
  const found = after.increment() && consumer.pending.seek(after, place);
  let more = found || (!after.isZero && consumer.pending.isAt(place));
  for (; more && entries < count; more = consumer.pending.next(place)) {
    consumer.pending.readId(place, id);
    if (stream.find(id)) {
      replyEntry(call, stream.node);
      group.pending.seek(id, pendingPlace);
      group.setDeliveredAtMs(pendingPlace, call.clock.now());
      group.setDeliveries(pendingPlace, oneMore(group.deliveries(pendingPlace)));
      propagateClaim(call, key, group, pendingPlace, id);
      delivered++;
    } else {
      reply.array(2);
      replyId(call, id);
      reply.nilArray();
    }
    entries++;
  }
  reply.resolveArray(deferred, entries);
  return delivered;
}
