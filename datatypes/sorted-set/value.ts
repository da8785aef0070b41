/**
 * Sorted sets as commands see them: members with scores, ordered by score, then member. Ranks count from 0. A score is
 * never NaN.
 *
 * A small set is a listpack, a large one a Dict and a tree. As in Valkey, a set that exceeds the limits
 * becomes large and stays so; only a command that stores a whole result chooses the encoding anew.
 */
import { copied } from '../../protocol/bytes/byte-views.js';
import type { Call } from '../command/call.js';
import type { Database } from '../keyspace/database.js';
import type { Keyspace } from '../keyspace/keyspace.js';
import { ViewPool } from '../keyspace/view-pool.js';
import { NONE, type Ref } from '../store/arena.js';
import { filled } from '../store/collection.js';
import { Encoding, Type } from '../store/entry.js';
import { LargeSortedSet } from './large.js';
import { PackedSortedSet } from './packed.js';
import type { SortedSet } from './sorted-set.js';

/** Shows the sorted set of an entry, whether it is small or large. */
class SortedSetViewer {
  private readonly keyspace: Keyspace;
  readonly packed: PackedSortedSet;
  private large: LargeSortedSet | null = null;

  constructor(keyspace: Keyspace) {
    this.keyspace = keyspace;
    this.packed = new PackedSortedSet(keyspace.arena);
  }

  open(ref: Ref): SortedSet {
    const { collections, entries } = this.keyspace;
    if (entries.encoding(ref) !== Encoding.skiplist) {
      entries.openPacked(ref, this.packed.listpack);
      return this.packed;
    }
    this.large ??= collections.viewer(Type.zset, LargeSortedSet);
    return this.large.open(entries.value(ref));
  }
}

class SortedSetViewers extends ViewPool<SortedSetViewer> {
  private created: LargeSortedSet | null = null;

  protected create(keyspace: Keyspace): SortedSetViewer {
    return new SortedSetViewer(keyspace);
  }

  /** The object for new sets. */
  forNew(keyspace: Keyspace): LargeSortedSet {
    this.created ??= keyspace.collections.viewer(Type.zset, LargeSortedSet);
    return this.created;
  }
}

/**
 * The sorted set of an entry.
 *
 * @param i - For commands that work with several sets at once, the number of this one, from 1 on. The result is valid
 * until the next call with the same number. Number 0 is also used by snapshots, which may save any key that a command
 * looks up or deletes: so it is valid until then.
 */
export function openSortedSet(keyspace: Keyspace, ref: Ref, i = 0): SortedSet {
  return keyspace.singleton(SortedSetViewers).at(keyspace, i).open(ref);
}

/** The object for small sets that `openSortedSet` returns. */
export function packedSetOf(keyspace: Keyspace): PackedSortedSet {
  return keyspace.singleton(SortedSetViewers).at(keyspace, 0).packed;
}

/**
 * Creates a large set, and fills it by `fill`. When there is no memory for a member, all of it is freed. The result is
 * valid until the next call.
 */
export function newLargeSet(
  keyspace: Keyspace,
  fill: (set: LargeSortedSet) => void = () => {},
): LargeSortedSet {
  return filled(keyspace.singleton(SortedSetViewers).forNew(keyspace).create(), fill);
}

/**
 * The sorted set of the key in argument `i`, for reading; null when the key is missing.
 *
 * @throws {Refusal} WRONG_TYPE
 */
export function readSortedSet(call: Call, i: number): SortedSet | null {
  const ref = call.readAs(i, Type.zset);
  return ref === NONE ? null : openSortedSet(call.keyspace, ref);
}

/**
 * Updates the entry after changes, which may have moved a listpack. Another entry may have taken its place afterwards.
 */
export function writeBack(db: Database, ref: Ref, set: SortedSet): void {
  if (set instanceof PackedSortedSet) db.storePacked(ref, set.listpack);
  else db.trimEntry(ref);
}

/** Whether a listpack may have `members` members, the longest of `longest` bytes. */
export function mayBePacked(keyspace: Keyspace, members: number, longest: number): boolean {
  const { zsetMaxListpackEntries, zsetMaxListpackValue } = keyspace.settings;
  return members <= zsetMaxListpackEntries && longest <= zsetMaxListpackValue;
}

/** Whether a large set is small enough to be a listpack, as it is on a server that has loaded it. */
export function fitsListpack(keyspace: Keyspace, large: LargeSortedSet): boolean {
  // The size is checked first, because `longest` reads every member.
  return mayBePacked(keyspace, large.size, 0) && mayBePacked(keyspace, 0, large.longest());
}

/** A member whose score is -0, or null. Adding it to a listpack would make that score 0. */
export function negativeZeroMember(set: SortedSet): Uint8Array | null {
  const isLarge = set instanceof LargeSortedSet;
  const from = isLarge ? set.countBelow(0, false) : 0;
  const to = isLarge ? set.countBelow(0, true) : set.size;
  let member: Uint8Array | null = null;
  const isFirstMatch = (score: number) => member === null && Object.is(score, -0);
  set.walkWanted(from, to - from, isFirstMatch, (bytes, start, end) => {
    member = copied(bytes, start, end);
  });
  return member;
}

/**
 * Turns -0 into 0 among `count` members from `rank` on. Returns whether any score has changed.
 *
 * @param applies - Is asked about each of those members in turn, with its length.
 */
export function dropSigns(
  set: LargeSortedSet,
  rank: number,
  count: number,
  backwards = false,
  applies = (_bytes: number): boolean => true,
): boolean {
  const zeros: Uint8Array[] = [];
  set.walk(rank, count, backwards, (bytes, start, end, score) => {
    if (applies(end - start) && Object.is(score, -0)) zeros.push(copied(bytes, start, end));
  });
  for (const member of zeros) {
    set.find(member, 0, member.length);
    set.removeFound();
    set.find(member, 0, member.length);
    set.insert(member, 0, member.length, 0);
  }
  return zeros.length > 0;
}

/** The size limit of a listpack whatever the settings say, in bytes. */
const PACKED_BYTES_MAX = 1024 * 1024 * 1024;

/**
 * Adds a member that `find` has just not found to the set of entry `ref`. The set may become a large one.
 *
 * @returns The set to go on with. The caller must still write it back.
 */
export function insertMember(
  keyspace: Keyspace,
  ref: Ref,
  set: SortedSet,
  bytes: Uint8Array,
  start: number,
  end: number,
  score: number,
): SortedSet {
  let target = set;
  if (set instanceof PackedSortedSet) {
    const fits =
      mayBePacked(keyspace, set.size + 1, end - start) &&
      set.byteLength + end - start < PACKED_BYTES_MAX;
    if (!fits) {
      target = enlarge(keyspace, ref, set);
      target.find(bytes, start, end);
    }
  }
  target.insert(bytes, start, end, score);
  return target;
}

/** Converts the listpack of an entry to a large set. */
export function enlarge(keyspace: Keyspace, ref: Ref, packed: PackedSortedSet): LargeSortedSet {
  const large = copyToLarge(keyspace, packed);
  packed.listpack.free();
  keyspace.entries.setValue(ref, large.head);
  keyspace.entries.setEncoding(ref, Encoding.skiplist);
  return large;
}

/** Copies a set, or some ranks of it, to a large one. Of duplicate members, as in untrusted payloads, the first counts. */
export function copyToLarge(
  keyspace: Keyspace,
  set: SortedSet,
  rank = 0,
  count = set.size,
): LargeSortedSet {
  return newLargeSet(keyspace, (large) => {
    if (set instanceof LargeSortedSet) return large.copyRange(set, rank, count);
    set.walk(rank, count, false, (bytes, start, end, score) => {
      if (Number.isNaN(large.find(bytes, start, end))) large.insert(bytes, start, end, score);
    });
  });
}

/** A value for a new entry, as `addCollection` and `createCollection` take it. */
export interface EncodedValue {
  readonly encoding: Encoding;
  readonly value: Ref;
}

/** Makes a large set a value, as a listpack if the limits allow. The caller must not use the set afterwards. */
export function encodeSortedSet(keyspace: Keyspace, large: LargeSortedSet): EncodedValue {
  if (!fitsListpack(keyspace, large)) return { encoding: Encoding.skiplist, value: large.head };
  const packed = packedSetOf(keyspace).create(large.elementBytes);
  large.walk(0, large.size, false, (bytes, start, end, score) => {
    packed.append(bytes, start, end, score);
  });
  packed.trim();
  large.free();
  return { encoding: Encoding.listpack, value: packed.block };
}
