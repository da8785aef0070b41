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
import {
  commonPrefixLength,
  compareWords,
  NATIVE_COMPARE_BYTES,
} from '../../../protocol/bytes/compare.js';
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

  /**
   * Compares the members of two elements as `compareBytes` does. Unless the result is zero, its magnitude is one more than
   * the length of their common prefix.
   *
   * @param known - How many leading bytes are known to be equal.
   */
  compare(one: Ref, other: Ref, known = 0): number {
    const a = this.arena.views[one >>> 16]!;
    const b = this.arena.views[other >>> 16]!;
    const aAt = byteOf(one);
    const bAt = byteOf(other);
    const length = Math.min(
      a.getInt32(aAt + LENGTH_BYTE, true),
      b.getInt32(bAt + LENGTH_BYTE, true),
    );
    if (length < 4 || length - known > NATIVE_COMPARE_BYTES)
      return this.compareAny(one, other, known);
    return (
      compareWords(a, aAt + MEMBER_BYTE, b, bAt + MEMBER_BYTE, length, known) ||
      this.compareAny(one, other, length)
    );
  }

  private compareAny(one: Ref, other: Ref, known: number): number {
    const a = this.page(one);
    const b = this.page(other);
    const aAt = this.start(one);
    const bAt = this.start(other);
    const aLength = this.length(one);
    const bLength = this.length(other);
    const length = Math.min(aLength, bLength);
    const shared = known + commonPrefixLength(a, aAt + known, b, bAt + known, length - known);
    const order = shared < length ? a[aAt + shared]! - b[bAt + shared]! : aLength - bLength;
    if (order === 0) return 0;
    return order < 0 ? -shared - 1 : shared + 1;
  }

  /** The size of the element's block in bytes. */
  capacity(ref: Ref): number {
    return this.arena.capacity(ref);
  }
}
