/** Replies of a single value, such as a string, a number or an error: one method per RESP type. */
import { ByteViews, copyWords, LONG_COPY_BYTES, ownText } from './bytes/byte-views.js';
import { MAX_DOUBLE, writeDouble } from './bytes/doubles.js';
import { copyLong, moveBytes } from './bytes/native-copy.js';
import { integerLength, writeInteger } from './bytes/numbers.js';
import type { Refusal } from './refusals/refusal.js';
import { BUFFER_BYTES, ReplyBuffer, SHORT_BYTES } from './reply-buffer.js';

export type RespVersion = 2 | 3;

/** Room for the first line of any value: its mark, a number, and CRLF. */
export const MAX_HEADER_BYTES = 24;
/** Longer text does not fit into a reply buffer. */
const MAX_LINE_BYTES = BUFFER_BYTES - MAX_HEADER_BYTES;

const bytesOf = (text: string): Uint8Array => ownText(text, 'latin1');
const OK = bytesOf('+OK\r\n');
const PONG = bytesOf('+PONG\r\n');
const QUEUED = bytesOf('+QUEUED\r\n');
const NIL = bytesOf('$-1\r\n');
const NIL_ARRAY = bytesOf('*-1\r\n');
const NULL = bytesOf('_\r\n');
const TRUE = bytesOf('#t\r\n');
const FALSE = bytesOf('#f\r\n');
const ZERO = bytesOf(':0\r\n');
const ONE = bytesOf(':1\r\n');
const CR = 13;
const LF = 10;
/** CR and LF as one little-endian word of 16 bits. */
const CRLF = 0x0a0d;
/**
 * The first four bytes of the headers of bulk strings below LONG_COPY_BYTES, by length. LF is missing from a length of
 * 10 on, CR and LF from 100 on.
 */
const SHORT_HEADERS = Int32Array.from({ length: LONG_COPY_BYTES }, (_, length) =>
  Buffer.from(`$${length}\r\n`).readInt32LE(),
);

function isAscii(text: string): boolean {
  for (let i = 0; i < text.length; i++) if (text.charCodeAt(i) > 127) return false;
  return true;
}

/** The first byte of each RESP type. */
export const Mark = {
  simple: 43,
  integer: 58,
  bulk: 36,
  array: 42,
  map: 37,
  set: 126,
  push: 62,
  double: 44,
  bigNumber: 40,
  verbatim: 61,
  attribute: 124,
} as const;

export class ReplyValueWriter extends ReplyBuffer {
  resp: RespVersion = 2;
  /** Number of error replies so far. If it grows while a command runs, the command failed. */
  errors = 0;
  lastError: Refusal | null = null;

  private readonly views = new ByteViews();

  ok(): void {
    this.raw(OK);
  }

  pong(): void {
    this.raw(PONG);
  }

  queued(): void {
    this.raw(QUEUED);
  }

  /** A simple string. `text` is Latin-1 without line ends. */
  simple(text: string): void {
    this.line(Mark.simple, text);
  }

  error(refusal: Refusal): void {
    this.errors++;
    this.lastError = refusal;
    this.raw(refusal.bytes);
  }

  integer(value: number | bigint): void {
    if (value === 0) return this.raw(ZERO);
    if (value === 1) return this.raw(ONE);
    if (typeof value === 'bigint') return this.line(Mark.integer, value.toString());
    this.header(Mark.integer, value);
  }

  /** `bytes[start, end)` as a bulk string, copied. */
  bulk(bytes: Uint8Array, start = 0, end = bytes.length): void {
    const length = end - start;
    if (length < LONG_COPY_BYTES) return this.shortBulk(this.views.of(bytes), start, length);
    this.header(Mark.bulk, length);
    this.body(bytes, start, end);
  }

  /** As `bulk`, of a stored value in arena block `block`. Long values are sent without a copy. */
  bulkFrom(block: number, bytes: Uint8Array, start: number, end: number): void {
    const length = end - start;
    if (length < LONG_COPY_BYTES)
      return this.shortBulk(this.holder.views[block >>> 16] as DataView, start, length);
    if (length < this.minReferencedBytes || this.prefersCopy(length))
      return this.bulk(bytes, start, end);
    this.header(Mark.bulk, length);
    this.refer(block, bytes, start, end);
    this.crlf();
  }

  /** A bulk string in UTF-8. */
  text(text: string): void {
    if (text.length <= SHORT_BYTES && isAscii(text)) return this.latin1(text);
    const bytes = Buffer.from(text);
    this.bulk(bytes, 0, bytes.length);
  }

  /** Latin-1 text as a bulk string. */
  latin1(text: string): void {
    if (text.length > MAX_LINE_BYTES) return this.bulk(bytesOf(text));
    this.header(Mark.bulk, text.length);
    this.line(0, text);
  }

  /** A bulk string that holds an integer. A `number` must be a safe integer. */
  bulkInteger(value: number | bigint): void {
    if (typeof value === 'bigint') return this.latin1(value.toString());
    this.room(2 * MAX_HEADER_BYTES);
    this.endLine(writeInteger(value, this.buffer, this.shortHeader(integerLength(value))));
  }

  nil(): void {
    this.raw(this.resp === 3 ? NULL : NIL);
  }

  /** A missing array: in RESP2 it differs from `nil`. */
  nilArray(): void {
    this.raw(this.resp === 3 ? NULL : NIL_ARRAY);
  }

  double(value: number): void {
    this.room(MAX_HEADER_BYTES + MAX_DOUBLE);
    const { at, buffer } = this;
    if (this.resp === 3) {
      buffer[at] = Mark.double;
      return this.endLine(writeDouble(value, buffer, at + 1));
    }
    if (Number.isSafeInteger(value) && value !== 0) return this.bulkInteger(value);
    // The header needs the length. So the text comes first, after room for a length of one digit.
    const start = at + '$1\r\n'.length;
    const length = writeDouble(value, buffer, start) - start;
    if (length > 9) moveBytes(buffer, start + 1, start, start + length);
    this.endLine(this.shortHeader(length) + length);
  }

  /** A double given as decimal text, for digits other than the shortest. */
  decimal(text: string): void {
    if (this.resp === 3) this.line(Mark.double, text);
    else this.latin1(text);
  }

  boolean(value: boolean): void {
    if (this.resp === 3) this.raw(value ? TRUE : FALSE);
    else this.integer(value ? 1 : 0);
  }

  /** An integer of any size, given as decimal digits. */
  bigNumber(digits: string): void {
    if (this.resp === 3) this.line(Mark.bigNumber, digits);
    else this.latin1(digits);
  }

  /** Latin-1 text with its format, such as `txt`. In RESP2 it is a bulk string without the format. */
  verbatim(format: string, text: string | Uint8Array): void {
    if (this.resp === 2) return typeof text === 'string' ? this.latin1(text) : this.bulk(text);
    const start = bytesOf(`${format}:`);
    this.header(Mark.verbatim, start.length + text.length);
    this.raw(start);
    if (typeof text === 'string') this.line(0, text);
    else this.body(text, 0, text.length);
  }

  protected header(mark: number, count: number): void {
    this.room(MAX_HEADER_BYTES);
    const { buffer } = this;
    let at = this.at;
    buffer[at++] = mark;
    if (count >= 0 && count < 10) buffer[at++] = 48 + count;
    else at = writeInteger(count, buffer, at);
    buffer[at] = CR;
    buffer[at + 1] = LF;
    this.at = at + 2;
  }

  private body(bytes: Uint8Array, start: number, end: number): void {
    const length = end - start;
    if (length + 2 > BUFFER_BYTES) {
      this.addCopy(bytes, start, end);
      return this.crlf();
    }
    this.room(length + 2);
    const { buffer, at } = this;
    copyLong(bytes, start, end, buffer, at);
    this.endLine(at + length);
  }

  /** As `bulk`, for fewer than LONG_COPY_BYTES. */
  shortBulk(from: DataView, start: number, length: number): void {
    this.room(length + MAX_HEADER_BYTES);
    const at = this.shortHeader(length);
    copyWords(from, start, this.view, at, length);
    this.endLine(at + length);
  }

  /** Writes the header of a bulk string below LONG_COPY_BYTES, and returns the offset of its contents. */
  private shortHeader(length: number): number {
    const { at, view } = this;
    view.setInt32(at, SHORT_HEADERS[length] as number, true);
    if (length <= 9) return at + 4;
    if (length <= 99) {
      view.setUint8(at + 4, LF);
      return at + 5;
    }
    view.setInt16(at + 4, CRLF, true);
    return at + 6;
  }

  /** Writes CRLF at offset `at`. */
  protected endLine(at: number): void {
    this.view.setInt16(at, CRLF, true);
    this.at = at + 2;
  }

  private crlf(): void {
    this.room(2);
    this.endLine(this.at);
  }

  /** Writes `mark` unless it is 0, then text and CRLF. */
  private line(mark: number, text: string): void {
    if (text.length > MAX_LINE_BYTES) {
      return this.raw(bytesOf(`${mark === 0 ? '' : String.fromCharCode(mark)}${text}\r\n`));
    }
    this.room(text.length + MAX_HEADER_BYTES);
    const { buffer } = this;
    let { at } = this;
    if (mark !== 0) buffer[at++] = mark;
    if (text.length > SHORT_BYTES) at += buffer.write(text, at, 'latin1');
    else for (let i = 0; i < text.length; i++) buffer[at++] = text.charCodeAt(i);
    this.endLine(at);
  }
}
