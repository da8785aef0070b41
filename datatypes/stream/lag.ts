/**
 * The lag of a group: how many entries of the stream it has not read yet.
 *
 * The lag follows from how many entries were ever added up to the group's last ID. That number is certain at the end of
 * the stream and, while no entry was deleted in the middle, at the beginning. Elsewhere it is unknown.
 */

import { type Count, minus, oneMore, plus } from '../../protocol/bytes/int64.js';
import type { Call } from '../command/call.js';
import type { StreamId } from '../store/encodings/stream-id.js';
import { type ConsumerGroup, UNKNOWN_READ } from './group.js';
import type { Stream } from './value.js';

/** Whether XDEL may have deleted an entry from `id` on. */
function hasGapsAfter(stream: Stream, id: StreamId): boolean {
  const { maxDeletedId } = stream;
  if (stream.length === 0 || maxDeletedId.isZero) return false;
  return id.compare(maxDeletedId) <= 0;
}

/** How many entries were ever added up to and including `id`, or UNKNOWN_READ. */
export function addedUpTo(stream: Stream, id: StreamId): Count {
  const { entriesAdded, length, lastId, firstId, maxDeletedId } = stream;
  if (entriesAdded === 0) return 0;
  if (length === 0 && id.compare(lastId) <= 0) return entriesAdded;
  if (!id.isZero && id.compare(maxDeletedId) < 0) return UNKNOWN_READ;
  const order = id.compare(lastId);
  if (order === 0) return entriesAdded;
  if (order > 0) return UNKNOWN_READ;
  if (maxDeletedId.isZero || maxDeletedId.compare(firstId) < 0) {
    const fromFirst = id.compare(firstId);
    if (fromFirst < 0) return minus(entriesAdded, length);
    if (fromFirst === 0) return plus(minus(entriesAdded, length), 1);
  }
  return UNKNOWN_READ;
}

/**
 * How many entries the group has not read yet; null when that is unknown.
 *
 * Redis and Valkey 9.2 let a group before the first entry lag by the whole stream, whatever it has counted.
 */
export function lagOf(
  stream: Stream,
  group: ConsumerGroup,
  { isValkey92, speaksRedis: asRedis }: Call,
): Count | null {
  const { entriesAdded, firstId, length, maxDeletedId } = stream;
  if (entriesAdded === 0) return 0;
  const isBehindAll = group.lastId.compare(firstId) < 0 && maxDeletedId.compare(firstId) < 0;
  if (asRedis && (length === 0 || isBehindAll)) return length;
  if (group.entriesRead !== UNKNOWN_READ && !hasGapsAfter(stream, group.lastId)) {
    if (isValkey92 && (length === 0 || group.lastId.compare(firstId) < 0)) return length;
    // Entries that were trimmed before the group read them are no lag.
    const lag = minus(entriesAdded, group.entriesRead);
    return lag < 0 || asRedis || isValkey92 ? lag : Math.min(Number(lag), length);
  }
  const read = addedUpTo(stream, group.lastId);
  return read === UNKNOWN_READ ? null : minus(entriesAdded, read);
}

/** Records that a group has read entry `id`, which is above its last ID. */
export function noteDelivered(stream: Stream, group: ConsumerGroup, id: StreamId): void {
  const { entriesRead, lastId } = group;
  // Adding one is right only if the group skipped no entries that were trimmed or deleted.
  const follows = lastId.compare(stream.firstId) >= 0 && !hasGapsAfter(stream, lastId);
  if (entriesRead !== UNKNOWN_READ && follows) {
    group.entriesRead = oneMore(group.entriesRead);
  } else if (stream.entriesAdded !== 0) group.entriesRead = addedUpTo(stream, id);
  group.lastId = id;
}
