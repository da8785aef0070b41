/**
 * A set of arena blocks: one bit for each granule of the pages that have a member.
 *
 * A new set costs nothing, however large the arena is. A full one takes 1/128 of its pages' size, outside V8's heap.
 * The set is not told when a block is freed, so its user must call `set` whenever a block gets a new use.
 */
import type { Arena, Ref } from '../datatypes/store/arena.js';
import { MAX_PAGE_BYTES } from '../datatypes/store/arena-memory.js';

/** The memory that one byte of a bitmap stands for: eight granules. */
const COVERED_BYTES = 8 * 16;
const NO_BITS = new Uint8Array(0);

export class BlockSet {
  private readonly arena: Arena;
  /** By page number. */
  private readonly bitmaps: Uint8Array[] = [];

  constructor(arena: Arena) {
    this.arena = arena;
  }

  has(ref: Ref): boolean {
    const byte = this.bitmaps[ref >>> 16]?.[(ref & 0xffff) >>> 3] ?? 0;
    return (byte & (1 << (ref & 7))) !== 0;
  }

  /** @throws {RangeError} If the system has no memory. */
  set(ref: Ref, isMember: boolean): void {
    const at = (ref & 0xffff) >>> 3;
    let bits = this.bitmaps[ref >>> 16] ?? NO_BITS;
    if (at >= bits.length) bits = this.addBitmap(ref >>> 16);
    const bit = 1 << (ref & 7);
    bits[at] = ((bits[at] as number) & ~bit) | (isMember ? bit : 0);
  }

  /** A page number can be reused for a larger page, which may already have members. */
  private addBitmap(page: number): Uint8Array {
    const { arena, bitmaps } = this;
    const pageBytes = Math.min((arena.bytes[page] as Uint8Array).length, MAX_PAGE_BYTES);
    const bits = new Uint8Array(Math.ceil(pageBytes / COVERED_BYTES));
    while (bitmaps.length <= page) bitmaps.push(NO_BITS);
    bits.set(bitmaps[page] as Uint8Array);
    bitmaps[page] = bits;
    return bits;
  }
}
