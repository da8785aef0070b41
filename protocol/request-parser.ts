/**
 * Parses requests from bytes that arrive in any number of reads: RESP arrays of bulk strings, and inline commands.
 *
 * `parse` looks at `bytes[at, end)`. It either completes `request` and moves `at` past it, or reports that more bytes
 * are needed and remembers its position. The caller then keeps the bytes from `requestStart` on, may move them
 * (`moved`), and calls again when it has more. No byte of a long request is parsed twice.
 */
import { parseBigInt64 } from './bytes/numbers.js';
import { protocolError } from './refusals/common.js';
import type { Refusal } from './refusals/refusal.js';
import type { Request } from './request.js';
import { DOUBLE_QUOTE, DROPPED_BYTE, SINGLE_QUOTE, splitWords } from './split-words.js';

export const Parsed = { needsMore: 0, complete: 1, invalid: 2 } as const;
export type Parsed = (typeof Parsed)[keyof typeof Parsed];

/** Limits that depend on settings and on the client. */
export interface ParserLimits {
  /** Largest size of a bulk string: `proto-max-bulk-len`. */
  maxBulkBytes: number;
  /** Clients that are not authenticated may only send small requests. */
  authenticated: boolean;
  /** Whether the bytes are a replication stream, in which an inline request means that they are out of step. */
  isStream?: boolean;
}

/** Offsets of arguments are signed 32-bit integers, which limits the size of a request. */
const MAX_OFFSET = 2 ** 31 - 3;
const INLINE_LIMIT_BYTES = 64 * 1024;
const MAX_ARGUMENTS = 2_147_483_647;
const MAX_UNAUTHENTICATED_ARGUMENTS = 10;
const MAX_UNAUTHENTICATED_BULK_BYTES = 16_384;

const CR = 13;
const LF = 10;
const SPACE = 32;
const STAR = 42;
const DOLLAR = 36;
const ZERO = 48;
/** The size of `$9999` with its line end, and of the shortest argument that is not empty. */
const SHORT_LINE_BYTES = 7;

/** Results of reading a line, in place of the offset after it. */
const NO_LINE_END = -1;
const WRONG_LINE_END = -2;
const TOO_LONG_BULK_LINE = 'too big bulk count string';
const BAD_LINE_END = 'invalid CRLF in request';

export class RequestParser {
  /** Offset of the next byte to parse. */
  at = 0;
  /** Offset of the first byte of the unfinished request. */
  requestStart = 0;
  /** The error reply, after `Parsed.invalid`. */
  error: Refusal | null = null;
  /** The same error in the words of the log. */
  errorKind = '';
  /** Size of the unfinished request as far as it is known, so that the caller can make room. In bytes. */
  wantedBytes = 0;

  private argumentsLeft = 0;
  private bulkLength = -1;
  private number = 0;

  /** Whether some arguments of a request are parsed and others are missing. */
  get midRequest(): boolean {
    return this.argumentsLeft > 0;
  }

  /** The caller moved the unfinished request, which now begins at `start`. */
  moved(start: number, request: Request | null): void {
    const distance = this.requestStart - start;
    request?.shift(distance);
    this.at -= distance;
    this.requestStart = start;
  }

  /** Goes back to `start`, to parse the request there again. */
  rewind(start: number): void {
    this.at = start;
    this.requestStart = start;
    this.argumentsLeft = 0;
    this.bulkLength = -1;
  }

  parse(bytes: Uint8Array, end: number, request: Request, limits: ParserLimits): Parsed {
    if (this.argumentsLeft === 0) {
      this.requestStart = this.at;
      if (this.at >= end) return Parsed.needsMore;
      request.clear();
      this.wantedBytes = 0;
      if (bytes[this.at] !== STAR) return this.parseInline(bytes, end, request, limits);
      const outcome = this.parseCount(bytes, end, limits);
      if (outcome !== Parsed.complete) return outcome;
      if (this.argumentsLeft === 0) return Parsed.complete;
      // Numbers are accepted only in their shortest form, so these bytes are what this server would write, too.
      request.wireStart = this.requestStart;
      this.parseShortBulks(bytes, end, request);
    }
    request.bytes = bytes;
    if (this.argumentsLeft === 0) return Parsed.complete;
    return this.parseBulks(bytes, end, request, limits);
  }

  /**
   * Parses arguments as long as they are whole, valid and of 1 to 9,999 bytes, which no limit forbids. Nearly all are.
   * This loop keeps its place in local variables, and leaves everything else to `parseBulks`.
   */
  private parseShortBulks(bytes: Uint8Array, end: number, request: Request): void {
    const last = Math.min(end, MAX_OFFSET);
    let { argumentsLeft, at } = this;
    for (; argumentsLeft > 0 && at + SHORT_LINE_BYTES <= last; argumentsLeft--) {
      let length = (bytes[at + 1] as number) - ZERO;
      if (bytes[at] !== DOLLAR || length < 1 || length > 9) break;
      let i = at + 2;
      for (; length < 1000; i++) {
        const digit = (bytes[i] as number) - ZERO;
        if (digit < 0 || digit > 9) break;
        length = length * 10 + digit;
      }
      const stop = i + 2 + length;
      if (stop + 2 > last || bytes[i] !== CR || bytes[i + 1] !== LF) break;
      if (bytes[stop] !== CR || bytes[stop + 1] !== LF) break;
      request.push(i + 2, stop);
      at = stop + 2;
    }
    this.at = at;
    this.argumentsLeft = argumentsLeft;
  }

  private parseCount(bytes: Uint8Array, end: number, limits: ParserLimits): Parsed {
    const next = this.readNumber(bytes, this.at + 1, end);
    if (next < 0) return this.incompleteLine(next, bytes, end, 'too big mbulk count string');
    const count = this.number;
    if (!(count <= MAX_ARGUMENTS)) {
      return this.refuse('invalid multibulk length', 'invalid mbulk count');
    }
    if (count > MAX_UNAUTHENTICATED_ARGUMENTS && !limits.authenticated) {
      return this.refuse('unauthenticated multibulk length', 'unauth mbulk count');
    }
    this.at = next;
    this.argumentsLeft = Math.max(0, count);
    return Parsed.complete;
  }

  private parseBulks(
    bytes: Uint8Array,
    end: number,
    request: Request,
    limits: ParserLimits,
  ): Parsed {
    while (this.argumentsLeft > 0) {
      if (this.bulkLength < 0) {
        const outcome = this.parseBulkLength(bytes, end, limits);
        if (outcome !== Parsed.complete) return outcome;
      }
      const stop = this.at + this.bulkLength;
      if (stop + 2 > end) {
        this.wantedBytes = stop + 2 - this.requestStart;
        return Parsed.needsMore;
      }
      if (bytes[stop] !== CR || bytes[stop + 1] !== LF) return this.refuse(BAD_LINE_END);
      request.push(this.at, stop);
      this.at = stop + 2;
      this.bulkLength = -1;
      this.argumentsLeft--;
    }
    return Parsed.complete;
  }

  private parseBulkLength(bytes: Uint8Array, end: number, limits: ParserLimits): Parsed {
    if (this.at >= end) return Parsed.needsMore;
    if (bytes[this.at] !== DOLLAR) return this.notBulk(bytes, end);
    const next = this.readNumber(bytes, this.at + 1, end);
    if (next < 0) return this.incompleteLine(next, bytes, end, TOO_LONG_BULK_LINE);
    const length = this.number;
    const most = Math.min(limits.maxBulkBytes, MAX_OFFSET - next);
    if (!(length >= 0 && length <= most)) return this.refuse('invalid bulk length');
    if (length > MAX_UNAUTHENTICATED_BULK_BYTES && !limits.authenticated) {
      return this.refuse('unauthenticated bulk length', 'unauth bulk length');
    }
    this.at = next;
    this.bulkLength = length;
    return Parsed.complete;
  }

  /** The argument does not begin with `$`. */
  private notBulk(bytes: Uint8Array, end: number): Parsed {
    const cr = bytes.subarray(this.at, end).indexOf(CR);
    if (cr < 0 || this.at + cr + 1 >= end) {
      return this.incompleteLine(NO_LINE_END, bytes, end, TOO_LONG_BULK_LINE);
    }
    const got = String.fromCharCode(bytes[this.at] ?? 0);
    return this.refuse(`expected '$', got '${got}'`, 'expected $ but got something else');
  }

  /**
   * Reads the digits from `at` to the end of the line into `number`, NaN if they are not a number.
   *
   * @returns The offset after the line, `NO_LINE_END` or `WRONG_LINE_END`.
   */
  private readNumber(bytes: Uint8Array, at: number, end: number): number {
    let i = at;
    let value = 0;
    for (; i < end; i++) {
      const digit = (bytes[i] ?? 0) - ZERO;
      if (digit < 0 || digit > 9) break;
      value = value * 10 + digit;
    }
    if (i + 1 < end && bytes[i] === CR && bytes[i + 1] === LF && i > at && i - at < 11) {
      this.number = bytes[at] === ZERO && i - at > 1 ? Number.NaN : value;
      return i + 2;
    }
    return this.readOddNumber(bytes, at, end);
  }

  /** The slower path of `readNumber`: negative numbers, invalid ones, and incomplete lines. */
  private readOddNumber(bytes: Uint8Array, at: number, end: number): number {
    let stop = at;
    while (stop < end && bytes[stop] !== CR) stop++;
    if (stop + 1 >= end) return NO_LINE_END;
    if (bytes[stop + 1] !== LF) return WRONG_LINE_END;
    const value = parseBigInt64(bytes, at, stop);
    this.number = value === null ? Number.NaN : Number(value);
    return stop + 2;
  }

  private incompleteLine(why: number, bytes: Uint8Array, end: number, tooLong: string): Parsed {
    if (why === WRONG_LINE_END) return this.refuse(BAD_LINE_END);
    const cr = bytes.subarray(this.at, end).indexOf(CR);
    if (cr < 0 && end - this.at > INLINE_LIMIT_BYTES) return this.refuse(tooLong);
    return Parsed.needsMore;
  }

  /** @param kind - The error in the words of the log. */
  private refuse(text: string, kind = text): Parsed {
    this.error = protocolError(text);
    this.errorKind = kind;
    return Parsed.invalid;
  }

  /**
   * Parses a whole line that has only spaces and ordinary words, as nearly all have. Its arguments stay where they are.
   * Returns false for any other line, which `parseInline` takes apart.
   */
  private parsePlainWords(bytes: Uint8Array, end: number, request: Request): boolean {
    const last = Math.min(end, MAX_OFFSET);
    let start = this.at;
    for (let i = start; i < last; i++) {
      const byte = bytes[i] as number;
      if (byte === DOUBLE_QUOTE || byte === SINGLE_QUOTE || byte === DROPPED_BYTE) return false;
      if (byte > SPACE) continue;
      if (i > start) request.push(start, i);
      start = i + 1;
      if (byte === SPACE) continue;
      const newline = byte === CR ? i + 1 : i;
      if (newline >= last || bytes[newline] !== LF) return false;
      request.bytes = bytes;
      this.at = newline + 1;
      return true;
    }
    return false;
  }

  private parseInline(
    bytes: Uint8Array,
    end: number,
    request: Request,
    limits: ParserLimits,
  ): Parsed {
    if (!limits.isStream && this.parsePlainWords(bytes, end, request)) return Parsed.complete;
    request.clear();
    const newline = bytes.subarray(this.at, end).indexOf(LF);
    if (newline < 0) {
      return end - this.at > INLINE_LIMIT_BYTES
        ? this.refuse('too big inline request')
        : Parsed.needsMore;
    }
    const lineEnd = this.at + newline;
    if (bytes.subarray(this.at, lineEnd).includes(0))
      return this.refuse('embedded NUL byte in inline request');
    const stop = newline > 0 && bytes[lineEnd - 1] === CR ? lineEnd - 1 : lineEnd;
    const words = splitWords(bytes.subarray(this.at, stop));
    if (words === null) {
      return this.refuse('unbalanced quotes in request', 'unbalanced quotes in inline request');
    }
    if (words.length > 0 && limits.isStream) {
      return this.refuse('Master using the inline protocol. Desync?');
    }
    this.at = lineEnd + 1;
    request.bytes = Uint8Array.from(words.flat());
    let offset = 0;
    for (const word of words) {
      request.push(offset, offset + word.length);
      offset += word.length;
    }
    return Parsed.complete;
  }
}
