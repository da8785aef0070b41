/** The keyspace of one server: its databases, and the memory, clock and background work that they share. */

import { NO_BYTES } from '../../protocol/bytes/byte-views.js';
import { keySlot } from '../../protocol/slots.js';
import type { Clock } from '../../runtime/clock.js';
import type { Random } from '../../runtime/random.js';
import { HeapGuard } from '../heap.js';
import type { Arena, Ref } from '../store/arena.js';
import {
  type Collection,
  type CollectionClass,
  Collections,
  isCollection,
} from '../store/collection.js';
import { Entries } from '../store/entries.js';
import { TYPE_NAMES, type Type } from '../store/entry.js';
import { type HashFunction, KnownHash } from '../store/hash-function.js';
import type { IndexTerm } from '../store/records/term-index.js';
import { ActiveExpiry } from './active-expiry.js';
import { Database } from './database.js';
import { OnExpiry } from './expired-keys.js';
import { HiddenSlots } from './hidden-slots.js';
import { type FreeStep, LazyFree } from './lazy-free.js';
import { AccessClock } from './lru-lfu.js';
import { type KeyspaceObserver, NO_OBSERVER } from './observer.js';
import { isLazy, RemovalReason } from './removal-reason.js';
import type { ReplyMemos } from './reply-memos.js';
import type { KeyspaceSettings } from './settings.js';
import type { Schedule } from './slices.js';
import type { SnapshotGuard } from './snapshot-guard.js';

/** Values with up to this many elements are never freed in the background: freeing them takes no time worth saving. */
const MAX_FREED_AT_ONCE = 64;

/** A value of `Keyspace.heavyReads` that stays negative. */
export const NO_SAMPLES = -(2 ** 30);

export interface KeyspaceStats {
  hits: number;
  misses: number;
  expired: number;
  /** Hash fields that expired. */
  expiredFields: number;
  /** Reads that a memo has answered. */
  memoHits: number;
}

export interface KeyspaceParts {
  readonly arena: Arena;
  readonly hash: HashFunction;
  readonly clock: Clock;
  readonly random: Random;
  readonly databaseCount: number;
  /** Setting `active-expire-effort`, 1 to 10. Default: 1. */
  readonly activeExpireEffort?: () => number;
  readonly settings: KeyspaceSettings;
  /** Default: a timer of the clock. */
  readonly schedule?: Schedule;
}

export class Keyspace {
  readonly arena: Arena;
  readonly heap: HeapGuard;
  readonly entries: Entries;
  readonly collections: Collections;
  readonly hash: HashFunction;
  readonly clock: Clock;
  readonly random: Random;
  readonly settings: KeyspaceSettings;
  readonly accessClock: AccessClock;
  readonly databases: readonly Database[];
  /** The names that TYPE returns, by the code of a type. Modules add theirs. */
  readonly typeNames: string[] = [...TYPE_NAMES];
  /** The types whose keys are in `Database.listedKeys`: a bit for each code. */
  listedTypes = 0;
  /** By type code, the function that returns a value's terms for `Database.termIndex`. Only listed types have one. */
  readonly termsOfType: (((value: Collection) => Iterable<IndexTerm>) | undefined)[] = [];
  readonly stats: KeyspaceStats = { hits: 0, misses: 0, expired: 0, expiredFields: 0, memoHits: 0 };

  /** Slots whose keys clients must not see; null without `cluster-enabled`. */
  readonly hiddenSlots: HiddenSlots | null;
  /** The snapshot in progress, or null. */
  snapshot: SnapshotGuard | null = null;
  /** Null while no heavy read is watched. Setting it to null is always safe. */
  memos: ReplyMemos | null = null;
  /** Counts heavy reads, to choose a sample of them for `memos`. None is chosen while it is negative. */
  heavyReads = 0;
  /** For tests: every read that can have a memo gets one, and runs anyway, to be compared with it. */
  checksMemos = false;

  /**
   * The hash and the slot of the current command's first key, if the server has computed them ahead of time. It is a
   * field because an argument would have to pass through every lookup and every change.
   */
  readonly knownKey = new KnownHash();
  /** With `cluster-enabled`, the hash slot of `knownKey`. */
  knownSlot = 0;

  /** How commands treat expired keys: depends on the server's role, and on the client whose command runs. */
  onExpiry: OnExpiry = OnExpiry.remove;
  /** Whether RESTORE accepts payloads with a wrong checksum. Set by DEBUG SET-SKIP-CHECKSUM-VALIDATION. */
  skipsChecksums = false;
  /** The server sets this to be notified of expired, new and removed keys. */
  observer: KeyspaceObserver = NO_OBSERVER;

  /** Frees large values and whole databases in the background. */
  readonly lazyFree: LazyFree;
  /** Deletes expired keys in the background. */
  readonly activeExpiry: ActiveExpiry;
  /** Is told of new expire times, and when they can no longer be followed. */
  expiryWatcher: { changed(database: Database, ref: Ref): void; drop(): void } | null = null;
  /** Runs background work after a delay. */
  readonly schedule: Schedule;

  private readonly owned = new Map<new () => object, object>();
  private readonly lastOwned: { maker: unknown; instance: unknown } = {
    maker: null,
    instance: null,
  };

  constructor(parts: KeyspaceParts) {
    const { arena } = parts;
    this.arena = arena;
    this.heap = new HeapGuard(parts.clock);
    this.entries = new Entries(arena);
    this.collections = new Collections(this);
    this.hash = parts.hash;
    this.clock = parts.clock;
    this.random = parts.random;
    this.settings = parts.settings;
    this.hiddenSlots = this.settings.clusterEnabled ? new HiddenSlots() : null;
    this.accessClock = new AccessClock(parts.clock, parts.random);
    this.databases = Array.from({ length: parts.databaseCount }, (_, id) => new Database(this, id));
    this.schedule = parts.schedule ?? ((delayMs, task) => parts.clock.after(delayMs, task));
    this.lazyFree = new LazyFree(
      parts.clock,
      this.schedule,
      (ref) => this.releaseEntry(ref),
      () => arena.usedBytes + arena.outsideBytes + arena.bufferBytes,
    );
    this.activeExpiry = new ActiveExpiry(this, parts.activeExpireEffort ?? (() => 1));
  }

  /** Returns a new view of the collection of an entry. `kind` is the class for the entry's type. */
  collection<T extends Collection>(ref: Ref, kind: CollectionClass<T>): T {
    return new kind(this).open(this.entries.value(ref));
  }

  /** As `collection`, but with one object for all calls. It is valid until the next call, so do not keep it. */
  peek<T extends Collection>(ref: Ref, kind: CollectionClass<T>): T {
    const collection = this.collections.peek(this.entries.type(ref), this.entries.value(ref));
    if (!(collection instanceof kind)) throw new TypeError(`The value is no ${kind.name}`);
    return collection;
  }

  /**
   * Memory of an entry and its value in bytes, without the tables that refer to it. For a large value it is estimated
   * from `samples` elements, or exact when `samples` is 0.
   */
  entryBytes(ref: Ref, samples: number): number {
    const { arena, entries } = this;
    const own = arena.capacity(ref);
    if (!entries.hasExternalValue(ref)) return own;
    const value = entries.value(ref);
    if (isCollection(entries.encoding(ref))) {
      const collection = this.collections.peek(entries.type(ref), value);
      return own + arena.capacity(value) + collection.bytes(samples);
    }
    return own + arena.capacity(value);
  }

  /** Increments the reference count of the value of `ref`, for a second entry with the same value. */
  retainValue(ref: Ref): void {
    this.arena.retain(this.entries.value(ref));
  }

  /** Removes the memos that were not used since the last call. */
  sweepMemos(): void {
    this.heavyReads = 0;
    this.memos?.sweep();
    if (this.memos?.count === 0) this.memos = null;
  }

  /** Frees the memory of all memos, and makes no more until the next sweep. Returns false if there were none. */
  giveUpMemos(): boolean {
    if (this.memos === null) return false;
    this.memos = null;
    this.heavyReads = NO_SAMPLES;
    return true;
  }

  /** Ends all background work. Memory that was still to be freed is freed now. */
  stop(): void {
    this.activeExpiry.stop();
    this.lazyFree.drain();
  }

  /** Database `index`, marked as used. Undefined if the number is too high. */
  use(index: number): Database | undefined {
    const database = this.databases[index];
    if (database !== undefined) database.wasUsed = true;
    return database;
  }

  /** Number of keys in all databases. */
  get size(): number {
    return this.databases.reduce((sum, database) => sum + database.keys.size, 0);
  }

  /**
   * This keyspace's only instance of class `maker`, created on first use. It is meant for scratch buffers that commands
   * share.
   */
  singleton<T extends object>(maker: new () => T): T {
    // Most requests need the same one as the request before.
    if (maker === this.lastOwned.maker) return this.lastOwned.instance as T;
    const instance = this.owned.getOrInsertComputed(maker, construct);
    this.lastOwned.maker = maker;
    this.lastOwned.instance = instance;
    return instance as T;
  }

  /**
   * Drops the singletons whose class has `isView`. Such an object still points into the page that it last read, which
   * keeps the memory of a deleted value from being collected. The known hashes do the same to a long request.
   */
  forgetViews(): void {
    for (const maker of this.owned.keys()) if ('isView' in maker) this.owned.delete(maker);
    this.lastOwned.maker = null;
    this.lastOwned.instance = null;
    this.knownKey.bytes = NO_BYTES;
    this.hash.known.bytes = NO_BYTES;
    for (const database of this.databases) database.forgetView();
  }

  /** The hash of key `bytes[start, end)`. */
  keyHash(bytes: Uint8Array, start: number, end: number): number {
    if (this.knownKey.isOf(bytes, start, end)) return this.knownKey.hash;
    return this.hash.hash(bytes, start, end);
  }

  /** The hash slot of key `bytes[start, end)`. Only with `cluster-enabled`. */
  keySlot(bytes: Uint8Array, start: number, end: number): number {
    return this.knownKey.isOf(bytes, start, end) ? this.knownSlot : keySlot(bytes, start, end);
  }

  /** Forgets the hashes that were computed ahead: the bytes of their request are about to be reused. */
  forgetHashes(): void {
    this.knownKey.forget();
    this.hash.known.forget();
  }

  /** Whether clients must not see the key of this entry, because its slot is being migrated. */
  isHidden(ref: Ref): boolean {
    const { hiddenSlots } = this;
    return hiddenSlots !== null && !hiddenSlots.isEmpty && hiddenSlots.has(this.slotOf(ref));
  }

  /** The hash slot of an entry's key. */
  slotOf(ref: Ref): number {
    const { arena, entries } = this;
    const start = entries.keyStart(ref);
    return keySlot(arena.bytes[ref >>> 16] as Uint8Array, start, start + entries.keyLength(ref));
  }

  /** Decrements the entry's reference count, and frees the entry and its value at zero. */
  releaseEntry(ref: Ref, removal: RemovalReason = RemovalReason.replaced): void {
    const { arena, entries } = this;
    if (arena.references(ref) === 1 && entries.hasExternalValue(ref)) {
      const value = entries.value(ref);
      if (isCollection(entries.encoding(ref)))
        this.releaseCollection(entries.type(ref), value, removal);
      else arena.release(value);
    }
    arena.release(ref);
  }

  /** Subtracts one owner of a collection. The last one frees it. */
  releaseCollection(type: Type, head: Ref, removal: RemovalReason = RemovalReason.replaced): void {
    const { arena, collections } = this;
    if (arena.references(head) > 1) {
      arena.release(head);
      return;
    }
    const collection = collections.peekToFree(type, head);
    if (collection.size <= MAX_FREED_AT_ONCE) collection.free();
    else {
      const freed = collections.open(type, head);
      this.free(freed.size, () => freed.freeSome(), removal);
    }
  }

  /**
   * Calls `step` until it returns true, which frees a value of so many elements. A large one is freed in the background
   * if the `lazyfree-lazy-` setting for this reason is on.
   */
  free(elements: number, step: FreeStep, removal: RemovalReason = RemovalReason.replaced): void {
    const { clock } = this;
    if (elements <= MAX_FREED_AT_ONCE) while (!step());
    else if (isLazy(removal, this.settings)) this.lazyFree.addValue(step);
    else {
      const startMs = clock.elapsedMs();
      while (!step());
      this.observer.freed(removal, clock.elapsedMs() - startMs);
    }
  }
}

const construct = (maker: new () => object): object => new maker();
