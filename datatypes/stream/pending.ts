/** XPENDING: the entries that were delivered to a group and not acknowledged. */

import { minus } from '../../protocol/bytes/int64.js';
import { SYNTAX_ERROR } from '../../protocol/refusals/common.js';
import { noSuchKeyOrGroup } from '../../protocol/refusals/streams.js';
import { block, integer, key, keyArg, text } from '../../protocol/spec.js';
import type { Call } from '../command/call.js';
import { command } from '../command/command.js';
import { StreamId } from '../store/encodings/stream-id.js';
import type { Consumer } from './consumers.js';
import type { ConsumerGroup } from './group.js';
import { StreamReports } from './released.js';
import { EXCLUSIVE_RANGES, readEnd, readStart, readStream, replyId, scratchOf } from './shared.js';

export const xpending = command(
  {
    name: 'xpending',
    group: 'stream',
    since: '5.0.0',
    arity: -3,
    flags: ['readonly'],
    tips: ['nondeterministic_output'],
    keys: [key(1, ['RO', 'access'])],
    args: [
      keyArg(),
      text('group'),
      block(
        'filters',
        [
          integer('min-idle-time', { token: 'IDLE', since: '6.2.0', optional: true }),
          text('start'),
          text('end'),
          integer('count'),
          text('consumer', { optional: true }),
        ],
        { optional: true },
      ),
    ],
    complexity:
      'O(N) for N examined entries: those in the reply, and those that IDLE rules out. The summary takes O(C) for C consumers.',
    changes: [EXCLUSIVE_RANGES],
    summary: 'Returns the entries that were delivered to a group and not acknowledged.',
  },
  (call) => {
    const { argc } = call;
    if (argc !== 3 && (argc < 6 || argc > 9)) throw SYNTAX_ERROR;
    const range = argc === 3 ? null : readRange(call);
    const group = readStream(call, 1)?.groups.find(call.buffer, call.start(2), call.end(2));
    if (group === undefined) throw noSuchKeyOrGroup(call.text(1), call.text(2));
    if (range === null) return replySummary(call, group);
    const { consumerAt } = range;
    if (consumerAt === 0) return replyPending(call, group, range, null);
    const consumer = group.consumer(call.buffer, call.start(consumerAt), call.end(consumerAt));
    if (consumer === undefined) return call.reply.emptyArray();
    replyPending(call, group, range, consumer);
  },
  { takesFastPath: true },
);

interface PendingRange {
  readonly minIdleMs: number;
  readonly start: StreamId;
  readonly end: StreamId;
  readonly count: number;
  /** Argument index of the consumer's name; 0 for none. */
  readonly consumerAt: number;
}

/** Reads `[IDLE ms] start end count [consumer]` from argument 3 on. */
function readRange(call: Call): PendingRange {
  let at = 3;
  let minIdleMs = 0;
  if (call.is(3, 'idle')) {
    minIdleMs = call.int(4);
    if (call.argc < 8) throw SYNTAX_ERROR;
    at = 5;
  }
  const count = Math.max(0, call.int(at + 2));
  const start = readStart(call, at, new StreamId());
  const end = readEnd(call, at + 1, new StreamId());
  return { minIdleMs, start, end, count, consumerAt: at + 3 < call.argc ? at + 3 : 0 };
}

function replySummary(call: Call, group: ConsumerGroup): void {
  const { reply } = call;
  const { pending } = group;
  reply.array(4);
  reply.integer(pending.size);
  if (pending.size === 0) {
    reply.nil();
    reply.nil();
    return reply.nilArray();
  }
  const { pendingPlace: place, id } = scratchOf(call);
  pending.toFirst(place);
  replyId(call, pending.readId(place, id));
  pending.toLast(place);
  replyId(call, pending.readId(place, id));
  const deferred = reply.defer();
  let consumers = 0;
  for (const consumer of group.consumers) {
    const { name, pending: own } = consumer;
    if (own.size === 0 || call.keyspace.singleton(StreamReports).hides(consumer)) continue;
    reply.array(2);
    reply.bulk(name);
    reply.bulkInteger(own.size);
    consumers++;
  }
  reply.resolveArray(deferred, consumers);
}

/** Replies with the pending entries in a range, of one consumer or, with null, of all. */
function replyPending(
  call: Call,
  group: ConsumerGroup,
  range: PendingRange,
  consumer: Consumer | null,
): void {
  const { reply } = call;
  const { pendingPlace: place, id } = scratchOf(call);
  const index = consumer?.pending ?? group.pending;
  const nowMs = call.clock.now();
  const reports = call.keyspace.singleton(StreamReports);
  const walk = consumer === null ? place : { ...place };
  const deferred = reply.defer();
  let entries = 0;
  index.seek(range.start, walk);
  for (let more = index.isAt(walk); more && entries < range.count; more = index.next(walk)) {
    index.readId(walk, id);
    if (id.compare(range.end) > 0) break;
    if (consumer !== null) group.pending.seek(id, place);
    const idleMs = minus(nowMs, group.deliveredAtMs(place));
    const isReleased = reports.showsReleased && reports.hides(group.consumerAt(place));
    if (!isReleased && range.minIdleMs !== 0 && idleMs < range.minIdleMs) continue;
    reply.array(4);
    replyId(call, id);
    reports.replyName(reply, group.consumerAt(place));
    // XCLAIM TIME and clocks set back can leave such a time.
    const isInFuture = idleMs < 0;
    if (isReleased) reply.integer(-1);
    else reply.integer(isInFuture ? 0 : idleMs);
    reply.integer(group.deliveries(place));
    entries++;
  }
  reply.resolveArray(deferred, entries);
}
