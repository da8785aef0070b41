/**
 * The memory of an arena: pages, which are buffers of up to 1 MiB, or of the size of a single larger block.
 *
 * Pages of blocks up to 128 bytes, which are the most, are shared memory. V8 counts the bytes of ordinary buffers, and
 * each further 64 MiB of them start a garbage collection with pauses of milliseconds; it does not count shared memory.
 * V8 also copies long ranges from and to shared memory slowly, so all other pages are ordinary buffers. A shared page
 * begins at the start of a cache line: no block of 64 bytes lies in two.
 *
 * Empty pages are kept for the next need until `releaseIdle` finds that they were not used. Small blocks also come to
 * spare ordinary pages: the system hardly gets those back, as the C library keeps what is freed between other memory.
 *
 * `Arena` inherits from this class instead of holding one: all access to blocks goes through these fields, and one
 * object less is in the way.
 */
import { types } from 'node:util';
import type { ViewedBytes } from '../../protocol/bytes/byte-views.js';
import { OutOfMemoryError, PageReserve } from './page-reserve.js';
import { blockBytesFor } from './size-classes.js';

export const MAX_PAGE_BYTES = 1024 * 1024;
/** A running command always gets blocks up to this size, from the page reserve if need be; larger ones can fail. */
export const GUARANTEED_BYTES = MAX_PAGE_BYTES;
const PAGE_LIMIT = 65_536;
/** Empty pages of each kind that are kept even if they are not needed for long. */
const SPARE_PAGES = 16;
/** Pages, and page numbers, that are set aside for running commands. */
const RESERVED_PAGES = 8;
/** The most bytes that the block of a long value has besides the value. */
const VALUE_OVERHEAD_BYTES = 64;
/** Blocks up to this size are in shared memory. */
const MAX_SHARED_BYTES = 128;

/**
 * Memory for a page: zeros if it is shared, else undefined. A shared buffer is made growable, though it never grows: V8
 * aligns such a buffer with the system's pages, and others not even with cache lines.
 */
const systemPage = (length: number, isShared: boolean): ArrayBufferLike =>
  isShared
    ? new SharedArrayBuffer(length, { maxByteLength: length })
    : Buffer.allocUnsafeSlow(length).buffer;

/** Empty pages of the largest size that are kept for the next need. */
class SparePages {
  private readonly pages: ArrayBufferLike[] = [];
  /** The lowest number of pages since the last `releaseIdle`. */
  private least = 0;

  get bytes(): number {
    return this.pages.length * MAX_PAGE_BYTES;
  }

  add(page: ArrayBufferLike): void {
    this.pages.push(page);
  }

  take(): ArrayBufferLike | undefined {
    const page = this.pages.pop();
    this.least = Math.min(this.least, this.pages.length);
    return page;
  }

  /** Gives up pages that were spare ever since the last call, but keeps the last few. Returns their size in bytes. */
  releaseIdle(): number {
    const idle = this.least;
    this.least = this.pages.length;
    return this.release(Math.max(0, idle - SPARE_PAGES));
  }

  /** Gives up `count` pages, by default all. Returns their size in bytes. */
  release(count = this.pages.length): number {
    this.pages.length -= count;
    this.least = Math.min(this.least, this.pages.length);
    return count * MAX_PAGE_BYTES;
  }
}

export class ArenaMemory {
  /** Each page as bytes; a block's first byte is at `(ref & 0xffff) << 4`. Page 0 is always empty. */
  readonly bytes: Uint8Array[] = [new Uint8Array(0)];
  /** Each page for unaligned reads and writes of words. */
  readonly views: DataView[] = [new DataView(new ArrayBuffer(0))];
  /** Each page as 32-bit words; a block's first word is at `(ref & 0xffff) << 2`. */
  readonly words: Int32Array[] = [new Int32Array(0)];

  /** Bytes of all pages in use. */
  reservedBytes = 0;
  /** Allocates a page's memory. Tests replace it to simulate a lack of memory. */
  makePage = systemPage;

  private readonly freePageNumbers: number[] = [];
  private readonly spareOrdinary = new SparePages();
  private readonly spareShared = new SparePages();
  /** Bytes of pages that were left to the garbage collector since the last `releaseReturnable`. */
  private droppedBytes = 0;
  private readonly reserve = new PageReserve((bytes) => this.makePage(bytes, false));

  /** Bytes that hold no data, but that the system does not have back: spare pages, and those left to V8. */
  get idleBytes(): number {
    return this.spareBytes + this.droppedBytes;
  }

  /** The part of `idleBytes` that the system gets back for certain after `releaseReturnable`. */
  get returnableBytes(): number {
    return this.spareShared.bytes + this.droppedBytes;
  }

  /** Bytes of empty pages that are kept for the next need. */
  get spareBytes(): number {
    return this.spareOrdinary.bytes + this.spareShared.bytes;
  }

  /** Gives up the spare shared pages. Returns the bytes that were given up since the last call. */
  releaseReturnable(): number {
    const bytes = this.droppedBytes + this.spareShared.release();
    this.droppedBytes = 0;
    return bytes;
  }

  /** As `releaseReturnable`, for all spare pages. */
  protected releaseSpare(): number {
    return this.spareOrdinary.release() + this.releaseReturnable();
  }

  /** Gives up pages that were spare ever since the last call, but keeps the last few. Returns their size in bytes. */
  releaseIdle(): number {
    return this.spareOrdinary.releaseIdle() + this.spareShared.releaseIdle();
  }

  /** Whether memory was used up at the last check; `ensureMemory` checks again. */
  get isOutOfMemory(): boolean {
    return this.reserve.needsRestock;
  }

  /** Whether there is memory for the next command, which may take about `bytes` bytes in small blocks. */
  ensureMemory(bytes = 0): boolean {
    if (this.pageNumbersLeft <= RESERVED_PAGES + bytes / MAX_PAGE_BYTES) return false;
    return this.reserve.restock(RESERVED_PAGES, MAX_PAGE_BYTES);
  }

  /**
   * Allocates pages for the long values that the next command stores. False if it cannot.
   *
   * @param values - The length of each value of the command in bytes. Short ones need no page.
   */
  prepareLongValues(values: Iterable<number>): boolean {
    const long: number[] = [];
    for (const bytes of values) {
      if (bytes > GUARANTEED_BYTES) long.push(blockBytesFor(bytes + VALUE_OVERHEAD_BYTES));
    }
    return this.reserve.prepareLongPages(long);
  }

  /** Whether pages of `prepareLongValues` were not used: `prepareLongValues([])` gives them back. */
  get hasUnusedPages(): boolean {
    return this.reserve.hasUnusedPages;
  }

  /** Adds a page of `length` bytes for blocks of `blockBytes` bytes. Returns its number. */
  protected addPage(length: number, blockBytes: number): number {
    const buffer = this.takePage(length, blockBytes);
    // The reserve is first filled when there is a page of full size: a server with little data needs none.
    if (length === MAX_PAGE_BYTES && this.reserve.isNew) this.ensureMemory();
    return this.mapPage(buffer, true);
  }

  /** Adds a page for a single block of `length` bytes. Returns its number. */
  protected addSingleBlockPage(length: number): number {
    const isGuaranteed = length <= GUARANTEED_BYTES;
    const buffer = isGuaranteed ? this.newPage(length, false) : this.reserve.longPage(length);
    return this.mapPage(buffer, isGuaranteed);
  }

  private takePage(length: number, blockBytes: number): ArrayBufferLike {
    if (length < MAX_PAGE_BYTES) return this.newPage(length, false);
    const isSmall = blockBytes <= MAX_SHARED_BYTES;
    const shared = isSmall ? this.spareShared.take() : undefined;
    return shared ?? this.spareOrdinary.take() ?? this.newPage(length, isSmall);
  }

  private newPage(length: number, isShared: boolean): ArrayBufferLike {
    return this.reserve.makeOrTakeKept(() => this.makePage(length, isShared));
  }

  /** @param isGuaranteed - Whether the page may get one of the numbers set aside for running commands. */
  private mapPage(buffer: ArrayBufferLike, isGuaranteed: boolean): number {
    const page = this.takePageNumber(isGuaranteed);
    // An explicit length makes the views fast: without one they would follow the length of a growable buffer.
    const { byteLength } = buffer;
    const bytes: ViewedBytes = Buffer.from(buffer, 0, byteLength);
    const view = new DataView(buffer, 0, byteLength);
    bytes.view = view;
    this.bytes[page] = bytes;
    this.words[page] = new Int32Array(buffer, 0, byteLength >>> 2);
    this.views[page] = view;
    this.reservedBytes += byteLength;
    return page;
  }

  private get pageNumbersLeft(): number {
    return this.freePageNumbers.length + PAGE_LIMIT - this.bytes.length;
  }

  private takePageNumber(isGuaranteed: boolean): number {
    const left = this.pageNumbersLeft;
    if (left <= RESERVED_PAGES) this.reserve.needsRestock = true;
    if (left === 0 || (left <= RESERVED_PAGES && !isGuaranteed)) {
      throw new OutOfMemoryError('Cannot allocate: all 64 GiB of the arena are used');
    }
    const free = this.freePageNumbers.pop();
    if (free !== undefined) return free;
    // The arrays grow by `push`, as an assignment behind the end could leave holes, which make them slower.
    this.bytes.push(this.bytes[0]!);
    this.words.push(this.words[0]!);
    this.views.push(this.views[0]!);
    return this.bytes.length - 1;
  }

  /** Removes a page. Its memory is kept for the next need, or left to the garbage collector. */
  protected removePage(page: number): void {
    const { buffer } = this.bytes[page]!;
    this.reservedBytes -= buffer.byteLength;
    if (types.isSharedArrayBuffer(buffer)) this.spareShared.add(buffer);
    else if (buffer.byteLength === MAX_PAGE_BYTES) this.spareOrdinary.add(buffer);
    else this.droppedBytes += buffer.byteLength;
    this.bytes[page] = this.bytes[0]!;
    this.words[page] = this.words[0]!;
    this.views[page] = this.views[0]!;
    this.freePageNumbers.push(page);
  }
}
