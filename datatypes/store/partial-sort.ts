/**
 * The quicksort of Bentley and McIlroy ("Engineering a Sort Function", 1993), for a range of positions. It is not stable, but it is
 * deterministic, and Valkey uses it for `LIMIT` and `COUNT`. A replica needs it to keep the same ones of several equal items.
 */
import { type IndexComparer, indexesBelow } from './radix-sort.js';

/** The paper's limits: for insertion sort, and for taking the pivot from three items instead of nine. */
const MAX_INSERTED = 6;
const MAX_FOR_THREE = 40;

/** Returns the indexes that come to the positions `[from, to)` when `size` items are sorted. */
export function sortedRange(
  size: number,
  compare: IndexComparer,
  from: number,
  to: number,
): Uint32Array {
  const order = new Order(size, compare);
  const parts: [number, number][] = [[0, size]];
  for (let part = parts.pop(); part !== undefined; part = parts.pop()) {
    const [start, end] = part;
    if (end <= from || start >= to) continue;
    if (end - start <= MAX_INSERTED) order.sortByInsertion(start, end);
    else {
      const { greater, less } = order.partition(start, end);
      parts.push([start, start + less], [end - greater, end]);
    }
  }
  return order.indexes.subarray(from, to);
}

class Order {
  readonly indexes: Uint32Array;
  private readonly compareIndexes: IndexComparer;

  constructor(size: number, compare: IndexComparer) {
    this.indexes = indexesBelow(size);
    this.compareIndexes = compare;
  }

  sortByInsertion(start: number, end: number): void {
    for (let next = start + 1; next < end; next++) {
      for (let at = next; at > start && this.compare(at - 1, at) > 0; at--) this.swap(at - 1, at);
    }
  }

  /** Puts the items below a pivot first, and those above it last. Returns their numbers. */
  partition(start: number, end: number): { readonly less: number; readonly greater: number } {
    this.swap(start, this.pivotOf(start, end));
    // Items that equal the pivot gather at both ends, outside of [inner, outer).
    let [inner, outer] = [start + 1, end];
    let [low, high] = [inner, outer];
    while (low < high) {
      const side = this.compare(low, start);
      if (side === 0) this.swap(inner++, low);
      if (side > 0) {
        for (let other = 0; low < high && other >= 0;) {
          other = this.compare(--high, start);
          if (other === 0) this.swap(high, --outer);
        }
        if (low === high) break;
        this.swap(low, high);
      }
      low++;
    }
    this.rotate(start, inner, low);
    this.rotate(low, outer, end);
    return { less: low - inner, greater: outer - low };
  }

  private pivotOf(start: number, end: number): number {
    const [size, last] = [end - start, end - 1];
    const middle = start + (size >>> 1);
    if (size === MAX_INSERTED + 1) return middle;
    const step = size > MAX_FOR_THREE ? size >>> 3 : 0;
    const around = (at: number): number => this.median(at - step, at, at + step);
    return this.median(around(start + step), around(middle), around(last - step));
  }

  private median(first: number, second: number, third: number): number {
    const rises = this.compare(first, second) < 0;
    const next = this.compare(second, third);
    if (rises ? next < 0 : next > 0) return second;
    return this.compare(first, third) < 0 === rises ? third : first;
  }

  /** Exchanges `[start, middle)` and `[middle, end)` with the fewest swaps, which reorders the longer one. */
  private rotate(start: number, middle: number, end: number): void {
    const count = Math.min(middle - start, end - middle);
    for (let i = 0; i < count; i++) this.swap(start + i, end - count + i);
  }

  private compare(one: number, other: number): number {
    return this.compareIndexes(this.indexes[one] as number, this.indexes[other] as number);
  }

  private swap(one: number, other: number): void {
    const { indexes } = this;
    const kept = indexes[one] as number;
    indexes[one] = indexes[other] as number;
    indexes[other] = kept;
  }
}
