/**
 * Changes many members of a small sorted set. One by one, each would search the listpack, parse several scores and move
 * half of the bytes. Here the listpack is indexed once, and rewritten once by `finish`.
 */
import { fewBytes, NO_BYTES, scratchBytes } from '../../../protocol/bytes/byte-views.js';
import { compareBytes, equalBytes } from '../../../protocol/bytes/compare.js';
import { MAX_DOUBLE, writeDouble } from '../../../protocol/bytes/doubles.js';
import { sortedIndexes } from '../radix-sort.js';
import type { Listpack } from './listpack.js';
import { HEADER_BYTES } from './listpack-format.js';

/** A listpack of members in order, each followed by its score. */
interface PackedScores {
  readonly listpack: Listpack;
  readonly size: number;
  scoreAt(p: number): number;
}

/** The members of the set and of the request, together. */
const MAX_ITEMS = 1024;
/** To index a member costs about as much as a request's member spends on this many of them. */
const MEMBERS_PER_CHANGE = 12;
const MIN_CHANGES = 4;

/**
 * Items below `stored` are the members of the listpack, in order. The others are new or rescored ones, whose bytes are in
 * the request.
 */
export class ScoredBatch {
  size = 0;
  private set!: PackedScores;
  private source: Uint8Array = NO_BYTES;
  private stored = 0;
  private count = 0;
  private mask = 0;
  /** The slot at which `find` has stopped. */
  private slot = 0;
  /** A hash table of items, each plus one. */
  private readonly slots = new Uint16Array(2 * MAX_ITEMS);
  /** Of a stored item, its position; there is one more for the end. */
  private readonly positions = new Int32Array(MAX_ITEMS + 1);
  private readonly isReplaced = new Uint8Array(MAX_ITEMS);
  private readonly starts = new Float64Array(MAX_ITEMS);
  private readonly lengths = new Int32Array(MAX_ITEMS);
  /** NaN for a stored one that was not needed yet. */
  private readonly scores = new Float64Array(MAX_ITEMS);
  private readonly texts = scratchBytes(MAX_ITEMS * MAX_DOUBLE);
  private readonly textEnds = new Int32Array(MAX_ITEMS);

  static suits(size: number, changes: number): boolean {
    return (
      changes >= MIN_CHANGES && size <= changes * MEMBERS_PER_CHANGE && size + changes <= MAX_ITEMS
    );
  }

  /** @param source - Has the members of all following calls. */
  open(set: PackedScores, source: Uint8Array, changes: number): this {
    const { listpack, size } = set;
    const { positions, slots } = this;
    this.set = set;
    this.source = source;
    this.size = this.stored = this.count = size;
    this.mask = -1 >>> Math.clz32(2 * (size + changes) - 1);
    slots.fill(0, 0, this.mask + 1);
    let p = HEADER_BYTES;
    for (let item = 0; item < size; item++) {
      positions[item] = p;
      this.scores[item] = NaN;
      this.isReplaced[item] = 0;
      listpack.readText(p);
      let slot = hashOf(listpack.source, listpack.start, listpack.end) & this.mask;
      while (slots[slot] !== 0) slot = (slot + 1) & this.mask;
      slots[slot] = item + 1;
      p = listpack.skip(p, 2);
    }
    positions[size] = p;
    return this;
  }

  find(bytes: Uint8Array, start: number, end: number, _hash: number): number {
    const { mask, slots } = this;
    for (let slot = hashOf(bytes, start, end) & mask; ; slot = (slot + 1) & mask) {
      const item = slots[slot]! - 1;
      this.slot = slot;
      if (item < 0) return NaN;
      const from = this.starts[item]!;
      const isEqual =
        item < this.stored
          ? this.set.listpack.equals(this.positions[item]!, bytes, start, end)
          : equalBytes(bytes, from, from + this.lengths[item]!, bytes, start, end);
      if (isEqual) return this.scoreOf(item);
    }
  }

  /** Sets the score of the member for which `find` was just called, and adds it if it was not found. */
  rescore(_bytes: Uint8Array, start: number, end: number, score: number): void {
    let item = this.slots[this.slot]! - 1;
    if (item < 0) this.size++;
    if (item < this.stored) {
      if (item >= 0) this.isReplaced[item] = 1;
      item = this.count++;
      this.slots[this.slot] = item + 1;
      this.starts[item] = start;
      this.lengths[item] = end - start;
    }
    // A listpack has no -0.
    this.scores[item] = score + 0;
  }

  /** Writes all changes to the set, or none if there is no memory. */
  finish(): void {
    const { source } = this;
    this.source = NO_BYTES;
    if (this.count > this.stored) this.merge(source);
  }

  private merge(source: Uint8Array): void {
    const { lengths, positions, scores, starts, stored, textEnds, texts } = this;
    const { listpack } = this.set;
    const order = sortedIndexes(scores.subarray(stored, this.count), (one, other) => {
      const [a, b] = [starts[stored + one]!, starts[stored + other]!];
      return compareBytes(
        source,
        a,
        a + lengths[stored + one]!,
        source,
        b,
        b + lengths[stored + other]!,
      );
    });
    // Before the listpack changes: where each item goes, and by how much it grows.
    const places = new Array<number>(order.length);
    let growth = 0;
    for (let i = 0; i < order.length; i++) {
      const item = stored + order[i]!;
      const [start, at] = [starts[item]!, i * MAX_DOUBLE];
      places[i] = this.placeOf(item, source, i === 0 ? 0 : places[i - 1]!);
      textEnds[i] = writeDouble(scores[item]!, texts, at);
      growth += listpack.sizeFor(source, start, start + lengths[item]!);
      growth += listpack.sizeFor(texts, at, textEnds[i]!);
    }
    for (let item = 0; item < stored; item++)
      if (this.isReplaced[item] === 1) growth -= positions[item + 1]! - positions[item]!;
    const old = fewBytes(listpack.byteLength);
    listpack.copyTo(old);
    listpack.beginEdit(Math.max(0, growth));
    let p = HEADER_BYTES;
    for (let i = 0; i < order.length; i++) {
      const item = stored + order[i]!;
      p = this.keep(old, i === 0 ? 0 : places[i - 1]!, places[i]!, p);
      p = listpack.write(p, source, starts[item]!, starts[item]! + lengths[item]!);
      p = listpack.write(p, texts, i * MAX_DOUBLE, textEnds[i]!);
    }
    listpack.endEdit(this.keep(old, places.at(-1)!, stored, p), 2 * (this.size - stored));
  }

  /** Copies the stored items between two indexes to `p`, except those that were replaced. Returns the next position. */
  private keep(old: Uint8Array, from: number, to: number, p: number): number {
    const { isReplaced, positions } = this;
    let next = p;
    for (let first = from; first < to; first++) {
      const start = positions[first]!;
      while (first < to && isReplaced[first] === 0) first++;
      next = this.set.listpack.writeElements(next, old, start, positions[first]!);
    }
    return next;
  }

  /** The first stored item from `from` on that sorts after `item`. */
  private placeOf(item: number, source: Uint8Array, from: number): number {
    const { listpack } = this.set;
    const [score, start] = [this.scores[item]!, this.starts[item]!];
    let low = from;
    for (let high = this.stored; low < high;) {
      const middle = (low + high) >>> 1;
      const other = this.scoreOf(middle);
      if (other === score) listpack.readText(this.positions[middle]!);
      const isAfter =
        other === score
          ? compareBytes(
              listpack.source,
              listpack.start,
              listpack.end,
              source,
              start,
              start + this.lengths[item]!,
            ) > 0
          : other > score;
      if (isAfter) high = middle;
      else low = middle + 1;
    }
    return low;
  }

  private scoreOf(item: number): number {
    const { scores, set } = this;
    if (Number.isNaN(scores[item]))
      scores[item] = set.scoreAt(set.listpack.next(this.positions[item]!));
    return scores[item]!;
  }
}

const HASHED_BYTES = 8;

/** Of the length and both ends. Members that share it cost no more than a search of the listpack. */
function hashOf(bytes: Uint8Array, start: number, end: number): number {
  let hash = end - start;
  const head = Math.min(end, start + HASHED_BYTES);
  for (let i = start; i < head; i++) hash = ((hash << 5) + hash + bytes[i]!) | 0;
  for (let i = Math.max(head, end - HASHED_BYTES); i < end; i++)
    hash = ((hash << 5) + hash + bytes[i]!) | 0;
  return Math.imul(hash, 0x9e3779b1) >>> 16;
}
