/** Validates the nodes of a stream from a DUMP payload or a file. See stream-node.ts for their layout. */
import { ByteViews, NO_BYTES } from '../../../protocol/bytes/byte-views.js';
import { checkListpack, HEADER_BYTES, INT64, isText, stepAt } from './listpack-format.js';
import type { StreamId } from './stream-id.js';
import { EntryFlag, FIXED_ELEMENTS } from './stream-node.js';

const TWO_32 = 2 ** 32;

const isCount = (value: number): boolean => value >= 0 && value <= Number.MAX_SAFE_INTEGER;

export class StreamNodeChecker {
  /** The number of live entries in the nodes so far. */
  liveEntries = 0;
  /** True if all IDs so far are known to increase. IDs with a number above 2^53 are not compared, and make it false. */
  isInOrder = true;

  /** The ID of the previous entry. */
  private ms = Number.NEGATIVE_INFINITY;
  private seq = Number.NEGATIVE_INFINITY;
  private readonly views = new ByteViews();
  /** The unread elements are `bytes[at, end)`. */
  private bytes = NO_BYTES;
  private at = 0;
  private end = 0;

  /** Whether `bytes[start, end)` is a valid node. @param base - The node's ID. */
  check(base: StreamId, bytes: Uint8Array, start: number, end: number): boolean {
    if (checkListpack(bytes, start, end) <= 0) return false;
    this.bytes = bytes;
    this.at = start + HEADER_BYTES;
    this.end = end - 1;
    const live = this.integer();
    const deleted = this.integer();
    const masterFields = this.integer();
    if (!this.skip(masterFields) || this.integer() !== 0) return false;
    const baseMs = base.msHigh * TWO_32 + base.msLow;
    const baseSeq = base.seqHigh * TWO_32 + base.seqLow;
    this.nextId(baseMs, baseSeq);
    // The first entry may have the node's ID.
    this.seq--;
    let entries = 0;
    let flagged = 0;
    for (; this.at < this.end; entries++) {
      const flags = this.integer();
      const ms = baseMs + this.integer();
      const seq = baseSeq + this.integer();
      if (!isCount(flags) || Number.isNaN(ms + seq)) return false;
      this.nextId(ms, seq);
      flagged += flags & EntryFlag.deleted;
      const hasOwnFields = (flags & EntryFlag.sameFields) === 0;
      const texts = hasOwnFields ? 2 * this.integer() : masterFields;
      const elements = FIXED_ELEMENTS + texts + (hasOwnFields ? 1 : 0);
      if (!this.skip(texts) || this.integer() !== elements) return false;
    }
    this.liveEntries += entries - flagged;
    return entries > 0 && flagged === deleted && entries - flagged === live;
  }

  private nextId(ms: number, seq: number): void {
    const isGreater = ms > this.ms || (ms === this.ms && seq > this.seq);
    if (!isGreater || !isCount(ms) || !isCount(seq)) this.isInOrder = false;
    this.ms = ms;
    this.seq = seq;
  }

  /** Reads an element. Returns NaN if it is a string, or if there is none. */
  private integer(): number {
    const { at, bytes } = this;
    const first = bytes[at]!;
    if (first >= 0x80) return this.wideInteger(first);
    this.at = at + 2;
    return first;
  }

  private wideInteger(first: number): number {
    const { at, bytes } = this;
    if (at >= this.end || isText(first)) return NaN;
    this.at += stepAt(bytes, at);
    if (first < 0xe0) return (((first << 8) | bytes[at + 1]!) << 19) >> 19;
    const view = this.views.of(bytes);
    if (first === INT64) return view.getInt32(at + 5, true) * TWO_32 + view.getUint32(at + 1, true);
    const unusedBytes = INT64 - 1 - first;
    return view.getInt32(at + 1 - unusedBytes, true) >> (8 * unusedBytes);
  }

  /** Returns false if `count` is invalid, or if fewer elements are left. */
  private skip(count: number): boolean {
    const { bytes, end } = this;
    let { at } = this;
    let skipped = 0;
    for (; skipped < count && at < end; skipped++) at += stepAt(bytes, at);
    this.at = at;
    return skipped === count;
  }
}
