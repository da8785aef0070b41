/**
 * A node of a stream: about a hundred entries in one listpack. The layout is Valkey's.
 *
 *   header  number of live entries, number of deleted ones, number of master fields, the master fields, 0
 *   entry   flags; its ID minus that of the node (milliseconds, sequence number);
 *           if it has the master fields (flag `sameFields`): the values;
 *           else: its number of fields, then each field and its value;
 *           the number of these elements, to walk backwards
 *
 * The master fields are those of the first entry, whose ID is also the node's. A deleted entry stays, and is flagged.
 * A node can consist of deleted entries alone: XTRIM with MINID keeps a node whose last ID is not below the threshold.
 * `StreamNode` is a view: `open` points it at a node, and `first`, `next` and the like at one of its entries. A change
 * may move the contents to a new block, so the caller must then store `listpack.block` again.
 */
import { parseBigInt64 } from '../../../protocol/bytes/numbers.js';
import type { ReplyValueWriter } from '../../../protocol/reply-values.js';
import type { Arena, Ref } from '../arena.js';
import { GUARANTEED_BYTES } from '../arena-memory.js';
import { Listpack } from './listpack.js';
import { textBytes } from './listpack-format.js';
import { StreamId } from './stream-id.js';

const TWO_32 = 2 ** 32;

export const EntryFlag = { deleted: 1, sameFields: 2 } as const;

/** The elements of an entry besides its fields and values: the flags and two for the ID. */
export const FIXED_ELEMENTS = 3;

/**
 * The fields and values of a new entry, alternating: `bytes[starts[i], ends[i])` for `i` from `from` on, up to but not
 * including `to`.
 */
export interface EntryData {
  readonly bytes: Uint8Array;
  readonly starts: ArrayLike<number>;
  readonly ends: ArrayLike<number>;
  readonly from: number;
  readonly to: number;
}

/** An upper bound for the size of an entry, and of the header of a new node for it. */
function maxBytesOf({ starts, ends, from, to }: EntryData): number {
  let bytes = ENTRY_BYTES;
  for (let i = from; i < to; i++) bytes += ELEMENT_BYTES + ends[i]! - starts[i]!;
  return bytes;
}

// Upper bounds for what a listpack adds to an element, and an entry to its fields and values.
const ELEMENT_BYTES = 10;
const ENTRY_BYTES = 100;
/** The most that an entry needs beside its fields and values: flags, ID, two counts, and growth of the node's count. */
const FRAME_BYTES = 2 + 2 * 10 + 2 * 6 + 1;

export class StreamNode {
  readonly listpack: Listpack;
  /** The node's ID. */
  readonly base = new StreamId();
  /** Live entries, and deleted ones. */
  count = 0;
  deleted = 0;

  /** The current entry: its ID, its flags, and its number of fields. */
  readonly id = new StreamId();
  flags = 0;
  fieldCount = 0;

  /** The position of the current entry, or 0. */
  private at = 0;
  /** The position of its first field, or of its first value if it has the master fields. */
  private contents = 0;
  /** The position and the number of the master fields. */
  private masterFields = 0;
  private masterCount = 0;
  /** The positions of the current field and its value, and the number of fields that are left. */
  private field = 0;
  private value = 0;
  private left = 0;

  constructor(arena: Arena) {
    this.listpack = new Listpack(arena);
  }

  get isDeleted(): boolean {
    return (this.flags & EntryFlag.deleted) !== 0;
  }

  /** The position of the current entry, for `enter`. */
  get position(): number {
    return this.at;
  }

  /** Points the view at a node. The caller must have set `base` to its ID. */
  open(block: Ref): this {
    const { listpack } = this;
    listpack.open(block);
    this.at = 0;
    let p = listpack.first();
    listpack.read(p);
    this.count = listpack.integer | 0;
    p = listpack.next(p);
    listpack.read(p);
    this.deleted = listpack.integer | 0;
    p = listpack.next(p);
    listpack.read(p);
    this.masterCount = listpack.integer | 0;
    this.masterFields = listpack.next(p);
    return this;
  }

  /** Makes a node without entries. The first one is going to have `id` and these fields. */
  create(id: StreamId, data: EntryData): this {
    const { listpack } = this;
    this.base.copy(id);
    const bytes = maxBytesOf(data);
    listpack.create(bytes > GUARANTEED_BYTES ? bytes : 0);
    listpack.appendInteger(0);
    listpack.appendInteger(0);
    listpack.appendInteger((data.to - data.from) / 2);
    for (let i = data.from; i < data.to; i += 2)
      listpack.append(data.bytes, data.starts[i]!, data.ends[i]!);
    listpack.appendInteger(0);
    return this.open(listpack.block);
  }

  /** Adds an entry at the end. The node must then be opened again before its entries are read. */
  append(id: StreamId, data: EntryData): void {
    const { listpack } = this;
    const { bytes, starts, ends, from, to } = data;
    const same = this.hasMasterFields(data);
    const first = same ? from + 1 : from;
    const step = same ? 2 : 1;
    let maxBytes = FRAME_BYTES;
    for (let i = first; i < to; i += step) maxBytes += textBytes(ends[i]! - starts[i]!);
    let p = listpack.writeInteger(listpack.beginEdit(maxBytes), same ? EntryFlag.sameFields : 0);
    p = this.writeDifference(p, id.msHigh, id.msLow, this.base.msHigh, this.base.msLow);
    p = this.writeDifference(p, id.seqHigh, id.seqLow, this.base.seqHigh, this.base.seqLow);
    if (!same) p = listpack.writeInteger(p, (to - from) >> 1);
    for (let i = first; i < to; i += step) p = listpack.write(p, bytes, starts[i]!, ends[i]!);
    const elements = FIXED_ELEMENTS + (same ? (to - from) >> 1 : to - from + 1);
    listpack.endEdit(listpack.writeInteger(p, elements), elements + 1);
    listpack.replaceInteger(listpack.first(), ++this.count);
  }

  private hasMasterFields(data: EntryData): boolean {
    if (data.to - data.from !== this.masterCount * 2) return false;
    const { listpack } = this;
    let p = this.masterFields;
    for (let i = data.from; i < data.to; i += 2) {
      if (!listpack.equals(p, data.bytes, data.starts[i]!, data.ends[i]!)) return false;
      p = listpack.next(p);
    }
    return true;
  }

  /** Writes the difference of two unsigned 64-bit numbers, as a signed one. Returns the position behind it. */
  private writeDifference(
    p: number,
    high: number,
    low: number,
    baseHigh: number,
    baseLow: number,
  ): number {
    let lower = low - baseLow;
    let upper = high - baseHigh;
    if (lower < 0) {
      lower += TWO_32;
      upper--;
    }
    const difference = (upper | 0) * TWO_32 + lower;
    if (Number.isSafeInteger(difference)) return this.listpack.writeInteger(p, difference);
    const exact = (BigInt(upper | 0) << 32n) + BigInt(lower);
    const text = Buffer.from(exact.toString(), 'latin1');
    return this.listpack.write(p, text, 0, text.length);
  }

  /** Flags the current entry as deleted. The caller must also call `addCounts`. */
  flagDeleted(): void {
    this.flags |= EntryFlag.deleted;
    this.listpack.replaceInteger(this.at, this.flags);
  }

  /** Removes the current entry, which must be the last one and deleted. There is no current entry afterwards. */
  removeLast(): void {
    this.listpack.remove(this.at, Number.POSITIVE_INFINITY);
    this.addCounts(0, -1);
  }

  /** Adds to the numbers of live and deleted entries. There is no current entry afterwards. */
  addCounts(entries: number, deleted: number): void {
    const { listpack } = this;
    const first = listpack.first();
    listpack.replaceInteger(first, this.count + entries);
    if (deleted !== 0) listpack.replaceInteger(listpack.next(first), this.deleted + deleted);
    this.open(listpack.block);
  }

  /** Moves to the first entry, deleted or not. False when there is none. */
  first(): boolean {
    const { listpack } = this;
    let p = this.masterFields;
    for (let i = 0; i < this.masterCount; i++) p = listpack.next(p);
    return this.enter(listpack.next(p));
  }

  /** Moves to the last entry, deleted or not. False when there is none. */
  last(): boolean {
    return this.enterBefore(this.listpack.last());
  }

  /** Moves to the next entry. False when there is none. */
  next(): boolean {
    const { listpack } = this;
    const elements = this.hasOwnFields ? this.fieldCount * 2 : this.fieldCount;
    return this.enter(listpack.next(listpack.skip(this.contents, elements)));
  }

  /**
   * Moves to the first entry, deleted or not, whose ID is not below `id`. False when there is none. The walk begins at
   * the current entry if that is on the way, and otherwise at the end that seems nearer.
   */
  seek(id: StreamId): boolean {
    if (id.compare(this.base) <= 0) return this.first();
    if (this.at === 0 || this.id.compare(id) > 0) {
      if (!this.last() || this.id.compare(id) < 0) return false;
      if (this.base.distanceTo(id) < id.distanceTo(this.id)) this.first();
      else while (this.id.compare(id) > 0 && this.previous());
    }
    while (this.id.compare(id) < 0) if (!this.next()) return false;
    return true;
  }

  /** Moves to the previous entry. False when there is none. */
  previous(): boolean {
    return this.enterBefore(this.listpack.previous(this.at));
  }

  private get hasOwnFields(): boolean {
    return (this.flags & EntryFlag.sameFields) === 0;
  }

  /** Moves to the entry whose last element is at `p`. That is 0 at the end of the header. */
  private enterBefore(p: number): boolean {
    const { listpack } = this;
    listpack.read(p);
    if (listpack.integer === 0) return false;
    let at = p;
    for (let i = listpack.integer; i > 0; i--) at = listpack.previous(at);
    return this.enter(at);
  }

  /** Moves to the entry at position `p`. False when that is 0. */
  enter(p: number): boolean {
    this.at = p;
    if (p === 0) return false;
    const { listpack, id, base } = this;
    listpack.read(p);
    this.flags = listpack.integer | 0;
    let at = listpack.next(p);
    id.msHigh = this.sumHigh(at, base.msHigh, base.msLow);
    id.msLow = this.low;
    at = listpack.next(at);
    id.seqHigh = this.sumHigh(at, base.seqHigh, base.seqLow);
    id.seqLow = this.low;
    at = listpack.next(at);
    this.fieldCount = this.masterCount;
    if (this.hasOwnFields) {
      listpack.read(at);
      this.fieldCount = listpack.integer | 0;
      at = listpack.next(at);
    }
    this.contents = at;
    return true;
  }

  /** The low half of the last sum of `sumHigh`. */
  private low = NaN;

  /** Adds the signed difference at `p` to a number. Returns the high half, and sets `low`. */
  private sumHigh(p: number, baseHigh: number, baseLow: number): number {
    const { listpack } = this;
    listpack.read(p);
    const difference = listpack.integer;
    if (!listpack.isInteger || !Number.isSafeInteger(difference))
      return this.exactSum(p, baseHigh, baseLow);
    const sum = baseLow + difference;
    if (sum >= 0 && sum < TWO_32) {
      this.low = sum >>> 0;
      return baseHigh;
    }
    const high = Math.floor(difference / TWO_32);
    const low = baseLow + (difference - high * TWO_32);
    this.low = low >>> 0;
    return (baseHigh + high + (low >= TWO_32 ? 1 : 0)) >>> 0;
  }

  private exactSum(p: number, baseHigh: number, baseLow: number): number {
    const { listpack } = this;
    listpack.readText(p);
    const difference = parseBigInt64(listpack.source, listpack.start, listpack.end) ?? 0n;
    const sum = BigInt.asUintN(64, ((BigInt(baseHigh) << 32n) | BigInt(baseLow)) + difference);
    this.low = Number(sum & 0xffff_ffffn);
    return Number(sum >> 32n);
  }

  /** Starts to read the fields of the current entry. */
  startFields(): void {
    this.left = this.fieldCount;
    this.field = 0;
    this.value = 0;
  }

  /** Moves to the next field. False when there is none. */
  nextField(): boolean {
    if (this.left === 0) return false;
    const { listpack } = this;
    const isFirst = this.left-- === this.fieldCount;
    if (this.hasOwnFields) {
      this.field = isFirst ? this.contents : listpack.next(this.value);
      this.value = listpack.next(this.field);
    } else {
      this.field = isFirst ? this.masterFields : listpack.next(this.field);
      this.value = isFirst ? this.contents : listpack.next(this.value);
    }
    return true;
  }

  /** Replies with the current field and its value. */
  replyWithField(reply: ReplyValueWriter): void {
    this.listpack.replyWith(this.field, reply);
    this.listpack.replyWith(this.value, reply);
  }

  /** Reads the current field: sets `listpack.source[listpack.start, listpack.end)`. */
  readField(): void {
    this.listpack.readText(this.field);
  }

  /** Reads the current field's value, as `readField`. */
  readValue(): void {
    this.listpack.readText(this.value);
  }
}
