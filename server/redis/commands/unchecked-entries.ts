/** Lets a trim with ACKED skip the entries that an earlier trim kept, and that no group has acknowledged since. */
import { StreamId } from '../../../datatypes/store/encodings/stream-id.js';
import type { IdIndex } from '../../../datatypes/store/records/id-index.js';
import { RecordPlace } from '../../../datatypes/store/records/record-list.js';
import { StreamCursor } from '../../../datatypes/stream/cursor.js';
import type { Stream } from '../../../datatypes/stream/value.js';

/** Deletes an entry unless it is pending, and returns true. Or returns false to stop before that entry. */
type Check = (id: StreamId) => boolean;

/**
 * Checks the entries that may not be pending, in ID order, and records the progress in `ConsumerGroup.unchecked`.
 *
 * @param first - The first pending entry. The caller removes all entries before it.
 */
export function checkEntries(stream: Stream, first: StreamId, check: Check): void {
  const list = gatherUnchecked(stream);
  const place = new RecordPlace();
  const resumeAt = new StreamId();
  if (list.toLast(place)) {
    list.readId(place, resumeAt);
    list.removeAt(place);
  }
  if (resumeAt.compare(first) < 0) resumeAt.copy(first);
  const id = new StreamId();
  for (list.toFirst(place); list.isAt(place); list.removeAt(place)) {
    list.readId(place, id);
    if (id.compare(first) > 0 && stream.find(id) && !check(id)) break;
  }
  if (list.size === 0) checkFrom(stream, resumeAt, check);
  for (const { unchecked } of stream.groups) unchecked.insert(resumeAt, place);
}

/** Moves the IDs of all groups into the list of the first group, and returns that list. */
function gatherUnchecked(stream: Stream): IdIndex {
  const id = new StreamId();
  const from = new RecordPlace();
  const to = new RecordPlace();
  let gathered: IdIndex | undefined;
  let isComplete = true;
  for (const { unchecked } of stream.groups) {
    isComplete &&= unchecked.size > 0;
    gathered ??= unchecked;
    if (unchecked === gathered) continue;
    for (let more = unchecked.toFirst(from); more; more = unchecked.next(from)) {
      if (!gathered.seek(unchecked.readId(from, id), to)) gathered.insertSought(id, to);
    }
    unchecked.clear();
  }
  if (!isComplete) gathered?.clear();
  return gathered as IdIndex;
}

/** Checks every entry from `id` on, and leaves `id` at the last one that it reached. */
function checkFrom(stream: Stream, id: StreamId, check: Check): void {
  const max = new StreamId().toMax();
  const cursor = new StreamCursor(stream.node).begin(stream, id, max, false);
  while (cursor.next()) {
    const { length } = stream;
    if (!check(id.copy(cursor.node.id))) return;
    if (stream.length < length) cursor.begin(stream, id, max, false);
  }
}
