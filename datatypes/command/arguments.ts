/**
 * The arguments of a request: byte ranges of `buffer`. The name of the command is argument 0.
 *
 * `bytes` and `text` create an object or a string for each call, so hot paths use `buffer`, `start` and `end` instead.
 */
import { equalsIgnoreCase, toLatin1 } from '../../protocol/bytes/bytes.js';
import { parseDouble } from '../../protocol/bytes/doubles.js';
import { parseBigInt64, parseSafeInteger } from '../../protocol/bytes/numbers.js';
import { NOT_A_FLOAT, NOT_AN_INTEGER } from '../../protocol/refusals/common.js';
import { Request } from '../../protocol/request.js';
import { type Word, type Words, wordsAfter } from '../../protocol/words.js';

const MAX_WORD_BYTES = 64 * 1024;

export class RequestArguments {
  request: Request = new Request();

  get argc(): number {
    return this.request.argc;
  }

  /** The buffer with all arguments. */
  get buffer(): Uint8Array {
    return this.request.bytes;
  }

  start(i: number): number {
    return this.request.starts[i] as number;
  }

  end(i: number): number {
    return this.request.ends[i] as number;
  }

  /** Length of argument `i`, in bytes. */
  length(i: number): number {
    return this.end(i) - this.start(i);
  }

  /** The bytes of argument `i`. Copy them to keep them: the buffer is reused after the call. */
  bytes(i: number): Uint8Array {
    return this.request.argument(i);
  }

  /** `head`, followed by the arguments from `start` up to `end`. */
  wordsAfter(head: readonly Word[], start: number, end = this.argc): Words {
    const { request } = this;
    return wordsAfter(head, end - start, (n) => request.argument(start + n));
  }

  /** Argument `i` as a Latin-1 string, with one character per byte. */
  text(i: number): string {
    return toLatin1(this.buffer, this.start(i), this.end(i));
  }

  /** Argument `i` as a string in lower case, to look up in a table of words. It ends at a zero byte, or after 64 KiB. */
  word(i: number): string {
    const end = Math.min(this.end(i), this.start(i) + MAX_WORD_BYTES);
    const text = toLatin1(this.buffer, this.start(i), end).toLowerCase();
    const zero = text.indexOf('\0');
    return zero === -1 ? text : text.slice(0, zero);
  }

  /**
   * Whether argument `i` is `word`, ignoring case. `word` must be in lower case.
   *
   * A zero byte ends the argument, as in Valkey: `valkey-cli` sends one with CLUSTER MIGRATESLOTS.
   */
  is(i: number, word: string): boolean {
    const start = this.start(i);
    const wordEnd = start + word.length;
    const hasZero = this.end(i) > wordEnd && this.buffer[wordEnd] === 0;
    return equalsIgnoreCase(this.buffer, start, hasZero ? wordEnd : this.end(i), word);
  }

  /**
   * Argument `i`, an int64, as a number. It is rounded above 2^53, which no size, position or limit reaches.
   *
   * @throws {Refusal} NOT_AN_INTEGER, or `otherwise`.
   */
  int(i: number, otherwise = NOT_AN_INTEGER): number {
    const value = parseSafeInteger(this.buffer, this.start(i), this.end(i));
    return Number.isNaN(value) ? Number(this.bigint(i, otherwise)) : value;
  }

  /** Argument `i`, a double that may be infinite but not NaN. @throws {Refusal} NOT_A_FLOAT, or `otherwise`. */
  double(i: number, otherwise = NOT_A_FLOAT): number {
    const value = parseDouble(this.buffer, this.start(i), this.end(i));
    if (Number.isNaN(value)) throw otherwise;
    return value;
  }

  /** Argument `i`, an int64. @throws {Refusal} NOT_AN_INTEGER, or `otherwise`. */
  bigint(i: number, otherwise = NOT_AN_INTEGER): bigint {
    const value = parseBigInt64(this.buffer, this.start(i), this.end(i));
    if (value === null) throw otherwise;
    return value;
  }
}
