/**
 * Reads requests from an AOF one by one, without loading the whole file.
 *
 * The end of the file is reported in one of three ways: after a complete request, within one (a crash truncated the
 * file), or at invalid bytes. Zeros at the end are left by a file system when a power cut loses a write. No request
 * ends with a zero, so they are treated as if the file ended before them.
 *
 * Lines that begin with # are annotations and are skipped, but a timestamp among them can end the reading.
 */

import { withView } from '../../protocol/bytes/byte-views.js';
import { Request } from '../../protocol/request.js';
import type { DiskFile } from '../disk.js';
import { OWN_LINE } from './position-line.js';

export const AofRead = { request: 0, end: 1, truncated: 2, invalid: 3, laterTimestamp: 4 } as const;
export type AofRead = (typeof AofRead)[keyof typeof AofRead];

const CHUNK_BYTES = 512 * 1024;
/** Length of the longest line with a count or a length, in bytes. */
const MAX_LINE_BYTES = 128;
/** Size of the longest argument, as in Valkey. In bytes. */
const MAX_ARGUMENT_BYTES = 2 ** 32;

const STAR = 42;
const DOLLAR = 36;
const HASH = 35;
const CR = 13;
const LF = 10;

/** Results in place of a number. */
const NEEDS_MORE = -1;
const NOT_A_NUMBER = -2;

export class AofReader {
  /** The last request read. Valid until the next one is read. */
  readonly request = new Request();
  /** Size of the file without zeros at its end, in bytes. */
  private readonly fileBytes: number;

  /** Whether an annotation has been read that only valkey-ts writes. */
  hasOwnAnnotation = false;
  /** Whether a timestamp annotation has been read. */
  hasTimestamps = false;

  private readonly untilSeconds: number;
  private readonly file: DiskFile;
  private readonly endsInZeros: boolean;
  private buffer = withView(Buffer.allocUnsafe(CHUNK_BYTES));
  /** The bytes read but not parsed are `buffer[at, end)`. */
  private at = 0;
  private end = 0;
  /** Offset of `buffer[0]` in the file. */
  private origin: number;
  /** The last annotation read, and its offset in the file. */
  private readonly annotation = { text: '', offset: 0 };

  /**
   * @param offset - Offset of the first request.
   * @param untilSeconds - Reading ends before the first timestamp annotation that is later.
   * @throws {Error} When the file cannot be read.
   */
  constructor(file: DiskFile, offset = 0, untilSeconds = Number.POSITIVE_INFINITY) {
    this.untilSeconds = untilSeconds;
    this.file = file;
    const { size } = file;
    this.fileBytes = this.withoutZeros(offset, size);
    this.endsInZeros = this.fileBytes < size;
    this.origin = offset;
  }

  /** Offset of the next request, in bytes. */
  get offset(): number {
    return this.origin + this.at;
  }

  /** The annotation before `offset`; null if a request stands there. */
  get annotationBefore(): { readonly text: string; readonly offset: number } | null {
    const { annotation } = this;
    return annotation.offset + annotation.text.length === this.offset ? annotation : null;
  }

  /** Returns the next bytes of the file, at most `count`, without skipping them. */
  peek(count: number): Uint8Array {
    while (this.end - this.at < count && this.fill());
    return this.buffer.subarray(this.at, Math.min(this.end, this.at + count));
  }

  /** Reads the next request. When there is none, `offset` is the end of the last complete request. */
  next(): AofRead {
    for (;;) {
      const outcome = this.parse();
      if (outcome !== NEEDS_MORE) return outcome;
      if (!this.fill()) return this.endOutcome;
    }
  }

  /** The result when the file ends here. */
  private get endOutcome(): AofRead {
    return this.at === this.end && !this.endsInZeros ? AofRead.end : AofRead.truncated;
  }

  /**
   * Offset where the zeros at the end of the file begin. `size` is the file's size; bytes before `start` are not
   * checked.
   */
  private withoutZeros(start: number, size: number): number {
    const { buffer, file } = this;
    for (let end = size; end > start;) {
      const from = Math.max(start, end - buffer.length);
      let length = file.read(buffer, 0, end - from, from);
      while (length > 0 && buffer[length - 1] === 0) length--;
      if (length > 0) return from + length;
      end = from;
    }
    return start;
  }

  /** Parses a request from the bytes in the buffer. */
  private parse(): AofRead | typeof NEEDS_MORE {
    const { buffer, end, request } = this;
    let at = this.at;
    while (at < end && buffer[at] === HASH) {
      const after = buffer.subarray(at, end).indexOf(LF);
      if (after === -1) return this.annotationGoesOn(at);
      const text = buffer.toString('latin1', at, at + after + 1);
      const seconds = /^#TS:(\d+)/.exec(text)?.[1];
      this.hasTimestamps ||= seconds !== undefined;
      this.hasOwnAnnotation ||= text === OWN_LINE || text.startsWith('#REPL:');
      if (Number(seconds) > this.untilSeconds) return AofRead.laterTimestamp;
      this.annotation.offset = this.origin + at;
      this.annotation.text = text;
      at += after + 1;
      this.at = at;
    }
    if (at >= end) return NEEDS_MORE;
    if (buffer[at] !== STAR) return AofRead.invalid;
    const count = this.readLine(at + 1);
    if (count < 1) return count === NEEDS_MORE ? NEEDS_MORE : AofRead.invalid;
    at = this.lineEnd;
    request.clear();
    request.bytes = buffer;
    for (let i = 0; i < count; i++) {
      if (at >= end) return NEEDS_MORE;
      if (buffer[at] !== DOLLAR) return AofRead.invalid;
      const length = this.readLine(at + 1);
      if (length === NEEDS_MORE) return NEEDS_MORE;
      if (length < 0 || length > MAX_ARGUMENT_BYTES) return AofRead.invalid;
      const start = this.lineEnd;
      at = start + length + 2;
      if (at > end) return this.argumentGoesOn(at);
      if (buffer[at - 2] !== CR || buffer[at - 1] !== LF) return AofRead.invalid;
      request.push(start, start + length);
    }
    this.at = at;
    return AofRead.request;
  }

  /** An incomplete annotation at the end of the file is not an error. */
  private annotationGoesOn(at: number): AofRead | typeof NEEDS_MORE {
    if (this.origin + this.end < this.fileBytes) return NEEDS_MORE;
    this.at = at;
    return this.endsInZeros ? AofRead.truncated : AofRead.end;
  }

  /** Decides whether the file is long enough for an argument that ends at `at`. */
  private argumentGoesOn(at: number): AofRead | typeof NEEDS_MORE {
    if (this.origin + at > this.fileBytes) return AofRead.truncated;
    const requestBytes = at - this.at;
    const { length } = this.buffer;
    // The request is parsed again after each read, so the buffer at least doubles.
    if (requestBytes > length) this.widen(Math.max(requestBytes + CHUNK_BYTES, 2 * length));
    return NEEDS_MORE;
  }

  private lineEnd = 0;

  /** Parses the number from `at` to the end of its line, and sets `lineEnd` to the start of the next line. */
  private readLine(at: number): number {
    const { buffer, end } = this;
    let i = at;
    let value = 0;
    for (; i < end; i++) {
      const digit = (buffer[i] as number) - 48;
      if (digit < 0 || digit > 9) break;
      value = value * 10 + digit;
    }
    if (i - at > MAX_LINE_BYTES) return NOT_A_NUMBER;
    if (i >= end) return NEEDS_MORE;
    if (i === at || buffer[i] !== CR) return NOT_A_NUMBER;
    if (i + 1 >= end) return NEEDS_MORE;
    if (buffer[i + 1] !== LF) return NOT_A_NUMBER;
    this.lineEnd = i + 2;
    return value;
  }

  /** Reads more of the file into the buffer. Returns false at the end. */
  private fill(): boolean {
    if (this.at > 0) {
      this.buffer.copyWithin(0, this.at, this.end);
      this.origin += this.at;
      this.end -= this.at;
      this.at = 0;
    }
    if (this.end === this.buffer.length) this.widen(this.end * 2);
    const { file, buffer, end } = this;
    const from = this.origin + end;
    const count = Math.min(buffer.length - end, this.fileBytes - from);
    const read = count > 0 ? file.read(buffer, end, count, from) : 0;
    this.end += read;
    return read > 0;
  }

  private widen(bytes: number): void {
    const wider = withView(Buffer.allocUnsafe(bytes));
    this.buffer.copy(wider, 0, this.at, this.end);
    this.origin += this.at;
    this.end -= this.at;
    this.at = 0;
    this.buffer = wider;
  }
}
