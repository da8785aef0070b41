/**
 * A table of items by database and key, e.g. the clients blocked on a key. The keys need not exist in the database.
 *
 * Items are found by the bytes of the key and its hash, so no string is created for a lookup.
 */

import { BytesMap } from '../../protocol/bytes/bytes-map.js';
import type { Database } from './database.js';

/** The base class of items. */
export class TableKey {
  readonly database: Database;
  /** A copy that belongs to the item. */
  readonly key: Uint8Array;
  /** `Keyspace.keyHash` of the key. */
  readonly hash: number;

  constructor(database: Database, key: Uint8Array, hash: number) {
    this.database = database;
    this.key = key;
    this.hash = hash;
  }
}

/** Memory of an item with one client, without the bytes of its key. Measured. */
const ITEM_BYTES = 520;

export class KeyTable<T extends TableKey> {
  /** Number of items. */
  size = 0;
  private readonly databases = new Map<Database, BytesMap<T>>();

  /** The item of key `bytes[start, end)`, which has this hash. */
  find(
    database: Database,
    hash: number,
    bytes: Uint8Array,
    start: number,
    end: number,
  ): T | undefined {
    return this.databases.get(database)?.get(bytes, start, end, hash);
  }

  /** Adds an item. The table must not have one for the same key. */
  add(item: T): void {
    const { database } = item;
    this.databases.getOrInsertComputed(database, newItems<T>).add(item.key, item, item.hash);
    this.size++;
    database.keyspace.arena.outsideBytes += ITEM_BYTES + item.key.length;
  }

  /** Removes an item if it is in the table. */
  remove(item: T): void {
    const { database, key, hash } = item;
    const items = this.databases.get(database);
    if (items?.get(key, 0, key.length, hash) !== item) return;
    items.delete(key, hash);
    this.size--;
    database.keyspace.arena.outsideBytes -= ITEM_BYTES + key.length;
    // The last map stays, because a single WATCH or BLPOP would create it again.
    if (items.size === 0 && this.databases.size > 1) this.databases.delete(database);
  }

  *[Symbol.iterator](): Generator<T> {
    for (const items of this.databases.values()) yield* items.values();
  }

  /** The items of one database, in a new array. */
  itemsIn(database: Database): T[] {
    return [...(this.databases.get(database)?.values() ?? [])];
  }
}

function newItems<T extends object>({ keyspace: { hash } }: Database): BytesMap<T> {
  return new BytesMap((bytes, start, end) => hash.hash(bytes, start, end));
}
