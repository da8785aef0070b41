/**
 * A segment of a Dict: an arena block of slots, each with a hash and the element that has it.
 *
 *   word 0   reference count (the arena's)
 *   word 1   number of elements
 *   word 2   bits 0-7 depth: how many of the first bits of their hashes all elements share; 8-31 number of slots
 *   word 3   the table of the segment's crowd, if it has one: see `crowds.ts`
 *   then two words for each slot: the hash, and the element's block, or 0 if the slot is empty
 *
 * The hash says which slot is an element's home: the further the hash is in the segment's range of hashes, the further
 * back the slot. The elements are in the order of their hashes, each at its home or, when that is taken, a little
 * behind it, without an empty slot in between. The last few slots are nobody's home, so a search never wraps round.
 *
 * The functions get a segment as the words of its page and the index of its first word there, `base`.
 * Source: Amble and Knuth, "Ordered hash tables" (1974).
 */
import { type Arena, NONE, type Ref } from './arena.js';

const COUNT = 1;
const SHAPE = 2;
const CROWD = 3;
const DEPTH_BITS = 0xff;
const SLOTS_SHIFT = 8;
const FIRST_SLOT = 4;
const HEADER_BYTES = 16;

export const slotsIn = (bytes: number) => (bytes - HEADER_BYTES) >>> 3;
export const bytesFor = (slots: number) => HEADER_BYTES + slots * 8;

export const countOf = (words: Int32Array, base: number) => words[base + COUNT]!;
export const depthOf = (words: Int32Array, base: number) => words[base + SHAPE]! & DEPTH_BITS;
export const slotsOf = (words: Int32Array, base: number) => words[base + SHAPE]! >>> SLOTS_SHIFT;

/** The index of the word that refers to the crowd's table. */
export const crowdWord = (base: number) => base + CROWD;

/** The word at which slot `slot` begins. */
export const slotAt = (base: number, slot: number) => base + FIRST_SLOT + (slot << 1);

/** The word behind the last slot. */
const end = (words: Int32Array, base: number) =>
  base + FIRST_SLOT + ((words[base + SHAPE]! >>> SLOTS_SHIFT) << 1);

/** How many of a segment's slots are homes. */
const homesIn = (slots: number) => slots - ((slots + 24) >>> 5) - 1;

/** The slot that is the home of `hash`. */
const home = (hash: number, depth: number, slots: number) =>
  (((hash << depth) >>> 16) * homesIn(slots)) >>> 16;

/** The word at which the home of `hash` begins. */
const homeWord = (words: Int32Array, base: number, hash: number) => {
  const shape = words[base + SHAPE]!;
  return base + FIRST_SLOT + (home(hash, shape & DEPTH_BITS, shape >>> SLOTS_SHIFT) << 1);
};

// Exported by other names, as V8 looks up an exported function at each call, and compiles a local one into its callers.
export const endOf = end;
export const homeOf = home;
export const homeIn = homeWord;

/** Whether a segment should grow instead of taking one more element. */
export const isTooFull = (words: Int32Array, base: number) =>
  (words[base + COUNT]! + 1) * 6 >= (words[base + SHAPE]! >>> SLOTS_SHIFT) * 5;

/** Whether a segment of so many slots takes `count` elements before `isTooFull` makes it grow. */
export const holds = (slots: number, count: number) => count * 6 < slots * 5;

/** Whether a segment is so empty that it should shrink. */
export const isSparse = (words: Int32Array, base: number) =>
  words[base + COUNT]! * 8 < words[base + SHAPE]! >>> SLOTS_SHIFT;

/**
 * Whether a segment should try to shrink after a removal. One of many tries only now and then: if elements go in the
 * order of SCAN, the rest crowds at its end, and it takes a look at all slots to see that it does not fit anywhere.
 */
export const shouldShrink = (words: Int32Array, base: number) =>
  isSparse(words, base) && (depthOf(words, base) === 0 || countOf(words, base) % 32 === 0);

/** Makes an empty segment of a new block of `bytes` bytes. */
export function initialize(words: Int32Array, base: number, bytes: number, depth: number): void {
  words.fill(0, base + 1, base + (bytes >>> 2));
  words[base + SHAPE] = depth | (slotsIn(bytes) << SLOTS_SHIFT);
}

/** Removes all elements. */
export function removeAll(words: Int32Array, base: number): void {
  words.fill(0, base + FIRST_SLOT, end(words, base));
  words[base + COUNT] = 0;
}

/** The word at which the slot of the element `ref` begins, or -1. */
export function findSlot(words: Int32Array, base: number, hash: number, ref: Ref): number {
  const stop = end(words, base);
  for (let at = homeWord(words, base, hash); at < stop; at += 2) {
    const slotRef = words[at + 1]! >>> 0;
    if (slotRef === ref) return at;
    if (slotRef === NONE || words[at]! >>> 0 > hash) return -1;
  }
  return -1;
}

/** A search that has passed this many words without success continues with `lastBelow`. */
export const LONG_RUN_WORDS = 32;

/**
 * The word at which the last slot with a hash below `hash` begins. The search starts at `from`, which must
 * not be before the home of `hash`, and is the result if no such slot follows.
 *
 * Elements that arrive in the order of their hashes form runs of hundreds of slots.
 */
export function lastBelow(words: Int32Array, from: number, stop: number, hash: number): number {
  let at = from;
  for (let step = 1 << (31 - Math.clz32(stop - from)); step >= 2; step >>>= 1) {
    const next = at + step;
    if (next < stop && words[next + 1] !== NONE && words[next]! >>> 0 < hash) at = next;
  }
  return at;
}

/** Adds an element, and moves those with larger hashes back. False, with nothing done, if there is no room. */
export function place(words: Int32Array, base: number, hash: number, ref: Ref): boolean {
  const stop = end(words, base);
  let at = homeWord(words, base, hash);
  const far = at + LONG_RUN_WORDS;
  for (; at < stop && words[at + 1] !== NONE && words[at]! >>> 0 <= hash; at += 2) {
    if (at === far) at = lastBelow(words, at, stop, hash);
  }
  let gap = at;
  while (gap < stop && words[gap + 1] !== NONE) gap += 2;
  if (gap >= stop) return false;
  // Only a few words are moved: a loop is faster than a native copy.
  for (let i = gap - 1; i >= at; i--) words[i + 2] = words[i]!;
  words[at] = hash;
  words[at + 1] = ref;
  words[base + COUNT]!++;
  return true;
}

/** As `place`, in the block `segment`, which was checked to have room. */
export function append(arena: Arena, segment: Ref, hash: number, ref: Ref): void {
  if (!place(arena.words[segment >>> 16]!, (segment & 0xffff) << 2, hash, ref))
    throw new Error('A segment has no room for an element');
}

/**
 * Removes the element whose slot begins at `hole`. Those behind it move one slot back, as far as they are not at home.
 */
export function removeAt(words: Int32Array, base: number, hole: number): void {
  const stop = end(words, base);
  let behind = hole + 2;
  while (
    behind < stop &&
    words[behind + 1] !== NONE &&
    homeWord(words, base, words[behind]! >>> 0) < behind
  ) {
    behind += 2;
  }
  for (let i = hole + 2; i < behind; i++) words[i - 2] = words[i]!;
  words[behind - 2] = 0;
  words[behind - 1] = NONE;
  words[base + COUNT]!--;
}

/**
 * Whether a segment of this depth with `slots` slots has room for the elements of `sources`, which are in order. It may
 * have none though slots are empty: when the elements crowd at its end.
 */
export function fits(arena: Arena, slots: number, depth: number, sources: readonly Ref[]): boolean {
  let next = 0;
  for (const source of sources) {
    const words = arena.words[source >>> 16]!;
    const base = (source & 0xffff) << 2;
    const stop = end(words, base);
    for (let at = base + FIRST_SLOT; at < stop; at += 2) {
      if (words[at + 1] === NONE) continue;
      next = Math.max(home(words[at]!, depth, slots), next) + 1;
    }
  }
  return next <= slots;
}

/** How many slots `readElements` takes at most: a processor has about that many reads of main memory under way. */
const SLOTS_AHEAD = 32;

/**
 * Reads the elements in the next slots ahead, from word `from` on: `slots` of them at most. The caller is about to need
 * them.
 *
 * @returns The word behind the last of these slots, or `stop`.
 */
export function readElements(
  arena: Arena,
  words: Int32Array,
  from: number,
  stop: number,
  slots = SLOTS_AHEAD,
): number {
  const next = Math.min(from + 2 * Math.min(slots, SLOTS_AHEAD), stop);
  // An empty slot refers to the first word of all, which is harmless to read.
  for (let at = from + 1; at < next; at += 2) arena.readAhead(words[at]!);
  return next;
}

/** Visits the elements of a segment, in the order of their hashes. */
export function eachElement(
  arena: Arena,
  segment: Ref,
  visit: (ref: Ref, hash: number) => void,
): void {
  const words = arena.words[segment >>> 16]!;
  const base = (segment & 0xffff) << 2;
  const stop = end(words, base);
  for (let at = base + FIRST_SLOT; at < stop;) {
    const next = readElements(arena, words, at, stop);
    for (; at < next; at += 2) {
      if (words[at + 1] !== NONE) visit(words[at + 1]! >>> 0, words[at]! >>> 0);
    }
  }
}

const BATCH_SLOTS = 256;
const MIN_BATCH_SLOTS = 4;

/** Some elements of a table, with their hashes. A loop over them is several times faster than a call for each. */
export class ElementBatch {
  readonly refs = new Uint32Array(BATCH_SLOTS);
  readonly hashes = new Uint32Array(BATCH_SLOTS);
  /** For `Dict.filter`: the element of the other table. */
  readonly matches = new Uint32Array(BATCH_SLOTS);
  count = 0;
  /** A visitor lowers it by what it has found. The walk ends at 0, and reads little more than it needs. */
  wanted = Number.POSITIVE_INFINITY;
}

/** Fills `batch` with the elements of a segment, some at a time, and calls `visit` each time. */
export function eachBatch(
  words: Int32Array,
  base: number,
  batch: ElementBatch,
  visit: () => void,
): void {
  const { refs, hashes } = batch;
  const stop = end(words, base);
  for (let at = base + FIRST_SLOT; at < stop && batch.wanted > 0;) {
    const slots = batch.wanted < BATCH_SLOTS / 2 ? 2 * batch.wanted + MIN_BATCH_SLOTS : BATCH_SLOTS;
    let count = 0;
    for (const next = Math.min(at + 2 * Math.min(slots, BATCH_SLOTS), stop); at < next; at += 2) {
      const ref = words[at + 1]!;
      hashes[count] = words[at]!;
      refs[count] = ref;
      // Adds 1 unless the slot is empty. A branch would often be mispredicted.
      count += (ref | (0 - ref)) >>> 31;
    }
    batch.count = count;
    visit();
  }
}

/** Returns the number of elements. Throws when the segment breaks one of the rules above. For tests. */
export function checkSegment(words: Int32Array, base: number): number {
  let count = 0;
  let previous = -1;
  const stop = end(words, base);
  for (let at = base + FIRST_SLOT; at < stop; at += 2) {
    if (words[at + 1] === NONE) continue;
    const hash = words[at]! >>> 0;
    const first = homeWord(words, base, hash);
    if (hash < previous) throw new Error('hashes out of order');
    if (first > at) throw new Error('an element stands before its home');
    for (let i = first; i < at; i += 2) {
      if (words[i + 1] === NONE) throw new Error('a gap between an element and its home');
    }
    previous = hash;
    count++;
  }
  if (count !== words[base + COUNT]) throw new Error('a segment miscounts');
  return count;
}
