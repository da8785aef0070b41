/**
 * The bytes of a snapshot that its sink has no room for, because keys were about to change. All of them pass through here,
 * whatever changed the keys, so the limit on memory holds by construction: what exceeds it goes to a temporary file.
 *
 * The bytes are kept in pages of the arena's pool. They therefore reuse the pages of deleted values, and the data reuses
 * theirs. Memory from `malloc` would stay resident beside both.
 */
import Denque from 'denque';
import { MAX_PAGE_BYTES } from '../datatypes/store/arena-memory.js';
import type { PagePool } from '../datatypes/store/page-pool.js';
import { copyBytes } from '../protocol/bytes/byte-views.js';
import { invariant } from '../runtime/invariant.js';
import { systemErrorText } from '../runtime/strerror.js';
import { closeQuietly, type Disk, type DiskFile, writeWhole } from './disk.js';

/** Where an overflow may be kept. */
export interface OverflowRoom {
  readonly disk: Disk;
  /** The memory that it may take now. */
  maxBytes(): number;
  /** Returns the path for the temporary file. Called at most once. */
  newPath(): string;
}

interface Piece {
  /** Null once the bytes are in the file, at `position`. */
  page: Buffer | null;
  position: number;
  /** The bytes that are left are `[start, end)`. */
  start: number;
  end: number;
}

export class SnapshotOverflow {
  /** In memory and in the file. */
  bytes = 0;

  private readonly pool: PagePool;
  private readonly room: OverflowRoom | undefined;
  private readonly ready = new Denque<Piece>();
  /** Pieces that must follow the value that is being written. */
  private readonly aside = new Denque<Piece>();
  private readonly inMemory = new Set<Piece>();
  private path: string | null = null;
  private writer: DiskFile | null = null;
  private reader: DiskFile | null = null;
  private fileBytes = 0;

  /** @param room - Without it, there is no limit. */
  constructor(pool: PagePool, room: OverflowRoom | undefined) {
    this.pool = pool;
    this.room = room;
  }

  /** Whether there is something to `take`. */
  get isReady(): boolean {
    return this.ready.length > 0;
  }

  get hasAside(): boolean {
    return this.aside.length > 0;
  }

  /** Copies bytes. @param isAside - Whether they wait for `joinAside`. @throws {Error} See `fit`. */
  add(bytes: Uint8Array, isAside = false): void {
    const pieces = isAside ? this.aside : this.ready;
    for (let at = 0; at < bytes.length;) {
      let last = pieces.peekBack();
      if (!last?.page || last.end === MAX_PAGE_BYTES) {
        this.fit();
        const page = Buffer.from(this.pool.take(MAX_PAGE_BYTES, true), 0, MAX_PAGE_BYTES);
        last = { page, position: 0, start: 0, end: 0 };
        pieces.push(last);
        this.inMemory.add(last);
      }
      const count = Math.min(bytes.length - at, MAX_PAGE_BYTES - last.end);
      copyBytes(bytes, at, at + count, last.page as Buffer, last.end);
      last.end += count;
      this.bytes += count;
      at += count;
    }
  }

  /** Lets the bytes that were put aside follow the others. */
  joinAside(): void {
    while (this.hasAside) this.ready.push(this.aside.shift() as Piece);
  }

  /** Moves the next bytes into `buffer`, and returns that part of it. */
  take(buffer: Uint8Array): Uint8Array {
    const piece = this.ready.peekFront() as Piece;
    const { page, position, start } = piece;
    const count = Math.min(buffer.length, piece.end - start);
    if (page !== null) copyBytes(page, start, start + count, buffer, 0);
    else {
      const read = this.reader?.read(buffer, 0, count, position + start);
      invariant(read === count, 'the overflow file has all that was written to it');
    }
    piece.start += count;
    this.bytes -= count;
    if (piece.start === piece.end) this.release(this.ready.shift() as Piece);
    return buffer.subarray(0, count);
  }

  /** Moves pages to the file until the rest is within the limit. @throws {Error} If the file cannot be written. */
  fit(): void {
    const { inMemory, room } = this;
    if (room === undefined || inMemory.size === 0) return;
    const maxPages = room.maxBytes() / MAX_PAGE_BYTES;
    try {
      for (const piece of inMemory) {
        if (inMemory.size <= maxPages) return;
        this.path ??= room.newPath();
        this.writer ??= room.disk.open(this.path, 'wx');
        this.reader ??= room.disk.open(this.path, 'r');
        writeWhole(this.writer, (piece.page as Buffer).subarray(0, piece.end));
        piece.position = this.fileBytes;
        this.fileBytes += piece.end;
        this.release(piece);
      }
    } catch (cause) {
      const problem = "the snapshot's queue fits neither in the container's memory nor in a file";
      throw new Error(`${problem} (${systemErrorText(cause)})`, { cause });
    }
  }

  private release(piece: Piece): void {
    if (piece.page !== null) this.pool.recycle(piece.page.buffer);
    piece.page = null;
    this.inMemory.delete(piece);
  }

  /** Frees the pages, and deletes the file. */
  close(): void {
    for (const piece of this.inMemory) this.release(piece);
    this.ready.clear();
    this.aside.clear();
    this.bytes = 0;
    for (const file of [this.writer, this.reader]) if (file !== null) closeQuietly(file);
    if (this.path !== null) this.room?.disk.discard(this.path);
  }
}
