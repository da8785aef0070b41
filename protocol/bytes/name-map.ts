/**
 * A map for names that clients choose, or their hashes, in which one name costs the same however many others there are.
 *
 * V8's `Map` keeps a deleted entry in its hash chain until the table is rebuilt, which is rare for a large one. A key that
 * is deleted and added repeatedly therefore gets slower each time, and each new iterator first skips all deleted entries.
 * So a large `NameMap` only empties an entry, reuses it if the name returns, and deletes the empty ones in batches.
 *
 * Entries are in the order of insertion, except that a reused one keeps its position.
 */
import { TextMap } from './text-map.js';

/** V8 rebuilds a smaller table often enough. */
const MIN_LARGE_SIZE = 64;
/** A batch has this share of the size, which spreads its cost, and bounds the memory of empty entries. */
const BATCH_SHARE = 1 / 32;
/** In a batch, a name counts once more for this many characters. */
const CHARACTERS_PER_ENTRY = 64;

export class NameMap<K extends string | number, V extends object | number> {
  private readonly entries = new TextMap<K, V | undefined>();
  private emptyCount = 0;
  /** The keys that were deleted since the last batch. Some are in use again. */
  private deleted: K[] = [];
  private deletedWeight = 0;
  private evictionCursor: Iterator<K, undefined> | null = null;
  private evicting: K | undefined;

  get size(): number {
    return this.entries.size - this.emptyCount;
  }

  get(key: K): V | undefined {
    return this.entries.get(key);
  }

  has(key: K): boolean {
    return this.entries.get(key) !== undefined;
  }

  set(key: K, value: V): void {
    const { entries } = this;
    const { size } = entries;
    const mayReuse = this.emptyCount > 0 && !this.has(key);
    entries.set(key, value);
    if (mayReuse && entries.size === size) this.emptyCount--;
  }

  delete(key: K): boolean {
    const { entries } = this;
    if (entries.size < MIN_LARGE_SIZE && this.deleted.length === 0) {
      this.evictionCursor = null;
      return entries.delete(key);
    }
    if (!this.has(key)) return false;
    // An evicted name must not return to the front, where it would be evicted again.
    if (key === this.evicting) {
      entries.delete(key);
      this.evicting = undefined;
    } else {
      entries.set(key, undefined);
      this.emptyCount++;
    }
    this.deleted.push(key);
    this.deletedWeight +=
      typeof key === 'string' ? Math.ceil((key.length + 1) / CHARACTERS_PER_ENTRY) : 1;
    if (this.deletedWeight > entries.size * BATCH_SHARE) this.deleteEmpty();
    return true;
  }

  clear(): void {
    this.entries.clear();
    this.deleteEmpty();
  }

  /** Returns the oldest key, which the caller must then delete; undefined if the map is empty. */
  nextToEvict(): K | undefined {
    this.evicting = this.evictionCursor?.next().value;
    if (this.evicting === undefined) {
      this.evictionCursor = this.keys();
      this.evicting = this.evictionCursor.next().value;
    }
    return this.evicting;
  }

  *keys(): Generator<K, undefined> {
    for (const [key, value] of this.entries) if (value !== undefined) yield key;
  }

  *values(): Generator<V> {
    for (const value of this.entries.values()) if (value !== undefined) yield value;
  }

  *[Symbol.iterator](): Generator<[K, V]> {
    for (const [key, value] of this.entries) if (value !== undefined) yield [key, value];
  }

  private deleteEmpty(): void {
    for (const key of this.deleted) if (!this.has(key)) this.entries.delete(key);
    this.deleted = [];
    this.deletedWeight = 0;
    this.emptyCount = 0;
    // An idle iterator would keep every table that V8 has replaced since.
    this.evictionCursor = null;
  }
}
