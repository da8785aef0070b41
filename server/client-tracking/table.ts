/**
 * The tracking table of client-side caching: the clients that have read each key, and may have it cached.
 *
 * Clients are stored by ID. Those of closed clients are swept out in the background. Most keys are read by one client
 * only, so a set is created for the second one. As in Valkey, keys of the same name in different databases are not
 * distinguished.
 */

import type { Arena } from '../../datatypes/store/arena.js';
import { NameMap } from '../../protocol/bytes/name-map.js';
import { OLD_BYTES } from '../../runtime/heap.js';

/** A `Map` holds at maximum 2^24 entries, including the empty ones of a `NameMap`. */
const MAX_KEYS = 16_000_000;
/** The table is a cache, and leaves most of the heap to what cannot be dropped. */
const MAX_BYTES = OLD_BYTES / 8;
/** Pairs of a key and a client that one step of a sweep looks at. */
const SWEPT_AT_ONCE = 20_000;
/** Keys removed at a time when there are too many. The number grows each time it was not enough. */
const REMOVED_AT_ONCE = 100;
/** Measured memory of a key with one client, without its bytes; of the second client; and of each further client. */
export const KEY_BYTES = 64;
const SET_BYTES = 152;
const READER_BYTES = 30;

export class TrackingTable {
  private readonly arena: Arena;
  /** For each key, as Latin-1 text, the ID of the only client that read it, or a set of IDs. */
  private readonly readers = new NameMap<string, number | Set<number>>();
  private itemCount = 0;
  private batchSize = REMOVED_AT_ONCE;
  /** Estimated memory of the table. */
  private bytes = 0;
  /** The keys that the sweep in progress has yet to visit, and whether another must follow. */
  private unswept: Iterator<string> | null = null;
  private isSweepDue = false;

  /** @param arena - Counts the table's memory. */
  constructor(arena: Arena) {
    this.arena = arena;
  }

  get keyCount(): number {
    return this.readers.size;
  }

  /** Number of pairs of a key and a client. */
  get items(): number {
    return this.itemCount;
  }

  add(key: string, clientId: number): void {
    const readers = this.readers.get(key);
    if (readers === undefined) {
      this.readers.set(key, clientId);
      this.count(KEY_BYTES + key.length);
    } else if (typeof readers !== 'number') {
      if (readers.has(clientId)) return;
      readers.add(clientId);
      this.count(READER_BYTES);
    } else if (readers !== clientId) {
      this.readers.set(key, new Set([readers, clientId]));
      this.count(SET_BYTES);
    } else return;
    this.itemCount++;
  }

  private count(bytes: number): void {
    this.bytes += bytes;
    this.arena.outsideBytes += bytes;
  }

  /** Removes a key. Returns the IDs of the clients that read it. */
  remove(key: string): Iterable<number> {
    const readers = this.readers.get(key);
    if (readers === undefined) return NO_CLIENTS;
    this.readers.delete(key);
    this.count(-KEY_BYTES - key.length);
    if (typeof readers === 'number') {
      this.itemCount--;
      return [readers];
    }
    this.itemCount -= readers.size;
    this.count(-SET_BYTES - (readers.size - 2) * READER_BYTES);
    return readers;
  }

  /** A client has closed that may be in the table. */
  readerGone(): void {
    this.isSweepDue = true;
  }

  /** Removes some IDs of closed clients, and keys that then have no reader. */
  sweep(isGone: (clientId: number) => boolean): void {
    if (this.unswept === null && !this.isSweepDue) return;
    if (this.unswept === null) [this.unswept, this.isSweepDue] = [this.readers.keys(), false];
    for (let left = SWEPT_AT_ONCE; left > 0;) {
      const { done, value: key } = this.unswept.next();
      if (done) {
        this.unswept = null;
        return;
      }
      const readers = this.readers.get(key) ?? [];
      const ids = typeof readers === 'number' ? [readers] : [...readers];
      left -= ids.length;
      if (!ids.some(isGone)) continue;
      this.remove(key);
      for (const id of ids) if (!isGone(id)) this.add(key, id);
    }
  }

  /** Removes all IDs of closed clients now. */
  sweepAll(isGone: (clientId: number) => boolean): void {
    while (this.unswept !== null || this.isSweepDue) this.sweep(isGone);
  }

  clear(): void {
    this.readers.clear();
    this.itemCount = 0;
    this.count(-this.bytes);
  }

  /**
   * Returns keys to be removed because the table has more than `limit` or is too large, the oldest first. A long excess is returned in
   * several calls. Each key must be removed before the next one is read.
   *
   * @param limit - The setting `tracking-table-max-keys`; 0 for no limit.
   */
  keysOverLimit(limit: number): Iterable<string> {
    const maximum = limit === 0 ? MAX_KEYS : Math.min(limit, MAX_KEYS);
    const { size } = this.readers;
    const fitting = this.bytes > MAX_BYTES ? Math.floor((size * MAX_BYTES) / this.bytes) : size;
    const excess = size - Math.min(maximum, fitting);
    if (excess <= 0) {
      this.batchSize = REMOVED_AT_ONCE;
      return [];
    }
    const count = Math.min(excess, this.batchSize);
    this.batchSize = count === excess ? REMOVED_AT_ONCE : this.batchSize + REMOVED_AT_ONCE;
    return this.oldest(count);
  }

  private *oldest(count: number): Generator<string> {
    for (let i = 0; i < count; i++) yield this.readers.nextToEvict() as string;
  }
}

const NO_CLIENTS: readonly number[] = [];
