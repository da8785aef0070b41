/**
 * Where a listpack or an intset is: in an arena block of its own, or behind the key in the block of its entry.
 *
 * A `PackedContents` is a view: `open` and `openIn` point it at a place. A change that does not fit there moves the
 * contents to a new block. If they are in an entry, all of it is copied, so that the new block can take its place; but
 * if it would be too long, the contents get a block of their own. So after changes the caller must store the contents
 * again: see `Database.storePacked`. The old entry stays until then.
 */
import { copyWords, LONG_COPY_BYTES, NO_BYTES } from '../../protocol/bytes/byte-views.js';
import { copyLong } from '../../protocol/bytes/native-copy.js';
import { type Arena, BLOCK_HEADER_BYTES, NONE, type Ref } from './arena.js';
import { OutOfMemoryError } from './page-reserve.js';
import { blockBytesFor } from './size-classes.js';

/** The room that an empty listpack or intset needs. */
export const EMPTY_PACKED_BYTES = 8;
/**
 * The longest entry with a listpack or intset in its block, in bytes. Longer ones would save little memory, and make
 * growth slower: a table must be told of each copy of an entry.
 */
export const MAX_PACKED_ENTRY = 160;

export abstract class PackedContents {
  /** The block with the contents. Changes can replace it. */
  block: Ref = NONE;

  protected readonly arena: Arena;
  /** The page of the block, and where the contents begin in it. */
  protected bytes: Uint8Array = NO_BYTES;
  protected view: DataView = new DataView(NO_BYTES.buffer);
  protected base = 0;
  /** The entry in which `openIn` found the contents; NONE when they have a block of their own. */
  private entry: Ref = NONE;

  constructor(arena: Arena) {
    this.arena = arena;
  }

  abstract get byteLength(): number;
  /** Writes empty contents, for which there must be `EMPTY_PACKED_BYTES` bytes. */
  abstract clear(): this;

  /** Points at the contents of a block of their own. */
  open(block: Ref): this {
    this.entry = NONE;
    this.pointAt(block, BLOCK_HEADER_BYTES);
    return this;
  }

  /** Points at the contents in an entry's block, `offset` bytes behind its start. */
  openIn(entry: Ref, offset: number): this {
    this.entry = entry;
    this.pointAt(entry, offset);
    return this;
  }

  private pointAt(block: Ref, offset: number): void {
    const page = block >>> 16;
    this.block = block;
    this.bytes = this.arena.bytes[page]!;
    this.view = this.arena.views[page]!;
    this.base = ((block & 0xffff) << 4) + offset;
  }

  /** Whether the contents are in an entry: that of `openIn`, or a copy of it. */
  get isInEntry(): boolean {
    return this.entry !== NONE;
  }

  /** Notes that the copy of the entry has taken its place. */
  entryReplaced(): void {
    this.entry = this.block;
  }

  /** The contents, not copied: valid until the next change. */
  get contents(): Uint8Array {
    return this.bytes.subarray(this.base, this.base + this.byteLength);
  }

  /** Frees the contents. Those in an entry are freed with it. */
  free(): void {
    if (this.block !== this.entry) this.arena.release(this.block);
  }

  /** Frees unused room, if a smaller block can hold the contents. */
  trim(): void {
    const { byteLength } = this;
    if (blockBytesFor(this.offset + byteLength) < this.arena.capacity(this.block)) {
      this.move(byteLength);
    }
  }

  /** Gives the contents a block of their own. */
  leaveEntry(): void {
    if (this.entry !== NONE) this.moveTo(BLOCK_HEADER_BYTES, this.byteLength);
  }

  /** The length in bytes that the contents can have where they are. */
  protected get room(): number {
    return this.arena.capacity(this.block) - this.offset;
  }

  /** Where the contents begin in their block. */
  private get offset(): number {
    return this.base - ((this.block & 0xffff) << 4);
  }

  /** Before a change: makes room for `length` bytes, in a block that has no other owner. */
  protected ensureRoom(length: number): void {
    if (length > this.room || this.arena.references(this.block) > 1) this.move(length);
  }

  /** Moves the contents to a new block with room for `length` bytes. */
  private move(length: number): void {
    const offset = this.entry === NONE ? BLOCK_HEADER_BYTES : this.offset;
    const staysInEntry = offset + length <= MAX_PACKED_ENTRY;
    this.moveTo(staysInEntry ? offset : BLOCK_HEADER_BYTES, length);
  }

  /** @param offset - Where the contents are to begin in the new block. What is before them is copied, too. */
  private moveTo(offset: number, length: number): void {
    const { base, block, bytes, entry, view } = this;
    const before = offset - BLOCK_HEADER_BYTES;
    const copied = before + Math.min(length, this.byteLength);
    this.pointAt(this.arena.allocate(offset + length), offset);
    const from = base - before;
    const to = this.base - before;
    // An entry is short enough for a loop: a native copy is slow in shared memory.
    if (copied < LONG_COPY_BYTES || before > 0) copyWords(view, from, this.view, to, copied);
    else copyLong(bytes, from, from + copied, this.bytes, to);
    if (block !== entry) this.arena.release(block);
    if (offset === BLOCK_HEADER_BYTES) this.entry = NONE;
  }

  /** After a removal: moves the contents to a smaller block if they use less than half of theirs. */
  protected shrink(): void {
    const { byteLength, room } = this;
    if (room <= 64 || room <= byteLength * 2) return;
    try {
      this.move(byteLength);
    } catch (error) {
      if (!(error instanceof OutOfMemoryError)) throw error;
    }
  }
}
