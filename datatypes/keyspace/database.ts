/**
 * One database of a keyspace: lookups, and adding, replacing and deleting keys.
 *
 * A database has four tables of the same entries: all keys, keys with an expire time, hashes that have fields with one,
 * and keys that a module goes through. All changes go through this class. It keeps the tables consistent, deletes expired
 * keys on lookup, and tells the keyspace's observer, its reply memos and a running snapshot.
 */

import { copyBytes, NO_BYTES } from '../../protocol/bytes/byte-views.js';
import { integerLength, writeInteger } from '../../protocol/bytes/numbers.js';
import { expiredBefore } from '../../runtime/clock.js';
import { NONE, type Ref } from '../store/arena.js';
import { filled, isCollection } from '../store/collection.js';
import { Dict } from '../store/dict.js';
import { embeddedOrRaw, stringEncoding } from '../store/encodings/string-encoding.js';
import type { Entries } from '../store/entries.js';
import {
  ENTRY_KEY_LAYOUT,
  Encoding,
  type EntryShape,
  NEVER,
  TYPE_CODES,
  Type,
  ValueView,
} from '../store/entry.js';
import type { PackedContents } from '../store/packed-contents.js';
import { hashTerms, type IndexTerm, TermIndex } from '../store/records/term-index.js';
import type { KeyDict } from '../store/slots/key-dict.js';
import { SlottedDict } from '../store/slots/slotted-dict.js';
import { OnExpiry } from './expired-keys.js';
import type { Keyspace } from './keyspace.js';
import { RemovalReason } from './removal-reason.js';

export class Database {
  /** The number that SELECT takes. */
  readonly id: number;
  keys: KeyDict;
  /** The entries of `keys` that have an expire time. */
  expires: Dict;
  /** The entries of `keys` that are hashes with fields that have an expire time. */
  keysWithVolatileFields: Dict;
  /** The entries of `keys` whose type is among `Keyspace.listedTypes`. */
  listedKeys: Dict;
  /** Finds entries of `listedKeys` by the terms of their values. */
  termIndex: TermIndex;
  /** The number of keys, by the code of their type. */
  keysOfType = new Float64Array(TYPE_CODES);
  readonly keyspace: Keyspace;
  /** Whether a client or a file ever selected it. MEMORY STATS lists only such databases. */
  wasUsed: boolean;
  /** By key, the lowest timestamp of the stream IDs that XADD generates. Only the reset of a test server sets any. */
  streamIdFloors: Map<string, number> | null = null;

  private readonly entries: Entries;
  /** The result of `stringAt`. */
  private readonly value = new ValueView();

  constructor(keyspace: Keyspace, id: number) {
    this.id = id;
    this.wasUsed = id === 0;
    this.keyspace = keyspace;
    this.entries = keyspace.entries;
    this.keys = this.newKeys();
    this.expires = new Dict(keyspace.arena, ENTRY_KEY_LAYOUT, keyspace.hash);
    this.keysWithVolatileFields = new Dict(keyspace.arena, ENTRY_KEY_LAYOUT, keyspace.hash);
    this.listedKeys = new Dict(keyspace.arena, ENTRY_KEY_LAYOUT, keyspace.hash);
    this.termIndex = new TermIndex(keyspace.arena);
  }

  /** Invalidates the last result of `stringAt`. */
  forgetView(): void {
    this.value.bytes = NO_BYTES;
  }

  /** The hash of the entry's key. */
  hashOf(ref: Ref): number {
    const { entries } = this;
    const start = entries.keyStart(ref);
    const page = this.keyspace.arena.bytes[ref >>> 16] as Uint8Array;
    return this.keyspace.keyHash(page, start, start + entries.keyLength(ref));
  }

  /** The entry of key `bytes[start, end)`, expired or not, or NONE. */
  entryOf(bytes: Uint8Array, start: number, end: number): Ref {
    return this.keys.find(this.keyspace.keyHash(bytes, start, end), bytes, start, end);
  }

  /** Whether the entry's expire time has passed. */
  hasExpired(ref: Ref): boolean {
    const atMs = this.entries.expireAtMs(ref);
    return atMs !== NEVER && atMs < expiredBefore(this.keyspace.clock);
  }

  /** Whether the entry has expired for the current command: import sources and loading still see expired keys. */
  isExpired(ref: Ref): boolean {
    if (!this.entries.hasExpiry(ref) || !this.hasExpired(ref)) return false;
    return this.keyspace.onExpiry !== OnExpiry.ignore;
  }

  /** The expire time: ms since 1970, as a BigInt if above 2^53, or NEVER. */
  expiryOf(ref: Ref): number | bigint {
    const atMs = this.entries.expireAtMs(ref);
    return atMs <= Number.MAX_SAFE_INTEGER ? atMs : this.entries.exactExpireAtMs(ref);
  }

  /** The bytes of a string entry. The view is shared: it is valid until the next call of a method that uses it. */
  stringAt(ref: Ref): ValueView {
    return this.entries.view(ref, this.value);
  }

  /**
   * Makes an entry with the value of `ref` and another key or expire time. It is not yet in the database. If the value
   * has a block of its own, both entries may share it, so the new one must replace the old.
   */
  withKey(key: Uint8Array, ref: Ref, expireAtMs: number): Ref {
    const isString = this.entries.type(ref) === Type.string;
    const next = isString
      ? this.stringWithKey(key, ref, expireAtMs, true)
      : this.collectionWithKey(key, ref, expireAtMs);
    this.copyFarExpiry(ref, next, expireAtMs);
    return next;
  }

  private stringWithKey(key: Uint8Array, ref: Ref, expireAtMs: number, shares: boolean): Ref {
    const { entries } = this;
    const type = Type.string;
    const access = entries.access(ref);
    const old = entries.view(ref, new ValueView());
    let encoding = entries.encoding(ref);
    if (shares && entries.hasExternalValue(ref)) {
      const shape: EntryShape = { type, encoding, expireAtMs, access };
      const next = entries.createExternal(key, 0, key.length, shape, old.block, old.length);
      this.keyspace.retainValue(ref);
      return next;
    }
    // In Valkey a longer key or an expire time may leave too little room for an embedded string.
    if (encoding === Encoding.embstr) {
      encoding = embeddedOrRaw(old.length, key.length, expireAtMs !== NEVER);
    }
    const next = entries.create(key, 0, key.length, type, encoding, expireAtMs, access, old.length);
    const { bytes, start } = entries.view(next, this.value);
    copyBytes(old.bytes, old.start, old.end, bytes, start);
    return next;
  }

  private collectionWithKey(key: Uint8Array, ref: Ref, expireAtMs: number): Ref {
    const { entries, keyspace } = this;
    const shape: EntryShape = {
      type: entries.type(ref),
      encoding: entries.encoding(ref),
      expireAtMs,
      access: entries.access(ref),
    };
    if (!entries.hasExternalValue(ref)) {
      return entries.copyEmbedded(key, 0, key.length, shape, ref);
    }
    keyspace.retainValue(ref);
    const next = entries.createCollection(key, 0, key.length, shape, entries.value(ref));
    entries.setHasVolatileFields(next, entries.hasVolatileFields(ref));
    return next;
  }

  /** As `withKey`, but the two entries share no block. For COPY. */
  copyWithKey(key: Uint8Array, ref: Ref, expireAtMs: number): Ref {
    const { entries, keyspace } = this;
    if (entries.type(ref) === Type.string) {
      const next = this.stringWithKey(key, ref, expireAtMs, false);
      this.copyFarExpiry(ref, next, expireAtMs);
      return next;
    }
    const next = this.withKey(key, ref, expireAtMs);
    if (!entries.hasExternalValue(next)) return next;
    const shared = entries.value(next);
    try {
      if (isCollection(entries.encoding(ref))) {
        const copy = keyspace.collections.peek(entries.type(ref), shared).duplicate();
        entries.setValue(next, filled(copy, () => copy.copySharedBlocks()).head);
        entries.setHasVolatileFields(next, copy.hasVolatileFields);
      } else entries.setValue(next, keyspace.arena.clone(shared));
    } catch (error) {
      keyspace.arena.release(next);
      throw error;
    } finally {
      keyspace.arena.release(shared);
    }
    return next;
  }

  /** Copies an expire time above 2^53 exactly: `expireAtMs`, which `next` was created with, is rounded. */
  private copyFarExpiry(ref: Ref, next: Ref, expireAtMs: number): void {
    const { entries } = this;
    if (expireAtMs <= Number.MAX_SAFE_INTEGER || expireAtMs !== entries.expireAtMs(ref)) return;
    entries.setExactExpireAtMs(next, entries.exactExpireAtMs(ref));
  }

  /**
   * Stores a listpack or intset that `Entries.openPacked` found in `ref`, after changes. Returns the entry, which is
   * another one if the contents have moved: `ref` must then not be used any more.
   */
  storePacked(ref: Ref, packed: PackedContents): Ref {
    if (packed.block === ref) return ref;
    return this.replaceBy(ref, this.entries.storePacked(ref, packed));
  }

  /**
   * Frees the room that a listpack or intset has left in its entry when it was converted to a larger collection.
   * Returns the entry, as `storePacked`.
   */
  trimEntry(ref: Ref): Ref {
    return this.replaceBy(ref, this.entries.trimmed(ref));
  }

  /** Puts entry `next` in the place of `ref`, which is then freed, unless they are the same. Returns `next`. */
  private replaceBy(ref: Ref, next: Ref): Ref {
    if (next === ref) return ref;
    this.replaceMoved(this.hashOf(next), ref, next);
    this.keyspace.arena.release(ref);
    return next;
  }

  /** Puts entry `next` in the place of `ref`, of which it is a copy. */
  replaceMoved(hash: number, ref: Ref, next: Ref): void {
    this.keyspace.memos?.advance(next);
    this.keyspace.snapshot?.beforeInsert(next, ref);
    this.keys.replace(hash, ref, next);
    if (this.entries.hasExpiry(next)) this.expires.replace(hash, ref, next);
    if (this.entries.hasVolatileFields(next)) this.keysWithVolatileFields.replace(hash, ref, next);
    if (this.isListed(next)) this.listedKeys.replace(hash, ref, next);
  }

  private isListed(ref: Ref): boolean {
    return ((this.keyspace.listedTypes >>> this.entries.type(ref)) & 1) !== 0;
  }

  private list(hash: number, ref: Ref): void {
    this.listedKeys.insert(hash, ref);
    this.termIndex.add(hash, this.termsOf(ref));
  }

  private unlist(hash: number, ref: Ref): void {
    this.listedKeys.remove(hash, ref);
    this.termIndex.remove(hash, this.termsOf(ref));
  }

  private termsOf(ref: Ref): number[] {
    const { entries, keyspace } = this;
    const type = entries.type(ref);
    const terms = keyspace.termsOfType[type]?.(keyspace.collections.open(type, entries.value(ref)));
    return hashTerms(keyspace.hash, terms ?? []);
  }

  /** Runs `change`, which must either give the entry's value these terms, or throw and leave its terms unchanged. */
  changeTerms(ref: Ref, terms: Iterable<IndexTerm>, change: () => void): void {
    const hash = this.hashOf(ref);
    const previous = this.termsOf(ref);
    const next = hashTerms(this.keyspace.hash, terms);
    this.termIndex.add(hash, next);
    try {
      change();
    } catch (error) {
      this.termIndex.remove(hash, next);
      throw error;
    }
    this.termIndex.remove(hash, previous);
  }

  /** Visits the listed entries that have a term of every group, and possibly others. */
  forEachListed(groups: readonly Iterable<IndexTerm>[], visit: (ref: Ref) => void): void {
    if (groups.length === 0) return this.listedKeys.forEach(visit);
    const hashed = groups.map((terms) => hashTerms(this.keyspace.hash, terms));
    for (const candidate of this.termIndex.candidates(hashed)) {
      const visitCandidate = (ref: Ref, hash: number) => hash === candidate && visit(ref);
      // A cursor is a hash. With an ignored bit, the scan does not stop inside a crowd of colliding keys.
      this.listedKeys.scan(candidate, 1, visitCandidate, 1);
    }
  }

  private newKeys(): KeyDict {
    const { keyspace } = this;
    const { arena, hash, settings } = keyspace;
    if (settings.clusterEnabled) return new SlottedDict(arena, ENTRY_KEY_LAYOUT, hash, keyspace);
    return new Dict(arena, ENTRY_KEY_LAYOUT, hash);
  }

  /** Removes all keys in constant time. The caller must release the entries of the returned table. */
  detachAll(): KeyDict {
    const { keys } = this;
    this.keyspace.memos = null;
    this.expires.clear();
    this.keysWithVolatileFields.clear();
    this.listedKeys.clear();
    this.termIndex.clear();
    this.keys = this.newKeys();
    this.keysOfType.fill(0);
    return keys;
  }

  /** Exchanges all keys with another database. */
  swapWith(other: Database): void {
    this.keyspace.expiryWatcher?.drop();
    [this.keys, other.keys] = [other.keys, this.keys];
    [this.keysOfType, other.keysOfType] = [other.keysOfType, this.keysOfType];
    [this.listedKeys, other.listedKeys] = [other.listedKeys, this.listedKeys];
    [this.termIndex, other.termIndex] = [other.termIndex, this.termIndex];
    [this.expires, other.expires] = [other.expires, this.expires];
    [this.keysWithVolatileFields, other.keysWithVolatileFields] = [
      other.keysWithVolatileFields,
      this.keysWithVolatileFields,
    ];
  }

  /**
   * The entry of key `bytes[start, end)` for a command that reads, or NONE. Counts a keyspace hit or miss.
   *
   * @param touches - Whether to update the entry's access word.
   */
  findForRead(bytes: Uint8Array, start: number, end: number, touches = true): Ref {
    const ref = this.peek(bytes, start, end);
    if (ref === NONE) {
      this.keyspace.stats.misses++;
      this.keyspace.observer.missed(this, bytes, start, end);
      return NONE;
    }
    this.countHit(ref, touches);
    return ref;
  }

  /** The effects of a read that has found this entry. */
  countHit(ref: Ref, touches: boolean): void {
    this.keyspace.stats.hits++;
    if (touches) this.touch(ref);
  }

  /**
   * As `findForRead`, for a command that writes. Counts no hit or miss, and deletes an expired key even when reads only
   * hide it, as on a server in import mode.
   */
  findForWrite(bytes: Uint8Array, start: number, end: number, touches = true): Ref {
    const hash = this.keyspace.keyHash(bytes, start, end);
    const ref = this.keys.find(hash, bytes, start, end);
    if (ref === NONE) return NONE;
    if (this.isExpired(ref)) {
      this.expire(hash, ref);
      return NONE;
    }
    this.beforeChange(ref);
    if (touches) this.touch(ref);
    return ref;
  }

  /** Must be called before the value of an entry changes, unless `findForWrite` returned the entry. */
  beforeChange(ref: Ref): void {
    const { memos, snapshot } = this.keyspace;
    if (memos !== null) memos.advance(ref);
    if (snapshot !== null) snapshot.beforeChange(this, ref);
  }

  /** As `findForRead`, without counting and without updating the access word. */
  peek(bytes: Uint8Array, start: number, end: number): Ref {
    const hash = this.keyspace.keyHash(bytes, start, end);
    return this.unlessExpired(hash, this.keys.find(hash, bytes, start, end));
  }

  /** `ref`, or NONE if the entry has expired, which may delete it. */
  private unlessExpired(hash: number, ref: Ref): Ref {
    if (ref === NONE || !this.isExpired(ref)) return ref;
    if (this.keyspace.onExpiry === OnExpiry.remove) this.expire(hash, ref);
    else this.keyspace.observer.skippedExpired();
    return NONE;
  }

  /** Deletes an expired entry. @param isActive - Whether no command has come across it. */
  expire(hash: number, ref: Ref, isActive = false): void {
    this.keyspace.stats.expired++;
    this.keyspace.observer.expired(this, ref, isActive);
    this.removeEntry(hash, ref, RemovalReason.expired);
  }

  private touch(ref: Ref): void {
    this.entries.setAccess(ref, this.keyspace.accessClock.next(this.entries.access(ref)));
  }

  /**
   * Sets key `key[keyStart, keyEnd)` to string `bytes[start, end)`, whatever its value and type were.
   *
   * @param expireAtMs - ms since 1970, or NEVER.
   * @param mayBeInteger - Whether the encoding of a 64-bit integer is `int`. It is not when a script sets the value.
   */
  setString(
    key: Uint8Array,
    keyStart: number,
    keyEnd: number,
    bytes: Uint8Array,
    start: number,
    end: number,
    expireAtMs: number,
    mayBeInteger = true,
  ): void {
    const length = end - start;
    const { keyspace, entries, value } = this;
    const hash = keyspace.keyHash(key, keyStart, keyEnd);
    const previous = this.findToReplace(hash, key, keyStart, keyEnd);
    // Like Valkey, which chooses the encoding of the new value before it removes the old expire time.
    const expires = expireAtMs !== NEVER || (previous !== NONE && entries.hasExpiry(previous));
    const encoding = mayBeInteger
      ? stringEncoding(bytes, start, end, keyEnd - keyStart, expires)
      : embeddedOrRaw(length, keyEnd - keyStart, expires);
    const access = keyspace.accessClock.initial();
    if (previous !== NONE && expireAtMs === NEVER) {
      if (entries.overwrite(previous, bytes, start, length, encoding, access)) return;
    }
    const ref = entries.create(
      key,
      keyStart,
      keyEnd,
      Type.string,
      encoding,
      expireAtMs,
      access,
      length,
    );
    entries.view(ref, value);
    entries.write(value.block, value.start, bytes, start, length);
    if (previous !== NONE) this.copyFarExpiry(previous, ref, expireAtMs);
    this.putEntry(hash, previous, ref);
  }

  /**
   * Sets key `key[keyStart, keyEnd)` to a safe integer, and keeps its expire time.
   *
   * @param ref - The key's current entry, a string, or NONE.
   */
  setInteger(key: Uint8Array, keyStart: number, keyEnd: number, ref: Ref, integer: number): void {
    const { entries, value } = this;
    const length = integerLength(integer);
    if (ref !== NONE && length <= entries.room(ref) && entries.isUnshared(ref)) {
      entries.setLength(ref, length);
      entries.setEncoding(ref, Encoding.int);
      entries.view(ref, value);
      writeInteger(integer, value.bytes, value.start);
      return;
    }
    const { keyspace } = this;
    const next = entries.create(
      key,
      keyStart,
      keyEnd,
      Type.string,
      Encoding.int,
      ref === NONE ? NEVER : entries.expireAtMs(ref),
      keyspace.accessClock.initial(),
      length,
    );
    entries.view(next, value);
    writeInteger(integer, value.bytes, value.start);
    if (ref !== NONE) this.copyFarExpiry(ref, next, entries.expireAtMs(ref));
    this.putEntry(keyspace.keyHash(key, keyStart, keyEnd), ref, next);
  }

  /** The entry that a new value replaces, or NONE. An expired one is deleted first, and reported as expired. */
  private findToReplace(hash: number, key: Uint8Array, keyStart: number, keyEnd: number): Ref {
    const ref = this.keys.find(hash, key, keyStart, keyEnd);
    if (ref === NONE) return NONE;
    this.beforeChange(ref);
    if (!this.entries.hasExpiry(ref) || !this.hasExpired(ref)) return ref;
    if (this.keyspace.onExpiry !== OnExpiry.remove) return ref;
    this.expire(hash, ref);
    return NONE;
  }

  /**
   * Adds entry `next`, in place of `previous` unless that is NONE. Both have the same key. `previous` is released.
   *
   * @throws When there is no memory for it. `next` is then released, and the database is unchanged.
   */
  putEntry(hash: number, previous: Ref, next: Ref): void {
    if (previous !== NONE) this.beforeChange(previous);
    this.keyspace.memos?.advance(next);
    this.keyspace.snapshot?.beforeInsert(next, NONE);
    const hadExpiry = previous !== NONE && this.entries.hasExpiry(previous);
    const hasExpiry = this.entries.hasExpiry(next);
    this.insertInTables(hash, next, previous === NONE, hasExpiry && !hadExpiry);
    this.keyspace.expiryWatcher?.changed(this, next);
    if (previous === NONE) {
      this.countType(next, 1);
      this.keyspace.observer.created(this, next);
      return;
    }
    if (this.entries.type(previous) !== this.entries.type(next)) {
      this.countType(previous, -1);
      this.countType(next, 1);
      this.keyspace.observer.typeChanged(this, next);
    }
    this.keys.replace(hash, previous, next);
    if (hasExpiry && hadExpiry) this.expires.replace(hash, previous, next);
    else if (hadExpiry) this.expires.remove(hash, previous);
    if (this.entries.hasVolatileFields(previous))
      this.keysWithVolatileFields.remove(hash, previous);
    if (this.isListed(previous)) this.unlist(hash, previous);
    this.keyspace.snapshot?.beforeRelease(hash);
    this.keyspace.releaseEntry(previous);
  }

  private countType(ref: Ref, change: number): void {
    const type = this.entries.type(ref);
    this.keysOfType[type] = (this.keysOfType[type] as number) + change;
  }

  /** The part of `putEntry` that can run out of memory. Reverts its changes when that happens. */
  private insertInTables(hash: number, next: Ref, inKeys: boolean, inExpires: boolean): void {
    try {
      if (inKeys) this.keys.insert(hash, next);
      if (inExpires) this.expires.insert(hash, next);
      if (this.entries.hasVolatileFields(next)) this.keysWithVolatileFields.insert(hash, next);
      if (this.isListed(next)) this.list(hash, next);
    } catch (error) {
      this.listedKeys.remove(hash, next);
      this.keysWithVolatileFields.remove(hash, next);
      this.expires.remove(hash, next);
      this.keys.remove(hash, next);
      this.keyspace.releaseEntry(next);
      throw error;
    }
  }

  /** Must be called when the expire times of a hash's fields have changed. */
  setHasVolatileFields(ref: Ref, isVolatile: boolean): void {
    if (this.entries.hasVolatileFields(ref) !== isVolatile) {
      this.entries.setHasVolatileFields(ref, isVolatile);
      if (isVolatile) this.keysWithVolatileFields.insert(this.hashOf(ref), ref);
      else this.keysWithVolatileFields.remove(this.hashOf(ref), ref);
    }
    if (isVolatile) this.keyspace.expiryWatcher?.changed(this, ref);
  }

  /**
   * As `putEntry`, but reported to the observer as if `previous` were deleted and `next` then added.
   *
   * @param isNew - Whether the key counts as a new one, for keyspace events.
   */
  deleteAndAdd(previous: Ref, next: Ref, isNew = true): void {
    const { observer } = this.keyspace;
    if (previous !== NONE) observer.removed(this, previous);
    this.putEntry(this.hashOf(next), previous, next);
    if (previous !== NONE) observer[isNew ? 'created' : 'typeChanged'](this, next);
  }

  /**
   * Changes the length of a string. Bytes beyond the old length are undefined. Returns the entry, which may be a new
   * one. The shared view of `stringAt` then shows the string.
   */
  resizeString(ref: Ref, length: number): Ref {
    const { entries } = this;
    if (length <= entries.room(ref) && entries.isUnshared(ref)) {
      entries.setLength(ref, length);
      entries.setEncoding(ref, Encoding.raw);
      entries.view(ref, this.value);
      return ref;
    }
    const old = entries.view(ref, new ValueView());
    // A string that grows once is likely to grow again, so it gets 25 % more room than it needs, up to 1 MiB.
    const spare = length > old.length ? Math.min(length >>> 2, 1024 * 1024) : 0;
    const key = entries.key(ref);
    const next = entries.create(
      key,
      0,
      key.length,
      Type.string,
      Encoding.raw,
      entries.expireAtMs(ref),
      entries.access(ref),
      length,
      spare,
    );
    entries.view(next, this.value);
    const kept = Math.min(length, old.length);
    copyBytes(old.bytes, old.start, old.start + kept, this.value.bytes, this.value.start);
    this.copyFarExpiry(ref, next, entries.expireAtMs(ref));
    this.putEntry(this.hashOf(ref), ref, next);
    return next;
  }

  /** Sets the expire time, in ms since 1970 or NEVER. Returns the entry, which may be a new one. */
  setExpiry(ref: Ref, expireAtMs: number): Ref {
    const { entries } = this;
    this.beforeChange(ref);
    if (expireAtMs !== NEVER && entries.hasExpiry(ref)) {
      entries.setExpireAtMs(ref, expireAtMs);
      this.keyspace.expiryWatcher?.changed(this, ref);
      return ref;
    }
    if (expireAtMs === NEVER && !entries.hasExpiry(ref)) return ref;
    const next = this.withKey(entries.key(ref), ref, expireAtMs);
    // In Valkey the expire time takes room in the object, which may leave too little for an embedded string.
    if (entries.encoding(next) === Encoding.embstr && expireAtMs !== NEVER) {
      const { length } = entries.view(next, this.value);
      entries.setEncoding(next, embeddedOrRaw(length, entries.keyLength(next), true));
    }
    this.putEntry(this.hashOf(ref), ref, next);
    return next;
  }

  /** As `setExpiry`, for any 64-bit time. Times before 1970 become 0, and times above 2^53 stay exact. */
  setExactExpiry(ref: Ref, expireAtMs: number | bigint): Ref {
    const next = this.setExpiry(ref, Math.max(0, Number(expireAtMs)));
    if (expireAtMs > Number.MAX_SAFE_INTEGER) {
      this.entries.setExactExpireAtMs(next, BigInt(expireAtMs));
    }
    return next;
  }

  /**
   * Sets key `key[start, end)` to a collection.
   *
   * @param value - The block of a listpack or intset, which must be opened anew afterwards, or the head of a larger
   * collection.
   * @param previous - The key's current entry, or NONE.
   */
  addCollection(
    key: Uint8Array,
    start: number,
    end: number,
    type: Type,
    encoding: Encoding,
    value: Ref,
    previous: Ref = NONE,
  ): Ref {
    const { entries, keyspace } = this;
    const access = keyspace.accessClock.initial();
    const shape: EntryShape = { type, encoding, expireAtMs: NEVER, access };
    const ref = entries.createCollection(key, start, end, shape, value);
    this.putEntry(keyspace.keyHash(key, start, end), previous, ref);
    return ref;
  }

  /**
   * Sets key `key[start, end)` to an empty listpack or intset, at which `packed` then points.
   *
   * @param room - The length in bytes by which it can grow in place.
   * @param previous - The key's current entry, or NONE.
   */
  addPacked(
    key: Uint8Array,
    start: number,
    end: number,
    type: Type,
    packed: PackedContents,
    room: number,
    previous: Ref = NONE,
  ): Ref {
    const { entries, keyspace } = this;
    const access = keyspace.accessClock.initial();
    const shape: EntryShape = { type, encoding: Encoding.listpack, expireAtMs: NEVER, access };
    const ref = entries.createPacked(key, start, end, shape, packed, room);
    this.putEntry(keyspace.keyHash(key, start, end), previous, ref);
    return ref;
  }

  /**
   * Deletes key `bytes[start, end)`. Returns false if there is none or it has expired. Where expired keys are only
   * hidden, they count as existing.
   */
  delete(
    bytes: Uint8Array,
    start: number,
    end: number,
    removal: RemovalReason = RemovalReason.replaced,
  ): boolean {
    const hash = this.keyspace.keyHash(bytes, start, end);
    const ref = this.keys.find(hash, bytes, start, end);
    if (ref === NONE) return false;
    if (this.keyspace.onExpiry === OnExpiry.remove && this.isExpired(ref)) {
      this.expire(hash, ref);
      return false;
    }
    this.removeEntry(hash, ref, removal);
    return true;
  }

  /** Deletes key `bytes[start, end)` without checking whether it has expired. Returns whether it existed. */
  deleteEvenExpired(bytes: Uint8Array, start: number, end: number): boolean {
    const ref = this.entryOf(bytes, start, end);
    if (ref === NONE) return false;
    this.removeEntry(this.keyspace.keyHash(bytes, start, end), ref);
    return true;
  }

  /** Removes an entry from the database and releases it. */
  removeEntry(hash: number, ref: Ref, removal: RemovalReason = RemovalReason.replaced): void {
    this.beforeChange(ref);
    this.keyspace.observer.removed(this, ref);
    if (this.entries.hasExpiry(ref)) this.expires.remove(hash, ref);
    if (this.entries.hasVolatileFields(ref)) this.keysWithVolatileFields.remove(hash, ref);
    if (this.isListed(ref)) this.unlist(hash, ref);
    this.keys.remove(hash, ref);
    this.countType(ref, -1);
    this.keyspace.snapshot?.beforeRelease(hash);
    this.keyspace.releaseEntry(ref, removal);
  }

  /** Deletes all keys. Returns how many there were. */
  clear(): number {
    const { size } = this.keys;
    const { keyspace } = this;
    const keys = this.detachAll();
    if (!keyspace.snapshot?.takesTable(keys)) {
      keys.forEach((ref) => {
        keyspace.releaseEntry(ref);
      });
      keys.clear();
    }
    return size;
  }

  /** Deletes all keys in constant time. Their memory is freed in the background. */
  clearLater(): void {
    const { keyspace } = this;
    const keys = this.detachAll();
    if (!keyspace.snapshot?.takesTable(keys)) keyspace.lazyFree.addDict(keys);
  }
}
