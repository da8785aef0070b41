/** The format of sets. In RDB: an intset or listpack as one string, or a count followed by the members. */

import type { Keyspace } from '../../datatypes/keyspace/keyspace.js';
import { SetValue, SetValues } from '../../datatypes/set/value.js';
import { NONE, type Ref } from '../../datatypes/store/arena.js';
import { checkIntset } from '../../datatypes/store/encodings/intset.js';
import { checkListpack } from '../../datatypes/store/encodings/listpack-format.js';
import { MemberTable } from '../../datatypes/store/encodings/member-table.js';
import { Encoding, type EntryShape, Type } from '../../datatypes/store/entry.js';
import { Corruption } from '../rdb/corruption.js';
import type { RdbReader } from '../rdb/reader.js';
import { filling, type Reading, readEach } from '../rdb/reading.js';
import { type AofRequests, Batch } from './aof-requests.js';
import type { Digest } from './digest.js';
import { hasDuplicates } from './duplicates.js';
import type { KeyMetadata, ValueFormat, ValueRewriter, ValueWriter } from './format.js';
import {
  FROZEN_FROM_ELEMENTS,
  frozenTable,
  frozenTableRequests,
  isCollectionFrom,
} from './frozen-value.js';
import { PackedValue } from './packed-value.js';

/** The type bytes of sets. */
const RDB_SET = 2;
const RDB_SET_INTSET = 11;
const RDB_SET_LISTPACK = 20;

const RDB_WRITER: ValueWriter = {
  typeOf(keyspace, ref) {
    if (keyspace.entries.encoding(ref) === Encoding.intset) return RDB_SET_INTSET;
    return keyspace.singleton(PackedValue).isPortable(keyspace, ref) ? RDB_SET_LISTPACK : RDB_SET;
  },
  write(keyspace, ref, out) {
    const set = savedSet(keyspace, ref);
    if (RDB_WRITER.typeOf(keyspace, ref) !== RDB_SET) return out.string(set.packed);
    out.length(set.size);
    set.forEach((bytes, start, end) => {
      out.stringOf(bytes, start, end);
    });
  },
  freeze(keyspace, ref) {
    if (!isCollectionFrom(keyspace, ref, FROZEN_FROM_ELEMENTS)) return null;
    const table = keyspace.collection(ref, MemberTable);
    return frozenTable(table.freeze(), (member, out) => {
      table.visitBlock(member, (bytes, start, end) => out.stringOf(bytes, start, end));
    });
  },
};

/** The set that is being written: not that of commands, whose changes can make a snapshot write another one. */
class SavedSets extends SetValues {}

function savedSet(keyspace: Keyspace, ref: Ref): SetValue {
  return keyspace.singleton(SavedSets).at(keyspace, 0).open(ref);
}

/** Makes an entry with this set. It is not in a database yet. */
function entryOf(keyspace: Keyspace, set: SetValue, metadata: KeyMetadata): Ref {
  const { key, keyStart, keyEnd, expireAtMs, access } = metadata;
  const shape: EntryShape = { type: Type.set, encoding: set.encoding, expireAtMs, access };
  return keyspace.entries.createCollection(key, keyStart, keyEnd, shape, set.value);
}

function readIntsetValue(keyspace: Keyspace, reader: RdbReader, metadata: KeyMetadata): Ref {
  const packed = reader.string();
  if (packed === null) return NONE;
  const count = checkIntset(packed, 0, packed.length);
  if (count === 0) return reader.empty();
  if (count < 0) return NONE;
  const set = new SetValue(keyspace).load(Encoding.intset, packed);
  set.prepareFor(count);
  return entryOf(keyspace, set, metadata);
}

function readPackedSetValue(keyspace: Keyspace, reader: RdbReader, metadata: KeyMetadata): Ref {
  const packed = reader.listpack();
  if (packed === null) return NONE;
  const count = checkListpack(packed, 0, packed.length);
  if (count === 0) return reader.empty();
  if (count < 0) return NONE;
  const set = new SetValue(keyspace).load(Encoding.listpack, packed);
  if (hasDuplicates(keyspace, set.listpack, 1)) {
    set.drop();
    return NONE;
  }
  set.prepareFor(count);
  return entryOf(keyspace, set, metadata);
}

function* readSetValue(keyspace: Keyspace, reader: RdbReader, metadata: KeyMetadata): Reading<Ref> {
  const count = reader.length();
  if (reader.failed || count === 0) return reader.empty();
  const packs = count <= keyspace.settings.setMaxIntsetEntries;
  const encoding = packs ? Encoding.intset : Encoding.hashtable;
  const set = new SetValue(keyspace).begin(encoding, reader.plausible(count));
  const members = readEach(reader, count, () => {
    if (!reader.text()) return false;
    const isNew = set.add(reader.textBytes, reader.textStart, reader.textEnd);
    return isNew || reader.reject(Corruption.duplicateMembers);
  });
  const isValid = yield* filling({ free: () => set.drop() }, members);
  return isValid ? entryOf(keyspace, set, metadata) : NONE;
}

const AOF_WRITER: ValueRewriter = {
  write(keyspace, ref, key, out) {
    const set = savedSet(keyspace, ref);
    set.forEach(memberWriter(key, out, set.size));
  },
  freeze(keyspace, ref) {
    if (!isCollectionFrom(keyspace, ref, FROZEN_FROM_ELEMENTS)) return null;
    const table = keyspace.collection(ref, MemberTable);
    return frozenTableRequests(table.freeze(), (key, out, size) => {
      const write = memberWriter(key, out, size);
      return (member) => table.visitBlock(member, write);
    });
  },
};

function memberWriter(key: Uint8Array, out: AofRequests, size: number) {
  const batch = new Batch(out, 'SADD', key, size, 1);
  return (bytes: Uint8Array, start: number, end: number): void => {
    batch.next(end - start);
    out.wordOf(bytes, start, end);
  };
}

function digest(keyspace: Keyspace, ref: Ref, into: Digest): void {
  savedSet(keyspace, ref).forEach((bytes, start, end) => {
    into.xor(bytes.subarray(start, end));
  });
}

export const SET_FORMAT: ValueFormat = {
  type: Type.set,
  valkeyType: 2,
  rdb: RDB_WRITER,
  readers: [
    [RDB_SET, readSetValue],
    [RDB_SET_INTSET, readIntsetValue],
    [RDB_SET_LISTPACK, readPackedSetValue],
  ],
  aof: AOF_WRITER,
  digest,
};
