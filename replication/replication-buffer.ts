/**
 * The replication stream: every byte of it stands in memory once. The backlog is its last part, and each replica is a
 * place in it.
 *
 * A replica keeps the bytes that its primary sends, unchanged. It adds them as they come, and releases them to its own
 * replicas once it has applied them.
 *
 * The stream is kept in blocks. A block goes when it is older than the backlog's size and no place needs it any more,
 * so a slow replica keeps the backlog longer. Its memory is then used for the next block.
 */
import { Copier } from '../protocol/bytes/byte-views.js';

/** A part of the stream: `bytes[0, used)` begin at offset `start`. */
interface Block {
  readonly start: number;
  readonly bytes: Uint8Array;
  used: number;
  next: Block | null;
}

/** Where a replica is in the stream: the log keeps everything from `offset` on for it. */
export class Cursor {
  offset: number;
  /** The block that holds `offset`. */
  block: Block;

  constructor(offset: number, block: Block) {
    this.offset = offset;
    this.block = block;
  }
}

/** Bytes of the stream in place, not copied: valid until the place moves on. */
export interface Piece {
  readonly bytes: Uint8Array;
  readonly start: number;
  readonly end: number;
}

const MIN_BLOCK_BYTES = 4 * 1024;
const MAX_BLOCK_BYTES = 256 * 1024;
const BLOCKS_IN_BACKLOG = 16;

export class ReplicationBuffer {
  private readonly backlogBytes: () => number;
  private readonly cursors = new Set<Cursor>();
  private readonly copier = new Copier();
  private oldest: Block;
  private newest: Block;
  /** Bytes at the end that are not released: they are not yet part of the stream. */
  private unappliedBytes = 0;
  /** The memory of a block that has gone. */
  private spare: Uint8Array | null = null;
  /** Memory of all blocks, in bytes. */
  memoryBytes = 0;
  /** The first block that the backlog needs, as far as was looked, and the memory of those before it in bytes. */
  private readonly backlog: { first: Block; bytesBefore: number };

  /**
   * @param offset - How many bytes the stream has had so far. They are not in this log.
   * @param backlogBytes - Returns `repl-backlog-size`.
   */
  constructor(offset: number, backlogBytes: () => number) {
    this.backlogBytes = backlogBytes;
    // Memory is taken with the first byte: a replica without replicas may never need it.
    this.newest = { start: offset, bytes: new Uint8Array(0), used: 0, next: null };
    this.oldest = this.newest;
    this.backlog = { first: this.oldest, bytesBefore: 0 };
  }

  /** The offset of the first byte that is kept. */
  get first(): number {
    return this.oldest.start;
  }

  /** The offset behind the last byte: the length of the whole stream. */
  get end(): number {
    return this.written - this.unappliedBytes;
  }

  /** As `end`, with what is not released. */
  get written(): number {
    return this.newest.start + this.newest.used;
  }

  /** The part of `memoryBytes` that is older than the backlog: only slow replicas need it. */
  get surplusBytes(): number {
    const { backlog } = this;
    const keptFrom = this.end - this.backlogBytes();
    for (let { next } = backlog.first; next !== null && next.start <= keptFrom; next = next.next) {
      backlog.bytesBefore += backlog.first.bytes.length;
      backlog.first = next;
    }
    return backlog.bytesBefore;
  }

  /** Adds a copy of `bytes[start, end)`. */
  append(bytes: Uint8Array, start: number, end: number): void {
    for (let from = start; from < end; ) {
      const { newest } = this;
      const count = Math.min(end - from, newest.bytes.length - newest.used);
      this.copier.copy(bytes, from, from + count, newest.bytes, newest.used);
      newest.used += count;
      from += count;
      if (newest.used === newest.bytes.length) this.addBlock();
    }
  }

  /** As `append`, but the bytes are part of the stream only after `release`. */
  appendUnapplied(bytes: Uint8Array, start: number, end: number): void {
    // First, as `append` drops blocks that are far behind the end of the stream.
    const applied = this.end;
    this.unappliedBytes += end - start;
    try {
      this.append(bytes, start, end);
    } finally {
      // Without memory, only a part was added.
      this.unappliedBytes = this.written - applied;
    }
  }

  /** Releases what `prepare` added, but for the last `count` bytes. */
  setUnapplied(count: number): void {
    this.unappliedBytes = count;
  }

  /** Drops what was not released. */
  dropUnapplied(): void {
    const { end } = this;
    while (this.newest.start > end) {
      let block = this.oldest;
      while (block.next !== null && block.next !== this.newest) block = block.next;
      this.memoryBytes -= this.newest.bytes.length;
      block.next = null;
      this.newest = block;
    }
    this.newest.used = end - this.newest.start;
    this.unappliedBytes = 0;
  }

  /** Keeps everything from `offset` on, which must still be there, until `release`. */
  hold(offset: number): Cursor {
    let block = this.oldest;
    while (block.next !== null && offset >= block.next.start) block = block.next;
    const cursor = new Cursor(offset, block);
    this.cursors.add(cursor);
    return cursor;
  }

  release(cursor: Cursor): void {
    this.cursors.delete(cursor);
    this.dropOldBlocks();
  }

  /** What follows a place, as far as it stands in one piece; null at the end of the stream. */
  after(cursor: Cursor): Piece | null {
    let { block } = cursor;
    if (cursor.offset === block.start + block.used && block.next !== null) block = block.next;
    cursor.block = block;
    const start = cursor.offset - block.start;
    const end = Math.min(block.used, this.end - block.start);
    return start >= end ? null : { bytes: block.bytes, start, end };
  }

  /** A copy of the last `count` bytes, released or not, as far as they are kept. */
  latest(count: number): Buffer {
    const from = this.written - count;
    const pieces: Uint8Array[] = [];
    for (let block: Block | null = this.oldest; block !== null; block = block.next) {
      pieces.push(block.bytes.subarray(Math.max(0, from - block.start), block.used));
    }
    return Buffer.concat(pieces);
  }

  /** `repl-backlog-size` has changed: a smaller backlog needs smaller blocks from now on, as only whole ones go. */
  resized(): void {
    this.backlog.first = this.oldest;
    this.backlog.bytesBefore = 0;
    if (this.newest.used > 0) this.addBlock();
  }

  private addBlock(): void {
    this.dropOldBlocks();
    const block = this.newBlock(this.written);
    this.newest.next = block;
    this.newest = block;
  }

  private newBlock(start: number): Block {
    const size = Math.floor(this.backlogBytes() / BLOCKS_IN_BACKLOG);
    const length = Math.min(Math.max(size, MIN_BLOCK_BYTES), MAX_BLOCK_BYTES);
    const bytes = this.spare?.length === length ? this.spare : new Uint8Array(length);
    this.spare = null;
    this.memoryBytes += length;
    return { start, bytes, used: 0, next: null };
  }

  /** Drops what is older than the backlog, and what no place needs any more. */
  dropOldBlocks(): void {
    const keptFrom = this.end - this.backlogBytes();
    for (let { oldest } = this; oldest.next !== null; oldest = this.oldest) {
      if (oldest.next.start > keptFrom || this.isNeeded(oldest)) return;
      this.oldest = oldest.next;
      this.spare = oldest.bytes;
      this.memoryBytes -= oldest.bytes.length;
      if (this.backlog.first === oldest) this.backlog.first = oldest.next;
      else this.backlog.bytesBefore -= oldest.bytes.length;
    }
  }

  private isNeeded(block: Block): boolean {
    for (const cursor of this.cursors) if (cursor.block === block) return true;
    return false;
  }
}
