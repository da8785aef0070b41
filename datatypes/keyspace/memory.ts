/** The memory of a keyspace: an arena with its entries, and the values that are too large for a block of it. */
import type { Arena, Ref } from '../store/arena.js';
import {
  type Collection,
  type CollectionClass,
  Collections,
  isCollection,
} from '../store/collection.js';
import { Entries } from '../store/entries.js';
import type { HashFunction } from '../store/hash-function.js';

export abstract class KeyspaceMemory {
  readonly arena: Arena;
  readonly entries: Entries;
  readonly collections: Collections;
  abstract readonly hash: HashFunction;

  constructor(arena: Arena) {
    this.arena = arena;
    this.entries = new Entries(arena);
    this.collections = new Collections(this);
  }

  /** Returns a new object that shows the collection of an entry. `kind` is the class for the entry's type. */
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
   * from so many of its elements, or exact when `samples` is 0.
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
}
