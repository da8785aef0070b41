/**
 * The format of sorted sets. In RDB: a listpack as one string, or a count followed by members and scores,
 * the highest score first. Scores are doubles of 8 bytes, little-endian; in older files they are text.
 */

import type { Keyspace } from '../../datatypes/keyspace/keyspace.js';
import { LargeSortedSet } from '../../datatypes/sorted-set/large.js';
import { PackedSortedSet } from '../../datatypes/sorted-set/packed.js';
import type { SortedSet } from '../../datatypes/sorted-set/sorted-set.js';
import {
  copyToLarge,
  type EncodedValue,
  encodeSortedSet,
  fitsListpack,
  mayBePacked,
  negativeZeroMember,
  newLargeSet,
  openSortedSet,
} from '../../datatypes/sorted-set/value.js';
import { NONE, type Ref } from '../../datatypes/store/arena.js';
import { Listpack } from '../../datatypes/store/encodings/listpack.js';
import { checkListpack } from '../../datatypes/store/encodings/listpack-format.js';
import { Encoding, type EntryShape, Type } from '../../datatypes/store/entry.js';
import { latin1, toLatin1 } from '../../protocol/bytes/bytes.js';
import { formatScientific, formatShortest } from '../../protocol/bytes/doubles.js';
import { Corruption } from '../rdb/corruption.js';
import { finishDump } from '../rdb/dump-payload.js';
import type { RdbReader } from '../rdb/reader.js';
import { filling, type Reading, readEach } from '../rdb/reading.js';
import { RdbWriter } from '../rdb/writer.js';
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

/** The type bytes of sorted sets: scores as text, as doubles, a ziplist, a listpack. */
const RDB_ZSET = 3;
const RDB_ZSET_2 = 5;
const RDB_ZSET_ZIPLIST = 12;
const RDB_ZSET_LISTPACK = 17;

/** Members are added to the tree in batches of this size. */
const SORTED_AT_ONCE = 256;
const EMPTY_LISTPACK_BYTES = 7;
const EMPTY_ZIPLIST_BYTES = 11;
/** A score as text begins with its length. These lengths stand for special values. */
const TEXT_NAN = 253;
const TEXT_INFINITE = 254;
const TEXT_MINUS_INFINITE = 255;

/** Whether Valkey would convert the set to a listpack when it loads it, and so turn a score of -0 into 0. */
function losesSign(keyspace: Keyspace, set: SortedSet): boolean {
  if (!(set instanceof LargeSortedSet) || !mayBePacked(keyspace, set.size, 0)) return false;
  return negativeZeroMember(set) !== null && fitsListpack(keyspace, set);
}

/** Converts a value that stayed a large sorted set only for the sign of a zero, as a Valkey that has loaded it does. */
export function packAsValkey(keyspace: Keyspace, ref: Ref): void {
  const { entries } = keyspace;
  if (entries.type(ref) !== Type.zset || !losesSign(keyspace, openSortedSet(keyspace, ref))) return;
  const { encoding, value } = encodeSortedSet(keyspace, keyspace.collection(ref, LargeSortedSet));
  entries.setValue(ref, value);
  entries.setEncoding(ref, encoding);
}

function writeAsListpack({ arena }: Keyspace, set: SortedSet, out: RdbWriter): void {
  const packed = new PackedSortedSet(arena).create();
  try {
    set.walk(0, set.size, false, packed.appendExactly.bind(packed));
    out.string(packed.contents);
  } finally {
    packed.listpack.free();
  }
}

const RDB_WRITER: ValueWriter = {
  typeOf(keyspace, ref) {
    return keyspace.singleton(PackedValue).isPortable(keyspace, ref) ||
      losesSign(keyspace, openSortedSet(keyspace, ref))
      ? RDB_ZSET_LISTPACK
      : RDB_ZSET_2;
  },
  write(keyspace, ref, out) {
    if (keyspace.singleton(PackedValue).isPortable(keyspace, ref)) {
      return out.string(keyspace.singleton(PackedValue).contentsOf(keyspace, ref));
    }
    const set = openSortedSet(keyspace, ref);
    if (losesSign(keyspace, set)) return writeAsListpack(keyspace, set, out);
    const { size } = set;
    out.length(size);
    set.walk(0, size, true, (bytes, start, end, score) => {
      out.stringOf(bytes, start, end);
      out.double(score);
    });
  },
  freeze(keyspace, ref) {
    if (!isCollectionFrom(keyspace, ref, FROZEN_FROM_ELEMENTS)) return null;
    const set = keyspace.collection(ref, LargeSortedSet);
    if (losesSign(keyspace, set)) return null;
    return frozenTable(set.freeze(), (element, out) => {
      set.show(element, (bytes, start, end, score) => {
        out.stringOf(bytes, start, end);
        out.double(score);
      });
    });
  },
};

/** Makes an entry with this value. It is not in a database yet. */
function entryOf(
  keyspace: Keyspace,
  { encoding, value }: EncodedValue,
  metadata: KeyMetadata,
): Ref {
  const { key, keyStart, keyEnd, expireAtMs, access } = metadata;
  const shape: EntryShape = { type: Type.zset, encoding, expireAtMs, access };
  return keyspace.entries.createCollection(key, keyStart, keyEnd, shape, value);
}

function readListpackSortedSet(keyspace: Keyspace, reader: RdbReader, metadata: KeyMetadata): Ref {
  const packed = reader.listpack();
  if (packed === null || checkListpack(packed, 0, packed.length) < 0) return NONE;
  if (packed.length === EMPTY_LISTPACK_BYTES) return reader.empty();
  const { block } = new Listpack(keyspace.arena).load(packed, 0, packed.length);
  return entryOfPairs(keyspace, block, metadata);
}

function readZiplistSortedSet(keyspace: Keyspace, reader: RdbReader, metadata: KeyMetadata): Ref {
  const packed = reader.string();
  if (packed === null) return NONE;
  const block = listpackOfZiplist(keyspace.arena, packed);
  if (block === NONE) return NONE;
  const ref = entryOfPairs(keyspace, block, metadata);
  return ref === NONE && packed.length === EMPTY_ZIPLIST_BYTES ? reader.empty() : ref;
}

/** Makes an entry of the listpack in `block`, or frees it when it is not made of pairs with different members. */
function entryOfPairs(keyspace: Keyspace, block: Ref, metadata: KeyMetadata): Ref {
  const { arena, settings } = keyspace;
  const packed = new PackedSortedSet(arena).open(block);
  const { size } = packed;
  const isValid = size > 0 && packed.isWellFormed() && !hasDuplicates(keyspace, packed.listpack, 2);
  if (isValid && size <= settings.zsetMaxListpackEntries) {
    return entryOf(keyspace, { encoding: Encoding.listpack, value: block }, metadata);
  }
  const large = isValid ? copyToLarge(keyspace, packed) : null;
  arena.release(block);
  if (large === null) return NONE;
  return entryOf(keyspace, { encoding: Encoding.skiplist, value: large.head }, metadata);
}

/** Reads a score; NaN when it is invalid. */
type ScoreReader = (reader: RdbReader) => number;

function readBinaryScore(reader: RdbReader): number {
  const at = reader.take(8);
  return reader.failed ? NaN : reader.view.getFloat64(at, true);
}

/** Matches the number at the start of a text, as C reads it. */
const LEADING_NUMBER = /^[+-]?(\d+\.?\d*|\.\d+)(e[+-]?\d+)?/i;

function readTextScore(reader: RdbReader): number {
  const length = reader.byte();
  if (reader.failed || length === TEXT_NAN) return NaN;
  if (length === TEXT_INFINITE) return Infinity;
  if (length === TEXT_MINUS_INFINITE) return -Infinity;
  const at = reader.take(length);
  if (reader.failed) return NaN;
  const number = LEADING_NUMBER.exec(toLatin1(reader.bytes, at, at + length));
  return number === null ? NaN : Number(number[0]);
}

const newSetView = (keyspace: Keyspace): LargeSortedSet => new LargeSortedSet(keyspace);

/** Makes a reader of members with scores. */
function memberReader(readScore: ScoreReader): ValueReader {
  return function* (keyspace, reader, metadata) {
    const count = reader.length();
    if (reader.failed || count === 0) return reader.empty();
    const { head } = newLargeSet(keyspace, (empty) => empty.reserve(reader.plausible(count)));
    const set = reader.own(keyspace, newSetView).open(head);
    const members = readMembers(set, count, reader, readScore);
    if (!(yield* filling(set, members))) return NONE;
    const large = { encoding: Encoding.skiplist, value: set.head };
    const staysLarge = losesSign(keyspace, set);
    if (staysLarge) reader.isPortable = false;
    return entryOf(keyspace, staysLarge ? large : encodeSortedSet(keyspace, set), metadata);
  };
}

/** Reads `count` members into an empty set. Returns false when a score is not a number or a member occurs twice. */
function readMembers(
  set: LargeSortedSet,
  count: number,
  reader: RdbReader,
  readScore: ScoreReader,
): Reading<boolean> {
  const added: Ref[] = [];
  return readEach(reader, count, () => {
    if (!reader.text()) return false;
    const { textBytes, textStart, textEnd } = reader;
    const score = readScore(reader);
    if (reader.failed) return false;
    if (Number.isNaN(score)) return reader.reject(Corruption.notANumber);
    if (!Number.isNaN(set.find(textBytes, textStart, textEnd))) {
      return reader.reject(Corruption.duplicateScores);
    }
    added.push(set.addToDict(textBytes, textStart, textEnd, score));
    if (added.length === SORTED_AT_ONCE || set.size === count) set.addToTree(added.splice(0));
    return true;
  });
}

const AOF_WRITER: ValueRewriter = {
  write(keyspace, ref, key, out) {
    const set = openSortedSet(keyspace, ref);
    createWithNegativeZero(key, out, negativeZeroMember(set));
    set.walk(0, set.size, false, memberWriter(key, out, set.size));
  },
  freeze(keyspace, ref) {
    if (!isCollectionFrom(keyspace, ref, FROZEN_FROM_ELEMENTS)) return null;
    const set = keyspace.collection(ref, LargeSortedSet);
    const negativeZero = negativeZeroMember(set);
    return frozenTableRequests(set.freeze(), (key, out, size) => {
      createWithNegativeZero(key, out, negativeZero);
      const write = memberWriter(key, out, size);
      return (element) => set.show(element, write);
    });
  },
};

/** ZADD would create a listpack. RESTORE of one member with the score -0 creates a large set, which ZADD then fills. */
function createWithNegativeZero(
  key: Uint8Array,
  out: AofRequests,
  member: Uint8Array | null,
): void {
  if (member === null) return;
  const payload = new RdbWriter(null);
  payload.byte(RDB_ZSET_2);
  payload.length(1);
  payload.string(member);
  payload.double(-0);
  out.request('RESTORE', key, '0', finishDump(payload));
}

function memberWriter(key: Uint8Array, out: AofRequests, size: number) {
  const batch = new Batch(out, 'ZADD', key, size, 2);
  return (bytes: Uint8Array, start: number, end: number, score: number): void => {
    batch.next(end - start);
    out.word(formatShortest(score));
    out.wordOf(bytes, start, end);
  };
}

function digest(keyspace: Keyspace, ref: Ref, into: Digest): void {
  const set = openSortedSet(keyspace, ref);
  set.walk(0, set.size, false, (bytes, start, end, score) => {
    into.xorTuple(bytes.subarray(start, end), latin1(formatScientific(score)));
  });
}

export const SORTED_SET_FORMAT: ValueFormat = {
  type: Type.zset,
  valkeyType: 3,
  rdb: RDB_WRITER,
  readers: [
    [RDB_ZSET, memberReader(readTextScore)],
    [RDB_ZSET_2, memberReader(readBinaryScore)],
    [RDB_ZSET_ZIPLIST, readZiplistSortedSet],
    [RDB_ZSET_LISTPACK, readListpackSortedSet],
  ],
  aof: AOF_WRITER,
  digest,
};
