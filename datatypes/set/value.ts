/**
 * A set as commands see it, whatever its encoding.
 *
 * A set of integers is an intset, another small set a listpack, a large one a table of members. The rules for
 * converting are Valkey's, as DUMP and OBJECT ENCODING show the encoding. A set never becomes more compact
 * again, except for results of STORE commands and the rest that SPOP leaves.
 *
 * `open` points a `SetValue` at the set of an entry. After changes, `writeBack` updates the entry, as the value may
 * have moved. `begin` creates a set without an entry, to be stored by `addTo` or freed by `drop`.
 */

import type { Random } from '../../runtime/random.js';
import type { Call } from '../command/call.js';
import type { Database } from '../keyspace/database.js';
import type { Keyspace } from '../keyspace/keyspace.js';
import { ViewPool } from '../keyspace/view-pool.js';
import { NONE, type Ref } from '../store/arena.js';
import type { Dict } from '../store/dict.js';
import { ElementBatch } from '../store/dict-segment.js';
import { Intset } from '../store/encodings/intset.js';
import { Listpack } from '../store/encodings/listpack.js';
import { textBytes } from '../store/encodings/listpack-format.js';
import { MemberTable, type MemberVisitor, UNKNOWN_HASH } from '../store/encodings/member-table.js';
import { Encoding, Type } from '../store/entry.js';

export type SetEncoding =
  typeof Encoding.intset | typeof Encoding.listpack | typeof Encoding.hashtable;

/** The size limit of an intset whatever the settings say. */
const MAX_INTSET_ENTRIES = 2 ** 30;
/** The size limit of a listpack whatever the settings say, in bytes. */
const MAX_LISTPACK = 2 ** 30;
/** A table with room for at least this many times its members is made smaller. */
const SHRINK_RATIO = 3;

export class SetValue {
  encoding: SetEncoding = Encoding.intset;
  /** The number of members for which a table reserves room. */
  private expected = 0;
  private readonly keyspace: Keyspace;
  private readonly intset: Intset;
  readonly listpack: Listpack;
  private table: MemberTable | null = null;

  constructor(keyspace: Keyspace) {
    this.keyspace = keyspace;
    this.intset = new Intset(keyspace.arena);
    this.listpack = new Listpack(keyspace.arena);
  }

  /** Points at the set of an entry. */
  open(ref: Ref): this {
    const { entries } = this.keyspace;
    this.encoding = entries.encoding(ref) as SetEncoding;
    this.expected = 0;
    if (this.encoding === Encoding.intset) entries.openPacked(ref, this.intset);
    else if (this.encoding === Encoding.listpack) entries.openPacked(ref, this.listpack);
    else this.members.open(entries.value(ref));
    return this;
  }

  /**
   * Creates an empty set.
   *
   * @param expected - The number of members for which a table reserves room.
   * @param room - The length in bytes by which a listpack can grow in place.
   */
  begin(encoding: SetEncoding, expected = 0, room = 0): this {
    this.encoding = encoding;
    this.expected = expected;
    if (encoding === Encoding.intset) this.intset.create();
    else if (encoding === Encoding.listpack) this.listpack.create(room);
    else this.beginTable();
    return this;
  }

  /** Creates an empty set with the encoding for `expected` members, of which `bytes[start, end)` is the first. */
  beginFor(expected: number, bytes: Uint8Array, start: number, end: number): this {
    const { settings } = this.keyspace;
    if (expected <= settings.setMaxIntsetEntries && this.intset.parse(bytes, start, end)) {
      return this.begin(Encoding.intset);
    }
    if (expected > settings.setMaxListpackEntries) return this.begin(Encoding.hashtable);
    const length = end - start;
    const room = length <= settings.setMaxListpackValue ? textBytes(length) : 0;
    return this.begin(Encoding.listpack, 0, room);
  }

  /** Creates a set from the bytes of an intset or listpack, which must be valid. */
  load(encoding: SetEncoding, bytes: Uint8Array): this {
    this.encoding = encoding;
    if (encoding === Encoding.intset) this.intset.load(bytes, 0, bytes.length);
    else this.listpack.load(bytes, 0, bytes.length);
    return this;
  }

  /** Converts to a table when more members are to be added than an intset or listpack may have. */
  prepareFor(expected: number): void {
    const { settings } = this.keyspace;
    const { encoding } = this;
    const tooMany =
      (encoding === Encoding.intset && expected > settings.setMaxIntsetEntries) ||
      (encoding === Encoding.listpack && expected > settings.setMaxListpackEntries);
    if (!tooMany) return;
    this.expected = expected;
    this.convert(Encoding.hashtable);
  }

  /** The block by which an entry refers to the set. */
  get value(): Ref {
    if (this.encoding === Encoding.intset) return this.intset.block;
    return this.encoding === Encoding.listpack ? this.listpack.block : this.members.head;
  }

  /** The number of members. */
  get size(): number {
    if (this.encoding === Encoding.intset) return this.intset.count;
    return this.encoding === Encoding.listpack ? this.listpack.count : this.members.size;
  }

  /** The bytes of an intset or listpack, valid until the next change. */
  get packed(): Uint8Array {
    return this.encoding === Encoding.intset ? this.intset.contents : this.listpack.contents;
  }

  private get members(): MemberTable {
    this.table ??= this.keyspace.collections.viewer(Type.set, MemberTable);
    return this.table;
  }

  has(bytes: Uint8Array, start: number, end: number, hash = UNKNOWN_HASH): boolean {
    if (this.encoding === Encoding.hashtable) return this.members.has(bytes, start, end, hash);
    if (this.encoding === Encoding.intset) {
      return this.intset.parse(bytes, start, end) && this.intset.has();
    }
    const { listpack } = this;
    return listpack.find(listpack.first(), bytes, start, end, 0) !== 0;
  }

  /**
   * Adds a member. Returns false when it exists.
   *
   * @param block - The member's block in another table, if any, which the two tables then share. At most one of them
   * may remain stored.
   */
  add(
    bytes: Uint8Array,
    start: number,
    end: number,
    block: Ref = NONE,
    hash = UNKNOWN_HASH,
  ): boolean {
    if (this.encoding === Encoding.intset) {
      if (this.intset.parse(bytes, start, end)) return this.addInteger();
      this.leaveIntset(end - start);
    } else if (this.encoding === Encoding.listpack) {
      const { listpack } = this;
      if (listpack.find(listpack.first(), bytes, start, end, 0) !== 0) return false;
      if (!this.fitsListpack(listpack.count, listpack.byteLength, end - start)) {
        this.convert(Encoding.hashtable);
      }
    }
    if (this.encoding === Encoding.listpack) {
      this.listpack.append(bytes, start, end);
      return true;
    }
    if (block !== NONE) return this.members.share(block, hash);
    return this.members.add(bytes, start, end, hash);
  }

  private addInteger(): boolean {
    if (!this.intset.add()) return false;
    const { setMaxIntsetEntries } = this.keyspace.settings;
    const most = Math.min(setMaxIntsetEntries, MAX_INTSET_ENTRIES);
    if (this.intset.count > most) this.convert(Encoding.hashtable);
    return true;
  }

  /** Whether a member of `length` bytes may be added to a listpack of `count` members and `bytes` bytes. */
  private fitsListpack(count: number, bytes: number, length: number): boolean {
    const { setMaxListpackEntries, setMaxListpackValue } = this.keyspace.settings;
    if (count >= setMaxListpackEntries || length > setMaxListpackValue) return false;
    return bytes + length <= MAX_LISTPACK;
  }

  /**
   * Converts an intset, to which a member that is no integer is to be added.
   *
   * @param length - The member's, in bytes.
   */
  private leaveIntset(length: number): void {
    const { count } = this.intset;
    const longest = Math.max(length, this.longestInteger());
    const fits = this.fitsListpack(count, this.intset.byteLength * 2, longest);
    this.convert(fits ? Encoding.listpack : Encoding.hashtable);
  }

  /** The length of an intset's longest member as text. */
  private longestInteger(): number {
    const { count } = this.intset;
    if (count === 0) return 0;
    this.intset.readText(0);
    const first = this.intset.end;
    this.intset.readText(count - 1);
    return Math.max(first, this.intset.end);
  }

  /** Removes a member. Returns false when it does not exist. */
  remove(bytes: Uint8Array, start: number, end: number, hash = UNKNOWN_HASH): boolean {
    if (this.encoding === Encoding.hashtable) return this.members.remove(bytes, start, end, hash);
    if (this.encoding === Encoding.intset) {
      return this.intset.parse(bytes, start, end) && this.intset.remove();
    }
    const { listpack } = this;
    const found = listpack.find(listpack.first(), bytes, start, end, 0);
    if (found !== 0) listpack.remove(found);
    return found !== 0;
  }

  /** Visits every member. The visitor must not change the set. @param isDone - Ends the walk of a packed set. */
  forEach(visit: MemberVisitor, isDone?: () => boolean): void {
    if (this.encoding === Encoding.hashtable) this.members.forEach(visit);
    else if (this.encoding === Encoding.intset) {
      const { intset } = this;
      for (let i = 0; i < intset.count && !isDone?.(); i++) this.showInteger(i, visit);
    } else {
      const { listpack } = this;
      for (let p = listpack.first(); p !== 0 && !isDone?.(); p = listpack.next(p))
        this.showElement(p, visit);
    }
  }

  /** Null for an intset or listpack. */
  get dict(): Dict | null {
    return this.encoding === Encoding.hashtable ? this.members.table : null;
  }

  /** Visits the members that all of `others` have too or, when `shared` is false, that none of them has. */
  forEachCompared(
    others: readonly SetValue[],
    shared: boolean,
    visit: MemberVisitor,
    isDone?: () => boolean,
  ): void {
    const { dict } = this;
    if (this.encoding !== Encoding.intset) {
      const rest = dict === null ? others : others.filter((other) => other.dict === null);
      const compare: MemberVisitor = (bytes, start, end, block, hash) => {
        for (const other of rest) if (other.has(bytes, start, end, hash) !== shared) return;
        visit(bytes, start, end, block, hash);
      };
      if (dict === null) return this.forEach(compare, isDone);
      const batch = this.keyspace.singleton(ElementBatch);
      return dict.forEachBatch(batch, () => {
        for (const other of others) other.dict?.filter(batch, dict, shared);
        this.members.visitBatch(batch, rest.length === 0 ? visit : compare);
      });
    }
    // Integers are compared as such: only those that are visited become text.
    const { intset } = this;
    const { count } = intset;
    for (let i = 0; i < count && !isDone?.(); i++) {
      let fits = true;
      for (let n = 0; n < others.length && fits; n++) {
        fits = others[n]?.hasInteger(intset, i) === shared;
      }
      if (fits) this.showInteger(i, visit);
    }
  }

  /** Whether the integer at `index` of the intset `from` is a member. */
  private hasInteger(from: Intset, index: number): boolean {
    if (this.encoding === Encoding.intset) {
      this.intset.parseFrom(from, index);
      return this.intset.has();
    }
    from.readText(index);
    return this.has(from.source, from.start, from.end);
  }

  /** Visits about `count` members from `cursor` on, or all of a packed set. Returns the next cursor; 0 at the end. */
  scan(cursor: number, count: number, visit: MemberVisitor): number {
    if (this.encoding === Encoding.hashtable) return this.members.scan(cursor, count, visit);
    this.forEach(visit);
    return 0;
  }

  /** Visits a random member. The set must not be empty. */
  random(random: Random, visit: MemberVisitor): void {
    if (this.encoding === Encoding.hashtable) {
      this.members.visitBlock(this.members.random(random), visit);
    } else if (this.encoding === Encoding.intset) {
      this.showInteger(random.int(this.intset.count), visit);
    } else {
      this.showElement(this.listpack.seek(random.int(this.listpack.count)), visit);
    }
  }

  /** Visits a random member, then removes it. */
  pop(random: Random, visit: MemberVisitor): void {
    if (this.encoding === Encoding.hashtable) {
      const block = this.members.random(random);
      this.members.visitBlock(block, visit);
      this.members.removeBlock(block);
    } else if (this.encoding === Encoding.intset) {
      const index = random.int(this.intset.count);
      this.showInteger(index, visit);
      this.intset.removeAt(index);
    } else {
      const p = this.listpack.seek(random.int(this.listpack.count));
      this.showElement(p, visit);
      this.listpack.remove(p);
    }
  }

  /** Whether all members are integers. */
  hasOnlyIntegers(): boolean {
    if (this.encoding === Encoding.intset) return true;
    let only = true;
    this.forEach((bytes, start, end) => {
      only &&= this.intset.parse(bytes, start, end);
    });
    return only;
  }

  private showInteger(index: number, visit: MemberVisitor): void {
    const { intset } = this;
    intset.readText(index);
    visit(intset.source, intset.start, intset.end, NONE, UNKNOWN_HASH);
  }

  private showElement(p: number, visit: MemberVisitor): void {
    const { listpack } = this;
    listpack.readText(p);
    visit(listpack.source, listpack.start, listpack.end, NONE, UNKNOWN_HASH);
  }

  /** Converts the set to another encoding. */
  convert(encoding: SetEncoding): void {
    if (encoding === this.encoding) return;
    this.replaceBy(new SetValue(this.keyspace).begin(encoding, this.expected));
  }

  /** Makes a table smaller that got far fewer members than expected. */
  fit(): void {
    const { encoding, size } = this;
    if (encoding !== Encoding.hashtable || size * SHRINK_RATIO > this.expected) return;
    this.replaceBy(new SetValue(this.keyspace).begin(encoding, size));
  }

  /** Copies the members to `next`, which is empty, and becomes that set. */
  private replaceBy(next: SetValue): void {
    this.forEach((bytes, start, end, block, hash) => {
      next.place(bytes, start, end, block, hash);
    });
    this.drop();
    this.adopt(next);
  }

  /** Stores the set anew, with the encoding it would have if its members were added one by one. An intset stays one. */
  rebuild(): void {
    const next = new SetValue(this.keyspace);
    next.begin(this.encoding === Encoding.intset ? Encoding.intset : Encoding.listpack);
    this.forEach((bytes, start, end, block, hash) => {
      next.add(bytes, start, end, block, hash);
    });
    this.drop();
    this.adopt(next);
  }

  /** Adds a member that does not exist, without checking the limits of the encoding. */
  private place(bytes: Uint8Array, start: number, end: number, block: Ref, hash: number): void {
    if (this.encoding === Encoding.listpack) this.listpack.append(bytes, start, end);
    else if (this.encoding === Encoding.intset) {
      if (this.intset.parse(bytes, start, end)) this.intset.add();
    } else if (block !== NONE) this.members.share(block, hash);
    else this.members.add(bytes, start, end, hash);
  }

  /** Takes over the set of `other`, which must not be used any more. */
  private adopt(other: SetValue): void {
    this.encoding = other.encoding;
    this.expected = other.expected;
    if (other.encoding === Encoding.intset) this.intset.open(other.intset.block);
    else if (other.encoding === Encoding.listpack) this.listpack.open(other.listpack.block);
    else this.members.open(other.members.head);
  }

  private beginTable(): void {
    this.members.create();
    if (this.expected > 0) this.members.reserve(this.expected);
  }

  /** Updates the entry. To be called after changes. Another entry may have taken its place afterwards. */
  writeBack(db: Database, ref: Ref): void {
    const { entries } = this.keyspace;
    if (entries.encoding(ref) !== this.encoding) entries.setEncoding(ref, this.encoding);
    if (this.encoding !== Encoding.hashtable) {
      db.storePacked(ref, this.encoding === Encoding.intset ? this.intset : this.listpack);
    } else if (!entries.hasExternalValue(ref) || entries.value(ref) !== this.members.head) {
      entries.setValue(ref, this.members.head);
      db.trimEntry(ref);
    }
  }

  /** Sets the key in argument `i` to this set. `previous` is the key's old entry, if any. */
  addTo(call: Call, i: number, previous: Ref = NONE): Ref {
    const start = call.start(i);
    const end = call.end(i);
    const { encoding, value } = this;
    const { buffer, db } = call;
    const ref = db.addCollection(buffer, start, end, Type.set, encoding, value, previous);
    this.open(ref);
    return ref;
  }

  /** Frees a set that has no entry, or gets another value. */
  drop(): void {
    if (this.encoding === Encoding.intset) this.intset.free();
    else if (this.encoding === Encoding.listpack) this.listpack.free();
    else this.keyspace.releaseCollection(Type.set, this.value);
  }
}

export class SetValues extends ViewPool<SetValue> {
  protected create(keyspace: Keyspace): SetValue {
    return new SetValue(keyspace);
  }
}

/** The set of entry `ref`, valid until the next call. */
export function setAt(call: Call, ref: Ref): SetValue {
  return call.keyspace.singleton(SetValues).at(call.keyspace, 0).open(ref);
}
