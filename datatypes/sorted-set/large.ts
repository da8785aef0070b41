/**
 * Large sorted sets: a Dict from member to score, and a tree ordered by score, then member.
 *
 * The Dict answers ZSCORE in O(1), the tree finds ranges and ranks in O(log n). Both have the same elements, except
 * while the result of ZUNION and the like is built: the methods with `Dict` in their names change only the Dict, and
 * `buildTree` then sorts its members.
 *
 * Snapshots and unsent replies may share an element, so `rescore` replaces one that has several owners.
 *
 * The state is that of the Dict, a word with the memory of the elements in units of 16 bytes, and that of the tree.
 */

import { fewNumbers } from '../../protocol/bytes/byte-views.js';
import { NONE, type Ref } from '../store/arena.js';
import { Collection, type CollectionMemory, filled } from '../store/collection.js';
import { Dict } from '../store/dict.js';
import { DICT_STATE_WORDS } from '../store/dict-directory.js';
import type { ElementBatch } from '../store/dict-segment.js';
import { UNKNOWN_HASH } from '../store/encodings/member-table.js';
import { orderByScore } from '../store/encodings/score-order.js';
import { ScoreTree } from '../store/encodings/score-tree.js';
import { SCORE_TREE_STATE_WORDS } from '../store/encodings/score-tree-nodes.js';
import { SCORED_ELEMENT_LAYOUT, ScoredElements } from '../store/encodings/scored-elements.js';
import type { FrozenDict } from '../store/frozen-dict.js';
import type { HashFunction } from '../store/hash-function.js';
import type { MemberTest, ScoredMemberVisitor, ScoreTest, SortedSet } from './sorted-set.js';

/** Words of the state. */
const ELEMENT_MEMORY = DICT_STATE_WORDS;
const TREE_STATE = ELEMENT_MEMORY + 1;

/** Leaves of the tree freed in one slice: about a thousand elements. */
const LEAVES_PER_SLICE = 20;
const SAMPLED_MEMBERS = 32;

/** Returns a member's score in a result, given its own; NaN to leave it out. */
export type MemberSelector = (
  bytes: Uint8Array,
  start: number,
  end: number,
  own: number,
  hash: number,
) => number;

export class LargeSortedSet extends Collection implements SortedSet {
  private readonly hash: HashFunction;
  private readonly elements: ScoredElements;
  private readonly dict: Dict;
  /** The array with the state, and the index of its first word. */
  private state: Int32Array = new Int32Array(TREE_STATE);
  private at = 0;
  /** The hash that `find` looked up, and the element it found. */
  private foundHash = NaN;
  private found: Ref = NONE;
  private readonly tree: ScoreTree;
  private readonly memory: CollectionMemory;

  constructor(memory: CollectionMemory) {
    const { arena, hash } = memory;
    super(arena, TREE_STATE + SCORE_TREE_STATE_WORDS);
    this.hash = hash;
    this.elements = new ScoredElements(arena);
    this.dict = new Dict(arena, SCORED_ELEMENT_LAYOUT, hash);
    this.memory = memory;
    this.tree = new ScoreTree(arena);
  }

  protected openState(words: Int32Array, at: number): void {
    this.state = words;
    this.at = at;
    this.dict.open(words, at);
    this.tree.open(words, at + TREE_STATE);
  }

  override get table(): Dict {
    return this.dict;
  }

  get size(): number {
    return this.dict.size;
  }

  /** Memory of the elements in the arena, in bytes. */
  get elementBytes(): number {
    return ((this.state[this.at + ELEMENT_MEMORY] as number) >>> 0) * 16;
  }

  private addElementBytes(change: number): void {
    this.state[this.at + ELEMENT_MEMORY] = (this.elementBytes + change) / 16;
  }

  /** Creates an element of this set. */
  private createElement(bytes: Uint8Array, start: number, end: number, score: number): Ref {
    const element = this.elements.create(bytes, start, end, score);
    this.addElementBytes(this.elements.capacity(element));
    return element;
  }

  /** The score of member `bytes[start, end)`; NaN when it does not exist. */
  find(bytes: Uint8Array, start: number, end: number, hash = UNKNOWN_HASH): number {
    return this.findHashed(
      hash === UNKNOWN_HASH ? this.hash.hash(bytes, start, end) : hash,
      bytes,
      start,
      end,
    );
  }

  private findHashed(hash: number, bytes: Uint8Array, start: number, end: number): number {
    this.foundHash = hash;
    this.found = this.dict.find(hash, bytes, start, end);
    return this.found === NONE ? NaN : this.elements.score(this.found);
  }

  /**
   * Adds the members of `other` to the Dict. It reads them from that set's Dict, which has their hashes.
   *
   * @param scoreOf - Returns a member's new score from its score in `other` and its current one, which is NaN at first.
   */
  uniteInDict(
    other: LargeSortedSet,
    batch: ElementBatch,
    scoreOf: (own: number, current: number) => number,
  ): void {
    const { arena, elements } = this;
    const { refs, hashes } = batch;
    other.dict.forEachBatch(batch, () => {
      for (let i = 0; i < batch.count; i++) arena.readAhead(refs[i] as Ref);
      for (let i = 0; i < batch.count; i++) {
        const element = refs[i] as Ref;
        const page = elements.page(element);
        const start = elements.start(element);
        const end = elements.end(element);
        const current = this.findHashed(hashes[i] as number, page, start, end);
        const score = scoreOf(elements.score(element), current);
        if (this.found === NONE) this.addToDict(page, start, end, score);
        else this.rescoreInDict(score);
      }
    });
  }

  /**
   * Fills the empty Dict with some members of `other`. They are selected first, so that its size can be reserved.
   *
   * @param narrow - May remove members from the batch before `scoreOf` sees them.
   */
  selectInDict(
    other: LargeSortedSet,
    batch: ElementBatch,
    scoreOf: MemberSelector,
    narrow: (source: Dict) => void,
  ): void {
    const { arena, elements } = this;
    const refs = fewNumbers(Uint32Array, other.size);
    const hashes = fewNumbers(Uint32Array, other.size);
    const scores = fewNumbers(Float64Array, other.size);
    let count = 0;
    other.dict.forEachBatch(batch, () => {
      narrow(other.dict);
      for (let i = 0; i < batch.count; i++) arena.readAhead(batch.refs[i] as Ref);
      for (let i = 0; i < batch.count; i++) {
        const ref = batch.refs[i] as Ref;
        const hash = batch.hashes[i] as number;
        const own = elements.score(ref);
        const score = scoreOf(
          elements.page(ref),
          elements.start(ref),
          elements.end(ref),
          own,
          hash,
        );
        if (Number.isNaN(score)) continue;
        refs[count] = ref;
        hashes[count] = hash;
        scores[count++] = score;
      }
    });
    this.reserve(count);
    for (let i = 0; i < count; i++) {
      const ref = refs[i] as Ref;
      this.foundHash = hashes[i] as number;
      this.addToDict(
        elements.page(ref),
        elements.start(ref),
        elements.end(ref),
        scores[i] as number,
      );
    }
  }

  /** Fills an empty set with `count` members of `other` from `rank` on. */
  copyRange(other: LargeSortedSet, rank: number, count: number): void {
    const { dict, elements } = this;
    this.reserve(count);
    const refs = fewNumbers(Uint32Array, count);
    let i = 0;
    other.tree.walk(rank, count, false, (element, score) => {
      const start = elements.start(element);
      this.foundHash = dict.hashOf(element);
      refs[i++] = this.addToDict(elements.page(element), start, elements.end(element), score);
    });
    this.tree.appendAll(refs);
  }

  /** Adds a member that `find` has just not found. Returns its element. */
  addToDict(bytes: Uint8Array, start: number, end: number, score: number): Ref {
    this.found = this.createElement(bytes, start, end, score);
    try {
      this.dict.insert(this.foundHash, this.found);
      return this.found;
    } catch (error) {
      this.release(this.found);
      throw error;
    }
  }

  /** Changes the score of the member that `find` has just found. */
  rescoreInDict(score: number): void {
    this.elements.setScore(this.found, score);
  }

  /** Removes the member that `find` has just found. */
  removeFromDict(): void {
    this.dict.remove(this.foundHash, this.found);
    this.release(this.found);
  }

  /** Estimates from a sample how many members none of the other sets has. */
  estimateDistinct(others: readonly LargeSortedSet[]): number {
    let sampled = 0;
    let distinct = 0;
    this.dict.scan(0, SAMPLED_MEMBERS, (_element, hash) => {
      sampled++;
      if (!others.some(({ dict }) => dict.mayHaveHash(hash))) distinct++;
    });
    return distinct === 0 ? 0 : Math.floor((this.size * distinct) / sampled);
  }

  /** Reserves room for `count` members in an empty set. */
  reserve(count: number): this {
    this.dict.reserve(count);
    return this;
  }

  /** As `Dict.scan`, with members. */
  scan(cursor: number, count: number, visit: ScoredMemberVisitor): number {
    const { elements } = this;
    return this.dict.scan(cursor, count, (element) => {
      const page = elements.page(element);
      const start = elements.start(element);
      visit(page, start, elements.end(element), elements.score(element), element);
    });
  }

  /** The length of the longest member, in bytes. */
  longest(): number {
    let longest = 0;
    this.dict.forEach((element) => {
      longest = Math.max(longest, this.elements.length(element));
    });
    return longest;
  }

  /** A snapshot of the elements, as blocks for `show`. */
  freeze(): FrozenDict {
    return this.dict.freeze((element) => this.arena.release(element));
  }

  /** Visits the member in a block. */
  show(element: Ref, visit: ScoredMemberVisitor): void {
    const { elements } = this;
    const page = elements.page(element);
    const score = elements.score(element);
    visit(page, elements.start(element), elements.end(element), score, element);
  }

  private release(element: Ref): void {
    this.addElementBytes(-this.elements.capacity(element));
    this.arena.release(element);
  }

  insert(bytes: Uint8Array, start: number, end: number, score: number): void {
    this.addToDict(bytes, start, end, score);
    try {
      this.tree.insert(score, this.found);
    } catch (error) {
      this.removeFromDict();
      throw error;
    }
  }

  rescore(bytes: Uint8Array, start: number, end: number, score: number): void {
    this.dict.unshare(this.foundHash, this.found);
    if (this.arena.references(this.found) === 1) {
      this.tree.rescore(this.elements.score(this.found), this.found, score);
      return;
    }
    // A snapshot or a reply shares the element, so a new one replaces it.
    const { found, foundHash } = this;
    this.found = this.createElement(bytes, start, end, score);
    this.tree.remove(this.elements.score(found), found);
    this.dict.replace(foundHash, found, this.found);
    this.release(found);
    this.tree.insert(score, this.found);
  }

  /** Adds elements from `addToDict` to the tree. */
  addToTree(elements: readonly Ref[]): void {
    this.tree.insertAll(elements);
  }

  /** Builds the tree from the elements of the Dict. */
  buildTree(): this {
    const { elements, tree } = this;
    const refs = fewNumbers(Uint32Array, this.size);
    let i = 0;
    this.dict.forEach((element) => {
      refs[i++] = element;
    });
    tree.appendAll(orderByScore(elements, refs));
    return this;
  }

  removeFound(): void {
    this.tree.remove(this.elements.score(this.found), this.found);
    this.removeFromDict();
  }

  rankOfFound(): number {
    return this.tree.rankOf(this.elements.score(this.found), this.found);
  }

  walk(rank: number, count: number, backwards: boolean, visit: ScoredMemberVisitor): void {
    const { elements } = this;
    this.tree.walk(rank, count, backwards, (element, score) => {
      const start = elements.start(element);
      visit(elements.page(element), start, elements.end(element), score, element);
    });
  }

  walkWanted(rank: number, count: number, wants: ScoreTest, visit: ScoredMemberVisitor): void {
    this.tree.walk(rank, count, false, (element, score) => {
      if (wants(score)) this.show(element, visit);
    });
  }

  countBelow(score: number, inclusive: boolean): number {
    return this.tree.countBelow(score, inclusive);
  }

  countWhile(test: MemberTest): number {
    const { elements } = this;
    return this.tree.countWhile((element) =>
      test(elements.page(element), elements.start(element), elements.end(element)),
    );
  }

  removeRange(rank: number, count: number): void {
    const { elements } = this;
    const removeElement = (element: Ref): void => {
      const page = elements.page(element);
      this.found = element;
      this.foundHash = this.hash.hash(page, elements.start(element), elements.end(element));
      this.removeFromDict();
    };
    for (let left = count; left > 0;) left -= this.tree.removeSome(rank, left, removeElement);
  }

  protected freeElements(): boolean {
    if (!this.dict.takeSegment((element) => this.release(element))) return false;
    return this.tree.freeSome(LEAVES_PER_SLICE);
  }

  *relocate(): Generator<void> {
    const { arena, dict, tree } = this;
    const relocateElement = (element: Ref): Ref => {
      const hash = dict.hashOf(element);
      dict.relocateSegment(hash, element);
      const next = arena.relocate(element);
      if (next === element) return element;
      dict.replace(hash, element, next);
      arena.release(element);
      return next;
    };
    for (let rank = 0; rank < tree.size && arena.frozenDicts === 0;) {
      rank = tree.relocateLeaf(rank, relocateElement);
      yield;
    }
  }

  duplicate(): LargeSortedSet {
    return filled(new LargeSortedSet(this.memory).create(), (copy) =>
      copy.copyRange(this, 0, this.size),
    );
  }

  /** Exact, so the number of samples does not matter. */
  bytes(): number {
    return this.dict.overheadBytes + this.tree.bytes + this.elementBytes;
  }

  /** Throws when an invariant does not hold. For tests. */
  check(): void {
    this.dict.check();
    this.tree.check();
    if (this.dict.size !== this.tree.size) throw new Error('the Dict and the tree differ in size');
    this.dict.forEach((element, hash) => {
      const { elements } = this;
      const page = elements.page(element);
      if (this.hash.hash(page, elements.start(element), elements.end(element)) !== hash) {
        throw new Error('an element stands under another hash than its own');
      }
    });
  }
}
