/**
 * One request: the offsets of its arguments in a buffer. Nothing is copied and no string is made.
 *
 * A server reads most requests straight from its read buffer, so the offsets are valid only until the next read.
 * `copy` makes a request that stays valid.
 */
import { NO_BYTES, ownBytes, withView } from './bytes/byte-views.js';
import { copyLong } from './bytes/native-copy.js';
import { integerLength } from './bytes/numbers.js';

export class Request {
  bytes: Uint8Array = NO_BYTES;
  argc = 0;
  /**
   * Where the request begins in `bytes`, if the client sent it exactly as this server would write it: an array of
   * bulk strings, which ends with the CRLF after the last argument. Otherwise -1.
   */
  wireStart = -1;
  /** Argument i is `bytes[starts[i], ends[i])`. */
  starts: Int32Array;
  ends: Int32Array;

  /** @param width - Number of arguments there is room for at first. */
  constructor(width = 16) {
    this.starts = new Int32Array(width);
    this.ends = new Int32Array(width);
  }

  push(start: number, end: number): void {
    const i = this.argc++;
    if (i === this.starts.length) this.widen();
    this.starts[i] = start;
    this.ends[i] = end;
  }

  /** Subtracts `distance` from all offsets, after as many bytes before the request were dropped. */
  shift(distance: number): void {
    for (let i = 0; i < this.argc; i++) {
      this.starts[i] = (this.starts[i] ?? 0) - distance;
      this.ends[i] = (this.ends[i] ?? 0) - distance;
    }
    if (this.wireStart >= 0) this.wireStart -= distance;
  }

  /** Size of the request in RESP, as an array of bulk strings. In bytes. */
  get wireBytes(): number {
    const { argc } = this;
    let bytes = 3 + integerLength(argc);
    for (let i = 0; i < argc; i++) {
      const length = (this.ends[i] as number) - (this.starts[i] as number);
      bytes += 5 + integerLength(length) + length;
    }
    return bytes;
  }

  /** An upper bound of `wireBytes` that needs no loop over the arguments. */
  get maxWireBytes(): number {
    const { argc } = this;
    return argc === 0 ? 0 : this.spanBytes + 24 * (argc + 1);
  }

  /** Bytes from the start of the first argument to the end of the last. */
  get spanBytes(): number {
    const { argc } = this;
    return argc === 0 ? 0 : (this.ends[argc - 1] as number) - (this.starts[0] as number);
  }

  /** Approximate memory of a copy, in bytes. */
  get memoryBytes(): number {
    return REQUEST_BYTES + this.spanBytes + OFFSET_BYTES * this.starts.length;
  }

  clear(): void {
    this.argc = 0;
    this.wireStart = -1;
    this.bytes = NO_BYTES;
    // Frees the memory that a request of, say, a million arguments needed.
    if (this.starts.length > MAX_KEPT_ARGUMENTS) {
      this.starts = new Int32Array(16);
      this.ends = new Int32Array(16);
    }
  }

  /** A request with the same arguments and memory of its own, which is `bytes`. */
  copy(bytes: Uint8Array = withView(ownBytes(this.spanBytes))): Request {
    const { spanBytes } = this;
    if (this.argc === 0) return new Request(0);
    const from = this.starts[0] as number;
    copyLong(this.bytes, from, from + spanBytes, bytes, 0);
    return new Request(this.argc).mirror(this, bytes, -from);
  }

  /** Takes the arguments of `other`, whose bytes have been copied to `bytes`, `distance` bytes further on. */
  mirror({ argc, starts, ends }: Request, bytes: Uint8Array, distance: number): this {
    this.argc = 0;
    this.bytes = bytes;
    for (let i = 0; i < argc; i++) {
      this.push((starts[i] as number) + distance, (ends[i] as number) + distance);
    }
    return this;
  }

  /** As `copy`, with some arguments replaced. `replaced` maps the index of an argument to its new bytes. */
  copyWith(replaced: ReadonlyMap<number, Uint8Array>): Request {
    return Request.of(
      Array.from({ length: this.argc }, (_, i) => replaced.get(i) ?? this.argument(i)),
    );
  }

  /** Total size of the arguments, in bytes. */
  get argumentBytes(): number {
    let bytes = 0;
    for (let i = 0; i < this.argc; i++)
      bytes += (this.ends[i] as number) - (this.starts[i] as number);
    return bytes;
  }

  /** Argument `i` as a view of the buffer. */
  argument(i: number): Uint8Array {
    return this.bytes.subarray(this.starts[i], this.ends[i]);
  }

  /** A request with copies of the given arguments. Strings are encoded as UTF-8. */
  static of(args: readonly (string | Uint8Array)[]): Request {
    const parts = args.map((arg) => (typeof arg === 'string' ? Buffer.from(arg) : arg));
    const request = new Request();
    request.bytes = ownBytes(parts.reduce((sum, { length }) => sum + length, 0));
    let at = 0;
    for (const part of parts) {
      request.bytes.set(part, at);
      request.push(at, at + part.length);
      at += part.length;
    }
    return request;
  }

  /**
   * The request in the arguments from `first` on, such as `SET k v` in `COMMAND GETKEYS SET k v`. They are not copied.
   */
  from(first: number): Request {
    const request = new Request();
    request.bytes = this.bytes;
    for (let i = first; i < this.argc; i++) {
      request.push(this.starts[i] as number, this.ends[i] as number);
    }
    return request;
  }

  private widen(): void {
    const starts = new Int32Array(Math.max(16, this.starts.length * 2));
    const ends = new Int32Array(starts.length);
    starts.set(this.starts);
    ends.set(this.ends);
    this.starts = starts;
    this.ends = ends;
  }
}

/** Memory of a request without arguments (measured), and of the offsets of one argument. */
const REQUEST_BYTES = 470;
const OFFSET_BYTES = 8;
const MAX_KEPT_ARGUMENTS = 4096;
