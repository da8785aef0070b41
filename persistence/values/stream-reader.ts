/** Reads a stream from RDB data. See stream.ts for the format. */
import type { Keyspace } from '../../datatypes/keyspace/keyspace.js';
import { NONE } from '../../datatypes/store/arena.js';
import { StreamId } from '../../datatypes/store/encodings/stream-id.js';
import { StreamNodeChecker } from '../../datatypes/store/encodings/stream-node-checker.js';
import { Encoding, Type } from '../../datatypes/store/entry.js';
import { RecordPlace } from '../../datatypes/store/records/record-list.js';
import type { Consumer } from '../../datatypes/stream/consumers.js';
import type { ConsumerGroup } from '../../datatypes/stream/group.js';
import { addedUpTo } from '../../datatypes/stream/lag.js';
import { releasedOf } from '../../datatypes/stream/released.js';
import { Stream } from '../../datatypes/stream/value.js';
import { type Count, countOf } from '../../protocol/bytes/int64.js';
import { Corruption } from '../rdb/corruption.js';
import type { RdbReader } from '../rdb/reader.js';
import { filling, type Reading, readEach, readLength, readWhole } from '../rdb/reading.js';
import type { ValueReader } from './format.js';
import { isInOrder, sortEntries } from './stream-order.js';

/** The type bytes of streams, oldest first. The last one is written. */
export const RDB_STREAM = 15;
export const RDB_STREAM_2 = 19;
export const RDB_STREAM_3 = 21;
/** The stream types of Redis 8.6 and 8.8, which are only read. */
export const RDB_REDIS_STREAM_4 = 26;
export const RDB_REDIS_STREAM_5 = 27;

export const ID_BYTES = 16;

/** Makes a reader for one of the type bytes. */
export function streamReader(type: number): ValueReader {
  return function* (keyspace, reader, metadata) {
    const stream = keyspace.collections.viewer(Type.stream, Stream).create();
    const reading = new StreamReader(keyspace, reader, stream, type).read();
    if (!(yield* filling(stream, reading))) return NONE;
    const { key, keyStart, keyEnd, expireAtMs, access } = metadata;
    const shape = { type: Type.stream, encoding: Encoding.stream, expireAtMs, access };
    return keyspace.entries.createExternal(key, keyStart, keyEnd, shape, stream.head);
  };
}

/** The methods return false if the data is invalid. */
class StreamReader {
  private readonly keyspace: Keyspace;
  private readonly reader: RdbReader;
  private readonly stream: Stream;
  private readonly type: number;
  private readonly checker = new StreamNodeChecker();
  private readonly id = new StreamId();
  private readonly place = new RecordPlace();
  /** The number of pending entries of the current group that no consumer has listed yet. */
  private unowned = 0;

  constructor(keyspace: Keyspace, reader: RdbReader, stream: Stream, type: number) {
    this.keyspace = keyspace;
    this.reader = reader;
    this.stream = stream;
    this.type = type;
  }

  *read(): Reading<boolean> {
    const { checker, keyspace, reader, stream, type } = this;
    const nodes = yield* readLength(reader);
    if (!(yield* readEach(reader, nodes, () => this.readNode()))) return false;
    const wasInOrder = checker.isInOrder || isInOrder(stream);
    if (!wasInOrder && !sortEntries(keyspace, stream)) return false;
    stream.length = yield* readLength(reader);
    if (stream.length !== checker.liveEntries) return reader.reject(Corruption.streamLength);
    const lastId = yield* readWhole(reader, () => readId(reader));
    const topId = stream.edgeId(true, new StreamId());
    // XADD would repeat an ID if the last ID were below an entry.
    stream.setLastId(lastId.compare(topId) < 0 ? topId : lastId);
    if (type >= RDB_STREAM_2) {
      stream.firstId = yield* readWhole(reader, () => readId(reader));
      stream.maxDeletedId = yield* readWhole(reader, () => readId(reader));
      stream.entriesAdded = yield* readWhole(reader, () => readCount(reader));
    } else {
      stream.entriesAdded = stream.length;
    }
    if (type < RDB_STREAM_2 || !wasInOrder) stream.updateFirstId();
    for (let groups = yield* readLength(reader); groups > 0; groups--) {
      if (!(yield* this.readGroup())) return false;
    }
    if (type >= RDB_REDIS_STREAM_4 && (yield* skipProducers(reader)) > 0) {
      keyspace.observer.idempotenceLost();
    }
    return true;
  }

  private readNode(): boolean {
    const { id, place, reader } = this;
    const { node, nodes } = this.stream;
    const key = reader.string();
    if (!reader.listpackText() || key?.length !== ID_BYTES) return false;
    const { textBytes, textStart, textEnd } = reader;
    if (!this.checker.check(id.readBytes(key, 0), textBytes, textStart, textEnd)) return false;
    const { block } = node.listpack.load(textBytes, textStart, textEnd);
    this.stream.insertNode(id, place);
    nodes.setWord(place, 0, block);
    return true;
  }

  private *readGroup(): Reading<boolean> {
    const { reader, stream, type } = this;
    const name = yield* readWhole(reader, () => reader.string());
    if (name === null || stream.groups.find(name, 0, name.length) !== undefined) return false;
    const group = stream.groups.add(name, 0, name.length);
    group.lastId = yield* readWhole(reader, () => readId(reader));
    if (type >= RDB_STREAM_2) group.entriesRead = yield* readWhole(reader, () => readCount(reader));
    else group.entriesRead = addedUpTo(stream, group.lastId);
    this.unowned = yield* readLength(reader);
    if (!(yield* readEach(reader, this.unowned, () => this.readPending(group)))) return false;
    for (let consumers = yield* readLength(reader); consumers > 0; consumers--) {
      if (!(yield* this.readConsumer(group))) return false;
    }
    const released = type >= RDB_REDIS_STREAM_5 ? yield* readLength(reader) : 0;
    if (released > 0) {
      const consumer = releasedOf(group, this.keyspace.clock.now());
      if (!(yield* this.readOwned(group, consumer, released))) return false;
    }
    return this.unowned === 0 || reader.reject(Corruption.missingConsumer);
  }

  private readPending(group: ConsumerGroup): boolean {
    const { id, place, reader } = this;
    const at = reader.take(ID_BYTES);
    const deliveredAtMs = countOf(reader.exactTimestamp());
    const deliveries = readCount(reader);
    if (reader.failed || !group.addUnowned(id.readBytes(reader.bytes, at), place)) return false;
    group.setDeliveredAtMs(place, deliveredAtMs);
    group.setDeliveries(place, deliveries);
    return true;
  }

  private *readConsumer(group: ConsumerGroup): Reading<boolean> {
    const { reader } = this;
    const name = yield* readWhole(reader, () => reader.string());
    if (name === null || group.consumer(name, 0, name.length) !== undefined) {
      return reader.reject(Corruption.duplicateConsumer);
    }
    const consumer = group.addConsumer(name, 0, name.length, 0);
    const readTime = () => readWhole(reader, () => reader.timestamp());
    consumer.seenAtMs = yield* readTime();
    consumer.activeAtMs = this.type >= RDB_STREAM_3 ? yield* readTime() : consumer.seenAtMs;
    return yield* this.readOwned(group, consumer, yield* readLength(reader));
  }

  /** Reads the IDs of a consumer's pending entries. */
  private readOwned(group: ConsumerGroup, consumer: Consumer, count: number): Reading<boolean> {
    const { id, reader } = this;
    this.unowned -= count;
    return readEach(reader, count, () => {
      const at = reader.take(ID_BYTES);
      if (reader.failed) return false;
      const isAdopted = group.adopt(id.readBytes(reader.bytes, at), consumer);
      return isAdopted || reader.reject(Corruption.duplicatePending);
    });
  }
}

/** Skips the IDs by which Redis detects a repeated XADD. Returns the number of their producers. */
function* skipProducers(reader: RdbReader): Reading<number> {
  const skipLengths = (): boolean => {
    reader.length64();
    reader.length64();
    return true;
  };
  yield* readWhole(reader, skipLengths);
  const producers = yield* readLength(reader);
  for (let i = 0; i < producers; i++) {
    yield* readWhole(reader, () => reader.text());
    yield* readEach(reader, yield* readLength(reader), () => reader.text() && skipLengths());
  }
  yield* readWhole(reader, skipLengths);
  return producers;
}

function readCount(reader: RdbReader): Count {
  return countOf(BigInt.asIntN(64, reader.length64()));
}

function readId(reader: RdbReader): StreamId {
  const ms = reader.length64();
  const seq = reader.length64();
  return new StreamId(...halves(ms), ...halves(seq));
}

function halves(exact: bigint): [number, number] {
  return [Number(exact >> 32n), Number(exact & 0xffff_ffffn)];
}
