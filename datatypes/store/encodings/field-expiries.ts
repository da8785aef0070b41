/**
 * The expire times of a hash's fields: a binary heap of the fields' blocks, the soonest first.
 *
 * Each block has its index in the heap, so a field that is removed, moved or given another time is found there at once,
 * and the change takes O(log n). Expired fields are found without looking at the others.
 *
 * The heap is a block of the arena. Its state is in two words that the owner of the hash keeps: the number of fields,
 * and the block, or NONE while no field has an expire time.
 * Source: Williams, "Algorithm 232: Heapsort" (1964).
 */
import { type Arena, NONE, type Ref } from '../arena.js';
import { OutOfMemoryError } from '../page-reserve.js';

/** Where a field's block has its expire time and its index in the heap. */
export interface ExpiryLayout {
  /** ms since 1970. */
  timeOf(ref: Ref): number;
  setPlace(ref: Ref, place: number): void;
}

/** The number of words that the state of a heap takes. All 0 is an empty heap. */
export const EXPIRIES_STATE_WORDS = 2;
const SIZE = 0;
const BLOCK = 1;

const MIN_BLOCK_BYTES = 16;

export class FieldExpiries {
  private readonly arena: Arena;
  private readonly layout: ExpiryLayout;
  /** The array with the heap's state, from word `at` on. */
  private state: Int32Array = new Int32Array(EXPIRIES_STATE_WORDS);
  private at = 0;

  constructor(arena: Arena, layout: ExpiryLayout) {
    this.arena = arena;
    this.layout = layout;
  }

  /** Turns to the heap whose state begins at `state[at]`. */
  open(state: Int32Array, at: number): void {
    this.state = state;
    this.at = at;
  }

  /** Fields that have an expire time. */
  get size(): number {
    return this.state[this.at + SIZE]!;
  }

  private get block(): Ref {
    return this.state[this.at + BLOCK]! >>> 0;
  }

  /** The words in which the fields' references are: the one of index i is `refs[first + i]`. */
  private get refs(): Int32Array {
    return this.arena.words[this.block >>> 16]!;
  }

  private get first(): number {
    return ((this.block & 0xffff) << 2) + 1;
  }

  /** How many fields the block has room for. */
  private get room(): number {
    return this.block === NONE ? 0 : (this.arena.capacity(this.block) >>> 2) - 1;
  }

  /** Bytes of the heap. */
  get bytes(): number {
    return this.block === NONE ? 0 : this.arena.capacity(this.block);
  }

  /** The soonest expire time; Infinity when no field has one. */
  get earliestMs(): number {
    return this.size === 0 ? Number.POSITIVE_INFINITY : this.layout.timeOf(this.earliest);
  }

  /** The field that expires first. There must be one. */
  get earliest(): Ref {
    return this.refs[this.first]! >>> 0;
  }

  /** Adds a field. When there is no memory for it, it throws, and nothing has changed. */
  add(ref: Ref): void {
    const { size } = this;
    this.makeRoom();
    this.state[this.at + SIZE] = size + 1;
    this.siftUp(size, ref);
  }

  /** Makes sure that the next `add` cannot fail. */
  makeRoom(): void {
    if (this.size === this.room) this.resize(Math.max(MIN_BLOCK_BYTES, this.bytes * 2));
  }

  /** Removes the field at index `place`. */
  remove(place: number): void {
    const size = this.size - 1;
    const last = this.refs[this.first + size]! >>> 0;
    this.state[this.at + SIZE] = size;
    if (place < size) this.replace(place, last);
    if (size === 0) this.clear();
    else if (size * 4 < this.room) this.shrink();
  }

  /** Replaces the block at index `place`. The new one may have another expire time, and then moves in the heap. */
  replace(place: number, ref: Ref): void {
    const { refs, first, layout } = this;
    const ms = layout.timeOf(ref);
    const parent = (place - 1) >>> 1;
    if (place > 0 && ms < layout.timeOf(refs[first + parent]! >>> 0)) this.siftUp(place, ref);
    else this.siftDown(place, ref, ms);
  }

  /** Counts the fields with a time before `nowMs`. */
  countBefore(nowMs: number, place = 0): number {
    if (place >= this.size) return 0;
    if (this.layout.timeOf(this.refs[this.first + place]! >>> 0) >= nowMs) return 0;
    const left = this.countBefore(nowMs, place * 2 + 1);
    return 1 + left + this.countBefore(nowMs, place * 2 + 2);
  }

  clear(): void {
    if (this.block !== NONE) this.arena.release(this.block);
    this.state.fill(0, this.at, this.at + EXPIRIES_STATE_WORDS);
  }

  /** Moves the block if its page is being emptied. */
  relocate(): void {
    if (this.block !== NONE) this.arena.relocateRefAt(this.state, this.at + BLOCK);
  }

  /** Throws when a field is not where `placeOf` says, or expires before the one above it. For tests. */
  check(placeOf: (ref: Ref) => number): void {
    const { refs, first, layout, size } = this;
    for (let place = 0; place < size; place++) {
      const ref = refs[first + place]! >>> 0;
      const parent = refs[first + ((place - 1) >>> 1)]! >>> 0;
      if (placeOf(ref) !== place) throw new Error('a field has the index of another');
      if (place > 0 && layout.timeOf(parent) > layout.timeOf(ref))
        throw new Error('a field expires before the one above it');
    }
  }

  /** Moves to a block of half the size, unless there is no memory for that. */
  private shrink(): void {
    try {
      this.resize(this.bytes >>> 1);
    } catch (error) {
      if (!(error instanceof OutOfMemoryError)) throw error;
    }
  }

  private resize(bytes: number): void {
    const { arena, block, size } = this;
    const next = arena.allocate(bytes);
    if (block !== NONE) {
      const { refs, first } = this;
      const to = arena.words[next >>> 16]!;
      const shift = ((next & 0xffff) << 2) + 1 - first;
      for (let i = first; i < first + size; i++) to[i + shift] = refs[i]!;
      arena.release(block);
    }
    this.state[this.at + BLOCK] = next;
  }

  private siftUp(from: number, ref: Ref): void {
    const { refs, first, layout } = this;
    const ms = layout.timeOf(ref);
    let place = from;
    while (place > 0) {
      const parent = (place - 1) >>> 1;
      const above = refs[first + parent]! >>> 0;
      if (layout.timeOf(above) <= ms) break;
      refs[first + place] = above;
      layout.setPlace(above, place);
      place = parent;
    }
    refs[first + place] = ref;
    layout.setPlace(ref, place);
  }

  private siftDown(from: number, ref: Ref, ms: number): void {
    const { refs, first, layout, size } = this;
    let place = from;
    for (;;) {
      let child = place * 2 + 1;
      if (child >= size) break;
      let childMs = layout.timeOf(refs[first + child]! >>> 0);
      if (child + 1 < size) {
        const otherMs = layout.timeOf(refs[first + child + 1]! >>> 0);
        if (otherMs < childMs) {
          child++;
          childMs = otherMs;
        }
      }
      if (childMs >= ms) break;
      const below = refs[first + child]! >>> 0;
      refs[first + place] = below;
      layout.setPlace(below, place);
      place = child;
    }
    refs[first + place] = ref;
    layout.setPlace(ref, place);
  }
}
