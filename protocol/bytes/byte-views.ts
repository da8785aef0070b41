/**
 * Access to byte arrays in words: a DataView reads and writes four bytes at a time at any offset, which is several
 * times faster than a loop over bytes and, for short runs, than a call of `set`.
 *
 * All bytes that commands meet should be Buffers with a view. To V8, a Uint8Array and a Buffer without one are other
 * shapes: each makes it throw away and recompile the parsers, comparisons and copies that it passes through.
 */
import { copyLong, type ViewedBytes } from './native-copy.js';

export type { ViewedBytes };

/** A new DataView of an array's bytes. */
export function viewOf(bytes: Uint8Array): DataView {
  return new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
}

/** Makes scratch memory with its view. */
export function scratchBytes(length: number): Uint8Array {
  return withView(Buffer.alloc(length));
}

/**
 * As `scratchBytes`, for a few bytes that may have any contents at first. They are cut from Node's pool, as memory of
 * their own would take longer than many a command. Like the results of `Buffer.from` and `Buffer.concat`, they must not
 * be kept beyond the current task: each keeps all 64 KiB of its pool. Use `ownBytes`, `ownText` or `copied` for that.
 */
export function fewBytes(length: number): Uint8Array {
  return withView(Buffer.allocUnsafe(length));
}

/** Like `fewBytes`, for temporary arrays of numbers. Node aligns the parts of its pool to 8 bytes. */
export function fewNumbers<Numbers>(
  Type: {
    readonly BYTES_PER_ELEMENT: number;
    new (buffer: ArrayBuffer, at: number, length: number): Numbers;
  },
  length: number,
): Numbers {
  const { buffer, byteOffset } = Buffer.allocUnsafe(length * Type.BYTES_PER_ELEMENT);
  return new Type(buffer, byteOffset, length);
}

/** Gives an array its view, and returns it. */
export function withView<Bytes extends ViewedBytes>(bytes: Bytes): Bytes & { view: DataView } {
  bytes.view = viewOf(bytes);
  return bytes as Bytes & { view: DataView };
}

/** The first value of fields that hold bytes later. */
export const NO_BYTES: Uint8Array = scratchBytes(0);
const NO_VIEW = new DataView(NO_BYTES.buffer);

/**
 * Finds or makes the DataView of a byte array. The last one made is cached, as most requests are in the same read
 * buffer; making one costs as much as copying some hundred bytes.
 */
export class ByteViews {
  private bytes = NO_BYTES;
  private view = NO_VIEW;

  of(bytes: ViewedBytes): DataView {
    if (bytes === this.bytes) return this.view;
    return bytes.view ?? this.make(bytes);
  }

  /** A method of its own: V8 compiles `of` into each caller, and this is rarely needed. */
  private make(bytes: Uint8Array): DataView {
    this.bytes = bytes;
    this.view = viewOf(bytes);
    return this.view;
  }
}

/** From this length on, one native copy is faster than a loop: it needs an object for its source. */
export const LONG_COPY_BYTES = 256;

/** Copies between arrays that seldom change, in the way that is fastest for the length. */
export class Copier {
  private readonly sources = new ByteViews();
  private readonly targets = new ByteViews();

  /** Copies `from[start, end)` to `to` from `at` on. The ranges must not overlap. */
  copy(from: Uint8Array, start: number, end: number, to: Uint8Array, at: number): void {
    if (end - start >= LONG_COPY_BYTES) copyLong(from, start, end, to, at);
    else copyWords(this.sources.of(from), start, this.targets.of(to), at, end - start);
  }
}

/** Up to this length a loop over bytes is faster than a native copy, which needs an object for its source. */
const SHORT_COPY_BYTES = 64;

/** Copies `from[start, end)` to `to` from `at` on. The ranges must not overlap. */
export function copyBytes(
  from: ViewedBytes,
  start: number,
  end: number,
  to: ViewedBytes,
  at: number,
): void {
  const length = end - start;
  if (length < LONG_COPY_BYTES && from.view && to.view)
    copyWords(from.view, start, to.view, at, length);
  else if (length > SHORT_COPY_BYTES) copyLong(from, start, end, to, at);
  else for (let i = start; i < end; i++) to[at + i - start] = from[i] as number;
}

const MAX_ON_HEAP_BYTES = 64;

/** Memory that is no part of Node's pool, and may have any contents at first. */
export function ownBytes(length: number): Buffer {
  // Only `alloc` puts a short array on V8's heap, which is much faster than `malloc`.
  return length <= MAX_ON_HEAP_BYTES ? Buffer.alloc(length) : Buffer.allocUnsafeSlow(length);
}

/** Like `Buffer.from`, for bytes that are kept. */
export function ownText(text: string, encoding?: BufferEncoding): Buffer {
  return copied(Buffer.from(text, encoding));
}

/** A copy of `bytes[start, end)` that may be kept. Use this and not `slice`, which makes no copy of a Buffer. */
export function copied(bytes: Uint8Array, start = 0, end = bytes.length): Buffer {
  const copy = ownBytes(end - start);
  copyBytes(bytes, start, end, copy, 0);
  return copy;
}

/** Copies a few bytes. The ranges must not overlap. */
export function copyWords(
  from: DataView,
  fromAt: number,
  to: DataView,
  toAt: number,
  length: number,
): void {
  if (length < 4) {
    for (let i = 0; i < length; i++) to.setUint8(toAt + i, from.getUint8(fromAt + i));
    return;
  }
  let i = 0;
  // Doubles move eight bytes at a time. Only a NaN may lose bits on the way, so the loop below takes over from there.
  for (const whole = length - 15; i < whole; i += 16) {
    const first = from.getFloat64(fromAt + i, true);
    const second = from.getFloat64(fromAt + i + 8, true);
    if (Number.isNaN(first + second)) break;
    to.setFloat64(toAt + i, first, true);
    to.setFloat64(toAt + i + 8, second, true);
  }
  // The last word may overlap the one before it.
  const last = length - 4;
  for (; i < last; i += 4) to.setInt32(toAt + i, from.getInt32(fromAt + i, true), true);
  to.setInt32(toAt + last, from.getInt32(fromAt + last, true), true);
}
