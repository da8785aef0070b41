/** The min-heap of a Top-K sketch, with a hash index that finds an item's entry without scanning the heap. */

/** The words of a heap entry. An entry with count 0 is free. */
export const Entry = { count: 0, fingerprint: 1, item: 2, words: 3 } as const;
/** Saved heaps refer to an item by its position among the saved blocks, which begin with the table and the heap. */
export const FIRST_ITEM = 2;

/** Row `i` of the index has the first item of hash chain `i`, and the successor and heap position of item `i`. */
const Row = { chain: 0, next: 1, position: 2, words: 3 } as const;
const NO_ITEM = 0;

export const indexBytes = (k: number) => 4 * Row.words * (FIRST_ITEM + k);

/** A view of the two blocks. A position is the index of an entry's first word, so the minimum is at position 0. */
export class TopKHeap {
  private readonly entries: Uint32Array;
  private readonly index: Uint32Array;

  constructor(entries: Uint32Array, index: Uint32Array) {
    this.entries = entries;
    this.index = index;
  }

  /** Infinity beyond the end of the heap. */
  countAt(position: number): number {
    return this.entries[position + Entry.count] ?? Infinity;
  }

  itemAt(position: number): number {
    return this.entries[position + Entry.item] as number;
  }

  positionOf(item: number): number {
    return this.index[item * Row.words + Row.position] as number;
  }

  /** The position of the item that has this fingerprint and satisfies `matches`, or -1. */
  find(fingerprint: number, matches: (item: number) => boolean): number {
    let found = -1;
    let item = this.index[this.chainOf(fingerprint)] as number;
    while (item !== NO_ITEM) {
      const position = this.positionOf(item);
      // A crafted payload can list an item twice. The result must not depend on the order of the chain, which is not saved.
      const isEarlier = found < 0 || position < found;
      if (isEarlier && this.fingerprintAt(position) === fingerprint && matches(item)) {
        found = position;
      }
      item = this.index[item * Row.words + Row.next] as number;
    }
    return found;
  }

  raiseCount(position: number, count: number): void {
    this.entries[position + Entry.count] = Math.max(this.countAt(position), count);
    this.sink(position);
  }

  replaceMinimum(count: number, fingerprint: number, item: number): void {
    if (this.countAt(0) > 0) this.unlink(0);
    this.entries.set([count, fingerprint, item]);
    this.link(0);
    this.sink(0);
  }

  /** Fills the index, which must be all zeros. */
  buildIndex(): void {
    for (let position = 0; position < this.entries.length; position += Entry.words) {
      if (this.countAt(position) > 0) this.link(position);
    }
  }

  private fingerprintAt(position: number): number {
    return this.entries[position + Entry.fingerprint] as number;
  }

  private chainOf(fingerprint: number): number {
    return (fingerprint % (this.index.length / Row.words)) * Row.words + Row.chain;
  }

  private link(position: number): void {
    const { index } = this;
    const item = this.itemAt(position);
    const chain = this.chainOf(this.fingerprintAt(position));
    index[item * Row.words + Row.next] = index[chain] as number;
    index[chain] = item;
    this.recordPosition(position);
  }

  private unlink(position: number): void {
    const { index } = this;
    const item = this.itemAt(position);
    let link = this.chainOf(this.fingerprintAt(position));
    while (index[link] !== item) link = (index[link] as number) * Row.words + Row.next;
    index[link] = index[item * Row.words + Row.next] as number;
  }

  private recordPosition(position: number): void {
    if (this.countAt(position) === 0) return;
    this.index[this.itemAt(position) * Row.words + Row.position] = position;
  }

  /** Restores the heap order after a count has risen. The entry also passes equal counts, so it is not evicted next. */
  private sink(from: number): void {
    const { entries } = this;
    const count = this.countAt(from);
    const moved = entries.slice(from, from + Entry.words);
    let position = from;
    for (;;) {
      const left = 2 * position + Entry.words;
      const right = left + Entry.words;
      const child = this.countAt(right) < this.countAt(left) ? right : left;
      if (this.countAt(child) > count) break;
      entries.copyWithin(position, child, child + Entry.words);
      this.recordPosition(position);
      position = child;
    }
    entries.set(moved, position);
    this.recordPosition(position);
  }
}
