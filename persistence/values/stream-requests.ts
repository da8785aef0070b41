/** Writes streams as requests, for an AOF without RDB preamble. */

import { type Heap, HeapBytes } from '../../datatypes/heap.js';
import { StreamId } from '../../datatypes/store/encodings/stream-id.js';
import { RecordPlace } from '../../datatypes/store/records/record-list.js';
import type { Consumer } from '../../datatypes/stream/consumers.js';
import { StreamCursor } from '../../datatypes/stream/cursor.js';
import type { ConsumerGroup } from '../../datatypes/stream/group.js';
import type { Stream } from '../../datatypes/stream/value.js';
import { copied } from '../../protocol/bytes/bytes.js';
import type { Word } from '../../protocol/words.js';
import type { AofRequests, RequestParts } from './aof-requests.js';

/** Number of requests written in one step. */
const REQUESTS_PER_PART = 64;

/**
 * Writes a stream in steps.
 *
 * XCLAIM makes only entries pending that exist. So an entry that is pending, but was deleted or trimmed, is added as a
 * placeholder and removed again. Valkey leaves such entries out of the pending lists.
 */
export function* streamRequests(
  out: AofRequests,
  key: Uint8Array,
  stream: Stream,
  heap: Heap,
): RequestParts {
  const { entriesAdded, lastId, length, maxDeletedId } = stream;
  const setId = (added: number | bigint) => {
    const options = ['ENTRIESADDED', String(added), 'MAXDELETEDID', maxDeletedId.toString()];
    out.request('XSETID', key, lastId.toString(), ...options);
  };
  const missing = yield* pendingWithoutEntry(stream, heap);
  const isWithin = (id: StreamId) => id.compare(lastId) <= 0;
  const placeholders = missing.filter(isWithin);
  const beyond = missing.slice(placeholders.length);
  if (beyond.length > 0) yield* pendingBeyondLastId(out, key, stream, beyond);
  yield* entries(out, key, stream, placeholders);
  const written = length + placeholders.length;
  // An empty stream is created by adding an entry that is trimmed at once.
  if (written === 0) out.request('XADD', key, 'MAXLEN', '0', '0-1', 'x', 'y');
  // XSETID refuses an ENTRIESADDED below the length of the stream.
  setId(BigInt(entriesAdded) < BigInt(written) ? written : entriesAdded);
  for (const group of stream.groups) {
    const position = [group.lastId.toString(), 'ENTRIESREAD', String(group.entriesRead)];
    out.request('XGROUP', beyond.length > 0 ? 'SETID' : 'CREATE', key, group.name, ...position);
    yield* consumerRequests(out, key, group, isWithin);
  }
  if (placeholders.length === 0) return;
  // Placeholders before the first entry are trimmed: XDEL would raise the stream's max-deleted-entry-id.
  const first = length === 0 ? new StreamId().toMax() : stream.edgeId(false, new StreamId());
  for (const id of placeholders) if (id.compare(first) > 0) out.request('XDEL', key, id.toString());
  out.request('XTRIM', key, 'MAXLEN', String(length));
  setId(entriesAdded);
}

/**
 * Creates the groups with their pending entries above the stream's last ID, which XSETID has lowered, and leaves the
 * stream empty. Their placeholders cannot follow the entries: after XDEL of one, XSETID would refuse the last ID.
 */
function* pendingBeyondLastId(
  out: AofRequests,
  key: Uint8Array,
  stream: Stream,
  ids: readonly StreamId[],
): RequestParts {
  for (const id of ids) out.request('XADD', key, id.toString(), 'x', 'y');
  for (const group of stream.groups) {
    out.request('XGROUP', 'CREATE', key, group.name, '0');
    yield* consumerRequests(out, key, group, (id) => id.compare(stream.lastId) > 0);
  }
  out.request('XTRIM', key, 'MAXLEN', '0');
  out.request('XSETID', key, '0-0');
}

/** The IDs that are pending in some group but no longer in the stream, in their order. @throws {Refusal} HEAP_FULL */
function* pendingWithoutEntry(stream: Stream, heap: Heap): Generator<void, StreamId[]> {
  const found = new Map<string, StreamId>();
  const [place, id] = [new RecordPlace(), new StreamId()];
  let seen = 0;
  for (const { pending } of stream.groups) {
    for (let more = pending.toFirst(place); more; more = pending.next(place)) {
      pending.readId(place, id);
      if (!stream.find(id)) {
        heap.reserve(HeapBytes.object);
        found.set(`${id}`, new StreamId().copy(id));
      }
      if (++seen % REQUESTS_PER_PART === 0) yield;
    }
  }
  return [...found.values()].sort((one, other) => one.compare(other));
}

function* entries(
  out: AofRequests,
  key: Uint8Array,
  stream: Stream,
  placeholders: readonly StreamId[],
): RequestParts {
  let next = 0;
  const addPlaceholdersUpTo = (last: StreamId) => {
    for (let id = placeholders[next]; id && id.compare(last) <= 0; id = placeholders[++next]) {
      out.request('XADD', key, id.toString(), 'x', 'y');
    }
  };
  const cursor = new StreamCursor(stream.node);
  cursor.begin(stream, new StreamId(), new StreamId().toMax(), false);
  for (let written = 1; cursor.next(); written++) {
    const { node } = cursor;
    addPlaceholdersUpTo(node.id);
    const { listpack } = node;
    const words: Word[] = ['XADD', key, node.id.toString()];
    node.startFields();
    while (node.nextField()) {
      node.readField();
      words.push(copied(listpack.source, listpack.start, listpack.end));
      node.readValue();
      words.push(copied(listpack.source, listpack.start, listpack.end));
    }
    out.begin(words.length);
    for (const word of words) out.word(word);
    if (written % REQUESTS_PER_PART === 0) yield;
  }
  addPlaceholdersUpTo(new StreamId().toMax());
}

type IdFilter = (id: StreamId) => boolean;

/** Creates the consumers of a group, with those of their pending entries that are `wanted`. */
function* consumerRequests(
  out: AofRequests,
  key: Uint8Array,
  group: ConsumerGroup,
  wanted: IdFilter,
): RequestParts {
  const { name, consumers } = group;
  yield;
  let written = 0;
  for (const consumer of consumers) {
    if (consumer.pending.size > 0) yield* pendingRequests(out, key, group, consumer, wanted);
    else out.request('XGROUP', 'CREATECONSUMER', key, name, consumer.name);
    if (++written % REQUESTS_PER_PART === 0) yield;
  }
}

function* pendingRequests(
  out: AofRequests,
  key: Uint8Array,
  group: ConsumerGroup,
  consumer: Consumer,
  wanted: IdFilter,
): RequestParts {
  const [mine, place, id] = [new RecordPlace(), new RecordPlace(), new StreamId()];
  let written = 0;
  for (let more = consumer.pending.toFirst(mine); more; more = consumer.pending.next(mine)) {
    consumer.pending.readId(mine, id);
    if (!wanted(id) || !group.pending.seek(id, place)) continue;
    const time = ['TIME', String(group.deliveredAtMs(place))];
    const deliveries = ['RETRYCOUNT', String(group.deliveries(place)), 'JUSTID', 'FORCE'];
    const head = ['XCLAIM', key, group.name, consumer.name, '0', id.toString()];
    out.request(...head, ...time, ...deliveries);
    if (++written % REQUESTS_PER_PART === 0) yield;
  }
}
