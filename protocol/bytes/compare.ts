/**
 * Equality and order of byte ranges.
 *
 * Arrays that have a view are compared by words, and long ranges natively. Applications' strings often share a long
 * prefix or suffix, so a search should not compare that part each time: see `Needle` and `commonPrefixLength`.
 */
import type { ViewedBytes } from './native-copy.js';
import { HAS_NODE_BUFFER } from './runtime.js';

/** A call of `Buffer.compare` costs as much as comparing this many bytes by words. */
export const NATIVE_COMPARE_BYTES = HAS_NODE_BUFFER ? 512 : 2 ** 53;
/** The same for an array without a view, which is compared by bytes. */
const NATIVE_WITHOUT_VIEW_BYTES = NATIVE_COMPARE_BYTES / 4;
/** Compared before a native call, because most ranges differ there. */
const HEAD_BYTES = 16;
const MIN_GROUPED_BYTES = 32;

const compareNatively: Buffer['compare'] = globalThis.Buffer?.prototype.compare;

function isLong(a: ViewedBytes, b: ViewedBytes, length: number): boolean {
  if (length < NATIVE_WITHOUT_VIEW_BYTES) return false;
  return length >= NATIVE_COMPARE_BYTES || a.view === undefined || b.view === undefined;
}

/** Returns how many leading bytes are equal, in whole groups of 16. */
function skipEqualGroups(
  a: DataView,
  aAt: number,
  b: DataView,
  bAt: number,
  length: number,
): number {
  let i = 0;
  // Four words per iteration, because the counter and the branch take most of its time.
  for (const whole = length - 15; i < whole; i += 16) {
    const difference =
      (a.getInt32(aAt + i, true) ^ b.getInt32(bAt + i, true)) |
      (a.getInt32(aAt + i + 4, true) ^ b.getInt32(bAt + i + 4, true)) |
      (a.getInt32(aAt + i + 8, true) ^ b.getInt32(bAt + i + 8, true)) |
      (a.getInt32(aAt + i + 12, true) ^ b.getInt32(bAt + i + 12, true));
    if (difference !== 0) break;
  }
  return i;
}

/**
 * Compares two ranges of `length` bytes, at least four, from the offset `from` on. Unless they are equal, the result has
 * the sign of their order, and its magnitude is one more than the offset of the first difference.
 */
export function compareWords(
  a: DataView,
  aAt: number,
  b: DataView,
  bAt: number,
  length: number,
  from: number,
): number {
  let i = from;
  if (length - from >= MIN_GROUPED_BYTES) i += skipEqualGroups(a, aAt + i, b, bAt + i, length - i);
  // The last word may overlap the one before it.
  for (const last = length - 4; ; i += 4) {
    if (i > last) i = last;
    const aWord = a.getUint32(aAt + i);
    const bWord = b.getUint32(bAt + i);
    if (aWord !== bWord) {
      const offset = i + (Math.clz32(aWord ^ bWord) >> 3);
      return aWord < bWord ? ~offset : offset + 1;
    }
    if (i === last) return 0;
  }
}

function shortPrefixLength(
  a: ViewedBytes,
  aAt: number,
  b: ViewedBytes,
  bAt: number,
  length: number,
): number {
  if (length >= 4 && a.view && b.view) {
    const order = compareWords(a.view, aAt, b.view, bAt, length, 0);
    return order === 0 ? length : Math.abs(order) - 1;
  }
  let i = 0;
  while (i < length && a[aAt + i] === b[bAt + i]) i++;
  return i;
}

/** The offset of the first difference between two ranges of `length` bytes, or `length` if they are equal. */
export function commonPrefixLength(
  a: Uint8Array,
  aAt: number,
  b: Uint8Array,
  bAt: number,
  length: number,
): number {
  if (length < 2 * NATIVE_COMPARE_BYTES) return shortPrefixLength(a, aAt, b, bAt, length);
  let low = shortPrefixLength(a, aAt, b, bAt, HEAD_BYTES);
  if (low < HEAD_BYTES) return low;
  // The native call does not tell where ranges differ, so this bisects them.
  let high = length;
  while (high - low > NATIVE_COMPARE_BYTES) {
    const middle = low + ((high - low) >>> 1);
    if (compareNatively.call(a, b, bAt + low, bAt + middle, aAt + low, aAt + middle) === 0)
      low = middle;
    else high = middle;
  }
  return low + shortPrefixLength(a, aAt + low, b, bAt + low, high - low);
}

/** Compares as memcmp does, then by length. The result is negative, zero or positive. */
export function compareBytes(
  a: Uint8Array,
  aStart: number,
  aEnd: number,
  b: Uint8Array,
  bStart: number,
  bEnd: number,
): number {
  const length = Math.min(aEnd - aStart, bEnd - bStart);
  const head = isLong(a, b, length) ? HEAD_BYTES : length;
  const shared = shortPrefixLength(a, aStart, b, bStart, head);
  if (shared < head) return (a[aStart + shared] as number) - (b[bStart + shared] as number);
  if (head < length) return compareNatively.call(a, b, bStart, bEnd, aStart, aEnd);
  return aEnd - aStart - (bEnd - bStart);
}

/** Whether two ranges contain the same bytes. */
export function equalBytes(
  a: Uint8Array,
  aStart: number,
  aEnd: number,
  b: Uint8Array,
  bStart: number,
  bEnd: number,
): boolean {
  if (aEnd - aStart !== bEnd - bStart) return false;
  if (aEnd > aStart && a[aEnd - 1] !== b[bEnd - 1]) return false;
  return compareBytes(a, aStart, aEnd, b, bStart, bEnd) === 0;
}

/** Like `equalBytes`, for callers that have both views. From `NATIVE_COMPARE_BYTES` on, `equalBytes` is faster. */
export function equalWords(
  a: DataView,
  aAt: number,
  b: DataView,
  bAt: number,
  length: number,
): boolean {
  if (length < 4) {
    for (let i = 0; i < length; i++) if (a.getUint8(aAt + i) !== b.getUint8(bAt + i)) return false;
    return true;
  }
  const last = length - 4;
  let i = length < MIN_GROUPED_BYTES ? 0 : skipEqualGroups(a, aAt, b, bAt, length);
  for (; i < last; i += 4)
    if (a.getInt32(aAt + i, true) !== b.getInt32(bAt + i, true)) return false;
  return a.getInt32(aAt + last, true) === b.getInt32(bAt + last, true);
}

/**
 * A string that is searched for among many. Serialized jobs differ in the same place, such as an ID, so each candidate is
 * first compared where the previous one differed.
 */
export class Needle {
  readonly bytes: Uint8Array;
  readonly start: number;
  readonly end: number;
  /** The offset of the word that is compared first, and that word. The offset is negative if the string has no whole word. */
  private probeAt = -1;
  private probe = 0;

  /** The bytes must not change during the search. */
  constructor(bytes: Uint8Array, start: number, end: number) {
    this.bytes = bytes;
    this.start = start;
    this.end = end;
    this.moveProbe(end - start);
  }

  equals(bytes: ViewedBytes, start: number, end: number): boolean {
    const length = end - start;
    if (length !== this.end - this.start) return false;
    const { probe, probeAt } = this;
    if (probeAt >= 0 && bytes.view && bytes.view.getInt32(start + probeAt, true) !== probe)
      return false;
    const shared = commonPrefixLength(bytes, start, this.bytes, this.start, length);
    if (shared < length) this.moveProbe(shared);
    return shared === length;
  }

  private moveProbe(offset: number): void {
    const { bytes, end, start } = this;
    if (end - start < 4) return;
    this.probeAt = Math.min(offset, end - start - 4);
    for (let i = 3; i >= 0; i--)
      this.probe = (this.probe << 8) | (bytes[start + this.probeAt + i] as number);
  }
}
