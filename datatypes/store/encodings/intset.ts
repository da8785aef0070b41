/**
 * Intset: a set of int64, sorted, in one arena block. The layout is Valkey's.
 *
 *   4 bytes  width of each integer: 2, 4 or 8 bytes
 *   4 bytes  number of integers
 *   the integers, little-endian, all of the width that the largest one ever added needs
 *
 * An `Intset` is a view, which changes may move to another block: see `PackedContents`. A block with several owners is
 * copied before it changes.
 *
 * `has`, `add` and `remove` work on the integer that `parse` has read last.
 * Cost: lookups O(log n), changes O(bytes behind them).
 * Source: DUMP payloads of Valkey.
 */
import { copyBytes, NO_BYTES, scratchBytes } from '../../../protocol/bytes/byte-views.js';
import { Int64, writeInt64Text } from '../../../protocol/bytes/int64-text.js';
import { moveBytes } from '../../../protocol/bytes/native-copy.js';
import { writeInteger } from '../../../protocol/bytes/numbers.js';
import { BLOCK_HEADER_BYTES } from '../arena.js';
import { PackedContents } from '../packed-contents.js';

const HEADER_BYTES = 8;
const TWO_32 = 2 ** 32;
const MAX_INTEGER = 20;

function widthOf(value: number): number {
  if (value >= -0x8000 && value <= 0x7fff) return 2;
  return value >= -0x8000_0000 && value <= 0x7fff_ffff ? 4 : 8;
}

export class Intset extends PackedContents {
  /** The result of `readText`: `source[start, end)`. */
  source = NO_BYTES;
  readonly start = 0;
  end = 0;

  /** The integer that `parse` has read, and its width. */
  private readonly parsed = new Int64();
  private needed = 0;

  /** Makes a block with an empty intset. */
  create(): this {
    return this.open(this.arena.allocate(BLOCK_HEADER_BYTES + HEADER_BYTES)).clear();
  }

  clear(): this {
    this.view.setUint32(this.base, 2, true);
    this.view.setUint32(this.base + 4, 0, true);
    return this;
  }

  /** Makes a block with the intset `bytes[start, end)`, which must be valid. */
  load(bytes: Uint8Array, start: number, end: number): this {
    this.open(this.arena.allocate(BLOCK_HEADER_BYTES + end - start));
    copyBytes(bytes, start, end, this.bytes, this.base);
    return this;
  }

  /** The size of each integer in bytes. */
  get width(): number {
    return this.view.getUint32(this.base, true);
  }

  /** Integers. */
  get count(): number {
    return this.view.getUint32(this.base + 4, true);
  }

  get byteLength(): number {
    return HEADER_BYTES + this.count * this.width;
  }

  /** Reads an int64 in canonical form, for `has`, `add` and `remove`. False for other text, for example `01`. */
  parse(bytes: Uint8Array, start: number, end: number): boolean {
    if (!this.parsed.parse(bytes, start, end)) return false;
    this.needed = widthOf(this.parsed.rounded);
    return true;
  }

  /** As `parse`, but reads the integer at `index` of another intset. */
  parseFrom(from: Intset, index: number): void {
    const { view, width } = from;
    const at = from.base + HEADER_BYTES + index * width;
    if (width === 8) this.parsed.read(view, at);
    else this.parsed.set(width === 2 ? view.getInt16(at, true) : view.getInt32(at, true));
    this.needed = widthOf(this.parsed.rounded);
  }

  /** Whether the set has the parsed integer. */
  has(): boolean {
    return this.search() >= 0;
  }

  /** Adds the parsed integer. False when the set had it. */
  add(): boolean {
    if (this.needed > this.width) {
      this.widen();
      return true;
    }
    const found = this.search();
    if (found >= 0) return false;
    this.insert(~found);
    return true;
  }

  /** Removes the parsed integer. False when the set did not have it. */
  remove(): boolean {
    const found = this.search();
    if (found >= 0) this.removeAt(found);
    return found >= 0;
  }

  /** Removes the integer at `index`. */
  removeAt(index: number): void {
    const { count, width } = this;
    this.ensureRoom(HEADER_BYTES + count * width);
    const at = this.base + HEADER_BYTES + index * width;
    moveBytes(this.bytes, at, at + width, this.base + HEADER_BYTES + count * width);
    this.view.setUint32(this.base + 4, count - 1, true);
    this.shrink();
  }

  /** Writes the integer at `index` as digits to `source[start, end)`, where they are valid until the next call. */
  readText(index: number): void {
    const { view, width } = this;
    const at = this.base + HEADER_BYTES + index * width;
    const low = width === 2 ? view.getInt16(at, true) : view.getInt32(at, true);
    if (this.source === NO_BYTES) this.source = scratchBytes(MAX_INTEGER);
    if (width < 8) this.end = writeInteger(low, this.source, 0);
    else
      this.end = writeInt64Text(
        view.getInt32(at + 4, true) * TWO_32 + (low >>> 0),
        low,
        this.source,
        0,
      );
  }

  /** Returns the index of the parsed integer, or `~index` of where it would be inserted. */
  private search(): number {
    const { count, width, view } = this;
    const { high, low } = this.parsed;
    if (this.needed > width) return high < 0 ? -1 : ~count;
    const first = this.base + HEADER_BYTES;
    let from = 0;
    let to = count - 1;
    while (from <= to) {
      const middle = (from + to) >>> 1;
      const at = first + middle * width;
      let order: number;
      if (width === 2) order = view.getInt16(at, true) - low;
      else if (width === 4) order = view.getInt32(at, true) - low;
      else order = view.getInt32(at + 4, true) - high || view.getUint32(at, true) - (low >>> 0);
      if (order === 0) return middle;
      if (order < 0) from = middle + 1;
      else to = middle - 1;
    }
    return ~from;
  }

  private insert(index: number): void {
    const { count, width } = this;
    const length = HEADER_BYTES + count * width;
    this.ensureRoom(length + width);
    const at = this.base + HEADER_BYTES + index * width;
    if (index < count) moveBytes(this.bytes, at + width, at, this.base + length);
    this.write(at, width);
    this.view.setUint32(this.base + 4, count + 1, true);
  }

  private write(at: number, width: number): void {
    const { parsed, view } = this;
    if (width === 2) view.setInt16(at, parsed.low, true);
    else if (width === 4) view.setInt32(at, parsed.low, true);
    else parsed.write(view, at);
  }

  /** Widens all integers to the width of the parsed one, and adds that: it comes first if it is negative, else last. */
  private widen(): void {
    const { count, width, needed } = this;
    this.ensureRoom(HEADER_BYTES + (count + 1) * needed);
    const { base, view } = this;
    view.setUint32(base, needed, true);
    view.setUint32(base + 4, count + 1, true);
    const shift = this.parsed.rounded < 0 ? 1 : 0;
    // From the last on, as they are in the same place, and become longer.
    for (let i = count - 1; i >= 0; i--) {
      const from = base + HEADER_BYTES + i * width;
      const value = width === 2 ? view.getInt16(from, true) : view.getInt32(from, true);
      const to = base + HEADER_BYTES + (i + shift) * needed;
      view.setInt32(to, value, true);
      if (needed === 8) view.setInt32(to + 4, value < 0 ? -1 : 0, true);
    }
    this.write(base + HEADER_BYTES + (shift === 1 ? 0 : count) * needed, needed);
  }
}

/**
 * Validates an intset from a DUMP payload or a file.
 *
 * @returns The number of integers, or -1 if the bytes are not a valid intset, or an empty one.
 */
export function checkIntset(bytes: Uint8Array, start: number, end: number): number {
  if (end - start < HEADER_BYTES || end > bytes.length) return -1;
  const view = new DataView(bytes.buffer, bytes.byteOffset + start, end - start);
  const width = view.getUint32(0, true);
  const count = view.getUint32(4, true);
  if (width !== 2 && width !== 4 && width !== 8) return -1;
  if (count === 0 || HEADER_BYTES + count * width !== end - start) return -1;
  for (let i = 1; i < count; i++) {
    if (!isAscending(view, HEADER_BYTES + i * width, width)) return -1;
  }
  return count;
}

/** Whether the integer at `at` is greater than the one before it. */
function isAscending(view: DataView, at: number, width: number): boolean {
  if (width === 2) return view.getInt16(at, true) > view.getInt16(at - 2, true);
  if (width === 4) return view.getInt32(at, true) > view.getInt32(at - 4, true);
  return view.getBigInt64(at, true) > view.getBigInt64(at - 8, true);
}
