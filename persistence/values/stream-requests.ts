/** Writes streams as requests, for an AOF without RDB preamble. */

import { StreamId } from '../../datatypes/store/encodings/stream-id.js';
import { RecordPlace } from '../../datatypes/store/records/record-list.js';
import type { Consumer } from '../../datatypes/stream/consumers.js';
import { StreamCursor } from '../../datatypes/stream/cursor.js';
import type { Group } from '../../datatypes/stream/group.js';
import type { Stream } from '../../datatypes/stream/value.js';
import { copied } from '../../protocol/bytes/bytes.js';
import type { AofRequests, RequestParts, Word } from './aof-requests.js';

/** Number of requests written in one step. */
const REQUESTS_PER_PART = 64;

/** Writes a stream in steps. */
export function* streamRequests(out: AofRequests, key: Uint8Array, stream: Stream): RequestParts {
  yield* entries(out, key, stream);
  // An empty stream is created by adding an entry that is trimmed at once.
  if (stream.length === 0) out.request('XADD', key, 'MAXLEN', '0', '0-1', 'x', 'y');
  const { lastId, maxDeletedId, entriesAdded } = stream;
  const added = ['ENTRIESADDED', String(entriesAdded), 'MAXDELETEDID', maxDeletedId.toString()];
  out.request('XSETID', key, lastId.toString(), ...added);
  for (const group of stream.groups) yield* groupRequests(out, key, group);
}

function* entries(out: AofRequests, key: Uint8Array, stream: Stream): RequestParts {
  const cursor = new StreamCursor(stream.node);
  cursor.begin(stream, new StreamId(), new StreamId().toMax(), false);
  for (let written = 1; cursor.next(); written++) {
    const { node } = cursor;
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
}

function* groupRequests(out: AofRequests, key: Uint8Array, group: Group): RequestParts {
  const { name, lastId, entriesRead, consumers } = group;
  const read = ['ENTRIESREAD', String(entriesRead)];
  out.request('XGROUP', 'CREATE', key, name, lastId.toString(), ...read);
  yield;
  let written = 0;
  for (const consumer of consumers) {
    if (consumer.pending.size > 0) yield* pendingRequests(out, key, group, consumer);
    else out.request('XGROUP', 'CREATECONSUMER', key, name, consumer.name);
    if (++written % REQUESTS_PER_PART === 0) yield;
  }
}

function* pendingRequests(
  out: AofRequests,
  key: Uint8Array,
  group: Group,
  consumer: Consumer,
): RequestParts {
  const [mine, place, id] = [new RecordPlace(), new RecordPlace(), new StreamId()];
  let written = 0;
  for (let more = consumer.pending.toFirst(mine); more; more = consumer.pending.next(mine)) {
    consumer.pending.readId(mine, id);
    if (!group.pending.seek(id, place)) continue;
    const time = ['TIME', String(group.deliveredAtMs(place))];
    const deliveries = ['RETRYCOUNT', String(group.deliveries(place)), 'JUSTID', 'FORCE'];
    const head = ['XCLAIM', key, group.name, consumer.name, '0', id.toString()];
    out.request(...head, ...time, ...deliveries);
    if (++written % REQUESTS_PER_PART === 0) yield;
  }
}
