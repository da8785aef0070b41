/** Writes streams as requests, for an AOF without RDB preamble and for slot migration. */

import { StreamId } from '../../datatypes/store/encodings/stream-id.js';
import { RecordPlace } from '../../datatypes/store/records/record-list.js';
import { StreamCursor } from '../../datatypes/stream/cursor.js';
import { type ConsumerGroup, UNKNOWN_READ } from '../../datatypes/stream/group.js';
import type { Stream } from '../../datatypes/stream/value.js';
import { INT64_MAX } from '../../protocol/bytes/numbers.js';
import type { AofRequests, RequestParts } from './aof-requests.js';
import { PART_BYTES } from './frozen-value.js';

/** Number of entries or pending IDs that are visited in one step. */
const ITEMS_PER_PART = 64;

/** Writes a stream in steps, with constant memory. */
export function streamRequests(out: AofRequests, key: Uint8Array, stream: Stream): RequestParts {
  return new StreamRewrite(out, key, stream).parts();
}

class StreamRewrite {
  private readonly out: AofRequests;
  private readonly key: Uint8Array;
  private readonly stream: Stream;
  /** Whether any pending ID has no entry. All groups are then created before the entries. */
  private hasOrphans = false;
  private visited = 0;

  constructor(out: AofRequests, key: Uint8Array, stream: Stream) {
    this.out = out;
    this.key = key;
    this.stream = stream;
  }

  *parts(): RequestParts {
    const { groups } = this.stream;
    yield* this.findOrphans();
    if (this.hasOrphans) for (const group of groups) yield* this.orphans(group);
    yield* this.entries();
    this.counters();
    for (const group of groups) yield* this.group(group);
  }

  /** Counts an item. Returns true when a step is complete. */
  private isPartFull(): boolean {
    return ++this.visited % ITEMS_PER_PART === 0 || this.out.out.size >= PART_BYTES;
  }

  private *findOrphans(): RequestParts {
    const place = new RecordPlace();
    const id = new StreamId();
    for (const { pending } of this.stream.groups) {
      for (let more = pending.toFirst(place); more; more = pending.next(place)) {
        this.hasOrphans = !this.stream.find(pending.readId(place, id));
        if (this.hasOrphans) return;
        if (this.isPartFull()) yield;
      }
    }
  }

  /**
   * Creates a group with the pending IDs whose entries were deleted or trimmed, and leaves the stream empty.
   *
   * XCLAIM accepts only an ID that has an entry, so each gets a placeholder, which the next one trims. Unlike XDEL,
   * trimming does not prevent XSETID from lowering the last ID again. Valkey's rewrite loses these IDs.
   */
  private *orphans(group: ConsumerGroup): RequestParts {
    const { key, out, stream } = this;
    const { pending } = group;
    const place = new RecordPlace();
    const id = new StreamId();
    out.request('XGROUP', 'CREATE', key, group.name, '0', 'MKSTREAM');
    for (let more = pending.toFirst(place); more; more = pending.next(place)) {
      if (!stream.find(pending.readId(place, id))) {
        out.request('XADD', key, 'MAXLEN', '1', id.toString(), 'x', 'y');
        this.claim(group, group.consumerAt(place).name, place, id);
      }
      if (this.isPartFull()) yield;
    }
    out.request('XTRIM', key, 'MAXLEN', '0');
    out.request('XSETID', key, '0-0');
    yield;
  }

  private *entries(): RequestParts {
    const { key, out, stream } = this;
    // An empty stream is created by adding an entry that is trimmed immediately.
    if (stream.length === 0) out.request('XADD', key, 'MAXLEN', '0', '0-1', 'x', 'y');
    const cursor = new StreamCursor(stream.node);
    cursor.begin(stream, new StreamId(), new StreamId().toMax(), false);
    const { node } = cursor;
    const { listpack } = node;
    while (cursor.next()) {
      out.begin(3 + 2 * node.fieldCount);
      out.word('XADD');
      out.word(key);
      out.word(node.id.toString());
      node.startFields();
      while (node.nextField()) {
        node.readField();
        out.wordOf(listpack.source, listpack.start, listpack.end);
        node.readValue();
        out.wordOf(listpack.source, listpack.start, listpack.end);
      }
      if (this.isPartFull()) yield;
    }
  }

  /** A loaded stream can have counters that XSETID rejects. They are replaced by the nearest valid values. */
  private counters(): void {
    const { entriesAdded, lastId, length, maxDeletedId } = this.stream;
    const unwrapped = entriesAdded < 0 ? INT64_MAX : entriesAdded;
    const added = unwrapped < length ? String(length) : String(unwrapped);
    const maxDeleted = maxDeletedId.compare(lastId) > 0 ? lastId : maxDeletedId;
    const options = ['ENTRIESADDED', added, 'MAXDELETEDID', maxDeleted.toString()];
    this.out.request('XSETID', this.key, lastId.toString(), ...options);
  }

  /** Sets the position of a group, and creates its consumers with the pending IDs that have an entry. */
  private *group(group: ConsumerGroup): RequestParts {
    const { hasOrphans, key, out, stream } = this;
    const entriesRead = group.entriesRead < 0 ? UNKNOWN_READ : group.entriesRead;
    const position = [group.lastId.toString(), 'ENTRIESREAD', String(entriesRead)];
    out.request('XGROUP', hasOrphans ? 'SETID' : 'CREATE', key, group.name, ...position);
    yield;
    const own = new RecordPlace();
    const place = new RecordPlace();
    const id = new StreamId();
    for (const { name, pending } of group.consumers) {
      if (pending.size === 0) out.request('XGROUP', 'CREATECONSUMER', key, group.name, name);
      for (let more = pending.toFirst(own); more; more = pending.next(own)) {
        group.pending.seek(pending.readId(own, id), place);
        if (!hasOrphans || stream.find(id)) this.claim(group, name, place, id);
        if (this.isPartFull()) yield;
      }
      if (this.isPartFull()) yield;
    }
  }

  /** Makes `id` pending as it is at `place` in the group. */
  private claim(
    group: ConsumerGroup,
    consumer: Uint8Array,
    place: RecordPlace,
    id: StreamId,
  ): void {
    const time = ['TIME', String(group.deliveredAtMs(place))];
    const deliveries = ['RETRYCOUNT', String(group.deliveries(place)), 'JUSTID', 'FORCE'];
    const head = ['XCLAIM', this.key, group.name, consumer, '0', id.toString()];
    this.out.request(...head, ...time, ...deliveries);
  }
}
