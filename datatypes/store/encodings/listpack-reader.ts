/**
 * The part of a listpack that reads: it walks, decodes and searches the elements.
 *
 * Cost: walking and searching O(n). Nothing is allocated on the JavaScript heap, except by `copyOf`.
 */

import { ByteViews, fewBytes } from '../../../protocol/bytes/byte-views.js';
import { copied } from '../../../protocol/bytes/bytes.js';
import { parseBigInt64, parseSafeInteger, writeInteger } from '../../../protocol/bytes/numbers.js';
import { PackedContents } from '../packed-contents.js';
import {
  backLengthBytes,
  END,
  Form,
  formOfInteger,
  HEADER_BYTES,
  INT16,
  INT24,
  INT32,
  isText,
  LONG_STRING,
  MAX_INTEGER,
  mediumStep,
  STRING6,
  shortStep,
  sizeAt,
  UNCOUNTED,
} from './listpack-format.js';

const TWO_32 = 2 ** 32;
const NO_BYTES = new Uint8Array(0);

/**
 * Whether two ranges of `length` bytes are equal. Compares whole words, so up to 3 bytes behind them must be equal too.
 */
function sameWords(
  one: DataView,
  at: number,
  other: DataView,
  otherAt: number,
  length: number,
): boolean {
  for (let i = 0; i < length; i += 4) {
    if (one.getInt32(at + i, true) !== other.getInt32(otherAt + i, true)) return false;
  }
  return true;
}

export abstract class ListpackReader extends PackedContents {
  /** The result of `read`: `integer`, or the string `source[start, end)`. */
  isInteger = false;
  /** Rounded beyond 2^53. */
  integer = 0;
  source: Uint8Array = NO_BYTES;
  start = 0;
  end = 0;

  private readonly givenViews = new ByteViews();
  private readonly digits = fewBytes(MAX_INTEGER);
  /** The element to be written: see `chooseForm`. */
  protected form: Form = Form.int7;
  protected value = 0;
  protected big = 0n;

  get byteLength(): number {
    return this.view.getUint32(this.base, true);
  }

  /** Elements. */
  get count(): number {
    const count = this.view.getUint16(this.base + 4, true);
    if (count !== UNCOUNTED) return count;
    let walked = 0;
    for (let p = this.first(); p !== 0; p = this.next(p)) walked++;
    if (walked < UNCOUNTED) this.view.setUint16(this.base + 4, walked, true);
    return walked;
  }

  /** The position behind the last element. */
  get endPosition(): number {
    return this.byteLength - 1;
  }

  first(): number {
    return this.bytes[this.base + HEADER_BYTES] === END ? 0 : HEADER_BYTES;
  }

  last(): number {
    return this.previous(this.endPosition);
  }

  /** The position of the element after `p`; 0 when `p` is the last. */
  next(p: number): number {
    const first = this.bytes[this.base + p]!;
    const next = p + (first < 0xc0 ? shortStep(first) : this.sizeOf(p));
    return this.bytes[this.base + next] === END ? 0 : next;
  }

  /** The position of the element before `p`, which may be `endPosition`; 0 when `p` is the first. */
  previous(p: number): number {
    if (p <= HEADER_BYTES) return 0;
    let size = 0;
    let scale = 1;
    let at = this.base + p - 1;
    for (;;) {
      const byte = this.bytes[at]!;
      size += (byte & 127) * scale;
      if ((byte & 128) === 0) break;
      scale *= 128;
      at--;
    }
    return p - size - backLengthBytes(size);
  }

  /** The position of element `index`, counted from the end when negative (-1 is the last); 0 when there is none. */
  seek(index: number): number {
    const count = this.view.getUint16(this.base + 4, true);
    let steps = index;
    if (count !== UNCOUNTED) {
      if (index < 0) steps += count;
      if (steps < 0 || steps >= count) return 0;
      // Walk from the nearer end.
      if (steps > count / 2) steps -= count;
    }
    if (steps >= 0) {
      let p = this.first();
      for (; steps > 0 && p !== 0; steps--) p = this.next(p);
      return p;
    }
    let p = this.last();
    for (; steps < -1 && p !== 0; steps++) p = this.previous(p);
    return p;
  }

  /** Reads the element at `p`: sets `isInteger`, and then `integer` or `source`, `start` and `end`. */
  read(p: number): void {
    const at = this.base + p;
    const { bytes, view } = this;
    const first = bytes[at]!;
    this.isInteger = true;
    if (first < 0x80) {
      this.integer = first;
    } else if (first < 0xc0) {
      this.string(at + 1, first & 0x3f);
    } else if (first < 0xe0) {
      this.integer = ((((first & 0x1f) << 8) | bytes[at + 1]!) << 19) >> 19;
    } else if (first < 0xf0) {
      this.string(at + 2, ((first & 0xf) << 8) | bytes[at + 1]!);
    } else if (first === LONG_STRING) {
      this.string(at + 5, view.getUint32(at + 1, true));
    } else if (first === INT16) {
      this.integer = view.getInt16(at + 1, true);
    } else if (first === INT24) {
      this.integer = view.getUint16(at + 1, true) | (view.getInt8(at + 3) << 16);
    } else if (first === INT32) {
      this.integer = view.getInt32(at + 1, true);
    } else {
      this.integer = view.getInt32(at + 5, true) * TWO_32 + view.getUint32(at + 1, true);
    }
  }

  private string(start: number, length: number): void {
    this.isInteger = false;
    this.source = this.bytes;
    this.start = start;
    this.end = start + length;
  }

  /** The integer at `p`, exactly. */
  private bigInteger(p: number): bigint {
    this.read(p);
    if (Number.isSafeInteger(this.integer)) return BigInt(this.integer);
    return this.view.getBigInt64(this.base + p + 1, true);
  }

  /**
   * As `read`, but also writes an integer as digits to `source[start, end)`, where they are valid until the next call.
   */
  readText(p: number): void {
    this.read(p);
    if (!this.isInteger) return;
    this.source = this.digits;
    this.start = 0;
    if (Number.isSafeInteger(this.integer)) {
      this.end = writeInteger(this.integer, this.digits, 0);
      return;
    }
    const text = this.bigInteger(p).toString();
    for (let i = 0; i < text.length; i++) this.digits[i] = text.charCodeAt(i);
    this.end = text.length;
  }

  /** A copy of the element at `p`. */
  copyOf(p: number): Uint8Array {
    this.readText(p);
    return copied(this.source, this.start, this.end);
  }

  /** Whether the element at `p` is the string `bytes[start, end)`. */
  equals(p: number, bytes: Uint8Array, start: number, end: number): boolean {
    this.readText(p);
    return this.isText(bytes, start, end);
  }

  private isText(bytes: Uint8Array, start: number, end: number): boolean {
    const length = end - start;
    const { source, start: unshare } = this;
    if (this.end - unshare !== length) return false;
    for (let i = 0; i < length; i++) if (source[unshare + i] !== bytes[start + i]) return false;
    return true;
  }

  /**
   * Returns the position of the first element from `p` on that equals `bytes[start, end)`, or 0. Leaves out `skip`
   * elements after each that it compares: 1 looks only at the fields of a hash, and not at the values.
   */
  find(p: number, bytes: Uint8Array, start: number, end: number, skip: number): number {
    if (p === 0) return 0;
    this.chooseForm(bytes, start, end);
    if (this.form <= Form.int64) return this.findInteger(p, skip);
    if (this.form === Form.string6) return this.findShort(p, bytes, start, end, skip);
    return this.findLong(p, bytes, start, end, skip);
  }

  /** As `find`, for the integer of `chooseForm`. */
  private findInteger(p: number, skip: number): number {
    const { value, big } = this;
    const exact = Number.isSafeInteger(value);
    let left = 0;
    for (let at = p; at !== 0; at = this.next(at)) {
      if (left-- > 0) continue;
      left = skip;
      if (isText(this.bytes[this.base + at]!)) continue;
      this.read(at);
      if (this.integer === value && (exact || this.bigInteger(at) === big)) return at;
    }
    return 0;
  }

  /**
   * As `find`, for a string below 64 bytes: its length is in the first byte. The last four bytes are compared next, as
   * strings in one listpack often begin alike (`user:1`, `user:2`).
   */
  private findShort(
    p: number,
    bytes: Uint8Array,
    start: number,
    end: number,
    skip: number,
  ): number {
    const { bytes: own, view, base } = this;
    const given = this.givenViews.of(bytes);
    const length = end - start;
    const head = STRING6 | length;
    let tail = 0;
    for (let i = 1; i <= length && i <= 4; i++) tail |= bytes[end - i]! << (32 - 8 * i);
    // A string of less than four bytes has other bytes before it, which must not count.
    const mask = length < 4 ? ~(0xffff_ffff >>> (8 * length)) : -1;
    let left = 0;
    let at = base + p;
    for (let first = own[at]!; first !== END; first = own[at]!) {
      if (left > 0) left--;
      else {
        left = skip;
        if (
          first === head &&
          ((view.getInt32(at + length - 3, true) ^ tail) & mask) === 0 &&
          sameWords(view, at + 1, given, start, length - 4)
        ) {
          return at - base;
        }
      }
      if (first < 0xc0) at += shortStep(first);
      else
        at +=
          first >= 0xe0 && first < 0xf0 ? mediumStep(first, own[at + 1]!) : this.sizeOf(at - base);
    }
    return 0;
  }

  /** As `find`, for a longer string. */
  private findLong(p: number, bytes: Uint8Array, start: number, end: number, skip: number): number {
    let left = 0;
    for (let at = p; at !== 0; at = this.next(at)) {
      if (left-- > 0) continue;
      left = skip;
      this.read(at);
      if (!this.isInteger && this.isText(bytes, start, end)) return at;
    }
    return 0;
  }

  /** The size of the element at `p`, with its back length. */
  protected sizeOf(p: number): number {
    const size = sizeAt(this.bytes, this.base + p);
    return size + backLengthBytes(size);
  }

  /** Chooses the form in which a string is stored: sets `form`, and `value` and `big` if it is an integer. */
  protected chooseForm(bytes: Uint8Array, start: number, end: number): void {
    const length = end - start;
    if (length > 0 && length <= MAX_INTEGER) {
      const value = parseSafeInteger(bytes, start, end);
      if (!Number.isNaN(value)) {
        this.value = value;
        this.form = formOfInteger(value);
        return;
      }
      const big = length > 15 ? parseBigInt64(bytes, start, end) : null;
      if (big !== null) {
        this.big = big;
        this.value = Number(big);
        this.form = Form.int64;
        return;
      }
    }
    if (length < 64) this.form = Form.string6;
    else this.form = length < 4096 ? Form.string12 : Form.string32;
  }
}
