/**
 * Listpack: a sequence of strings and integers in one arena block. listpack-format.ts has the layout.
 *
 * A `Listpack` is a view, which changes may move to another block: see `PackedContents`. A block with several owners is
 * copied before it changes. Positions are byte offsets from the start of the listpack, valid until the next change.
 * Position 0 means "none", `endPosition` is behind the last element.
 *
 * Cost: O(n) to walk or search, O(bytes behind it) for a change.
 */
import {
  ByteViews,
  copied,
  copyBytes,
  copyWords,
  LONG_COPY_BYTES,
  NO_BYTES,
  scratchBytes,
} from '../../../protocol/bytes/byte-views.js';
import { equalBytes, equalWords, Needle } from '../../../protocol/bytes/compare.js';
import { Int64, writeInt64Text } from '../../../protocol/bytes/int64-text.js';
import { copyLong, moveBytes } from '../../../protocol/bytes/native-copy.js';
import { writeInteger } from '../../../protocol/bytes/numbers.js';
import type { ReplyValueWriter } from '../../../protocol/reply-values.js';
import { BLOCK_HEADER_BYTES } from '../arena.js';
import { GUARANTEED_BYTES } from '../arena-memory.js';
import { PackedContents } from '../packed-contents.js';
import {
  backLengthBytes,
  EMPTY_BYTES,
  END,
  FORM_BYTES,
  formOfInteger,
  HEADER_BYTES,
  INT16,
  INT64,
  isText,
  ListpackForm,
  LONG_STRING,
  MAX_INTEGER,
  STRING6,
  sizeAt,
  stepAt,
  textBytes,
  UNCOUNTED,
  writeBackLength,
} from './listpack-format.js';

const TWO_32 = 2 ** 32;

/** From this length on `load` uses a native copy, which needs an object on the heap for each call. */
const LONG_LOAD_BYTES = 512;

export class Listpack extends PackedContents {
  /** The result of `read`: `integer`, or the string `source[start, end)`. */
  isInteger = false;
  /** Rounded beyond 2^53. */
  integer = NaN;
  source: Uint8Array = NO_BYTES;
  start = 0;
  end = 0;

  private readonly givenViews = new ByteViews();
  /** Made when it is first needed: many listpacks are opened only to be loaded. */
  private digits = NO_BYTES;
  /** The element to be written: see `chooseForm`. */
  private form: ListpackForm = ListpackForm.int7;
  private readonly value = new Int64();
  /** For `load` only: a file is loaded from one buffer, for which the view is then found at once. */
  private readonly loadViews = new ByteViews();
  private readonly views = new ByteViews();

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
    const next = p + this.sizeOf(p);
    return this.bytes[this.base + next] === END ? 0 : next;
  }

  /** The position `count` elements after `p`. That element must exist. */
  skip(p: number, count: number): number {
    const { bytes, base } = this;
    let at = base + p;
    for (let left = count; left > 0; left--) at += stepAt(bytes, at);
    return at - base;
  }

  /** The position `count` elements before `p`. That element must exist. */
  private skipBack(p: number, count: number): number {
    const { bytes, base } = this;
    let at = p;
    for (let left = count; left > 0; left--) {
      const size = bytes[base + at - 1]!;
      at = size < 128 ? at - size - 1 : this.previous(at);
    }
    return at;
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
      if (steps <= count / 2) return this.skip(HEADER_BYTES, steps);
      return this.skipBack(this.endPosition, count - steps);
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
    } else if (first < INT64) {
      // The word that ends with the integer's 2, 3 or 4 bytes. The bytes before them are shifted out.
      const unused = INT64 - 1 - first;
      this.integer = view.getInt32(at + 1 - unused, true) >> (8 * unused);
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

  /**
   * As `read`, but also writes an integer as digits to `source[start, end)`, where they are valid until the next call.
   */
  readText(p: number): void {
    this.read(p);
    if (!this.isInteger) return;
    if (this.digits === NO_BYTES) this.digits = scratchBytes(MAX_INTEGER);
    this.source = this.digits;
    this.start = 0;
    this.end = Number.isSafeInteger(this.integer)
      ? writeInteger(this.integer, this.digits, 0)
      : writeInt64Text(this.integer, this.view.getInt32(this.base + p + 1, true), this.digits, 0);
  }

  /** Replies with the element at `p` as a bulk string. The digits of an integer go straight into the reply. */
  replyWith(p: number, reply: ReplyValueWriter): void {
    this.read(p);
    if (!this.isInteger) reply.bulkFrom(this.block, this.source, this.start, this.end);
    else if (Number.isSafeInteger(this.integer)) reply.bulkInteger(this.integer);
    else {
      this.readText(p);
      reply.bulk(this.source, this.start, this.end);
    }
  }

  /** As `replyWith`, for `count` elements from `p` on, or for every other one if `step` is 2. */
  replyWithMany(p: number, count: number, reply: ReplyValueWriter, step = 1): void {
    const { base, bytes, view } = this;
    for (let i = 0, at = base + p; i < count; i++) {
      const first = bytes[at]!;
      if ((first & 0xc0) === STRING6) {
        reply.shortBulk(view, at + 1, first & 0x3f);
        at += 2 + (first & 0x3f);
      } else {
        this.replyWith(at - base, reply);
        at += stepAt(bytes, at);
      }
      if (step === 2 && i + 1 < count) at += stepAt(bytes, at);
    }
  }

  /** A copy of the element at `p`. */
  copyOf(p: number): Uint8Array {
    this.readText(p);
    return copied(this.source, this.start, this.end);
  }

  /** Whether the element at `p` is the string `bytes[start, end)`. */
  equals(p: number, bytes: Uint8Array, start: number, end: number): boolean {
    this.readText(p);
    return equalBytes(this.source, this.start, this.end, bytes, start, end);
  }

  /**
   * Returns the position of the first element from `p` on that equals `bytes[start, end)`, or 0. Leaves out `skip`
   * elements after each that it compares: 1 looks only at the fields of a hash, and not at the values.
   */
  find(p: number, bytes: Uint8Array, start: number, end: number, skip: number): number {
    if (p === 0) return 0;
    this.chooseForm(bytes, start, end);
    if (this.form <= ListpackForm.int64) return this.findInteger(p, skip);
    if (this.form === ListpackForm.string6) return this.findShort(p, bytes, start, end, skip);
    return this.findLong(p, bytes, start, end, skip);
  }

  /** As `find`, backwards from the element before `p`. */
  findBefore(p: number, bytes: Uint8Array, start: number, end: number): number {
    const needle = new Needle(bytes, start, end);
    const isInteger = this.value.parse(bytes, start, end);
    for (let at = this.previous(p); at !== 0; at = this.previous(at)) {
      if (this.matches(at, needle, isInteger ? this.value : null)) return at;
    }
    return 0;
  }

  /** As `equals`, in a search. @param integer - The needle's value, if it is an int64. */
  matches(p: number, needle: Needle, integer: Int64 | null): boolean {
    if (!isText(this.bytes[this.base + p]!))
      return integer !== null && this.equalsInteger(p, integer);
    this.read(p);
    return needle.equals(this.source, this.start, this.end);
  }

  /** As `find`, for the integer of `chooseForm`. */
  private findInteger(p: number, skip: number): number {
    const { base, bytes, value } = this;
    let left = 0;
    for (let at = base + p; bytes[at] !== END; at += stepAt(bytes, at)) {
      if (left-- > 0) continue;
      left = skip;
      if (this.equalsInteger(at - base, value)) return at - base;
    }
    return 0;
  }

  /** Whether the element at `p` is stored as this integer. */
  private equalsInteger(p: number, value: Int64): boolean {
    const at = this.base + p;
    const first = this.bytes[at]!;
    if (first === INT64 ? this.view.getInt32(at + 1, true) !== value.low : isText(first))
      return false;
    this.read(p);
    return this.integer === value.rounded;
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
          equalWords(view, at + 1, given, start, length)
        ) {
          return at - base;
        }
      }
      at += stepAt(own, at);
    }
    return 0;
  }

  /** As `find`, for a longer string. */
  private findLong(p: number, bytes: Uint8Array, start: number, end: number, skip: number): number {
    const { base, bytes: own } = this;
    const needle = new Needle(bytes, start, end);
    let left = 0;
    for (let at = base + p; own[at] !== END;) {
      const size = sizeAt(own, at);
      if (left-- === 0) {
        left = skip;
        // An element in any other form is too short to match.
        const header = own[at] === LONG_STRING ? 5 : 2;
        if (needle.equals(own, at + header, at + size)) return at - base;
      }
      at += size + backLengthBytes(size);
    }
    return 0;
  }

  /** The size of the element at `p`, with its back length. */
  sizeOf(p: number): number {
    return stepAt(this.bytes, this.base + p);
  }

  /** Chooses the form in which a string is stored: sets `form`, and `value` if it is an integer. */
  private chooseForm(bytes: Uint8Array, start: number, end: number): void {
    const length = end - start;
    if (length <= MAX_INTEGER && this.value.parse(bytes, start, end))
      this.form = formOfInteger(this.value.rounded);
    else if (length < 64) this.form = ListpackForm.string6;
    else this.form = length < 4096 ? ListpackForm.string12 : ListpackForm.string32;
  }

  private chooseInteger(value: number): void {
    this.form = formOfInteger(value);
    this.value.set(value);
  }

  /** The size of the chosen element, with its back length. @param length - That of the string that it was chosen for. */
  private chosenBytes(length: number): number {
    return this.form >= ListpackForm.string6 ? textBytes(length) : FORM_BYTES[this.form] + 1;
  }

  /** Makes a block with an empty listpack, and room for `room` bytes more: `trim` frees what was not used. */
  create(room = 0): this {
    return this.open(this.arena.allocate(BLOCK_HEADER_BYTES + EMPTY_BYTES + room)).clear();
  }

  clear(): this {
    this.view.setUint32(this.base, EMPTY_BYTES, true);
    this.view.setUint16(this.base + 4, 0, true);
    this.bytes[this.base + HEADER_BYTES] = END;
    return this;
  }

  /** Makes a block with the listpack `bytes[start, end)`, which must be valid. */
  load(bytes: Uint8Array, start: number, end: number): this {
    const length = end - start;
    this.open(this.arena.allocate(BLOCK_HEADER_BYTES + length));
    if (length < LONG_LOAD_BYTES) {
      copyWords(this.loadViews.of(bytes), start, this.view, this.base, length);
    } else {
      copyBytes(bytes, start, end, this.bytes, this.base);
    }
    return this;
  }

  /**
   * Inserts the string `bytes[start, end)` before the element at `p`. Returns its position.
   *
   * @param bytes - Must not be the arena's bytes of this very listpack, which move.
   */
  insert(p: number, bytes: Uint8Array, start: number, end: number): number {
    this.chooseForm(bytes, start, end);
    return this.splice(p, 0, bytes, start, end);
  }

  append(bytes: Uint8Array, start: number, end: number): number {
    return this.insert(this.endPosition, bytes, start, end);
  }

  prepend(bytes: Uint8Array, start: number, end: number): number {
    return this.insert(HEADER_BYTES, bytes, start, end);
  }

  /** Appends all elements of another listpack. */
  appendAll(other: Listpack): void {
    const at = this.endPosition;
    const added = other.byteLength - EMPTY_BYTES;
    this.makeRoom(at, 0, added);
    this.addCount(other.count);
    const from = other.base + HEADER_BYTES;
    copyBytes(other.bytes, from, from + added, this.bytes, this.base + at);
  }

  /** Inserts a safe integer before the element at `p`. Returns its position. */
  insertInteger(p: number, value: number): number {
    this.chooseInteger(value);
    return this.splice(p, 0, NO_BYTES, 0, 0);
  }

  appendInteger(value: number): number {
    return this.insertInteger(this.endPosition, value);
  }

  /** Replaces the element at `p` by a string. Returns its position. */
  replace(p: number, bytes: Uint8Array, start: number, end: number): number {
    this.chooseForm(bytes, start, end);
    return this.splice(p, this.sizeOf(p), bytes, start, end);
  }

  /** The size that a string takes as an element, with its back length. */
  sizeFor(bytes: Uint8Array, start: number, end: number): number {
    this.chooseForm(bytes, start, end);
    return this.chosenBytes(end - start);
  }

  /**
   * Begins a change that adds at most `bytes`, and consists of calls of `write`, `writeInteger` and `shift`. The listpack
   * is invalid until `endEdit`. Returns `endPosition`.
   */
  beginEdit(bytes: number): number {
    this.ensureRoom(this.byteLength + bytes);
    return this.endPosition;
  }

  /** Writes an element over the bytes at `p`, and returns the position behind it. */
  write(p: number, bytes: Uint8Array, start: number, end: number): number {
    this.chooseForm(bytes, start, end);
    return this.writeChosen(p, bytes, start, end);
  }

  writeInteger(p: number, value: number): number {
    this.chooseInteger(value);
    return this.writeChosen(p, NO_BYTES, 0, 0);
  }

  /** As `write`, for whole elements from a `copyTo`. */
  writeElements(p: number, copy: Uint8Array, from: number, to: number): number {
    copyBytes(copy, from, to, this.bytes, this.base + p);
    return p + to - from;
  }

  copyTo(copy: Uint8Array): void {
    copyBytes(this.bytes, this.base, this.base + this.byteLength, copy, 0);
  }

  /** Moves the bytes between two positions. */
  shift(from: number, to: number, by: number): void {
    moveBytes(this.bytes, this.base + from + by, this.base + from, this.base + to);
  }

  /** @param p - The new `endPosition`. @param added - By how many elements the listpack has grown. */
  endEdit(p: number, added: number): void {
    const isShorter = p < this.endPosition;
    this.bytes[this.base + p] = END;
    this.view.setUint32(this.base, p + 1, true);
    this.addCount(added);
    if (isShorter) this.shrink();
  }

  replaceInteger(p: number, value: number): number {
    this.chooseInteger(value);
    return this.splice(p, this.sizeOf(p), NO_BYTES, 0, 0);
  }

  /** Removes `count` elements from `p` on, or as many as there are. Returns the position of the next element, or 0. */
  remove(p: number, count = 1): number {
    let stop = p;
    let removed = 0;
    while (removed < count && this.bytes[this.base + stop] !== END) {
      stop += this.sizeOf(stop);
      removed++;
    }
    this.makeRoom(p, stop - p, 0);
    this.addCount(-removed);
    return this.bytes[this.base + p] === END ? 0 : p;
  }

  /** Replaces `removed` bytes at `p` by the element of `chooseForm`. */
  private splice(
    p: number,
    removed: number,
    bytes: Uint8Array,
    start: number,
    end: number,
  ): number {
    this.makeRoom(p, removed, this.chosenBytes(end - start));
    if (removed === 0) this.addCount(1);
    this.writeChosen(p, bytes, start, end);
    return p;
  }

  /** Writes the chosen element over the bytes at `p`. Returns the position behind it. */
  private writeChosen(p: number, bytes: Uint8Array, start: number, end: number): number {
    const length = this.form >= ListpackForm.string6 ? end - start : 0;
    const size = FORM_BYTES[this.form] + length;
    this.writeAt(this.base + p, bytes, start, length);
    writeBackLength(this.bytes, this.base + p + size, size);
    return p + size + backLengthBytes(size);
  }

  private writeAt(at: number, bytes: Uint8Array, start: number, length: number): void {
    const { view } = this;
    const value = this.value.low;
    switch (this.form) {
      case ListpackForm.int7:
        view.setUint8(at, value);
        return;
      case ListpackForm.int13:
        view.setUint16(at, 0xc000 | (value & 0x1fff));
        return;
      case ListpackForm.int16:
      case ListpackForm.int24:
      case ListpackForm.int32:
        view.setUint8(at, INT16 + this.form - ListpackForm.int16);
        for (let i = 1; i < FORM_BYTES[this.form]; i++) view.setUint8(at + i, value >> (8 * i - 8));
        return;
      case ListpackForm.int64:
        view.setUint8(at, INT64);
        this.value.write(view, at + 1);
        return;
      case ListpackForm.string6:
        view.setUint8(at, STRING6 | length);
        break;
      case ListpackForm.string12:
        view.setUint16(at, 0xe000 | length);
        break;
      default:
        view.setUint8(at, LONG_STRING);
        view.setUint32(at + 1, length, true);
    }
    const target = this.bytes;
    const from = at + FORM_BYTES[this.form];
    if (length < SHORT_BYTES) for (let i = 0; i < length; i++) target[from + i] = bytes[start + i]!;
    else if (length < LONG_COPY_BYTES) copyWords(this.views.of(bytes), start, view, from, length);
    else copyLong(bytes, start, start + length, target, from);
  }

  /** Adds `change` to the number of elements, after `makeRoom`. */
  private addCount(change: number): void {
    const count = this.view.getUint16(this.base + 4, true);
    if (count === UNCOUNTED) return;
    this.view.setUint16(this.base + 4, Math.min(count + change, UNCOUNTED), true);
  }

  /**
   * Makes room for several changes that add up to `added` bytes. Called before the first one, it makes sure that there
   * is memory for all of them, or that none is made.
   */
  reserve(added: number): void {
    const length = this.byteLength + added;
    if (length > GUARANTEED_BYTES - BLOCK_HEADER_BYTES) this.ensureRoom(length);
  }

  /** Replaces `removed` bytes at `p` by `added` undefined ones. */
  private makeRoom(p: number, removed: number, added: number): void {
    const length = this.byteLength;
    const next = length - removed + added;
    this.ensureRoom(Math.max(length, next));
    if (removed !== added) {
      const { base } = this;
      // Most changes are at the end, where only the last byte is to be moved.
      if (p + removed === length - 1) this.bytes[base + p + added] = END;
      else moveBytes(this.bytes, base + p + added, base + p + removed, base + length);
      this.view.setUint32(base, next, true);
    }
    if (next < length) this.shrink();
  }
}

/** Below this length a loop over bytes is the fastest copy. */
const SHORT_BYTES = 8;
