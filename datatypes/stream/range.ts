/** Plain commands on entries and IDs: XLEN, XRANGE, XREVRANGE, XSETID. */

import { type Count, countOf } from '../../protocol/bytes/int64.js';
import { INT64_MAX } from '../../protocol/bytes/numbers.js';
import { NO_SUCH_KEY, SYNTAX_ERROR } from '../../protocol/refusals/common.js';
import {
  ENTRIES_ADDED_NEGATIVE,
  XSETID_BELOW_DELETED,
  XSETID_BELOW_GIVEN_DELETED,
  XSETID_BELOW_TOP,
  XSETID_FEWER_THAN_LENGTH,
} from '../../protocol/refusals/streams.js';
import { integer, key, keyArg, text } from '../../protocol/spec.js';
import type { Call } from '../command/call.js';
import { command, FAST_PATH } from '../command/command.js';
import { memoized } from '../command/memoized.js';
import { StreamId } from '../store/encodings/stream-id.js';
import {
  EXCLUSIVE_RANGES,
  readEnd,
  readId,
  readStart,
  readStream,
  replyEntry,
  scratchOf,
  writeStream,
} from './shared.js';

export const xlen = command(
  {
    name: 'xlen',
    group: 'stream',
    since: '5.0.0',
    arity: 2,
    flags: ['fast', 'readonly'],
    keys: [key(1, ['RO'])],
    args: [keyArg()],
    complexity: 'O(1)',
    summary: 'Counts the entries in a stream.',
  },
  (call) => call.reply.integer(readStream(call, 1)?.length ?? 0),
  FAST_PATH,
);

export const xrange = command(
  {
    name: 'xrange',
    group: 'stream',
    since: '5.0.0',
    arity: -4,
    flags: ['readonly'],
    keys: [key(1, ['RO', 'access'])],
    args: [
      keyArg(),
      text('start'),
      text('end'),
      integer('count', { token: 'COUNT', optional: true }),
    ],
    complexity: 'O(log N + M) to return M of N entries.',
    changes: [EXCLUSIVE_RANGES],
    summary: 'Returns the entries between two IDs.',
  },
  memoized((call) => replyRange(call, 2, 3, false)),
  FAST_PATH,
);

export const xrevrange = command(
  {
    name: 'xrevrange',
    group: 'stream',
    since: '5.0.0',
    arity: -4,
    flags: ['readonly'],
    keys: [key(1, ['RO', 'access'])],
    args: [
      keyArg(),
      text('end'),
      text('start'),
      integer('count', { token: 'COUNT', optional: true }),
    ],
    complexity: 'O(log N + M) to return M of N entries.',
    changes: [EXCLUSIVE_RANGES],
    summary: 'Returns the entries between two IDs, newest first.',
  },
  memoized((call) => replyRange(call, 3, 2, true)),
  FAST_PATH,
);

function replyRange(call: Call, startAt: number, endAt: number, backwards: boolean): void {
  const { id, otherId, cursor } = scratchOf(call);
  readStart(call, startAt, id);
  readEnd(call, endAt, otherId);
  const count = readCount(call);
  const stream = readStream(call, 1);
  if (stream === null) return call.reply.emptyArray();
  if (count === 0) return call.reply.nilArray();
  const deferred = call.reply.defer();
  let entries = 0;
  cursor.begin(stream, id, otherId, backwards);
  while (entries < count && cursor.next()) {
    replyEntry(call, cursor.node);
    entries++;
  }
  call.reply.resolveArray(deferred, entries);
}

/** Reads `[COUNT count]` from argument 4 on; Infinity without it. */
function readCount(call: Call): number {
  let count = Number.POSITIVE_INFINITY;
  for (let i = 4; i < call.argc; i += 2) {
    if (!call.is(i, 'count') || i + 1 === call.argc) throw SYNTAX_ERROR;
    count = Math.max(0, call.int(i + 1));
  }
  return count;
}

export const xsetid = command(
  {
    name: 'xsetid',
    group: 'stream',
    since: '5.0.0',
    arity: -3,
    flags: ['denyoom', 'fast', 'write'],
    keys: [key(1, ['RW', 'update'])],
    args: [
      keyArg(),
      text('last-id'),
      integer('entries-added', { token: 'ENTRIESADDED', since: '7.0.0', optional: true }),
      text('max-deleted-id', { token: 'MAXDELETEDID', since: '7.0.0', optional: true }),
    ],
    complexity: 'O(1)',
    changes: [{ since: '7.0.0', arity: 3 }],
    summary: 'Sets the last ID of a stream, and its counters.',
  },
  (call) => {
    const id = readId(call, 2, scratchOf(call).id);
    const { added, maxDeleted } = readCounters(call);
    if (maxDeleted !== null && id.compare(maxDeleted) < 0) throw XSETID_BELOW_GIVEN_DELETED;
    const stream = writeStream(call, 1);
    if (stream === null) throw NO_SUCH_KEY;
    if (id.compare(stream.maxDeletedId) < 0) throw XSETID_BELOW_DELETED;
    if (stream.length > 0) {
      if (id.compare(stream.edgeId(true, new StreamId())) < 0) throw XSETID_BELOW_TOP;
      if (added !== null && added < stream.length) throw XSETID_FEWER_THAN_LENGTH;
    }
    // Valkey would keep the deleted entries, and then store IDs out of order.
    if (stream.setLastId(id)) call.effects.propagatesResults = true;
    if (added !== null) stream.entriesAdded = added;
    if (maxDeleted !== null && !maxDeleted.isZero) stream.maxDeletedId = maxDeleted;
    call.changedMetadata(1, 'xsetid');
    call.reply.ok();
  },
);

/** Reads `[ENTRIESADDED count] [MAXDELETEDID id]` from argument 3 on. */
function readCounters(call: Call): { added: Count | null; maxDeleted: StreamId | null } {
  let added: Count | null = null;
  let maxDeleted: StreamId | null = null;
  for (let i = 3; i < call.argc; i += 2) {
    if (i + 1 === call.argc) throw SYNTAX_ERROR;
    if (call.is(i, 'entriesadded')) {
      added = countOf(call.bigint(i + 1));
      // Valkey and releases up to 0.3.0 write a counter that has wrapped around.
      if (added < 0 && call.mustObey) added = INT64_MAX;
      if (added < 0) throw ENTRIES_ADDED_NEGATIVE;
    } else if (call.is(i, 'maxdeletedid')) {
      maxDeleted = readId(call, i + 1, new StreamId());
      if (scratchOf(call).id.compare(maxDeleted) < 0) throw XSETID_BELOW_GIVEN_DELETED;
    } else throw SYNTAX_ERROR;
  }
  return { added, maxDeleted };
}
