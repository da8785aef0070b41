/**
 * Dict: a hash table of arena blocks, called elements, which are found by their keys.
 *
 * Elements are kept in segments of up to a thousand slots, in the order of their hashes. So
 * - a lookup reads a few neighbouring slots, and stops at the first larger hash;
 * - growth is local: no operation ever works on the whole table;
 * - a SCAN cursor is a hash, whatever size the table has: an element that is there throughout a SCAN is returned exactly
 *   once, however the table changes meanwhile.
 *
 * `dict-segment.ts` has the layout of a segment, `dict-directory.ts` how segments are found, split and merged, and
 * `crowds.ts` what happens when too many elements have nearly the same hash.
 *
 * A change that needs memory and gets none throws, and leaves the table as it was.
 *
 * The table is in the arena, and its state in three words that the owner of the table keeps. So one Dict object serves
 * any number of tables, one after the other: see `open`.
 *
 * The Dict does not know what its elements are, only where each has its key. It neither retains nor releases them, but
 * for those in segments that a `FrozenDict` shares: see there.
 */
import { ByteViews } from '../../protocol/bytes/byte-views.js';
import { equalBytes, equalWords, NATIVE_COMPARE_BYTES } from '../../protocol/bytes/compare.js';
import type { Random } from '../../runtime/random.js';
import { type Arena, NONE, type Ref } from './arena.js';
import {
  CROWD_CURSOR_SHIFT,
  cursorInCrowd,
  hashOfCursor,
  MIN_CROWD,
  positionInCrowd,
} from './crowds.js';
import { DICT_STATE_WORDS, DictDirectory, depthOfEntry, slotsAtDepth } from './dict-directory.js';
import { firstFrom, type PrefetchBatch } from './dict-prefetch.js';
import {
  append,
  bytesFor,
  checkSegment,
  crowdWord,
  depthOf,
  ElementBatch,
  eachBatch,
  eachElement,
  endOf,
  findSlot,
  homeIn,
  homeOf,
  isTooFull,
  LONG_RUN_WORDS,
  lastBelow,
  place,
  readElements,
  removeAll,
  removeAt,
  shouldShrink,
  slotAt,
  slotsOf,
} from './dict-segment.js';
import { FrozenDict } from './frozen-dict.js';
import type { HashFunction } from './hash-function.js';
import { OutOfMemoryError } from './page-reserve.js';

/** Where an element has its key. */
export interface KeyLayout {
  /** Offset of the key in bytes from the start of the block. */
  readonly keyOffset: number;
  /** Which 32-bit word of the block is the key's length in bytes. */
  readonly lengthWord: number;
}

/** The size of the block with the state of a crowd's table. */
const CROWD_BYTES = 16;
/** The slots of a table up to this size are probably in the processor's cache. */
const CACHED_ELEMENTS = 20_000;

export class Dict extends DictDirectory {
  /** How many elements were removed so far: a reference found earlier may be to a block of another use. */
  removals = 0;
  /** The last batch of keys that `prefetch` was called for. */
  private batch: PrefetchBatch | null = null;
  /** The element to which `find` compares first, for this hash. */
  private hintHash = NaN;
  private hintRef: Ref = NONE;

  private scanned: ElementBatch | null = null;

  private readonly layout: KeyLayout;
  private readonly hash: HashFunction;
  protected readonly keyOffset: number;
  protected readonly lengthWord: number;
  private readonly views = new ByteViews();

  /**
   * @param hash - The function that the callers' hashes come from.
   * @param state - The array with the table's state, from word `at` on. By default the Dict keeps it itself.
   */
  constructor(
    arena: Arena,
    layout: KeyLayout,
    hash: HashFunction,
    state: Int32Array = new Int32Array(DICT_STATE_WORDS),
    at = 0,
  ) {
    super(arena, state, at);
    this.layout = layout;
    this.hash = hash;
    this.keyOffset = layout.keyOffset;
    this.lengthWord = layout.lengthWord;
  }

  override open(state: Int32Array, at: number): this {
    this.hintRef = NONE;
    return super.open(state, at);
  }

  override get overheadBytes(): number {
    let bytes = super.overheadBytes;
    this.eachCrowd((crowd) => {
      bytes += crowd.overheadBytes + CROWD_BYTES;
    });
    return bytes;
  }

  override get slotCount(): number {
    let slots = super.slotCount;
    this.eachCrowd((crowd) => {
      slots += crowd.slotCount;
    });
    return slots;
  }

  /** Returns the element with the key `bytes[start, end)`, whose hash is `hash`, or NONE. */
  find(hash: number, bytes: Uint8Array, start: number, end: number): Ref {
    const { hintRef } = this;
    if (hintRef !== NONE && hash === this.hintHash) {
      if (this.hasKey(hintRef, bytes, start, end)) return hintRef;
    }
    const { entries } = this;
    const entry = this.entryFor(hash);
    const segment = entries[entry]!;
    if (segment === NONE) return NONE;
    const words = this.arena.words[segment >>> 16]!;
    const base = (segment & 0xffff) << 2;
    const depth = depthOfEntry(entries, entry);
    const slots = slotsAtDepth(depth, words, base);
    const stop = slotAt(base, slots);
    // `>>> 0` tells the compiler that these are 32-bit integers: else it compares them as doubles.
    const wanted = hash >>> 0;
    const home = slotAt(base, homeOf(hash, depth, slots));
    for (let at = home; at < stop; at += 2) {
      const ref = words[at + 1]!;
      if (ref === NONE) break;
      const slotHash = words[at]! >>> 0;
      if (slotHash > wanted) break;
      if (slotHash < wanted) {
        if (at - home === LONG_RUN_WORDS) at = lastBelow(words, at, stop, wanted);
      } else if (this.hasKey(ref >>> 0, bytes, start, end)) return ref >>> 0;
    }
    return this.crowds === 0 ? NONE : (this.crowdOf(hash)?.findKey(bytes, start, end) ?? NONE);
  }

  /** False if no element has this hash. Unlike `find`, it needs no key. */
  mayHaveHash(hash: number): boolean {
    return this.crowds !== 0 || this.firstWith(hash) !== NONE;
  }

  /** Ignores crowds. */
  private firstWith(hash: number): Ref {
    const { entries } = this;
    const entry = this.entryFor(hash);
    const segment = entries[entry]!;
    if (segment === NONE) return NONE;
    const words = this.arena.words[segment >>> 16]!;
    const base = (segment & 0xffff) << 2;
    const depth = depthOfEntry(entries, entry);
    const slots = slotsAtDepth(depth, words, base);
    return firstFrom(hash, words, slotAt(base, homeOf(hash, depth, slots)), slotAt(base, slots));
  }

  /** Reads the slot at which a search begins. The table must not be empty. */
  private homeWord(hash: number): number {
    const { entries } = this;
    const entry = this.entryFor(hash);
    const segment = entries[entry]!;
    const words = this.arena.words[segment >>> 16]!;
    const base = (segment & 0xffff) << 2;
    const depth = depthOfEntry(entries, entry);
    return words[slotAt(base, homeOf(hash, depth, slotsAtDepth(depth, words, base)))]!;
  }

  /** As `find`, but works out the hash itself. */
  findKey(bytes: Uint8Array, start: number, end: number): Ref {
    return this.find(this.hash.hash(bytes, start, end), bytes, start, end);
  }

  private hasKey(ref: Ref, bytes: Uint8Array, start: number, end: number): boolean {
    const page = ref >>> 16;
    const granule = ref & 0xffff;
    const length = end - start;
    if (this.arena.words[page]![(granule << 2) + this.lengthWord] !== length) return false;
    const from = (granule << 4) + this.keyOffset;
    if (length >= NATIVE_COMPARE_BYTES)
      return equalBytes(this.arena.bytes[page]!, from, from + length, bytes, start, end);
    return equalWords(this.arena.views[page]!, from, this.views.of(bytes), start, length);
  }

  /** The hash of an element's key. */
  hashOf(ref: Ref): number {
    const page = ref >>> 16;
    const granule = ref & 0xffff;
    const start = (granule << 4) + this.keyOffset;
    const length = this.arena.words[page]![(granule << 2) + this.lengthWord]!;
    return this.hash.hash(this.arena.bytes[page]!, start, start + length);
  }

  /**
   * The crowd in which elements of `hash` are, if there is one. Callers first check that the table has crowds: so V8
   * leaves this function, which hardly any table needs, out of their code.
   */
  private crowdOf(hash: number): Dict | null {
    const segment = this.segmentAt(this.indexOf(hash));
    return this.crowdIn(this.arena.words[segment >>> 16]!, (segment & 0xffff) << 2);
  }

  /** The crowd that has left a segment, or null. */
  private crowdIn(words: Int32Array, base: number): Dict | null {
    const block = words[crowdWord(base)]! >>> 0;
    if (block === NONE) return null;
    const { arena, hash, layout } = this;
    return new Dict(
      arena,
      layout,
      hash.another,
      arena.words[block >>> 16]!,
      ((block & 0xffff) << 2) + 1,
    );
  }

  private eachCrowd(visit: (crowd: Dict, words: Int32Array, base: number) => void): void {
    if (this.crowds === 0) return;
    this.eachSegment((_segment, words, base) => {
      const crowd = this.crowdIn(words, base);
      if (crowd !== null) visit(crowd, words, base);
    });
  }

  /** Makes `find` try an element of this table first for a hash. Nothing may have been removed since it was found. */
  setFindHint(hash: number, ref: Ref): void {
    this.hintHash = hash;
    this.hintRef = ref;
  }

  private noteRemoval(): void {
    this.removals++;
    this.hintRef = NONE;
  }

  private noteReplacement(previous: Ref, next: Ref): void {
    this.hintRef = NONE;
    this.batch?.replace(previous, next);
  }

  /** Reads the memory that `find` will need for the first `count` hashes of a batch: see `dict-prefetch.ts`. */
  prefetch(batch: PrefetchBatch, count: number): void {
    this.join(batch);
    for (let i = 0; i < count; i++) this.addHome(batch, i);
    batch.read(this.arena, count);
  }

  /** Begins to tell a batch of replaced elements. Only one is told at a time. */
  protected join(batch: PrefetchBatch): void {
    if (batch !== this.batch) this.removals++;
    this.batch = batch;
    batch.removals = this.removals;
  }

  /** Whether the element `ref` is in the table under `hash`. The block may have been released, and used anew. */
  has(hash: number, ref: Ref): boolean {
    const segment = this.segmentAt(this.indexOf(hash));
    if (segment === NONE) return false;
    const words = this.arena.words[segment >>> 16]!;
    const at = findSlot(words, (segment & 0xffff) << 2, hash, ref);
    if (at >= 0) return words[at]! >>> 0 === hash;
    const crowd = this.crowds === 0 ? null : this.crowdOf(hash);
    if (crowd === null || !this.mayHaveKey(ref)) return false;
    return this.hashOf(ref) === hash && crowd.has(crowd.hashOf(ref), ref);
  }

  /** Whether a block that may have any contents could be an element: its key must end within the block and the page. */
  protected mayHaveKey(ref: Ref): boolean {
    const { arena, keyOffset, lengthWord } = this;
    const page = ref >>> 16;
    const granule = ref & 0xffff;
    const length = arena.words[page]![(granule << 2) + lengthWord] ?? -1;
    const room = Math.min(arena.capacity(ref), arena.bytes[page]!.length - (granule << 4));
    return length >= 0 && keyOffset + length <= room;
  }

  /** Adds an element whose key is not in the table. */
  insert(hash: number, ref: Ref): void {
    if (this.arena.frozenDicts !== 0) this.unshareSegment(this.indexOf(hash));
    for (;;) {
      const index = this.indexOf(hash);
      let segment = this.segmentAt(index);
      if (segment === NONE) segment = this.addFirstSegment();
      const words = this.arena.words[segment >>> 16]!;
      const base = (segment & 0xffff) << 2;
      const crowd = this.crowds === 0 ? null : this.crowdIn(words, base);
      if (crowd !== null) {
        crowd.insert(crowd.hashOf(ref), ref);
        this.addToSize(1);
        return;
      }
      if (!isTooFull(words, base) && place(words, base, hash, ref)) {
        this.addToSize(1);
        return;
      }
      if (!this.growSegment(index, segment)) this.makeCrowd(segment);
    }
  }

  /** Moves the elements of a segment to a table of their own. */
  private makeCrowd(segment: Ref): void {
    const { arena } = this;
    const words = arena.words[segment >>> 16]!;
    const base = (segment & 0xffff) << 2;
    const block = arena.allocate(CROWD_BYTES);
    const state = (block & 0xffff) << 2;
    arena.words[block >>> 16]!.fill(0, state + 1, state + 1 + DICT_STATE_WORDS);
    words[crowdWord(base)] = block;
    const crowd = this.crowdIn(words, base)!;
    try {
      eachElement(arena, segment, (ref) => crowd.insert(crowd.hashOf(ref), ref));
    } catch (error) {
      crowd.clear();
      words[crowdWord(base)] = NONE;
      arena.release(block);
      throw error;
    }
    removeAll(words, base);
    this.addCrowd();
  }

  /** Forgets the crowd of a segment, which must be empty. */
  private dropCrowd(words: Int32Array, base: number): void {
    this.arena.release(words[crowdWord(base)]! >>> 0);
    words[crowdWord(base)] = NONE;
    this.removeCrowd();
  }

  /** Replaces the element `previous` by `next`, which has the same key. */
  replace(hash: number, previous: Ref, next: Ref): void {
    if (this.arena.frozenDicts !== 0) this.unshareSegment(this.indexOf(hash));
    const crowd = this.crowds === 0 ? null : this.crowdOf(hash);
    if (crowd !== null) {
      crowd.replace(crowd.hashOf(previous), previous, next);
      this.noteReplacement(previous, next);
      return;
    }
    const segment = this.segmentAt(this.indexOf(hash));
    const words = this.arena.words[segment >>> 16]!;
    const at = findSlot(words, (segment & 0xffff) << 2, hash, previous);
    if (at < 0) throw new Error('Cannot replace an element: it is not in the table');
    this.noteReplacement(previous, next);
    words[at + 1] = next;
  }

  /** Removes an element. False when it was not in the table. */
  remove(hash: number, ref: Ref): boolean {
    const index = this.indexOf(hash);
    if (this.arena.frozenDicts !== 0) this.unshareSegment(index);
    const segment = this.segmentAt(index);
    if (segment === NONE) return false;
    const crowd = this.crowds === 0 ? null : this.crowdOf(hash);
    if (crowd !== null) return this.removeFromCrowd(hash, ref, crowd);
    const words = this.arena.words[segment >>> 16]!;
    const base = (segment & 0xffff) << 2;
    const at = findSlot(words, base, hash, ref);
    if (at < 0) return false;
    this.noteRemoval();
    removeAt(words, base, at);
    this.addToSize(-1);
    if (shouldShrink(words, base)) this.shrink(hash);
    return true;
  }

  private removeFromCrowd(hash: number, ref: Ref, crowd: Dict): boolean {
    if (!crowd.remove(crowd.hashOf(ref), ref)) return false;
    this.noteRemoval();
    this.addToSize(-1);
    if (crowd.size <= MIN_CROWD) this.dissolveCrowd(hash, crowd);
    return true;
  }

  /** Moves the last elements of a crowd back to their segment, which has room for so few wherever their homes are. */
  private dissolveCrowd(hash: number, crowd: Dict): void {
    const index = this.indexOf(hash);
    const segment = this.segmentAt(index);
    const giveBack = (ref: Ref) => append(this.arena, segment, this.hashOf(ref), ref);
    while (!crowd.takeSegment(giveBack));
    this.dropCrowd(this.arena.words[segment >>> 16]!, (segment & 0xffff) << 2);
    this.shrink(hash);
  }

  /** Gives back memory that the remaining elements do not need. That itself needs some: without any, it is put off. */
  private shrink(hash: number): void {
    if (this.size === 0) {
      this.clear();
      return;
    }
    try {
      this.shrinkAround(hash);
    } catch (error) {
      if (!(error instanceof OutOfMemoryError)) throw error;
    }
  }

  /**
   * Visits elements in the order of their hashes, from `cursor` on, until `count` were visited; then further ones that
   * have the same hash as the last. The visitor must not change the table.
   *
   * @param ignoredBits - How many low bits of a hash the caller cannot keep: the scan only stops where the others change.
   * @returns The cursor to go on from, below 2^53, or 0 after the last element.
   */
  scan(
    cursor: number,
    count: number,
    visit: (ref: Ref, hash: number) => void,
    ignoredBits = 0,
  ): number {
    let seen = 0;
    let last = -1;
    for (let from = hashOfCursor(cursor); from <= 0xffff_ffff;) {
      const index = this.indexOf(from);
      const segment = this.segmentAt(index);
      if (segment === NONE) return 0;
      const words = this.arena.words[segment >>> 16]!;
      const base = (segment & 0xffff) << 2;
      const depth = depthOf(words, base);
      const range = this.rangeAt(index);
      // The first hash of the next segment; 2^32 after the last one.
      const next = range + 2 ** (32 - depth);
      const crowd = this.crowds === 0 ? null : this.crowdIn(words, base);
      if (crowd !== null) {
        if (seen >= count && range >>> ignoredBits !== last >>> ignoredBits) return range;
        const visitInCrowd = (ref: Ref) => {
          visit(ref, this.hashOf(ref));
          seen++;
        };
        const inside = crowd.scan(
          positionInCrowd(cursor, range, depth),
          ignoredBits === 0 ? count - seen : crowd.size,
          visitInCrowd,
          CROWD_CURSOR_SHIFT,
        );
        if (inside !== 0) return cursorInCrowd(range, depth, inside);
        last = next - 1;
      }
      const stop = endOf(words, base);
      const isWhole = from === range && count - seen > slotsOf(words, base);
      // `last` matters only once the count is reached.
      if (isWhole) seen += this.visitSegment(words, base, visit);
      const start = isWhole ? stop : homeIn(words, base, from);
      for (let at = start, read = start; at < stop; at += 2) {
        // About two of three slots are in use.
        if (at === read)
          read = readElements(this.arena, words, at, stop, Math.ceil((count - seen) * 1.5));
        const ref = words[at + 1]! >>> 0;
        const hash = words[at]! >>> 0;
        if (ref === NONE || hash < from) continue;
        if (seen >= count && hash >>> ignoredBits !== last >>> ignoredBits) return hash;
        visit(ref, hash);
        seen++;
        last = hash;
      }
      from = next;
    }
    return 0;
  }

  /** Faster than a loop over the slots, which cannot predict the empty ones. Returns the number of elements. */
  private visitSegment(
    words: Int32Array,
    base: number,
    visit: (ref: Ref, hash: number) => void,
  ): number {
    const { arena } = this;
    this.scanned ??= new ElementBatch();
    const batch = this.scanned;
    const { hashes, refs } = batch;
    let visited = 0;
    eachBatch(words, base, batch, () => {
      const { count } = batch;
      for (let i = 0; i < count; i++) arena.readAhead(refs[i]!);
      for (let i = 0; i < count; i++) visit(refs[i]!, hashes[i]!);
      visited += count;
    });
    return visited;
  }

  /** Visits all elements, in the order of their hashes but for crowds. The visitor must not change the table. */
  forEach(visit: (ref: Ref, hash: number) => void): void {
    this.eachSegment((segment) => eachElement(this.arena, segment, visit));
    this.eachCrowd((crowd) => {
      crowd.forEach((ref) => {
        visit(ref, this.hashOf(ref));
      });
    });
  }

  /** As `forEach`, but puts the elements in `batch`, some for each call of `visit`. */
  forEachBatch(batch: ElementBatch, visit: () => void, wanted = Number.POSITIVE_INFINITY): void {
    batch.wanted = wanted;
    this.eachSegment(
      (_segment, words, base) => eachBatch(words, base, batch, visit),
      () => batch.wanted <= 0,
    );
    this.eachCrowd((crowd) =>
      crowd.forEachBatch(
        batch,
        () => {
          for (let i = 0; i < batch.count; i++) batch.hashes[i] = this.hashOf(batch.refs[i]!);
          visit();
        },
        batch.wanted,
      ),
    );
  }

  /**
   * Sets the `matches` of a batch to the first elements with its hashes, and reads them.
   *
   * @param isCold - Whether the slots are probably not in the processor's cache.
   */
  readMatches({ count, hashes, matches }: ElementBatch, isCold: boolean): void {
    const { arena } = this;
    if (isCold && this.size > 0)
      for (let i = 0; i < count; i++) matches[i] = this.homeWord(hashes[i]!);
    const { entries } = this;
    // The hashes of a table's batch are in order, so most are in the same segment as the one before.
    for (let i = 0; i < count;) {
      const entry = this.entryFor(hashes[i]!);
      const segment = entries[entry]!;
      if (segment === NONE) {
        matches[i++] = NONE;
        continue;
      }
      const words = arena.words[segment >>> 16]!;
      const base = (segment & 0xffff) << 2;
      const depth = depthOfEntry(entries, entry);
      const slots = slotsAtDepth(depth, words, base);
      const [first, mask] = [hashes[i]!, ~(-1 >>> depth)];
      for (; i < count && ((hashes[i]! ^ first) & mask) === 0; i++) {
        const hash = hashes[i]!;
        const home = slotAt(base, homeOf(hash, depth, slots));
        matches[i] = firstFrom(hash, words, home, slotAt(base, slots));
      }
    }
    for (let i = 0; i < count; i++) arena.readAhead(matches[i]!);
  }

  /**
   * Keeps those elements of a batch from `source` whose keys this table has or, unless `isShared`, does not have. Each
   * step is done for the whole batch, so that its cache misses overlap. An element whose hash decides is not read.
   */
  filter(batch: ElementBatch, source: Dict, isShared: boolean): void {
    const { arena } = this;
    const { count, hashes, matches, refs } = batch;
    this.readMatches(batch, this.size > CACHED_ELEMENTS);
    for (let i = 0; i < count; i++) arena.readAhead(matches[i] === NONE ? NONE : refs[i]!);
    let kept = 0;
    for (let i = 0; i < count; i++) {
      const [ref, hash] = [refs[i]!, hashes[i]!];
      let match = matches[i]!;
      if (match !== NONE || this.crowds !== 0) {
        const bytes = arena.bytes[ref >>> 16]!;
        const start = ((ref & 0xffff) << 4) + source.keyOffset;
        const end = start + arena.words[ref >>> 16]![((ref & 0xffff) << 2) + source.lengthWord]!;
        if (match === NONE || !this.hasKey(match, bytes, start, end))
          match = this.find(hash, bytes, start, end);
      }
      if ((match !== NONE) !== isShared) continue;
      refs[kept] = ref;
      hashes[kept] = hash;
      matches[kept++] = match;
    }
    batch.count = kept;
  }

  /** The number of keys that all of these tables have too, up to `limit`. */
  countShared(others: readonly Dict[], batch: ElementBatch, limit: number): number {
    if (others.length === 0) return Math.min(this.size, limit);
    let count = 0;
    const visit = () => {
      for (const other of others) other.filter(batch, this, true);
      count += batch.count;
      // While little is found, the batches grow.
      batch.wanted = count >= limit ? 0 : limit - count + (batch.count === 0 ? batch.wanted : 0);
    };
    this.forEachBatch(batch, visit, limit);
    return Math.min(count, limit);
  }

  /** Returns a random element, each with the same probability, or NONE if the table is empty. */
  random(random: Random): Ref {
    if (this.size === 0) return NONE;
    const crowded = this.crowds === 0 ? NONE : this.randomInCrowds(random);
    if (crowded !== NONE) return crowded;
    for (;;) {
      const segment = this.segmentAt(this.indexOf(random.uint32()));
      const words = this.arena.words[segment >>> 16]!;
      const base = (segment & 0xffff) << 2;
      // A segment with 2^excess entries is drawn that many times too often, so most draws of it are rejected.
      const excess = this.depth - depthOf(words, base);
      if (excess > 0 && random.uint32() >>> (32 - excess) !== 0) continue;
      const ref = words[slotAt(base, random.int(slotsOf(words, base))) + 1]!;
      if (ref !== NONE) return ref >>> 0;
    }
  }

  /** Draws from all elements. Returns NONE if the one drawn is in no crowd. */
  private randomInCrowds(random: Random): Ref {
    let left = random.int(this.size);
    let found: Ref = NONE;
    this.eachCrowd((crowd) => {
      if (left >= 0 && left < crowd.size) found = crowd.random(random);
      left -= crowd.size;
    });
    return found;
  }

  /** Empties the table. The caller must have released the elements. */
  clear(): void {
    this.noteRemoval();
    this.eachCrowd((crowd, words, base) => {
      crowd.clear();
      this.dropCrowd(words, base);
    });
    this.releaseSegments();
  }

  /**
   * Removes one segment, about a thousand elements, and shows them: so a large table is freed in small steps. Once
   * begun, only this and `size` may be used until the table is empty.
   *
   * @returns Whether the table is empty. It can then be used again.
   */
  takeSegment(visit: (ref: Ref, hash: number) => void): boolean {
    this.noteRemoval();
    if (this.crowds === 0) return this.drainSegment(visit);
    let isTaken = false;
    this.eachCrowd((crowd, words, base) => {
      if (isTaken) return;
      isTaken = true;
      const before = crowd.size;
      const isEmpty = crowd.takeSegment((ref) => visit(ref, this.hashOf(ref)));
      this.addToSize(crowd.size - before);
      if (isEmpty) this.dropCrowd(words, base);
    });
    return false;
  }

  /**
   * Returns a view of the elements as they are now, whatever changes later.
   *
   * @param releaseElement - Releases one owner of an element.
   */
  freeze(releaseElement: (ref: Ref) => void): FrozenDict {
    const segments: Ref[] = [];
    this.eachSegmentOfAll((segment) => segments.push(segment));
    return new FrozenDict(this.arena, segments, this.size, releaseElement);
  }

  /** Visits the segments of this table, and those of its crowds. */
  private eachSegmentOfAll(visit: (segment: Ref) => void): void {
    this.eachSegment(visit);
    this.eachCrowd((crowd) => crowd.eachSegmentOfAll(visit));
  }

  /**
   * Must be called before the element `ref` is changed in place. If a `FrozenDict` shares it, it has several owners
   * afterwards, and must be replaced instead.
   */
  unshare(hash: number, ref: Ref): void {
    if (this.arena.frozenDicts !== 0) this.unshareSegment(this.indexOf(hash));
    const crowd = this.crowds === 0 ? null : this.crowdOf(hash);
    if (crowd !== null) crowd.unshare(crowd.hashOf(ref), ref);
  }

  /**
   * Visits about `count` elements, from `cursor` on, and moves their segments off pages that are being emptied. Does
   * nothing while a `FrozenDict` exists.
   *
   * @param relocate - Moves an element, and calls `replace` if it did.
   * @returns The cursor to go on from, as `scan`.
   */
  relocateSome(cursor: number, count: number, relocate: (ref: Ref, hash: number) => void): number {
    if (this.arena.frozenDicts !== 0) return 0;
    if (cursor === 0) this.relocateDirectory();
    const found: number[] = [];
    const next = this.scan(cursor, count, (ref, hash) => found.push(ref, hash));
    for (let i = 0; i < found.length; i += 2) {
      this.relocateSegment(found[i + 1]!, found[i]!);
      relocate(found[i]!, found[i + 1]!);
    }
    return next;
  }

  /** Moves the segment that has the element `ref` if its page is being emptied. */
  relocateSegment(hash: number, ref: Ref): void {
    this.relocateSegmentAt(this.indexOf(hash));
    const crowd = this.crowds === 0 ? null : this.crowdOf(hash);
    crowd?.relocateSegment(crowd.hashOf(ref), ref);
  }

  /** Throws when the table is not consistent. For tests. */
  check(): void {
    let total = 0;
    this.eachSegment((segment, words, base) => {
      total += checkSegment(words, base);
      if (bytesFor(slotsOf(words, base)) !== this.arena.capacity(segment)) {
        throw new Error('a segment does not fill its block');
      }
    });
    this.eachCrowd((crowd, words) => {
      crowd.check();
      crowd.forEach((ref) => {
        const segment = this.segmentAt(this.indexOf(this.hashOf(ref)));
        if (this.arena.words[segment >>> 16] !== words)
          throw new Error('an element is in another crowd');
      });
      total += crowd.size;
    });
    if (total !== this.size)
      throw new Error(`size is ${this.size}, but ${total} elements are there`);
  }
}
