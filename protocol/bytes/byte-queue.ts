/**
 * Bytes that wait for a slow receiver. Short writes are packed into chunks: an object for each would fill V8's heap long
 * before a limit in bytes applies. No write is split between chunks.
 */
import Denque from 'denque';
import { copyBytes, ownBytes } from './byte-views.js';
import { bufferOver } from './bytes.js';

const CHUNK_BYTES = 64 * 1024;
/** A shorter Buffer may be a part of Node's pool. */
const MIN_SHARED_BYTES = 32 * 1024;

export interface QueuedChunk {
  readonly bytes: Uint8Array;
  /** To be called by the reader when it no longer needs the bytes. */
  readonly done?: () => void;
}

export class ByteQueue {
  byteLength = 0;
  private readonly chunks = new Denque<QueuedChunk>();
  /** The chunk that is being filled, which follows the others. */
  private tail: Buffer | null = null;
  private tailBytes = 0;
  private readonly isReadSoon: boolean;

  /** @param isReadSoon - Whether a single write is usually taken immediately, so that it may be a part of Node's pool. */
  constructor(isReadSoon = false) {
    this.isReadSoon = isReadSoon;
  }

  get chunkCount(): number {
    return this.chunks.length + (this.tail === null ? 0 : 1);
  }

  /** Appends a copy of `bytes[start, end)`. */
  copy(bytes: Uint8Array, start = 0, end = bytes.length): void {
    const length = end - start;
    if (this.tailBytes + length > CHUNK_BYTES) this.closeTail();
    const needed = this.tailBytes + length;
    if (this.tail === null || needed > this.tail.length) {
      const size = this.tail === null ? needed : Math.min(2 * needed, CHUNK_BYTES);
      const wider =
        this.isReadSoon && this.byteLength === 0 ? Buffer.allocUnsafe(size) : ownBytes(size);
      this.tail?.copy(wider, 0, 0, this.tailBytes);
      this.tail = wider;
    }
    copyBytes(bytes, start, end, this.tail, this.tailBytes);
    this.tailBytes = needed;
    this.byteLength += length;
  }

  /** Appends bytes that will not change. They are copied only if they are short, and have no `done`. */
  push(chunk: QueuedChunk): void {
    const { bytes, done } = chunk;
    if (done === undefined && bytes.length < MIN_SHARED_BYTES) return this.copy(bytes);
    this.closeTail();
    this.chunks.push(chunk);
    this.byteLength += bytes.length;
  }

  /** Returns the first chunk, which then no longer grows. */
  peek(): QueuedChunk | undefined {
    if (this.chunks.isEmpty()) this.closeTail();
    return this.chunks.peekFront();
  }

  shift(): QueuedChunk | undefined {
    const first = this.peek();
    this.chunks.shift();
    this.byteLength -= first?.bytes.length ?? 0;
    return first;
  }

  /** Removes all bytes, and returns them. No chunk may have a `done`. */
  takeAll(): Buffer {
    const { tail } = this;
    // Usually there was a single write.
    if (tail !== null && tail.length === this.tailBytes && this.chunks.isEmpty()) {
      this.tail = null;
      this.tailBytes = 0;
      this.byteLength = 0;
      return tail;
    }
    const all: Uint8Array[] = [];
    for (let chunk = this.shift(); chunk; chunk = this.shift()) all.push(chunk.bytes);
    return all.length === 1 ? bufferOver(all[0] as Uint8Array) : Buffer.concat(all);
  }

  clear(): void {
    for (let chunk = this.shift(); chunk; chunk = this.shift()) chunk.done?.();
  }

  private closeTail(): void {
    const { tail, tailBytes } = this;
    if (tail === null) return;
    this.chunks.push({ bytes: tailBytes === tail.length ? tail : tail.subarray(0, tailBytes) });
    this.tail = null;
    this.tailBytes = 0;
  }
}
