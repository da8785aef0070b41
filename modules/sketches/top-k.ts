/**
 * Tracks the most frequent items of a stream with the HeavyKeeper algorithm.
 *
 * The table has `depth` rows of `width` cells, each with a fingerprint and a count. An item that finds a different
 * fingerprint in its cell decrements the count with probability `decay ^ count`, and takes over the cell at 0. A
 * min-heap holds the `k` items with the highest counts. A heap entry with count 0 is free.
 *
 *   block 0     the table, as 32-bit words
 *   block 1     the heap, with three words per entry: count, fingerprint, and the item's block
 *   the others  the items
 *
 * Source: Gong, Yang, Zhang, Li, Uhlig, Chen, Uden, Li, "HeavyKeeper: An Accurate Algorithm for Finding Top-k Elephant
 * Flows" (2018).
 */
import { BlockValue, blockType, type Keyspace } from '../module.js';
import { cellOf, hashOf, type ItemHash, isIntegerIn, MAX_DEPTH, mix } from './numbers.js';

/** `draws` is the state of the sketch's random generator. It is saved, so that replicas draw the same numbers. */
const Field = { k: 0, width: 1, depth: 2, decay: 3, draws: 4 } as const;
const Block = { table: 0, heap: 1, items: 2 } as const;
const Entry = { fingerprint: 1, item: 2, words: 3 } as const;
const MAX_COUNT = 0xffff_ffff;

/** An item is looked for in the whole heap. */
export const MAX_K = 100_000;

export type TopKShape = Readonly<Record<'k' | 'width' | 'depth' | 'decay', number>>;

export function topKBytes({ depth, k, width }: TopKShape): number {
  return 8 * width * depth + 4 * Entry.words * k;
}

/** `Math.pow` rounds differently from one engine to the next, which would let replicas drift. */
function power(base: number, exponent: number): number {
  let result = 1;
  let square = base;
  for (let bits = exponent; bits > 0; bits >>>= 1) {
    if (bits & 1) result *= square;
    square *= square;
  }
  return result;
}

class TopK extends BlockValue {
  constructor(keyspace: Keyspace) {
    super(keyspace, 5);
  }

  begin({ decay, depth, k, width }: TopKShape): void {
    this.setNumber(Field.k, k);
    this.setNumber(Field.width, width);
    this.setNumber(Field.depth, depth);
    this.setNumber(Field.decay, decay);
    this.insert(Block.table, 8 * width * depth);
    this.insert(Block.heap, 4 * Entry.words * k);
  }

  get shape(): TopKShape {
    return {
      k: this.number(Field.k),
      width: this.number(Field.width),
      depth: this.number(Field.depth),
      decay: this.number(Field.decay),
    };
  }

  /** Counts an item. Returns the item that it displaced from the list, if any. */
  add(item: Uint8Array, amount: number): Uint8Array | null {
    const hash = hashOf(item);
    const count = this.addToTable(hash, amount);
    const heap = this.write(Block.heap, Uint32Array);
    if (count === 0 || count < (heap[0] as number)) return null;
    const at = this.findEntry(item, hash);
    if (at >= 0) {
      heap[at] = Math.max(heap[at] as number, count);
      sink(heap, at);
      return null;
    }
    const block = heap[0] === 0 ? this.blockCount : (heap[Entry.item] as number);
    const expelled = heap[0] === 0 ? null : this.read(block, Uint8Array).slice();
    if (expelled === null) this.insert(block, item);
    else this.replace(block, item);
    heap.set([count, hash.fingerprint, block]);
    sink(heap, 0);
    return expelled;
  }

  has(item: Uint8Array): boolean {
    return this.findEntry(item, hashOf(item)) >= 0;
  }

  count(item: Uint8Array): number {
    const hash = hashOf(item);
    const table = this.read(Block.table, Uint32Array);
    const { depth, width } = this.shape;
    let count = this.read(Block.heap, Uint32Array)[this.findEntry(item, hash)] ?? 0;
    for (let row = 0; row < depth; row++) {
      const at = 2 * cellOf(hash, row, width);
      if (table[at] === hash.fingerprint) count = Math.max(count, table[at + 1] as number);
    }
    return count;
  }

  get listLength(): number {
    return this.blockCount - Block.items;
  }

  /** The items of the heap, the most frequent first. */
  *list(): Generator<[item: Uint8Array, count: number], void> {
    const heap = this.read(Block.heap, Uint32Array);
    const places = new Uint32Array(this.shape.k).map((_, i) => i * Entry.words);
    places.sort((a, b) => (heap[b] as number) - (heap[a] as number));
    for (const at of places.subarray(0, this.listLength)) {
      yield [this.read(heap[at + Entry.item] as number, Uint8Array), heap[at] as number];
    }
  }

  isValid(): boolean {
    const { decay, depth, k, width } = this.shape;
    const hasShape =
      isIntegerIn(k, 1, MAX_K) && isIntegerIn(width, 1) && isIntegerIn(depth, 1, MAX_DEPTH);
    const hasDecayState =
      decay > 0 && decay <= 1 && isIntegerIn(this.number(Field.draws), 0, MAX_COUNT);
    const hasBlocks =
      this.lengthOf(Block.table) === 8 * width * depth &&
      this.lengthOf(Block.heap) === 4 * Entry.words * k;
    if (!hasShape || !hasDecayState || !hasBlocks) return false;
    const heap = this.read(Block.heap, Uint32Array);
    const blocks = heap.filter(
      (_, at) => at % Entry.words === Entry.item && heap[at - Entry.item] !== 0,
    );
    return (
      blocks.length === this.listLength &&
      blocks.sort().every((block, i) => block === Block.items + i)
    );
  }

  /** Returns the item's highest count in the table. */
  private addToTable(hash: ItemHash, amount: number): number {
    const table = this.write(Block.table, Uint32Array);
    const { depth, width } = this.shape;
    let highest = 0;
    for (let row = 0; row < depth; row++) {
      const at = 2 * cellOf(hash, row, width);
      const isAvailable = table[at] === hash.fingerprint || table[at + 1] === 0;
      const added = isAvailable ? amount : this.decayCount(table, at + 1, amount);
      if (added === 0) continue;
      const count = Math.min((table[at + 1] as number) + added, MAX_COUNT);
      table[at] = hash.fingerprint;
      table[at + 1] = count;
      highest = Math.max(highest, count);
    }
    return highest;
  }

  /**
   * Makes up to `amount` attempts to decrement `table[at]`. If the count reaches 0, returns the remaining attempts plus
   * the successful one, which is the new item's count. Otherwise returns 0.
   */
  private decayCount(table: Uint32Array, at: number, amount: number): number {
    const thresholdAt = (count: number) => power(this.number(Field.decay), count) * 2 ** 32;
    let count = table[at] as number;
    let draws = this.number(Field.draws);
    let left = amount;
    for (let threshold = thresholdAt(count); left > 0 && count > 0 && threshold >= 1; left--) {
      draws = (draws + 0x9e37_79b9) >>> 0;
      if (mix(draws) < threshold) threshold = thresholdAt(--count);
    }
    table[at] = count;
    this.setNumber(Field.draws, draws);
    return count === 0 ? left + 1 : 0;
  }

  /** The index of the first word of the item's place in the heap, or -1. */
  private findEntry(item: Uint8Array, { fingerprint }: ItemHash): number {
    const heap = this.read(Block.heap, Uint32Array);
    for (let at = 0; at < heap.length; at += Entry.words) {
      if (heap[at + Entry.fingerprint] !== fingerprint || heap[at] === 0) continue;
      if (Buffer.compare(this.read(heap[at + Entry.item] as number, Uint8Array), item) === 0) {
        return at;
      }
    }
    return -1;
  }
}

/** Restores the heap after a count has risen. It sinks past equal counts too, so the item is not the next to leave. */
function sink(heap: Uint32Array, from: number): void {
  const countAt = (at: number) => heap[at] ?? Infinity;
  const moved = heap.slice(from, from + Entry.words);
  let at = from;
  for (;;) {
    const left = 2 * at + Entry.words;
    const child = countAt(left + Entry.words) < countAt(left) ? left + Entry.words : left;
    if (countAt(child) > (moved[0] as number)) break;
    heap.copyWithin(at, child, child + Entry.words);
    at = child;
  }
  heap.set(moved, at);
}

export const TOP_K_TYPE = blockType('topk-list', 1, TopK);
