/**
 * The format of streams. In RDB:
 *
 *   nodes     count, then for each: its ID (a string of 16 bytes), its listpack (a string)
 *   counts    entries; last ID; (from type 19 on) first ID, greatest deleted ID, entries ever added
 *   groups    count, then for each: name, last ID, (19) entries read,
 *             pending entries: count, then ID (16 bytes), ms (8 bytes, little-endian), deliveries;
 *             consumers: count, then name, seen at (8 bytes), (21) active at (8 bytes),
 *             pending entries: count, then IDs
 *
 * Redis adds to each group (27) the pending entries without a consumer: count, then IDs; and at the end (26) what its
 * idempotent XADD remembers.
 *
 * Other IDs are two RDB lengths. A stream whose parts are inconsistent is rejected.
 */

import type { Keyspace } from '../../datatypes/keyspace/keyspace.js';
import { NONE, type Ref } from '../../datatypes/store/arena.js';
import { checkListpack } from '../../datatypes/store/encodings/listpack-format.js';
import { StreamId } from '../../datatypes/store/encodings/stream-id.js';
import { checkStreamNode } from '../../datatypes/store/encodings/stream-node.js';
import { Encoding, Type } from '../../datatypes/store/entry.js';
import { RecordPlace } from '../../datatypes/store/records/record-list.js';
import type { Consumer } from '../../datatypes/stream/consumers.js';
import { StreamCursor } from '../../datatypes/stream/cursor.js';
import type { ConsumerGroup } from '../../datatypes/stream/group.js';
import { addedUpTo } from '../../datatypes/stream/lag.js';
import { releasedOf } from '../../datatypes/stream/released.js';
import { Stream } from '../../datatypes/stream/value.js';
import { countOf } from '../../protocol/bytes/int64.js';
import { padded } from '../rdb/back-lengths.js';
import { Corruption } from '../rdb/corruption.js';
import type { RdbReader } from '../rdb/reader.js';
import type { RdbWriter } from '../rdb/writer.js';
import type { Digest } from './digest.js';
import type { ValueFormat, ValueReader, ValueRewriter, ValueWriter } from './format.js';
import { type FrozenValue, isCollectionFrom } from './frozen-value.js';
import { Deliveries, type StoredDelivery } from './stream-deliveries.js';
import { isInOrder, sortEntries } from './stream-order.js';
import { streamRequests } from './stream-requests.js';

/** The type bytes of streams, oldest first. The last one is written. */
const RDB_STREAM = 15;
const RDB_STREAM_2 = 19;
const RDB_STREAM_3 = 21;
/** The stream types of Redis 8.6 and 8.8, which are only read. */
export const RDB_REDIS_STREAM_4 = 26;
export const RDB_REDIS_STREAM_5 = 27;

const ID_BYTES = 16;
/** Streams with this many nodes, pending entries, groups and consumers are frozen. */
const FROZEN_FROM_SIZE = 64;
const NODES_AT_ONCE = 8;
/** Pending entries in a part, which take about half a millisecond. */
const IDS_AT_ONCE = 1024;

const RDB_WRITER: ValueWriter = {
  typeOf: () => RDB_STREAM_3,
  write(keyspace, ref, out) {
    const parts = streamParts(keyspace.peek(ref, Stream), out);
    while (!parts.next().done);
  },
  freeze(keyspace, ref) {
    if (!isCollectionFrom(keyspace, ref, FROZEN_FROM_SIZE)) return null;
    return new FrozenStream(keyspace.peek(ref, Stream).duplicate());
  },
};

/** A frozen copy of a stream, which shares its nodes. */
class FrozenStream implements FrozenValue {
  private readonly stream: Stream;
  private parts: Generator<void, void> | null = null;

  constructor(stream: Stream) {
    this.stream = stream;
  }

  writeSome(out: RdbWriter): boolean {
    this.parts ??= streamParts(this.stream, out);
    return this.parts.next().done === true;
  }

  release(): void {
    this.stream.free();
  }
}

/** Writes a stream and yields after each part of some tens of kilobytes. */
function* streamParts(stream: Stream, out: RdbWriter): Generator<void, void> {
  yield* nodeParts(stream, out);
  writeCounts(out, stream);
  for (const group of stream.groups) {
    yield* groupParts(group, out);
    yield;
  }
}

function* nodeParts({ node, nodes }: Stream, out: RdbWriter): Generator<void, void> {
  const place = new RecordPlace();
  const id = new StreamId();
  const key = new Uint8Array(ID_BYTES);
  out.length(nodes.size);
  let written = 0;
  for (let more = nodes.toFirst(place); more; more = nodes.next(place)) {
    nodes.readId(place, id).writeBytes(key, 0);
    out.string(key);
    const { contents } = node.listpack.open(nodes.word(place, 0));
    out.string(out.padsBackLengths ? padded(contents) : contents);
    if (++written % NODES_AT_ONCE === 0) yield;
  }
}

/** Writes the fields between nodes and groups. */
function writeCounts(out: RdbWriter, stream: Stream): void {
  out.length(stream.length);
  writeId(out, stream.lastId);
  writeId(out, stream.firstId);
  writeId(out, stream.maxDeletedId);
  out.length(stream.entriesAdded);
  out.length(stream.groups.size);
}

function writeId(writer: RdbWriter, id: StreamId): void {
  writer.length64(id.msHigh, id.msLow);
  writer.length64(id.seqHigh, id.seqLow);
}

function* groupParts(group: ConsumerGroup, out: RdbWriter): Generator<void, void> {
  const { pending, consumers } = group;
  out.string(group.name);
  writeId(out, group.lastId);
  out.length(group.entriesRead);
  const place = new RecordPlace();
  const id = new StreamId();
  out.length(pending.size);
  let written = 0;
  for (let more = pending.toFirst(place); more; more = pending.next(place)) {
    writeRawId(out, pending.readId(place, id));
    out.timestamp(group.deliveredAtMs(place));
    out.length(group.deliveries(place));
    if (++written % IDS_AT_ONCE === 0) yield;
  }
  out.length(consumers.size);
  for (const consumer of consumers) {
    out.string(consumer.name);
    out.timestamp(consumer.seenAtMs);
    out.timestamp(consumer.activeAtMs);
    out.length(consumer.pending.size);
    if (++written % IDS_AT_ONCE === 0) yield;
    const own = consumer.pending;
    for (let more = own.toFirst(place); more; more = own.next(place)) {
      writeRawId(out, own.readId(place, id));
      if (++written % IDS_AT_ONCE === 0) yield;
    }
  }
}

function writeRawId(writer: RdbWriter, id: StreamId): void {
  // `take` comes first, since it may replace `bytes`.
  const at = writer.take(ID_BYTES);
  id.writeBytes(writer.bytes, at);
}

/** Makes a reader for one of the type bytes. */
export function streamReader(type: number): ValueReader {
  return (keyspace, reader, metadata) => {
    const stream = keyspace.collections.viewer(Type.stream, Stream).create();
    const isValid = readStream(keyspace, reader, stream, type);
    if (isValid && type >= RDB_REDIS_STREAM_4 && skipProducers(reader) > 0)
      keyspace.observer.idempotenceLost();
    if (!isValid || reader.failed) {
      stream.free();
      return NONE;
    }
    const { key, keyStart, keyEnd, expireAtMs, access } = metadata;
    const shape = { type: Type.stream, encoding: Encoding.stream, expireAtMs, access };
    return keyspace.entries.createExternal(key, keyStart, keyEnd, shape, stream.head);
  };
}

/** Reads a value into `stream`. Returns false when it is invalid; the stream then holds a part of it. */
function readStream(keyspace: Keyspace, reader: RdbReader, stream: Stream, type: number): boolean {
  const counted = readNodes(reader, stream);
  if (counted < 0) return false;
  const wasInOrder = isInOrder(stream);
  if (!wasInOrder && !sortEntries(keyspace, stream)) return false;
  stream.length = reader.length();
  if (reader.failed) return false;
  if (stream.length !== counted) return refused(reader, Corruption.streamLength);
  const lastId = readId(reader);
  const topId = stream.edgeId(true, new StreamId());
  // XADD would repeat an ID if the last ID were below an entry.
  stream.setLastId(lastId.compare(topId) < 0 ? topId : lastId);
  if (type >= RDB_STREAM_2) {
    stream.firstId = readId(reader);
    stream.maxDeletedId = readId(reader);
    stream.entriesAdded = countOf(BigInt.asIntN(64, reader.length64()));
  } else {
    stream.entriesAdded = stream.length;
  }
  if (type < RDB_STREAM_2 || !wasInOrder) stream.updateFirstId();
  const groups = reader.length();
  for (let i = 0; i < groups && !reader.failed; i++) {
    if (!readGroup(reader, stream, type, keyspace.clock.now())) return false;
  }
  return !reader.failed;
}

/** Skips the IDs by which Redis detects a repeated XADD. Returns the number of their producers. */
function skipProducers(reader: RdbReader): number {
  const skipLengths = () => [reader.length64(), reader.length64()];
  skipLengths();
  const producers = reader.length();
  for (let i = 0; i < producers && reader.text(); i++) {
    for (let left = reader.length(); left > 0 && reader.text(); left--) skipLengths();
  }
  skipLengths();
  return reader.failed ? 0 : producers;
}

/** Reads the nodes. Returns the number of their live entries, -1 when they are invalid. */
function readNodes(reader: RdbReader, { node, nodes }: Stream): number {
  const { listpack: pack } = node;
  const place = new RecordPlace();
  const count = reader.length();
  let entries = 0;
  for (let i = 0; i < count; i++) {
    const key = reader.string();
    const body = reader.listpack();
    if (key === null || body === null || key.length !== ID_BYTES) return -1;
    const id = new StreamId().readBytes(key, 0);
    if (checkListpack(body, 0, body.length) <= 0) return -1;
    pack.load(body, 0, body.length);
    nodes.insert(id, place);
    nodes.setWord(place, 0, pack.block);
    const live = checkStreamNode(pack);
    if (live < 0) return -1;
    entries += live;
  }
  return entries;
}

function refused(reader: RdbReader, reason: string): false {
  reader.refuse(reason);
  return false;
}

function readId(reader: RdbReader): StreamId {
  const ms = reader.length64();
  const seq = reader.length64();
  return new StreamId(...halves(ms), ...halves(seq));
}

function halves(exact: bigint): [number, number] {
  return [Number(exact >> 32n), Number(exact & 0xffff_ffffn)];
}

function readGroup(reader: RdbReader, stream: Stream, type: number, nowMs: number): boolean {
  const name = reader.string();
  if (name === null || stream.groups.find(name, 0, name.length) !== undefined) return false;
  const group = stream.groups.add(name, 0, name.length);
  group.lastId = readId(reader);
  if (type >= RDB_STREAM_2) group.entriesRead = countOf(BigInt.asIntN(64, reader.length64()));
  else group.entriesRead = addedUpTo(stream, group.lastId);
  const pending = readPending(reader);
  if (pending === null || reader.failed) return false;
  const consumers = reader.length();
  for (let i = 0; i < consumers && !reader.failed; i++) {
    if (!readConsumer(reader, group, pending, type, nowMs)) return false;
  }
  const released = type >= RDB_REDIS_STREAM_5 ? reader.length() : 0;
  if (released > 0 && !readOwned(reader, group, releasedOf(group, nowMs), released, pending))
    return false;
  // Each pending entry must belong to a consumer.
  if (pending.size > 0 && !reader.failed) return refused(reader, Corruption.missingConsumer);
  return !reader.failed;
}

/** Reads the pending entries of a group; null when an ID occurs twice. */
function readPending(reader: RdbReader): Deliveries | null {
  const pending = new Deliveries();
  const count = reader.length();
  for (let i = 0; i < count; i++) {
    const at = reader.take(ID_BYTES + 8);
    if (reader.failed) return null;
    pending.add(reader.bytes, at, BigInt.asIntN(64, reader.length64()));
  }
  return pending.sort() ? pending : null;
}

function readConsumer(
  reader: RdbReader,
  group: ConsumerGroup,
  pending: Deliveries,
  type: number,
  nowMs: number,
): boolean {
  const name = reader.string();
  if (name === null) return false;
  if (group.consumer(name, 0, name.length) !== undefined) {
    return refused(reader, Corruption.duplicateConsumer);
  }
  const consumer = group.addConsumer(name, 0, name.length, nowMs);
  consumer.seenAtMs = reader.timestamp();
  consumer.activeAtMs = type >= RDB_STREAM_3 ? reader.timestamp() : consumer.seenAtMs;
  return readOwned(reader, group, consumer, reader.length(), pending);
}

/** Reads the IDs of the pending entries that a consumer has. */
function readOwned(
  reader: RdbReader,
  group: ConsumerGroup,
  consumer: Consumer,
  count: number,
  pending: Deliveries,
): boolean {
  for (let i = 0; i < count; i++) {
    const at = reader.take(ID_BYTES);
    if (reader.failed) return false;
    const delivery = pending.take(reader.bytes, at);
    if (delivery === null) return refused(reader, Corruption.duplicatePending);
    addPending(group, consumer, new StreamId().readBytes(reader.bytes, at), delivery);
  }
  return !reader.failed;
}

function addPending(
  group: ConsumerGroup,
  consumer: Consumer,
  id: StreamId,
  delivery: StoredDelivery,
): void {
  const place = new RecordPlace();
  group.pending.seek(id, place);
  group.add(id, consumer, place);
  group.setDeliveredAtMs(place, countOf(delivery.deliveredAtMs));
  group.setDeliveries(place, countOf(delivery.deliveries));
}

const AOF_WRITER: ValueRewriter = {
  write(keyspace, ref, key, out) {
    const parts = streamRequests(out, key, keyspace.peek(ref, Stream));
    while (!parts.next().done);
  },
  freeze(keyspace, ref) {
    if (!isCollectionFrom(keyspace, ref, FROZEN_FROM_SIZE)) return null;
    const copy = keyspace.peek(ref, Stream).duplicate();
    return {
      parts: (key, out) => streamRequests(out, key, copy),
      release: () => copy.free(),
    };
  },
};

function digest(keyspace: Keyspace, ref: Ref, into: Digest): void {
  const stream = keyspace.collection(ref, Stream);
  const cursor = new StreamCursor(stream.node);
  cursor.begin(stream, new StreamId(), new StreamId().toMax(), false);
  while (cursor.next()) {
    const { node } = cursor;
    into.mix(Buffer.from(node.id.toString().replace('-', '.')));
    node.startFields();
    while (node.nextField()) {
      node.readField();
      into.mix(node.listpack.source.subarray(node.listpack.start, node.listpack.end));
      node.readValue();
      into.mix(node.listpack.source.subarray(node.listpack.start, node.listpack.end));
    }
  }
}

export const STREAM_FORMAT: ValueFormat = {
  type: Type.stream,
  valkeyType: 6,
  rdb: RDB_WRITER,
  readers: [
    [RDB_STREAM, streamReader(RDB_STREAM)],
    [RDB_STREAM_2, streamReader(RDB_STREAM_2)],
    [RDB_STREAM_3, streamReader(RDB_STREAM_3)],
  ],
  aof: AOF_WRITER,
  digest,
};
