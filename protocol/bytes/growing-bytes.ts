/** A buffer that grows as bytes are appended. */
import { ByteViews, Copier, withView } from './byte-views.js';
import { integerLength, writeInteger } from './numbers.js';
import { SpareBuffer } from './spare-buffer.js';

/** A buffer larger than this is freed when it is emptied. */
const MAX_KEPT_BYTES = 1 << 20;
/** Up to this length, writing the characters in a loop is faster than a native call. */
const SHORT_TEXT = 24;
/** Looked up once: while a library such as ioredis has a subclass of String, each method call on a string is slow. */
const { charCodeAt } = String.prototype;

const LABEL_BYTES = 16;
const ZERO = 0x30;

/** A constant ASCII text of at most 16 characters, as two doubles: see `GrowingBytes.label`. ASCII is never NaN. */
export class Label {
  readonly length: number;
  readonly first: number;
  readonly second: number;

  constructor(text: string) {
    const bytes = Buffer.from(text.padEnd(LABEL_BYTES));
    this.length = text.length;
    this.first = bytes.readDoubleLE(0);
    this.second = bytes.readDoubleLE(8);
  }
}

export class GrowingBytes {
  /** The contents are `bytes[0, used)`. */
  bytes: Buffer;
  used = 0;

  private readonly smallestBytes: number;
  private readonly copier = new Copier();
  private readonly views = new ByteViews();
  private readonly spare = new SpareBuffer();

  constructor(smallestBytes: number) {
    this.smallestBytes = smallestBytes;
    this.bytes = withView(Buffer.allocUnsafeSlow(smallestBytes));
  }

  /** Makes room for `bytes` more bytes. */
  reserve(bytes: number): void {
    const wanted = this.used + bytes;
    if (wanted <= this.bytes.length) return;
    const wider = this.spare.take(Math.max(wanted, this.bytes.length * 2));
    this.bytes.copy(wider, 0, 0, this.used);
    this.bytes = wider;
  }

  byte(value: number): void {
    this.reserve(1);
    this.bytes[this.used++] = value;
  }

  /** Appends `source[start, end)`. */
  copy(source: Uint8Array, start: number, end: number): void {
    const length = end - start;
    this.reserve(length);
    this.copier.copy(source, start, end, this.bytes, this.used);
    this.used += length;
  }

  /** Appends a constant text, without a loop. */
  label({ length, first, second }: Label): void {
    this.reserve(LABEL_BYTES);
    const { used } = this;
    const view = this.views.of(this.bytes);
    view.setFloat64(used, first, true);
    view.setFloat64(used + 8, second, true);
    this.used = used + length;
  }

  /** Appends a Latin-1 text. */
  text(text: string): void {
    const { length } = text;
    if (length <= SHORT_TEXT) this.units(text);
    else {
      this.reserve(length);
      this.bytes.write(text, this.used, 'latin1');
    }
    this.used += length;
  }

  /** Appends a text in UTF-8. */
  utf8(text: string): void {
    const { length } = text;
    if (length <= SHORT_TEXT && this.units(text) < 0x80) this.used += length;
    else {
      this.reserve(Buffer.byteLength(text));
      this.used += this.bytes.write(text, this.used);
    }
  }

  /**
   * Writes a short text behind the contents, one byte per character, without appending it yet. Returns the bitwise OR
   * of all characters: below 0x80 the text is ASCII.
   */
  private units(text: string): number {
    const { length } = text;
    this.reserve(length);
    const { bytes, used } = this;
    let bits = 0;
    for (let i = 0; i < length; i++) {
      const unit = charCodeAt.call(text, i);
      bits |= unit;
      bytes[used + i] = unit;
    }
    return bits;
  }

  /** Appends a safe integer in decimal. */
  integer(value: number): void {
    if (value >= 0 && value <= 9) return this.byte(ZERO + value);
    const length = integerLength(value);
    this.reserve(length);
    writeInteger(value, this.bytes, this.used);
    this.used += length;
  }

  /** Removes `bytes[0, end)` and moves the rest to the front. */
  drop(end: number): void {
    this.bytes.copyWithin(0, end, this.used);
    this.used -= end;
  }

  /** Truncates the contents to `kept` bytes, and frees a buffer that grew large. */
  cut(kept: number): void {
    if (this.bytes.length > MAX_KEPT_BYTES) {
      const smaller = withView(Buffer.allocUnsafeSlow(Math.max(this.smallestBytes, kept)));
      this.bytes.copy(smaller, 0, 0, kept);
      this.spare.keep(this.bytes);
      this.bytes = smaller;
    }
    this.used = kept;
  }

  /** Removes all contents, and frees a buffer that grew large. */
  empty(): void {
    this.cut(0);
  }
}
