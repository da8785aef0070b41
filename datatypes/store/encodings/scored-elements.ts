/**
 * The elements of large sorted sets, each a member and its score in an arena block.
 *
 *   word 0   reference count (the arena's)     word 1   length of the member
 *   byte 8   score, a double                   byte 16  the member
 */
import {
  ByteViews,
  copyBytes,
  copyWords,
  LONG_COPY_BYTES,
} from '../../../protocol/bytes/byte-views.js';
import type { Arena, Ref } from '../arena.js';
import type { KeyLayout } from '../dict.js';

export const SCORED_ELEMENT_LAYOUT: KeyLayout = { keyOffset: 16, lengthWord: 1 };

const LENGTH_BYTE = 4;
const SCORE_BYTE = 8;
const MEMBER_BYTE = 16;

const byteOf = (ref: Ref) => (ref & 0xffff) << 4;

export class ScoredElements {
  readonly arena: Arena;
  private readonly views = new ByteViews();

  constructor(arena: Arena) {
    this.arena = arena;
  }

  /** Makes an element with the member `bytes[start, end)`. */
  create(bytes: Uint8Array, start: number, end: number, score: number): Ref {
    const ref = this.arena.allocate(MEMBER_BYTE + end - start);
    const view = this.arena.views[ref >>> 16]!;
    const at = byteOf(ref);
    view.setInt32(at + LENGTH_BYTE, end - start, true);
    view.setFloat64(at + SCORE_BYTE, score, true);
    const length = end - start;
    if (length < LONG_COPY_BYTES) {
      copyWords(this.views.of(bytes), start, view, at + MEMBER_BYTE, length);
    } else {
      copyBytes(bytes, start, end, this.arena.bytes[ref >>> 16]!, at + MEMBER_BYTE);
    }
    return ref;
  }

  score(ref: Ref): number {
    return this.arena.views[ref >>> 16]!.getFloat64(byteOf(ref) + SCORE_BYTE, true);
  }

  setScore(ref: Ref, score: number): void {
    this.arena.views[ref >>> 16]!.setFloat64(byteOf(ref) + SCORE_BYTE, score, true);
  }

  /** The page of an element, which has the member at `[start(ref), end(ref))`. */
  page(ref: Ref): Uint8Array {
    return this.arena.bytes[ref >>> 16]!;
  }

  start(ref: Ref): number {
    return byteOf(ref) + MEMBER_BYTE;
  }

  end(ref: Ref): number {
    return byteOf(ref) + MEMBER_BYTE + this.length(ref);
  }

  /** The length of the member in bytes. */
  length(ref: Ref): number {
    return this.arena.views[ref >>> 16]!.getInt32(byteOf(ref) + LENGTH_BYTE, true);
  }

  /** Compares the members of two elements as `compareBytes` does, four bytes at a time. */
  compare(one: Ref, other: Ref): number {
    const { views } = this.arena;
    const a = views[one >>> 16]!;
    const b = views[other >>> 16]!;
    const aLength = a.getInt32(byteOf(one) + LENGTH_BYTE, true);
    const bLength = b.getInt32(byteOf(other) + LENGTH_BYTE, true);
    let aAt = byteOf(one) + MEMBER_BYTE;
    let bAt = byteOf(other) + MEMBER_BYTE;
    for (let left = Math.min(aLength, bLength); left > 0; left -= 4, aAt += 4, bAt += 4) {
      // Blocks end at a whole word, so the last one can be read. Its bytes behind the shorter member are shifted out.
      const shift = left < 4 ? 32 - 8 * left : 0;
      const aWord = a.getUint32(aAt) >>> shift;
      const bWord = b.getUint32(bAt) >>> shift;
      if (aWord !== bWord) return aWord < bWord ? -1 : 1;
    }
    return aLength - bLength;
  }

  /** The size of the element's block in bytes. */
  capacity(ref: Ref): number {
    return this.arena.capacity(ref);
  }
}
