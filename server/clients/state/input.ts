/** A client's query buffer: bytes that it sent and that are not parsed yet. */

import { NO_BYTES, withView } from '../../../protocol/bytes/byte-views.js';
import type { Request } from '../../../protocol/request.js';
import { RequestParser } from '../../../protocol/request-parser.js';

const MIN_BYTES = 16 * 1024;
/** Beyond this size a buffer grows as the bytes come, not at once to the size that the request announces. */
const LARGE_REQUEST_BYTES = 1024 * 1024;
/** Up to this size a client keeps its buffer while it is not idle. */
const MAX_KEPT_BYTES = 32 * 1024;

/** Receives a client's input in place of the request parser, e.g. during a debugging session. */
export interface InputHandler {
  /** Receives `bytes[0, end)`, valid only during the call. */
  receive(bytes: Uint8Array, end: number): void;
  disconnected(): void;
}

export class ClientInput {
  readonly parser = new RequestParser();
  /** Null for the request parser. */
  handler: InputHandler | null = null;
  /** The incomplete request at the end of the last read. */
  partial: Request | null = null;
  /** Bytes read and not yet parsed: `bytes[0, end)`. */
  bytes: Uint8Array = NO_BYTES;
  end = 0;
  /** The maximum of `end` in the last seconds, for INFO. */
  peakBytes = 0;
  /** Whether there is more for the client's next turn: see round-robin.ts. */
  awaitsTurn = false;

  get unreadBytes(): number {
    return this.end === 0 ? 0 : this.end - this.parser.at;
  }

  /** Bytes from the first request on that has not run, or is not whole. */
  get unservedBytes(): number {
    return this.end === 0 ? 0 : this.end - this.parser.requestStart;
  }

  get memoryBytes(): number {
    return this.bytes.length + (this.partial?.memoryBytes ?? 0);
  }

  /** Adds `bytes[start, end)`. */
  append(bytes: Uint8Array, start: number, end: number): void {
    const total = this.end + end - start;
    this.makeRoom(total);
    this.bytes.set(bytes.subarray(start, end), this.end);
    this.setEnd(total);
  }

  /** Copies what the parser left over of `bytes[0, end)`, from the unfinished request on. */
  keepRest(bytes: Uint8Array, end: number): void {
    const from = this.parser.requestStart;
    this.makeRoom(end - from);
    this.bytes.set(bytes.subarray(from, end), 0);
    this.setEnd(end - from);
    this.parser.moved(0, this.partial);
  }

  /** Drops the requests that have run, so that the unfinished one is at the start. */
  dropParsed(): void {
    const from = this.parser.requestStart;
    if (from === 0) return;
    this.bytes.copyWithin(0, from, this.end);
    this.end -= from;
    this.parser.moved(0, this.partial);
  }

  /** Everything was parsed. */
  clear(): void {
    this.end = 0;
    this.parser.at = 0;
    if (this.bytes.length > LARGE_REQUEST_BYTES) this.bytes = NO_BYTES;
  }

  /** Frees everything when the connection is closed. */
  discard(): void {
    this.bytes = NO_BYTES;
    this.end = 0;
    this.partial = null;
  }

  /**
   * Frees unused capacity: all of it when the client is idle, else what far exceeds its recent requests. Valkey:
   * clientsCronResizeQueryBuffer.
   */
  shrink(isIdle: boolean): void {
    const { bytes, end } = this;
    const peak = Math.max(this.peakBytes, end, this.announcedBytes);
    this.peakBytes = end;
    const isExcessive = bytes.length > MAX_KEPT_BYTES && bytes.length > peak * 2;
    if (!isIdle && !isExcessive) return;
    if (isIdle && end === 0) {
      this.bytes = NO_BYTES;
      return;
    }
    const length = isIdle ? end : Math.max(peak, MIN_BYTES);
    if (length !== bytes.length) this.resize(length);
  }

  private setEnd(end: number): void {
    this.end = end;
    if (end > this.peakBytes) this.peakBytes = end;
  }

  private makeRoom(bytes: number): void {
    if (this.bytes.length >= bytes) return;
    const { announcedBytes } = this;
    const { wantedBytes } = this.parser;
    let length = Math.max(bytes * 2, MIN_BYTES);
    if (announcedBytes > bytes) length = Math.max(announcedBytes, MIN_BYTES);
    else if (wantedBytes >= bytes) length = Math.min(length, wantedBytes);
    this.resize(length);
  }

  private resize(length: number): void {
    const resized = withView(Buffer.allocUnsafeSlow(length));
    resized.set(this.bytes.subarray(0, this.end));
    this.bytes = resized;
  }

  /** The size that the unfinished request announces; 0 when it is not known, or too large to make room for at once. */
  private get announcedBytes(): number {
    const { wantedBytes } = this.parser;
    return wantedBytes < LARGE_REQUEST_BYTES ? wantedBytes : 0;
  }
}
