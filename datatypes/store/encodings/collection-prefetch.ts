/**
 * Reads the memory that commands are about to need to find a field or member, for many collections at once. See
 * ../dict-prefetch.ts for the reason.
 *
 * A listpack is searched from its start, so its first bytes are read. Of a hash table these are read: the head of the
 * collection, the slot for the element's hash, and the element there.
 */
import { type Arena, NONE, type Ref } from '../arena.js';
import { DICT_STATE_WORDS, DictDirectory } from '../dict-directory.js';
import { PrefetchBatch, Ranges } from '../dict-prefetch.js';
import type { Entries } from '../entries.js';
import { Encoding } from '../entry.js';

/** The bytes of a listpack that are prefetched. In a longer search the processor reads ahead by itself. */
const PACKED_BYTES = 512;
/** The reference count of a head, and the state of its Dict. */
const HEAD_BYTES = (1 + DICT_STATE_WORDS) * 4;

export class CollectionPrefetch {
  /** The elements that are looked up in hash tables. The caller sets their `hashes`: see `add`. */
  readonly lookups: PrefetchBatch;
  /** Listpacks, and heads. */
  readonly values: Ranges;
  private readonly entries: Entries;
  private readonly arena: Arena;
  private readonly table: DictDirectory;
  /** The heads of the collections with hash tables. */
  private readonly heads: Uint32Array;
  private headCount = 0;

  /** @param size - The most collections at once: a multiple of four. */
  constructor(entries: Entries, size: number) {
    this.entries = entries;
    this.arena = entries.arena;
    this.lookups = new PrefetchBatch(size);
    this.values = new Ranges(size);
    this.table = new DictDirectory(this.arena, new Int32Array(DICT_STATE_WORDS), 0);
    this.heads = new Uint32Array(size);
  }

  /**
   * Adds the value of an entry to the next `read`.
   *
   * @param entry - Of any type, or NONE.
   * @returns For a hash table, the index of `lookups.hashes` that must get the hash of the element; otherwise -1.
   */
  add(entry: Ref): number {
    const { arena, entries, values } = this;
    if (entry === NONE || !entries.hasExternalValue(entry)) return -1;
    const encoding = entries.encoding(entry);
    const value = entries.value(entry);
    if (encoding === Encoding.listpack || encoding === Encoding.packedTable) {
      values.addBlock(arena, value, PACKED_BYTES);
    }
    if (!hasDict(encoding)) return -1;
    values.addBlock(arena, value, HEAD_BYTES);
    this.heads[this.headCount] = value;
    return this.headCount++;
  }

  /** Reads all that was added since the last call. */
  read(): void {
    const { arena, lookups, headCount, heads, table } = this;
    this.headCount = 0;
    this.values.readAll();
    if (headCount === 0) return;
    for (let i = 0; i < headCount; i++) {
      const head = heads[i]!;
      table.open(arena.words[head >>> 16]!, ((head & 0xffff) << 2) + 1).addHome(lookups, i);
    }
    lookups.read(arena, headCount);
  }
}

/** Whether the state of such a collection begins with that of a Dict. */
function hasDict(encoding: Encoding): boolean {
  return encoding === Encoding.hashtable || encoding === Encoding.skiplist;
}
