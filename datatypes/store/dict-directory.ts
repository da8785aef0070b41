/**
 * The segments of a Dict, and the directory that finds them: an extendible hash table.
 *
 * The directory has 2^depth entries, indexed by the first `depth` bits of a hash. A segment whose elements share fewer
 * bits has several entries: one of depth 3 in a directory of depth 5 has 4.
 *
 * A table starts with one small segment, which grows by about a third whenever it is full. At 8 KiB it splits in two
 * instead, by the next bit of the hashes, which takes some ten microseconds; no operation ever works on the whole table.
 * Two segments that a split has made are merged when few elements are left in them.
 *
 * All of it is in the arena. This object only has the place of the table's state, and can be pointed at another table:
 *
 *   word 0   number of elements
 *   word 1   the only segment; from depth 1 on, the block of the directory
 *   word 2   bits 0-7 depth of the directory; 8-31 number of crowds
 *
 * The block of a directory has
 *
 *   word 0   reference count (the arena's)
 *   word 1   number of segments
 *   word 2   the first entry that `drainSegment` has not yet emptied
 *   word 4   then two words for each entry: its segment, and the depth of that segment
 *
 * Segments can be shared with a `FrozenDict`. They are copied before they change, and each element in both the copy and
 * the original then has one more owner.
 *
 * `Dict` inherits from this class instead of holding one: each lookup reads these fields, and one object less is in the
 * way.
 * Source: Fagin, Nievergelt, Pippenger, Strong, "Extendible Hashing" (1979).
 */
import type { Random } from '../../runtime/random.js';
import { type Arena, NONE, type Ref } from './arena.js';
import { NO_PAGE, type PrefetchBatch } from './dict-prefetch.js';
import {
  append,
  bytesFor,
  countOf,
  crowdWord,
  depthOf,
  eachElement,
  endOf,
  fits,
  holds,
  homeOf,
  initialize,
  isSparse,
  place,
  slotAt,
  slotsIn,
  slotsOf,
} from './dict-segment.js';
import { blockBytesFor } from './size-classes.js';

const NEVER_DONE = (): boolean => false;

/** The number of words that a table's state takes. All 0 is an empty table. */
export const DICT_STATE_WORDS = 3;
const SIZE = 0;
const ROOT = 1;
const SHAPE = 2;
const DEPTH_BITS = 0xff;
const ONE_CROWD = 0x100;

const SEGMENTS = 1;
const DRAINED = 2;
const FIRST_ENTRY = 4;

const MIN_SEGMENT_BYTES = 64;
/** A full segment of this size is split; smaller ones grow. */
const SPLIT_SEGMENT_BYTES = 8192;
const SPLIT_SLOTS = slotsIn(SPLIT_SEGMENT_BYTES);
/** The directory may grow to this many entries, or to one for each `ELEMENTS_PER_ENTRY` elements if that is more. */
const MIN_DIRECTORY_ENTRIES = 2 ** 12;
const ELEMENTS_PER_ENTRY = 128;
/** The same during a load. The first elements of a large table have similar hashes if it was saved with our `hash-seed`. */
const MIN_LOADED_ENTRIES = 2 ** 18;
/**
 * A reserved table must not be larger than one that has grown, or data would need more memory after a load. A segment
 * splits when it is five sixths full, but some fill sooner than others: only at this average have nearly all of them split.
 */
const SPLIT_FILL = 0.88;

/** The next size of a small segment. To double it would leave most of it empty, in each of millions of small tables. */
const grownBytes = (bytes: number) => Math.min(blockBytesFor(bytes * 1.25), SPLIT_SEGMENT_BYTES);

function depthFor(count: number): number {
  let depth = 0;
  while (count > SPLIT_SLOTS * SPLIT_FILL * 2 ** depth) depth++;
  return depth;
}

/** The depth of an entry's segment. */
export const depthOfEntry = (entries: Int32Array, entry: number) =>
  entries[entry + 1]! & DEPTH_BITS;

/** Slots of a segment. Only that of a small table has to be read for it. */
export const slotsAtDepth = (depth: number, words: Int32Array, base: number) =>
  depth > 0 ? SPLIT_SLOTS : slotsOf(words, base);

export class DictDirectory {
  protected readonly arena: Arena;
  /** The array with the table's state. */
  protected state: Int32Array;
  /** The index of the state's first word. */
  protected at: number;

  constructor(arena: Arena, state: Int32Array, at: number) {
    this.arena = arena;
    this.state = state;
    this.at = at;
  }

  /** Turns to the table whose state begins at `state[at]`. */
  open(state: Int32Array, at: number): this {
    this.state = state;
    this.at = at;
    return this;
  }

  /** Adds to a batch the slot where the search for its hash number `i` begins. Called for each `i` in order. */
  addHome({ hashes, slots }: PrefetchBatch, i: number): void {
    const { arena, entries } = this;
    const hash = hashes[i]!;
    const entry = this.entryFor(hash);
    const segment = entries[entry]!;
    if (segment === NONE) return slots.add(NO_PAGE, 0, 0);
    const base = (segment & 0xffff) << 2;
    const depth = depthOfEntry(entries, entry);
    // A segment fills its block. To ask the segment for its size would mean to wait for memory.
    const slotCount = depth > 0 ? SPLIT_SLOTS : slotsIn(arena.capacity(segment));
    const home = slotAt(base, homeOf(hash, depth, slotCount));
    slots.add(arena.words[segment >>> 16]!, home, slotAt(base, slotCount));
  }

  /** Reads the two places of a large table that inserting this hash needs, so that their cache misses overlap. */
  readAhead(hash: number): void {
    if (this.depth === 0) return;
    const { arena, entries } = this;
    const entry = this.entryFor(hash);
    const segment = entries[entry]!;
    const homeWord = slotAt(0, homeOf(hash, depthOfEntry(entries, entry), SPLIT_SLOTS));
    arena.readAhead(segment);
    arena.readAhead(segment + (homeWord >>> 2));
  }

  /** Elements. */
  get size(): number {
    return this.state[this.at + SIZE]!;
  }

  protected addToSize(change: number): void {
    this.state[this.at + SIZE]! += change;
  }

  protected get depth(): number {
    return this.state[this.at + SHAPE]! & DEPTH_BITS;
  }

  protected get crowds(): number {
    return this.state[this.at + SHAPE]! >>> 8;
  }

  protected addCrowd(): void {
    this.state[this.at + SHAPE]! += ONE_CROWD;
  }

  protected removeCrowd(): void {
    this.state[this.at + SHAPE]! -= ONE_CROWD;
  }

  private get root(): Ref {
    return this.state[this.at + ROOT]! >>> 0;
  }

  /** Bytes of the table itself, without the elements. */
  get overheadBytes(): number {
    const { arena, root } = this;
    if (root === NONE) return 0;
    const own = arena.capacity(root);
    return this.depth === 0 ? own : own + this.segmentCount * SPLIT_SEGMENT_BYTES;
  }

  /** Slots of all segments. */
  get slotCount(): number {
    const { root } = this;
    if (root === NONE) return 0;
    if (this.depth > 0) return this.segmentCount * SPLIT_SLOTS;
    return slotsOf(this.arena.words[root >>> 16]!, (root & 0xffff) << 2);
  }

  private get segmentCount(): number {
    return this.arena.words[this.root >>> 16]![((this.root & 0xffff) << 2) + SEGMENTS]!;
  }

  /** The words that have the directory's entries. Those of a single segment are the table's state. */
  protected get entries(): Int32Array {
    return this.depth === 0 ? this.state : this.arena.words[this.root >>> 16]!;
  }

  /** The index in `entries` of the directory's entry `index`. */
  protected entryAt(index: number): number {
    if (this.depth === 0) return this.at + ROOT;
    return ((this.root & 0xffff) << 2) + FIRST_ENTRY + (index << 1);
  }

  /** The index in `entries` of the directory's entry for a hash. */
  protected entryFor(hash: number): number {
    const { at, state } = this;
    const depth = state[at + SHAPE]! & DEPTH_BITS;
    if (depth === 0) return at + ROOT;
    return ((state[at + ROOT]! & 0xffff) << 2) + FIRST_ENTRY + ((hash >>> (32 - depth)) << 1);
  }

  /** The number of the directory's entry for a hash. */
  protected indexOf(hash: number): number {
    const { depth } = this;
    return depth === 0 ? 0 : hash >>> (32 - depth);
  }

  /** The segment of an entry, or NONE. */
  protected segmentAt(index: number): Ref {
    return this.entries[this.entryAt(index)]! >>> 0;
  }

  /** The depth of an entry's segment. */
  protected depthAt(index: number): number {
    return depthOfEntry(this.entries, this.entryAt(index));
  }

  /** The lowest hash that belongs to the segment of an entry. */
  protected rangeAt(index: number): number {
    const depth = this.depthAt(index);
    return (index >>> (this.depth - depth)) * 2 ** (32 - depth);
  }

  protected eachSegment(
    visit: (segment: Ref, words: Int32Array, base: number) => void,
    isDone = NEVER_DONE,
  ): void {
    const { depth } = this;
    for (let index = 0; index < 2 ** depth && !isDone();) {
      const segment = this.segmentAt(index);
      if (segment === NONE) return;
      const words = this.arena.words[segment >>> 16]!;
      const base = (segment & 0xffff) << 2;
      index += 1 << (depth - depthOf(words, base));
      visit(segment, words, base);
    }
  }

  /**
   * Makes room for `count` elements in a table that never had any. It is needed where elements are added in the order
   * of their hashes, as when a table is copied: segments would split over and over at the end that is being filled.
   */
  reserve(count: number): void {
    if (this.root !== NONE) return;
    const depth = depthFor(count);
    if (depth === 0) {
      let bytes = MIN_SEGMENT_BYTES;
      while (bytes < SPLIT_SEGMENT_BYTES && !holds(slotsIn(bytes), count))
        bytes = grownBytes(bytes);
      this.state[this.at + ROOT] = this.newSegment(bytes, 0);
      return;
    }
    this.resizeDirectory(depth);
    try {
      for (let i = 0; i < 2 ** depth; i++) {
        this.setEntries(i, depth, this.newSegment(SPLIT_SEGMENT_BYTES, depth));
      }
    } catch (error) {
      this.releaseSegments();
      throw error;
    }
    this.countSegments(2 ** depth - 1);
  }

  /** As `reserve`, for a table that has elements and is not frozen. Each step enlarges or splits a segment. */
  *growFor(count: number): Generator<void> {
    const depth = depthFor(count);
    for (let hash = 0; hash <= 0xffff_ffff && this.size > 0 && this.crowds === 0;) {
      const index = this.indexOf(hash);
      const segment = this.segmentAt(index);
      const words = this.arena.words[segment >>> 16]!;
      const base = (segment & 0xffff) << 2;
      if (depthOf(words, base) >= depth) hash += 2 ** (32 - depth);
      else if (slotsOf(words, base) < SPLIT_SLOTS) this.growSegment(index, segment);
      else if (!this.split(index, segment, words, base)) return;
      yield;
    }
  }

  /** A cursor at a random place: what a scan finds from there on is a random sample. */
  randomCursor(random: Random): number {
    return random.uint32();
  }

  /** Adds the first segment to an empty table. */
  protected addFirstSegment(): Ref {
    const segment = this.newSegment(MIN_SEGMENT_BYTES, 0);
    this.state[this.at + ROOT] = segment;
    return segment;
  }

  private newSegment(bytes: number, depth: number): Ref {
    const segment = this.arena.allocate(bytes);
    initialize(this.arena.words[segment >>> 16]!, (segment & 0xffff) << 2, bytes, depth);
    return segment;
  }

  /** Notes that the directory has more segments, or fewer. */
  private countSegments(change: number): void {
    this.entries[((this.root & 0xffff) << 2) + SEGMENTS]! += change;
  }

  /** Releases all segments, and leaves an empty table. */
  protected releaseSegments(): void {
    this.eachSegment((segment) => this.arena.release(segment));
    this.releaseDirectory();
  }

  /** Leaves an empty table. Its segments must have been released. */
  private releaseDirectory(): void {
    if (this.depth > 0) this.arena.release(this.root);
    this.state.fill(0, this.at, this.at + DICT_STATE_WORDS);
  }

  /** Removes the next segment and shows its elements. True when the table is empty. */
  protected drainSegment(visit: (ref: Ref, hash: number) => void): boolean {
    const { arena, depth, entries } = this;
    const progress = ((this.root & 0xffff) << 2) + DRAINED;
    const index = depth === 0 ? 0 : entries[progress]!;
    const segment = this.segmentAt(index);
    let next = 2 ** depth;
    if (segment !== NONE) {
      this.retainElements(segment);
      const words = arena.words[segment >>> 16]!;
      const base = (segment & 0xffff) << 2;
      eachElement(arena, segment, visit);
      this.addToSize(-countOf(words, base));
      next = index + (1 << (depth - depthOf(words, base)));
      arena.release(segment);
    }
    if (next < 2 ** depth) {
      entries[progress] = next;
      return false;
    }
    this.releaseDirectory();
    return true;
  }

  /** Copies the segment of an entry if it is shared. */
  protected unshareSegment(index: number): void {
    const segment = this.segmentAt(index);
    const { arena } = this;
    if (segment === NONE || arena.references(segment) === 1) return;
    const words = arena.words[segment >>> 16]!;
    const base = (segment & 0xffff) << 2;
    const copy = arena.allocate(bytesFor(slotsOf(words, base)));
    const copyBase = (copy & 0xffff) << 2;
    arena.words[copy >>> 16]!.set(words.subarray(base + 1, endOf(words, base)), copyBase + 1);
    this.retainElements(segment);
    this.replaceSegment(index, copy);
    arena.release(segment);
  }

  /** Adds an owner to each element of a shared segment, as it is about to be in another segment too. */
  private retainElements(segment: Ref): void {
    const { arena } = this;
    if (arena.frozenDicts === 0 || arena.references(segment) === 1) return;
    eachElement(arena, segment, (ref) => arena.retain(ref));
  }

  /**
   * Moves the directory, and the segments whose pages are being emptied, one at each step. The table may be changed
   * between steps. Ends when there is a `FrozenDict`.
   */
  *relocateSegments(): Generator<void> {
    for (let hash = 0; hash <= 0xffff_ffff && this.arena.frozenDicts === 0;) {
      if (hash === 0) this.relocateDirectory();
      const index = this.indexOf(hash);
      if (this.segmentAt(index) === NONE) return;
      this.relocateSegmentAt(index);
      hash = this.rangeAt(index) + 2 ** (32 - this.depthAt(index));
      yield;
    }
  }

  /** Moves the segment of an entry if its page is being emptied. */
  protected relocateSegmentAt(index: number): void {
    const segment = this.segmentAt(index);
    const next = this.arena.relocate(segment);
    if (next === segment) return;
    this.replaceSegment(index, next);
    this.arena.release(segment);
  }

  /** Moves the directory if its page is being emptied. */
  protected relocateDirectory(): void {
    if (this.depth > 0) this.arena.relocateRefAt(this.state, this.at + ROOT);
  }

  /** Makes room in a segment by enlarging or splitting it. False when no split separates its elements. */
  protected growSegment(index: number, segment: Ref): boolean {
    const words = this.arena.words[segment >>> 16]!;
    const base = (segment & 0xffff) << 2;
    const slots = slotsOf(words, base);
    if (slots < SPLIT_SLOTS) {
      this.rebuild(index, depthOf(words, base), grownBytes(bytesFor(slots)), [segment]);
      return true;
    }
    return this.canSplit(words, base) && this.split(index, segment, words, base);
  }

  /** Whether splits separate the elements of a full segment before the directory becomes far too large. */
  private canSplit(words: Int32Array, base: number): boolean {
    let first = slotAt(base, 0);
    let last = endOf(words, base) - 2;
    while (words[first + 1] === NONE) first += 2;
    while (words[last + 1] === NONE) last -= 2;
    const depth = Math.clz32(words[first]! ^ words[last]!) + 1;
    const minEntries = this.arena.isLoading ? MIN_LOADED_ENTRIES : MIN_DIRECTORY_ENTRIES;
    return 2 ** depth <= Math.max(minEntries, this.size / ELEMENTS_PER_ENTRY);
  }

  /** Replaces a segment by two. False, with nothing done, when one of them has no room for its part. */
  private split(index: number, segment: Ref, words: Int32Array, base: number): boolean {
    const depth = depthOf(words, base);
    const unused: Ref[] = [];
    try {
      const low = this.newSegment(SPLIT_SEGMENT_BYTES, depth + 1);
      unused.push(low);
      const high = this.newSegment(SPLIT_SEGMENT_BYTES, depth + 1);
      unused.push(high);
      if (countOf(words, base) > 0 && !this.distribute(words, base, low, high)) return false;
      const prefix = index >>> (this.depth - depth);
      if (depth === this.depth) this.resizeDirectory(depth + 1);
      this.setEntries(prefix * 2, depth + 1, low);
      this.setEntries(prefix * 2 + 1, depth + 1, high);
      this.countSegments(1);
      this.arena.release(segment);
      unused.length = 0;
      return true;
    } finally {
      for (const half of unused) this.arena.release(half);
    }
  }

  /** Copies a segment's elements into two new ones. Returns false when there was no room. */
  private distribute(words: Int32Array, base: number, low: Ref, high: Ref): boolean {
    const bit = 0x8000_0000 >>> depthOf(words, base);
    const stop = endOf(words, base);
    for (let at = slotAt(base, 0); at < stop; at += 2) {
      const ref = words[at + 1]!;
      if (ref === NONE) continue;
      const hash = words[at]! >>> 0;
      const half = (hash & bit) === 0 ? low : high;
      if (!place(this.arena.words[half >>> 16]!, (half & 0xffff) << 2, hash, ref)) return false;
    }
    return true;
  }

  /** Shrinks all segments that are nearly empty. Only needed for those from a time when `arena.keepsDictSizes` was set. */
  shrinkSparseSegments(): void {
    for (let hash = 0; hash <= 0xffff_ffff && this.root !== NONE;) {
      this.shrinkAround(hash);
      const index = this.indexOf(hash);
      hash = this.rangeAt(index) + 2 ** (32 - this.depthAt(index));
    }
  }

  /**
   * Shrinks the segment of a hash as far as possible. A merged segment may be empty, so that no removal would ever
   * merge it again.
   */
  protected shrinkAround(hash: number): void {
    for (let previous = NONE; ;) {
      const index = this.indexOf(hash);
      const segment = this.segmentAt(index);
      const words = this.arena.words[segment >>> 16]!;
      const base = (segment & 0xffff) << 2;
      if (segment === previous || !isSparse(words, base) || words[crowdWord(base)] !== NONE) return;
      this.shrinkSegment(index, segment);
      previous = segment;
    }
  }

  /** Shrinks a segment that has become nearly empty, or merges it with its buddy, if the elements fit. */
  protected shrinkSegment(index: number, segment: Ref): void {
    if (this.arena.keepsDictSizes) return;
    const words = this.arena.words[segment >>> 16]!;
    const base = (segment & 0xffff) << 2;
    if (depthOf(words, base) > 0) {
      this.mergeWithBuddy(index, segment, words, base);
      return;
    }
    const slots = slotsOf(words, base);
    if (slots === slotsIn(MIN_SEGMENT_BYTES)) return;
    // The next power of two that is at most half of its size.
    const bytes = Math.max(2 ** (30 - Math.clz32(bytesFor(slots))), MIN_SEGMENT_BYTES);
    if (fits(this.arena, slotsIn(bytes), 0, [segment])) this.rebuild(index, 0, bytes, [segment]);
  }

  private mergeWithBuddy(index: number, segment: Ref, words: Int32Array, base: number): void {
    const depth = depthOf(words, base);
    const prefix = index >>> (this.depth - depth);
    const buddy = this.segmentAt((prefix ^ 1) << (this.depth - depth));
    const buddyWords = this.arena.words[buddy >>> 16]!;
    const buddyBase = (buddy & 0xffff) << 2;
    if (depthOf(buddyWords, buddyBase) !== depth) return;
    if (buddyWords[crowdWord(buddyBase)] !== NONE) return;
    if ((countOf(words, base) + countOf(buddyWords, buddyBase)) * 5 > SPLIT_SLOTS * 2) return;
    const pair = (prefix & 1) === 0 ? [segment, buddy] : [buddy, segment];
    if (!fits(this.arena, SPLIT_SLOTS, depth - 1, pair)) return;
    this.rebuild(index, depth - 1, SPLIT_SEGMENT_BYTES, pair);
    this.countSegments(-1);
    while (this.depth > 0 && !this.needsDepth(index)) this.resizeDirectory(this.depth - 1);
  }

  /** Whether any segment is as deep as the directory. Most likely one behind entry `start` is. */
  private needsDepth(start: number): boolean {
    const { depth, entries } = this;
    const first = this.entryAt(0) + 1;
    const mask = 2 ** depth - 1;
    for (let i = 0; i <= mask; i++) {
      if (entries[first + (((start + i) & mask) << 1)] === depth) return true;
    }
    return false;
  }

  /** Moves the elements of `sources`, which are in order, to a new segment of `bytes` bytes that replaces them. */
  private rebuild(index: number, depth: number, bytes: number, sources: readonly Ref[]): void {
    const next = this.newSegment(bytes, depth);
    for (const source of sources) {
      const words = this.arena.words[source >>> 16]!;
      const base = (source & 0xffff) << 2;
      const stop = endOf(words, base);
      for (let at = slotAt(base, 0); at < stop; at += 2) {
        if (words[at + 1] !== NONE) append(this.arena, next, words[at]! >>> 0, words[at + 1]!);
      }
      this.retainElements(source);
      this.arena.release(source);
    }
    this.setEntries(index >>> (this.depth - depth), depth, next);
  }

  private replaceSegment(index: number, next: Ref): void {
    const depth = this.depthAt(index);
    this.setEntries(index >>> (this.depth - depth), depth, next);
  }

  /** Sets all entries whose first `depth` bits are `prefix`. */
  private setEntries(prefix: number, depth: number, segment: Ref): void {
    const { entries } = this;
    const width = 1 << (this.depth - depth);
    let at = this.entryAt(prefix * width);
    for (let i = 0; i < width; i++, at += 2) {
      entries[at] = segment;
      // The only entry of a table without a directory has the number of crowds in the same word.
      entries[at + 1] = (entries[at + 1]! & ~DEPTH_BITS) | depth;
    }
  }

  /** Gives the directory 2^depth entries for the same segments. */
  private resizeDirectory(depth: number): void {
    const { arena, state, at, root, entries } = this;
    const previousDepth = this.depth;
    if (depth === 0) state[at + ROOT] = this.segmentAt(0);
    else {
      const block = arena.allocate((FIRST_ENTRY + 2 * 2 ** depth) * 4);
      const words = arena.words[block >>> 16]!;
      const base = (block & 0xffff) << 2;
      words[base + SEGMENTS] = previousDepth === 0 ? 1 : this.segmentCount;
      words[base + DRAINED] = 0;
      const change = depth - previousDepth;
      for (let i = 0; i < 2 ** depth; i++) {
        const from = this.entryAt(change > 0 ? i >>> change : i << -change);
        const to = base + FIRST_ENTRY + (i << 1);
        words[to] = entries[from]!;
        words[to + 1] = entries[from + 1]! & DEPTH_BITS;
      }
      state[at + ROOT] = block;
    }
    state[at + SHAPE] = (state[at + SHAPE]! & ~DEPTH_BITS) | depth;
    if (previousDepth > 0) arena.release(root);
  }
}
