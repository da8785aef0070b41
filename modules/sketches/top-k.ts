/**
 * The most frequent items of a stream, by HeavyKeeper.
 *
 * A table has `depth` rows of `width` cells, each a fingerprint and its count. An item that meets another fingerprint
 * lowers that count with the chance `decay ^ count`, and takes the cell at 0. A min-heap has the `k` items with the
 * highest counts; a place with the count 0 is free.
 *
 *   block 0     the table, in words of 32 bits
 *   block 1     the heap, with three words for each place: count, fingerprint, and the block of the item
 *   the others  the items
 *
 * Source: Gong, Yang, Zhang, Li, Uhlig, Chen, Uden, Li, "HeavyKeeper: An Accurate Algorithm for Finding Top-k Elephant
 * Flows" (2018).
 */
import { BlockValue, blockType, type Keyspace } from '../module.js';
import { cellOf, hashOf, type ItemHash, isWhole, MAX_DEPTH, mix } from './numbers.js';

/** `draws` is the state of the sketch's random generator. It is saved, so that replicas draw the same numbers. */
const Field = { k: 0, width: 1, depth: 2, decay: 3, draws: 4 } as const;
const Block = { table: 0, heap: 1, items: 2 } as const;
const Place = { fingerprint: 1, item: 2, words: 3 } as const;
const MAX_COUNT = 0xffff_ffff;

/** An item is looked for in the whole heap. */
export const MAX_K = 100_000;

export type TopKShape = Readonly<Record<'k' | 'width' | 'depth' | 'decay', number>>;

export function topKBytes({ depth, k, width }: TopKShape): number {
  return 8 * width * depth + 4 * Place.words * k;
}

/** `Math.pow` rounds differently from one engine to the next, which would let replicas drift. */
function power(base: number, exponent: number): number {
  let result = 1;
  for (let [square, left] = [base, exponent]; left > 0; square *= square, left >>>= 1) {
    if (left & 1) result *= square;
  }
  return result;
}

class TopK extends BlockValue {
  constructor(keyspace: Keyspace) {
    super(keyspace, 5);
  }

  begin({ decay, depth, k, width }: TopKShape): void {
    for (const [i, value] of [k, width, depth, decay].entries()) this.setNumber(i, value);
    this.insert(Block.table, 8 * width * depth);
    this.insert(Block.heap, 4 * Place.words * k);
  }

  get shape(): TopKShape {
    return {
      k: this.number(Field.k),
      width: this.number(Field.width),
      depth: this.number(Field.depth),
      decay: this.number(Field.decay),
    };
  }

  /** Returns the item that has left the list for this one, if any. */
  add(item: Uint8Array, amount: number): Uint8Array | null {
    const hash = hashOf(item);
    const count = this.addToTable(hash, amount);
    const heap = this.write(Block.heap, Uint32Array);
    if (count === 0 || count < (heap[0] as number)) return null;
    const at = this.placeOf(item, hash);
    if (at >= 0) {
      heap[at] = Math.max(heap[at] as number, count);
      sink(heap, at);
      return null;
    }
    const block = heap[0] === 0 ? this.blockCount : (heap[Place.item] as number);
    const expelled = heap[0] === 0 ? null : this.read(block, Uint8Array).slice();
    if (expelled === null) this.insert(block, item);
    else this.replace(block, item);
    heap.set([count, hash.fingerprint, block]);
    sink(heap, 0);
    return expelled;
  }

  has(item: Uint8Array): boolean {
    return this.placeOf(item, hashOf(item)) >= 0;
  }

  count(item: Uint8Array): number {
    const [hash, table, { depth, width }] = [
      hashOf(item),
      this.read(Block.table, Uint32Array),
      this.shape,
    ];
    let count = this.read(Block.heap, Uint32Array)[this.placeOf(item, hash)] ?? 0;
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
    const places = new Uint32Array(this.shape.k).map((_, i) => i * Place.words);
    places.sort((a, b) => (heap[b] as number) - (heap[a] as number));
    for (const at of places.subarray(0, this.listLength)) {
      yield [this.read(heap[at + Place.item] as number, Uint8Array), heap[at] as number];
    }
  }

  isValid(): boolean {
    const { decay, depth, k, width } = this.shape;
    const hasShape = isWhole(k, 1, MAX_K) && isWhole(width, 1) && isWhole(depth, 1, MAX_DEPTH);
    const hasChance = decay > 0 && decay <= 1 && isWhole(this.number(Field.draws), 0, MAX_COUNT);
    const hasBlocks =
      this.lengthOf(Block.table) === 8 * width * depth &&
      this.lengthOf(Block.heap) === 4 * Place.words * k;
    if (!hasShape || !hasChance || !hasBlocks) return false;
    const heap = this.read(Block.heap, Uint32Array);
    const blocks = heap.filter(
      (_, at) => at % Place.words === Place.item && heap[at - Place.item] !== 0,
    );
    return (
      blocks.length === this.listLength &&
      blocks.sort().every((block, i) => block === Block.items + i)
    );
  }

  /** Returns the item's highest count in the table. */
  private addToTable(hash: ItemHash, amount: number): number {
    const [table, { depth, width }] = [this.write(Block.table, Uint32Array), this.shape];
    let highest = 0;
    for (let row = 0; row < depth; row++) {
      const at = 2 * cellOf(hash, row, width);
      const isOpen = table[at] === hash.fingerprint || table[at + 1] === 0;
      const added = isOpen ? amount : this.wearDown(table, at + 1, amount);
      if (added === 0) continue;
      const count = Math.min((table[at + 1] as number) + added, MAX_COUNT);
      table[at] = hash.fingerprint;
      table[at + 1] = count;
      highest = Math.max(highest, count);
    }
    return highest;
  }

  /** Tries `amount` times to lower the count `table[at]`. Returns the tries from the one that made it 0 on. */
  private wearDown(table: Uint32Array, at: number, amount: number): number {
    const chanceAt = (count: number) => power(this.number(Field.decay), count) * 2 ** 32;
    let [count, draws, left] = [table[at] as number, this.number(Field.draws), amount];
    for (let chance = chanceAt(count); left > 0 && count > 0 && chance >= 1; left--) {
      draws = (draws + 0x9e37_79b9) >>> 0;
      if (mix(draws) < chance) chance = chanceAt(--count);
    }
    table[at] = count;
    this.setNumber(Field.draws, draws);
    return count === 0 ? left + 1 : 0;
  }

  /** The index of the first word of the item's place in the heap, or -1. */
  private placeOf(item: Uint8Array, { fingerprint }: ItemHash): number {
    const heap = this.read(Block.heap, Uint32Array);
    for (let at = 0; at < heap.length; at += Place.words) {
      if (heap[at + Place.fingerprint] !== fingerprint || heap[at] === 0) continue;
      if (Buffer.compare(this.read(heap[at + Place.item] as number, Uint8Array), item) === 0)
        return at;
    }
    return -1;
  }
}

/** Restores the heap after a count has risen. It sinks past equal counts too, so the item is not the next to leave. */
function sink(heap: Uint32Array, from: number): void {
  const countAt = (at: number) => heap[at] ?? Infinity;
  const moved = heap.slice(from, from + Place.words);
  let at = from;
  for (;;) {
    const left = 2 * at + Place.words;
    const child = countAt(left + Place.words) < countAt(left) ? left + Place.words : left;
    if (countAt(child) > (moved[0] as number)) break;
    heap.copyWithin(at, child, child + Place.words);
    at = child;
  }
  heap.set(moved, at);
}

export const TOP_K_TYPE = blockType('topk-list', 1, TopK);
