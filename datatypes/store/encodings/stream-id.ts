/**
 * The ID of a stream entry: two unsigned 64-bit numbers, milliseconds and a sequence number, written as `ms-seq`.
 *
 * Each number is kept in two halves of 32 bits, which are exact without a BigInt. Only numbers beyond 2^53, which no
 * clock produces, need one when they are read or written.
 */
import { parseLenientUint64, writeInteger } from '../../../protocol/bytes/numbers.js';

const TWO_32 = 2 ** 32;
/** A number whose high half is below this is a safe integer. */
const SAFE_HIGH = 2 ** 21;
/** Valkey refuses longer texts. */
const MAX_TEXT = 127;
/** The words that an ID takes in the arena. */
export const ID_WORDS = 4;
/** The most bytes that `writeText` writes. */
export const MAX_ID = 41;
const DASH = 0x2d;
const STAR = 0x2a;
const PLUS = 0x2b;

/** The sequence number in a text: given (`5-1`), missing (`5`), or to be generated (`5-*`). */
export const Sequence = { given: 0, missing: 1, auto: 2 } as const;
export type Sequence = (typeof Sequence)[keyof typeof Sequence];

export class StreamId {
  msHigh = NaN;
  msLow = NaN;
  seqHigh = NaN;
  seqLow = NaN;
  /** Set by `parse`. */
  sequence: Sequence = Sequence.given;

  constructor(msHigh = 0, msLow = 0, seqHigh = 0, seqLow = 0) {
    this.msHigh = msHigh;
    this.msLow = msLow;
    this.seqHigh = seqHigh;
    this.seqLow = seqLow;
  }

  set(msHigh: number, msLow: number, seqHigh: number, seqLow: number): this {
    this.msHigh = msHigh;
    this.msLow = msLow;
    this.seqHigh = seqHigh;
    this.seqLow = seqLow;
    return this;
  }

  copy(other: StreamId): this {
    return this.set(other.msHigh, other.msLow, other.seqHigh, other.seqLow);
  }

  toZero(): this {
    return this.set(0, 0, 0, 0);
  }

  /** The greatest ID. */
  toMax(): this {
    return this.set(TWO_32 - 1, TWO_32 - 1, TWO_32 - 1, TWO_32 - 1);
  }

  /** The ID `ms-0`. `ms` must be a safe integer. */
  toMs(ms: number): this {
    return this.set(Math.floor(ms / TWO_32), ms >>> 0, 0, 0);
  }

  get isZero(): boolean {
    return this.msHigh === 0 && this.msLow === 0 && this.seqHigh === 0 && this.seqLow === 0;
  }

  get isMax(): boolean {
    return this.msHigh + this.msLow + this.seqHigh + this.seqLow === 4 * (TWO_32 - 1);
  }

  /** Returns a number below, at or above 0. */
  compare(other: StreamId): number {
    return (
      this.msHigh - other.msHigh ||
      this.msLow - other.msLow ||
      this.seqHigh - other.seqHigh ||
      this.seqLow - other.seqLow
    );
  }

  /** A rough measure of how many IDs lie between this one and a later one. */
  distanceTo(later: StreamId): number {
    const ms = (later.msHigh - this.msHigh) * TWO_32 + later.msLow - this.msLow;
    return ms > 0 ? ms + later.seqLow : later.seqLow - this.seqLow;
  }

  equals(other: StreamId): boolean {
    return this.compare(other) === 0;
  }

  hasSameMs(other: StreamId): boolean {
    return this.msHigh === other.msHigh && this.msLow === other.msLow;
  }

  /** Changes to the next ID with the same milliseconds. False, with nothing done, when there is none. */
  incrementSequence(): boolean {
    if (this.seqLow < TWO_32 - 1) this.seqLow++;
    else if (this.seqHigh < TWO_32 - 1) {
      this.seqHigh++;
      this.seqLow = 0;
    } else return false;
    return true;
  }

  /** Changes to the next ID. The greatest one changes to the least, and returns false. */
  increment(): boolean {
    if (this.incrementSequence()) return true;
    this.seqHigh = 0;
    this.seqLow = 0;
    if (this.msLow < TWO_32 - 1) this.msLow++;
    else if (this.msHigh < TWO_32 - 1) {
      this.msHigh++;
      this.msLow = 0;
    } else {
      this.toZero();
      return false;
    }
    return true;
  }

  /** Changes to the previous ID. The least one changes to the greatest, and returns false. */
  decrement(): boolean {
    if (this.isZero) {
      this.toMax();
      return false;
    }
    if (this.seqLow > 0) this.seqLow--;
    else {
      this.seqLow = TWO_32 - 1;
      if (this.seqHigh > 0) this.seqHigh--;
      else {
        this.seqHigh = TWO_32 - 1;
        if (this.msLow > 0) this.msLow--;
        else {
          this.msLow = TWO_32 - 1;
          this.msHigh--;
        }
      }
    }
    return true;
  }

  /**
   * Reads `ms`, `ms-seq` or `ms-*`, and sets `sequence`. A sequence number that is not given becomes 0.
   *
   * @returns False when the text is not an ID.
   */
  parse(bytes: Uint8Array, start: number, end: number): boolean {
    if (end - start > MAX_TEXT) return false;
    let dash = -1;
    let stop = start;
    // Valkey reads a C string, which a zero byte ends.
    for (; stop < end && bytes[stop] !== 0; stop++) {
      if (bytes[stop] === DASH && dash < 0) dash = stop;
    }
    this.sequence = Sequence.missing;
    this.seqHigh = 0;
    this.seqLow = 0;
    if (!this.parseHalf(bytes, start, dash < 0 ? stop : dash, true)) return false;
    if (dash < 0) return true;
    if (stop === dash + 2 && bytes[dash + 1] === STAR) {
      this.sequence = Sequence.auto;
      return true;
    }
    this.sequence = Sequence.given;
    return this.parseHalf(bytes, dash + 1, stop, false);
  }

  /**
   * Reads the bound of a range, as in XRANGE: `-` and `+` are the least and the greatest ID, and `5` is `5-0` or, if
   * `isEnd`, the greatest ID with these milliseconds. False for `5-*`.
   */
  parseBound(bytes: Uint8Array, start: number, end: number, isEnd: boolean): boolean {
    if (end - start === 1 && bytes[start] === DASH) {
      this.toZero();
      return true;
    }
    if (end - start === 1 && bytes[start] === PLUS) {
      this.toMax();
      return true;
    }
    return this.parseStrict(bytes, start, end, isEnd);
  }

  /** As `parseBound`, but refuses `-` and `+`. */
  parseStrict(bytes: Uint8Array, start: number, end: number, isEnd = false): boolean {
    if (!this.parse(bytes, start, end) || this.sequence === Sequence.auto) return false;
    if (this.sequence === Sequence.missing && isEnd) {
      this.seqHigh = TWO_32 - 1;
      this.seqLow = TWO_32 - 1;
    }
    return true;
  }

  private parseHalf(bytes: Uint8Array, start: number, end: number, isMs: boolean): boolean {
    let value = 0;
    let i = start;
    if (end - start <= 15) {
      for (; i < end; i++) {
        const digit = (bytes[i] as number) - 48;
        if (digit < 0 || digit > 9) break;
        value = value * 10 + digit;
      }
    }
    if (i === start || i < end) {
      const exact = parseLenientUint64(bytes, start, end);
      if (exact === null) return false;
      this.put(Number(exact >> 32n), Number(exact & 0xffff_ffffn), isMs);
      return true;
    }
    this.put(Math.floor(value / TWO_32), value >>> 0, isMs);
    return true;
  }

  private put(high: number, low: number, isMs: boolean): void {
    if (isMs) {
      this.msHigh = high;
      this.msLow = low;
    } else {
      this.seqHigh = high;
      this.seqLow = low;
    }
  }

  /** Writes `ms-seq`, at most MAX_ID bytes. Returns the offset after it. */
  writeText(into: Uint8Array, at: number): number {
    const dash = writeHalf(this.msHigh, this.msLow, into, at);
    into[dash] = DASH;
    return writeHalf(this.seqHigh, this.seqLow, into, dash + 1);
  }

  toString(): string {
    return `${exactHalf(this.msHigh, this.msLow)}-${exactHalf(this.seqHigh, this.seqLow)}`;
  }

  /** Writes the ID as 16 bytes, big-endian: they sort as IDs do. */
  writeBytes(into: Uint8Array, at: number): void {
    writeWord(this.msHigh, into, at);
    writeWord(this.msLow, into, at + 4);
    writeWord(this.seqHigh, into, at + 8);
    writeWord(this.seqLow, into, at + 12);
  }

  /** Reads the 16 bytes of `writeBytes`. */
  readBytes(bytes: Uint8Array, at: number): this {
    return this.set(
      readWord(bytes, at),
      readWord(bytes, at + 4),
      readWord(bytes, at + 8),
      readWord(bytes, at + 12),
    );
  }
}

/** Sets `id` to the one in `words[at]` and the next three. */
export function readIdWords(words: Int32Array, at: number, id: StreamId): StreamId {
  return id.set(words[at]! >>> 0, words[at + 1]! >>> 0, words[at + 2]! >>> 0, words[at + 3]! >>> 0);
}

/** Writes what `readIdWords` reads. */
export function writeIdWords(words: Int32Array, at: number, id: StreamId): void {
  words[at] = id.msHigh;
  words[at + 1] = id.msLow;
  words[at + 2] = id.seqHigh;
  words[at + 3] = id.seqLow;
}

function exactHalf(high: number, low: number): bigint {
  return (BigInt(high) << 32n) | BigInt(low);
}

function writeHalf(high: number, low: number, into: Uint8Array, at: number): number {
  if (high < SAFE_HIGH) return writeInteger(high * TWO_32 + low, into, at);
  const text = exactHalf(high, low).toString();
  for (let i = 0; i < text.length; i++) into[at + i] = text.charCodeAt(i);
  return at + text.length;
}

function writeWord(word: number, into: Uint8Array, at: number): void {
  for (let i = 0; i < 4; i++) into[at + i] = word >>> (24 - 8 * i);
}

function readWord(bytes: Uint8Array, at: number): number {
  let word = 0;
  for (let i = 0; i < 4; i++) word = word * 256 + bytes[at + i]!;
  return word;
}
