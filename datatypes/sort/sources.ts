/**
 * How SORT reads the elements of lists, sets and sorted sets, reads fields of hashes, and stores a list. The rest of
 * SORT works on bytes only.
 */
import { NO_MEMORY } from '../../protocol/refusals/common.js';
import type { Call } from '../command/call.js';
import { HashValue } from '../hash/value.js';
import type { Keyspace } from '../keyspace/keyspace.js';
import { End, listsOf } from '../list/value.js';
import { SetValues } from '../set/value.js';
import { PackedSortedSet } from '../sorted-set/packed.js';
import type { SortedSet } from '../sorted-set/sorted-set.js';
import { enlarge, openSortedSet } from '../sorted-set/value.js';
import type { Ref } from '../store/arena.js';
import type { ByteStrings } from '../store/byte-strings.js';
import { Type, type ValueView } from '../store/entry.js';

/** Visits element `bytes[start, end)`, which is valid during the call only. */
export type ElementVisitor = (bytes: Uint8Array, start: number, end: number) => void;

/** The elements of a value. */
export interface SortElements {
  readonly size: number;
  /** Visits `count` elements, which must exist, from index `from` on. Backwards, indexes count from the end. */
  show(from: number, count: number, backwards: boolean, visit: ElementVisitor): void;
}

export interface SortSource {
  /** Whether the type has an order of its own, which DESC reverses when the elements are not sorted. */
  readonly ordered: boolean;
  open(keyspace: Keyspace, ref: Ref): SortElements;
}

const setMembers: SortSource = {
  ordered: false,
  open(keyspace, ref) {
    const set = keyspace.singleton(SetValues).at(keyspace, 1).open(ref);
    return {
      size: set.size,
      show(from, count, _backwards, visit) {
        let index = 0;
        set.forEach((bytes, start, end) => {
          if (index >= from && index < from + count) visit(bytes, start, end);
          index++;
        });
      },
    };
  },
};

const listElements: SortSource = {
  ordered: true,
  open(keyspace, ref) {
    const cursor = listsOf(keyspace).open(ref);
    const { length } = cursor;
    return {
      size: length,
      show(from, count, backwards, visit) {
        let at = cursor.moveTo(backwards ? length - 1 - from : from);
        for (let left = count; at && left > 0; left--) {
          cursor.read();
          visit(cursor.source, cursor.start, cursor.end);
          at = cursor.step(backwards);
        }
        cursor.close();
      },
    };
  },
};

const scoredMembers: SortSource = {
  ordered: true,
  open(keyspace, ref) {
    const set = openAsLarge(keyspace, ref);
    return {
      size: set.size,
      show: (from, count, backwards, visit) => set.walk(from, count, backwards, visit),
    };
  },
};

/** The sorted set of an entry, converted to a large one, as Valkey does. It stays so. */
function openAsLarge(keyspace: Keyspace, ref: Ref): SortedSet {
  const set = openSortedSet(keyspace, ref);
  return set instanceof PackedSortedSet ? enlarge(keyspace, ref, set) : set;
}

/** Points `view` at a field of the hash `ref`, until the next lookup. Returns false when the field does not exist. */
export function viewField(
  keyspace: Keyspace,
  ref: Ref,
  field: Uint8Array,
  view: ValueView,
): boolean {
  const hash = keyspace.singleton(HashValue).open(keyspace, ref);
  if (!hash.find(field, 0, field.length)) {
    if (hash.foundExpired) keyspace.observer.skippedExpired();
    return false;
  }
  view.bytes = hash.value.bytes;
  view.start = hash.value.start;
  view.end = hash.value.end;
  return true;
}

/**
 * Sets the key in argument `i` to a list of the strings with these indexes, at least one. `previous` is the key's old
 * entry, or NONE.
 */
export function makeList(
  call: Call,
  i: number,
  previous: Ref,
  strings: ByteStrings,
  indexes: Uint32Array,
): void {
  const lists = listsOf(call.keyspace);
  const lengths = indexes.map((index) => strings.end(index) - strings.start(index));
  // Checked before the new list replaces the old value.
  if (!call.keyspace.arena.prepareLongValues(lengths)) throw NO_MEMORY;
  let ref = lists.create(call, i, 0, previous);
  for (const index of indexes) {
    const [start, end] = [strings.start(index), strings.end(index)];
    ref = lists.pushBytes(call.db, ref, End.tail, strings.bytes, start, end);
  }
}

/** The types that SORT accepts. */
export const SORT_SOURCES: ReadonlyMap<Type, SortSource> = new Map<Type, SortSource>([
  [Type.set, setMembers],
  [Type.list, listElements],
  [Type.zset, scoredMembers],
]);
