/**
 * Long copies at the speed of `memcpy`, for any kind of memory.
 *
 * Most of the arena is shared memory: see datatypes/store/page-pool.ts. There, V8's `set`, `slice`, `fill` and `copyWithin` work
 * one byte at a time, unless both addresses have the same alignment. That is 15 to 40 times slower than `memcpy`.
 * Node's `Buffer.copy` is fast unless both sides are shared. For that case, `Buffer.fill` calls `memcpy` for its pattern, so
 * a pattern that is as long as the range makes a fast copy.
 */
import { HAS_NODE_BUFFER } from './runtime.js';

/** A byte array with a DataView of all its memory, for arrays whose view is often needed. */
export interface ViewedBytes extends Uint8Array {
  view?: DataView;
}

export const COPIES_SHARED_FAST = HAS_NODE_BUFFER;

/** Below these lengths, the calls of `fill` cost more than they save. */
const MIN_FILLED_COPY_BYTES = 256;
const MIN_FILLED_MOVE_BYTES = COPIES_SHARED_FAST ? 512 : 2 ** 53;

/** Below these lengths, a loop over words is faster than a native call. */
const MIN_ALIGNED_MOVE_BYTES = 64;
const MIN_NATIVE_MOVE_BYTES = 256;

const copy: (this: Uint8Array, to: Uint8Array, at: number, start: number, end: number) => void =
  Buffer.prototype.copy;
const fill: (this: Uint8Array, pattern: Uint8Array, start: number, end: number) => void =
  Buffer.prototype.fill;

const ZEROS = new Uint8Array(512);
/** Holds each piece of a move, because `memcpy` does not allow overlapping ranges. Unused between calls. */
const STAGING = new ArrayBuffer(16 * 1024);

/** A DataView returns its buffer faster than a typed array, which calls into C++. */
function bufferOf(bytes: ViewedBytes): ArrayBufferLike {
  return bytes.view === undefined ? bytes.buffer : bytes.view.buffer;
}

/** Like `subarray`, which is slower because it looks up the class of its result. */
function partOf(bytes: ViewedBytes, start: number, length: number): Uint8Array {
  const { view } = bytes;
  if (view !== undefined) return new Uint8Array(view.buffer, view.byteOffset + start, length);
  return new Uint8Array(bytes.buffer, bytes.byteOffset + start, length);
}

/** Much faster than `types.isSharedArrayBuffer`, which calls into C++. */
export function isShared(bytes: ViewedBytes): boolean {
  return 'grow' in bufferOf(bytes);
}

/** Copies `from[start, end)` to `to` at offset `at`. The ranges must not overlap. */
export function copyLong(
  from: ViewedBytes,
  start: number,
  end: number,
  to: ViewedBytes,
  at: number,
): void {
  const length = end - start;
  if (!HAS_NODE_BUFFER) to.set(partOf(from, start, length), at);
  else if (length >= MIN_FILLED_COPY_BYTES && isShared(from) && isShared(to))
    fill.call(to, partOf(from, start, length), at, at + length);
  else copy.call(from, to, at, start, end);
}

/** Like `Buffer.concat`, for the bytes of each part. */
export function concatParts(parts: readonly { readonly bytes: Uint8Array }[]): Buffer {
  const whole = Buffer.allocUnsafe(parts.reduce((sum, { bytes }) => sum + bytes.length, 0));
  let at = 0;
  for (const { bytes } of parts) {
    copyLong(bytes, 0, bytes.length, whole, at);
    at += bytes.length;
  }
  return whole;
}

/** Like `bytes.fill(0, start, end)`. */
export function zeroBytes(bytes: ViewedBytes, start: number, end: number): void {
  if (end - start >= MIN_FILLED_MOVE_BYTES && isShared(bytes)) fill.call(bytes, ZEROS, start, end);
  else bytes.fill(0, start, end);
}

/** Like `bytes.copyWithin(at, start, end)`. Both ranges must be within `bytes`, and may overlap. */
export function moveBytes(bytes: ViewedBytes, at: number, start: number, end: number): void {
  const { view } = bytes;
  const length = end - start;
  const isAligned = ((at - start) & 7) === 0;
  if (view !== undefined && length < (isAligned ? MIN_ALIGNED_MOVE_BYTES : MIN_NATIVE_MOVE_BYTES))
    moveWords(view, at - start, start, end);
  else if (length < MIN_FILLED_MOVE_BYTES || isAligned || !isShared(bytes))
    bytes.copyWithin(at, start, end);
  else moveInPieces(bytes, at, start, length);
}

/** Begins at the side towards which it moves, so that it overwrites nothing that is still to be moved. */
function moveWords(view: DataView, by: number, start: number, end: number): void {
  let i = by < 0 ? start : end;
  if (by < 0) {
    for (; i + 4 <= end; i += 4) view.setInt32(i + by, view.getInt32(i, true), true);
    for (; i < end; i++) view.setUint8(i + by, view.getUint8(i));
  } else {
    for (; i - 4 >= start; i -= 4) view.setInt32(i - 4 + by, view.getInt32(i - 4, true), true);
    for (; i > start; i--) view.setUint8(i - 1 + by, view.getUint8(i - 1));
  }
}

function moveInPieces(bytes: ViewedBytes, at: number, start: number, length: number): void {
  for (let left = length; left > 0;) {
    const count = Math.min(left, STAGING.byteLength);
    // A move towards the end begins with the last piece, so that it overwrites nothing that is still to be moved.
    const offset = at > start ? left - count : length - left;
    const piece = new Uint8Array(STAGING, 0, count);
    fill.call(piece, partOf(bytes, start + offset, count), 0, count);
    fill.call(bytes, piece, at + offset, at + offset + count);
    left -= count;
  }
}
