/** The format of hashes. In RDB: a listpack, pairs, pairs with expire times, and two old encodings. */

import { isNamedFields } from '../../datatypes/hash/fields-argument.js';
import { HashValue, type PairVisitor } from '../../datatypes/hash/value.js';
import { HeapBytes } from '../../datatypes/heap.js';
import type { Keyspace } from '../../datatypes/keyspace/keyspace.js';
import { NONE, type Ref } from '../../datatypes/store/arena.js';
import { type FieldExpireTime, FieldTable } from '../../datatypes/store/encodings/field-table.js';
import { Listpack } from '../../datatypes/store/encodings/listpack.js';
import { checkListpack } from '../../datatypes/store/encodings/listpack-format.js';
import { Encoding, NEVER, Type, ValueView } from '../../datatypes/store/entry.js';
import { Request } from '../../protocol/request.js';
import { Corruption } from '../rdb/corruption.js';
import type { RdbReader } from '../rdb/reader.js';
import { filling, type Reading, readEach } from '../rdb/reading.js';
import type { RdbWriter } from '../rdb/writer.js';
import { type AofRequests, Batch } from './aof-requests.js';
import type { Digest } from './digest.js';
import { hasDuplicates } from './duplicates.js';
import type {
  KeyMetadata,
  ValueFormat,
  ValueReader,
  ValueRewriter,
  ValueWriter,
} from './format.js';
import {
  FROZEN_FROM_ELEMENTS,
  frozenTable,
  frozenTableRequests,
  isCollectionFrom,
} from './frozen-value.js';
import { PackedValue } from './packed-value.js';
import { listpackOfZiplist } from './ziplist.js';
import { readZipmap } from './zipmap.js';

/** The type bytes of hashes. */
const RDB_HASH = 4;
const RDB_HASH_ZIPMAP = 9;
const RDB_HASH_ZIPLIST = 13;
const RDB_HASH_LISTPACK = 16;
/** Each pair is followed by the field's expire time: an int64, ms since 1970, or -1. */
const RDB_HASH_WITH_EXPIRY = 22;

const RDB_WRITER: ValueWriter = {
  typeOf(keyspace, ref) {
    if (keyspace.singleton(PackedValue).isPortable(keyspace, ref)) return RDB_HASH_LISTPACK;
    return keyspace.entries.hasVolatileFields(ref) ? RDB_HASH_WITH_EXPIRY : RDB_HASH;
  },
  write(keyspace, ref, out) {
    if (keyspace.singleton(PackedValue).isPortable(keyspace, ref)) {
      out.string(keyspace.singleton(PackedValue).contentsOf(keyspace, ref));
    } else writePairs(keyspace.singleton(SavedHash).open(keyspace, ref), out);
  },
  freeze(keyspace, ref) {
    if (!isCollectionFrom(keyspace, ref, FROZEN_FROM_ELEMENTS)) return null;
    const table = keyspace.collection(ref, FieldTable);
    return frozenTable(table.freeze(), pairWriter(table, table.hasVolatileFields));
  },
};

/** The hash that is being written: not that of commands, whose changes can make a snapshot write another one. */
class SavedHash extends HashValue {}

/** Writes all fields, expired ones included. */
function writePairs(hash: SavedHash, out: RdbWriter): void {
  const { size, table } = hash;
  if (table === null) {
    out.length(size);
    hash.forEach((field, value) => {
      out.stringOf(field.bytes, field.start, field.end);
      out.stringOf(value.bytes, value.start, value.end);
    });
    return;
  }
  const writePair = pairWriter(table, table.hasVolatileFields);
  out.length(size);
  table.forEach((ref) => {
    writePair(ref, out);
  });
}

function pairWriter(table: FieldTable, hasExpiry: boolean): (ref: Ref, out: RdbWriter) => void {
  const view = new ValueView();
  return (ref, out) => {
    table.viewField(ref, view);
    out.stringOf(view.bytes, view.start, view.end);
    table.viewValue(ref, view);
    out.stringOf(view.bytes, view.start, view.end);
    if (hasExpiry) out.timestamp(table.expireTimeOf(ref));
  };
}

/** Makes an entry with the listpack in `block`. It is not in a database yet. */
function packedEntry(keyspace: Keyspace, metadata: KeyMetadata, block: Ref): Ref {
  const { key, keyStart, keyEnd, expireAtMs, access } = metadata;
  const shape = { type: Type.hash, encoding: Encoding.listpack, expireAtMs, access };
  return keyspace.entries.createCollection(key, keyStart, keyEnd, shape, block);
}

const newHashView = (): HashValue => new HashValue();
const newListpackView = ({ arena }: Keyspace): Listpack => new Listpack(arena);

/** Builds an entry from pairs. */
export class HashBuilder {
  readonly hash: HashValue;
  private readonly keyspace: Keyspace;
  private readonly reader: RdbReader;
  private readonly dropBeforeMs: number;

  constructor(keyspace: Keyspace, reader: RdbReader, metadata: KeyMetadata, block = NONE) {
    const value = block === NONE ? reader.own(keyspace, newListpackView).create().block : block;
    const ref = packedEntry(keyspace, metadata, value);
    this.keyspace = keyspace;
    this.reader = reader;
    this.dropBeforeMs = metadata.dropFieldsBeforeMs ?? 0;
    this.hash = reader.own(keyspace, newHashView).open(keyspace, ref);
  }

  /** Adds a pair, unless it has expired. Returns false when the field exists already. */
  put(
    field: Uint8Array,
    start: number,
    end: number,
    value: Uint8Array,
    valueStart: number,
    valueEnd: number,
    expireAt: FieldExpireTime,
  ): boolean {
    const { hash } = this;
    if (expireAt !== NEVER && expireAt < this.dropBeforeMs) {
      this.reader.expiredFields.push(Request.of([field.subarray(start, end)]));
      return true;
    }
    const isNew = hash.put(field, start, end, value, valueStart, valueEnd, expireAt);
    return isNew && hash.overwrittenExpired === 0;
  }

  /** Like `put`, for whole arrays. */
  add(field: Uint8Array, value: Uint8Array, expireAt: FieldExpireTime = NEVER): boolean {
    return this.put(field, 0, field.length, value, 0, value.length, expireAt);
  }

  /** Calls `readPair` for each of `count` pairs, and returns the entry. */
  *readPairs(count: number, readPair: () => boolean): Reading<Ref> {
    const isValid = yield* filling(this, readEach(this.reader, count, readPair));
    return isValid ? this.finish(true) : NONE;
  }

  /** Returns the entry. When it is invalid or all its fields have expired, frees it and returns NONE. */
  finish(isValid: boolean): Ref {
    const { hash } = this;
    if (isValid && hash.size > 0) {
      hash.store();
      return hash.ref;
    }
    this.reader.isExpiredValue = isValid;
    this.free();
    return NONE;
  }

  free(): void {
    this.hash.store();
    this.keyspace.releaseEntry(this.hash.ref);
  }
}

/** Makes a reader of pairs, each followed by an expire time if `hasExpiry`. */
function pairsReader(hasExpiry: boolean): ValueReader {
  const duplicate = hasExpiry ? Corruption.duplicateFieldsWithExpiry : Corruption.duplicateFields;
  return (keyspace, reader, metadata) => {
    const count = reader.length();
    if (reader.failed || count === 0) return reader.empty();
    const builder = new HashBuilder(keyspace, reader, metadata);
    if (count > keyspace.settings.hashMaxListpackEntries) {
      builder.hash.leaveListpack();
      const mayDropFields = hasExpiry && Boolean(metadata.dropFieldsBeforeMs);
      if (!mayDropFields) builder.hash.reserve(reader.plausible(count));
    }
    return builder.readPairs(count, () => {
      reader.text();
      reader.keepText();
      const { textBytes: field, textStart: start, textEnd: end } = reader;
      reader.text();
      const { textBytes, textStart, textEnd } = reader;
      const expireAt = hasExpiry ? readFieldExpireTime(reader) : NEVER;
      if (reader.failed) return false;
      const isNew = builder.put(field, start, end, textBytes, textStart, textEnd, expireAt);
      return isNew || reader.reject(duplicate);
    });
  };
}

/** Reads the expire time of a field. -1 means never; other times before 1970 are invalid. */
function readFieldExpireTime(reader: RdbReader): FieldExpireTime {
  const expireAt = reader.exactTimestamp();
  if (expireAt < -1n) reader.fail();
  if (expireAt < 0n) return NEVER;
  return expireAt <= Number.MAX_SAFE_INTEGER ? Number(expireAt) : expireAt;
}

function readPacked(keyspace: Keyspace, reader: RdbReader, metadata: KeyMetadata): Ref {
  if (!reader.listpackText()) return NONE;
  const { textBytes, textStart, textEnd } = reader;
  const count = checkListpack(textBytes, textStart, textEnd);
  if (count === 0) return reader.empty();
  if (count < 0) return NONE;
  const listpack = keyspace
    .singleton(PackedValue)
    .listpackIn(keyspace)
    .load(textBytes, textStart, textEnd);
  return entryOfPairs(keyspace, reader, listpack, metadata);
}

function readZiplist(keyspace: Keyspace, reader: RdbReader, metadata: KeyMetadata): Ref {
  const ziplist = reader.string();
  const block = ziplist === null ? NONE : listpackOfZiplist(keyspace.arena, ziplist);
  if (block === NONE) return NONE;
  const listpack = keyspace.singleton(PackedValue).listpackIn(keyspace).open(block);
  if (listpack.count > 0) return entryOfPairs(keyspace, reader, listpack, metadata);
  keyspace.arena.release(block);
  return reader.empty();
}

/**
 * Makes an entry of a listpack of pairs, or frees it when it is invalid. As in Valkey, only the number of
 * fields decides whether it stays a listpack, not their length.
 */
function entryOfPairs(
  keyspace: Keyspace,
  reader: RdbReader,
  listpack: Listpack,
  metadata: KeyMetadata,
): Ref {
  const { block, count } = listpack;
  // Duplicate fields would be in a hash table twice, so they are searched for first.
  if (count % 2 !== 0 || hasDuplicates(keyspace, listpack, 2)) {
    keyspace.arena.release(block);
    return NONE;
  }
  if (count / 2 <= keyspace.settings.hashMaxListpackEntries) {
    return packedEntry(keyspace, metadata, block);
  }
  const builder = new HashBuilder(keyspace, reader, metadata, block);
  builder.hash.leaveListpack();
  return builder.finish(true);
}

function readZipmapHash(keyspace: Keyspace, reader: RdbReader, metadata: KeyMetadata): Ref {
  const zipmap = reader.string();
  keyspace.heap.reserve((zipmap?.length ?? 0) * HeapBytes.object);
  const elements = zipmap && readZipmap(zipmap);
  if (!elements) return NONE;
  if (elements.length === 0) return reader.empty();
  const builder = new HashBuilder(keyspace, reader, metadata);
  for (let i = 0; i < elements.length; i += 2) {
    if (!builder.add(elements[i] as Uint8Array, elements[i + 1] as Uint8Array)) {
      return builder.finish(false);
    }
  }
  return builder.finish(true);
}

const AOF_WRITER: ValueRewriter = {
  write(keyspace, ref, key, out) {
    const hash = keyspace.singleton(SavedHash).open(keyspace, ref);
    if (hash.table?.hasVolatileFields) return rewriteWithExpiry(hash.table, key, out);
    hash.forEach(pairRequests(key, out, hash.size));
  },
  freeze(keyspace, ref) {
    if (!isCollectionFrom(keyspace, ref, FROZEN_FROM_ELEMENTS)) return null;
    const table = keyspace.collection(ref, FieldTable);
    const { hasVolatileFields } = table;
    return frozenTableRequests(table.freeze(), (key, out, size) => {
      // A request begins with its number of fields, and a frozen table does not know how many of them have a TTL.
      if (hasVolatileFields) return (field) => rewriteField(table, field, key, out);
      return fieldVisitor(table, pairRequests(key, out, size));
    });
  },
};

/** Writes the fields that have a TTL, each with a request of its own, then the others. Ordered fields each get a request. */
function rewriteWithExpiry(table: FieldTable, key: Uint8Array, out: AofRequests): void {
  const { expiries, fields, isOrdered, size } = table;
  table.forEach((field) => {
    if (isOrdered || table.expireTimeOf(field) !== NEVER) rewriteField(table, field, key, out);
  });
  if (isOrdered) return;
  const writePair = fieldVisitor(table, pairRequests(key, out, size - expiries.size));
  fields.forEach((field) => {
    if (table.expireTimeOf(field) === NEVER) writePair(field);
  });
}

/** Writes one field with its TTL, even if that has passed: a later HPEXPIREAT or HPERSIST may renew it. */
function rewriteField(table: FieldTable, field: Ref, key: Uint8Array, out: AofRequests): void {
  const name = bytesOf(table.viewField(field, new ValueView()));
  const value = bytesOf(table.viewValue(field, new ValueView()));
  const expireAt = table.expireTimeOf(field);
  if (expireAt === NEVER) return out.request('HMSET', key, name, value);
  const timed = [String(expireAt), 'FIELDS', '1', name];
  if (!isNamedFields(key)) return out.request('HSETEX', key, 'PXAT', ...timed, value);
  out.request('HMSET', key, name, value);
  out.request('HPEXPIREAT', key, ...timed);
}

function pairRequests(key: Uint8Array, out: AofRequests, size: number): PairVisitor {
  const batch = new Batch(out, 'HMSET', key, size, 2);
  return (field, value) => {
    batch.next(field.end - field.start + value.end - value.start);
    out.wordOf(field.bytes, field.start, field.end);
    out.wordOf(value.bytes, value.start, value.end);
  };
}

function fieldVisitor(table: FieldTable, visit: PairVisitor): (field: Ref) => void {
  const [name, value] = [new ValueView(), new ValueView()];
  return (field) => visit(table.viewField(field, name), table.viewValue(field, value));
}

function bytesOf({ bytes, start, end }: ValueView): Uint8Array {
  return bytes.subarray(start, end);
}

/** Leaves out expired fields, as Valkey does. */
function digest(keyspace: Keyspace, ref: Ref, into: Digest): void {
  const hash = keyspace.singleton(SavedHash).open(keyspace, ref);
  hash.forEach((field, value) => {
    into.xorTuple(bytesOf(field), bytesOf(value));
  });
}

export const HASH_FORMAT: ValueFormat = {
  type: Type.hash,
  valkeyType: 4,
  rdb: RDB_WRITER,
  readers: [
    [RDB_HASH, pairsReader(false)],
    [RDB_HASH_WITH_EXPIRY, pairsReader(true)],
    [RDB_HASH_LISTPACK, readPacked],
    [RDB_HASH_ZIPMAP, readZipmapHash],
    [RDB_HASH_ZIPLIST, readZiplist],
  ],
  aof: AOF_WRITER,
  digest,
};
