/** A list of short byte strings in a single buffer, which costs far less than an object for each. */
import { Copier, scratchBytes } from '../../protocol/bytes/byte-views.js';

const MIN_BYTES = 1024;
const MAX_KEPT_BYTES = 64 * 1024;

export class ByteStrings {
  /** Strings. */
  count = 0;
  /** String `i` is `bytes[start(i), end(i))`, until the next `add`. */
  bytes = scratchBytes(MIN_BYTES);
  /** The end of each string, where the next one begins. */
  private ends = new Uint32Array(MIN_BYTES / 16);
  private readonly copier = new Copier();

  add(bytes: Uint8Array, start: number, end: number): void {
    const length = end - start;
    const at = this.count === 0 ? 0 : this.ends[this.count - 1]!;
    if (at + length > this.bytes.length) this.widen(at, length);
    if (this.count === this.ends.length) {
      const ends = new Uint32Array(this.count * 2);
      ends.set(this.ends);
      this.ends = ends;
    }
    this.copier.copy(bytes, start, end, this.bytes, at);
    this.ends[this.count++] = at + length;
  }

  /** Removes all strings, and frees the buffers if they have become large. */
  clear(): this {
    this.count = 0;
    if (this.bytes.length > MAX_KEPT_BYTES || this.ends.length > MAX_KEPT_BYTES / 4) {
      this.bytes = scratchBytes(MIN_BYTES);
      this.ends = new Uint32Array(MIN_BYTES / 16);
    }
    return this;
  }

  private widen(used: number, added: number): void {
    const bytes = scratchBytes(Math.max(this.bytes.length * 2, used + added));
    bytes.set(this.bytes.subarray(0, used));
    this.bytes = bytes;
  }

  start(i: number): number {
    return i === 0 ? 0 : this.ends[i - 1]!;
  }

  end(i: number): number {
    return this.ends[i]!;
  }

  /** String `i`, not copied: valid until the next `add`. */
  at(i: number): Uint8Array {
    return this.bytes.subarray(this.start(i), this.end(i));
  }
}
