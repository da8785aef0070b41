/**
 * The nodes of a quicklist, in order: a B-tree in which the position of a node is its key.
 *
 * Each block of the tree has up to 63 entries. Those of a leaf are nodes, those of other blocks are children with their
 * sums, by which a node is found from its place, or from the index of one of its elements. A small list has a single
 * leaf. Blocks double as they fill up, from one entry in 32 bytes; the last or first block that is full is not halved,
 * so a list that grows at its ends has full blocks. Blocks are removed when they are empty, and never merged.
 *
 * A duplicate shares all blocks with its original. `own` copies those on the way to a node that is about to change: each has
 * more than one owner, or is below a block that has.
 *
 * Cost: O(log n) for each operation, with 63 as the base; copying is O(1). At the end, and near the node that was used
 * last, no search is needed.
 *
 *   state     word 0   block of the root, or NONE
 *             word 1   bits 0-7 levels above the leaves; 8 is set when the sequence was ever copied, or is a copy
 *             word 2   number of nodes
 *             word 3   number of elements, in two words
 *
 *   block     word 0   reference count (the arena's)
 *             word 1   number of entries
 *             word 2   the entries, of 4 words each
 *
 *   node      word 0   block of the elements
 *             word 1   bytes without compression
 *             word 2   bytes after compression, or 0
 *             word 3   twice the number of elements, plus 1 if the node is plain
 *
 *   child     word 0   block
 *             word 1   number of nodes
 *             word 2   number of elements, in two words
 *
 * Source: Bayer and McCreight's B-tree, with the number of entries below each child.
 */
import type { Arena, Ref } from '../arena.js';
import { OutOfMemoryError } from '../page-reserve.js';
import type { ListNode } from './list-node.js';

/** The number of words that the state takes. All 0 is an empty sequence. */
export const SEQUENCE_STATE_WORDS = 5;
const ROOT = 0;
const SHAPE = 1;
const HEIGHT_BITS = 0xff;
const WAS_COPIED = 0x100;
const SIZE = 2;
const LENGTH = 3;

const COUNT = 1;
const FIRST_ENTRY = 2;
const ENTRY_WORDS = 4;
// The offsets of a child's counts within its entry.
const NODES = 1;
const ELEMENTS = 2;

const MIN_BLOCK_BYTES = 32;
const MAX_BLOCK_BYTES = 1024;
/** The number of entries for which a block of this size has room. */
const roomIn = (bytes: number) => (bytes - FIRST_ENTRY * 4) >> 4;
const MAX_ENTRIES = roomIn(MAX_BLOCK_BYTES);
/** Enough for 2^32 nodes, though each split may leave a block with a single entry. */
const MAX_LEVELS = 32;

const TWO_32 = 2 ** 32;
// The usual case, an upper word of 0, needs no floating-point numbers.
const elementsAt = (words: Int32Array, at: number) =>
  words[at + 1] === 0 ? words[at]! >>> 0 : (words[at]! >>> 0) + words[at + 1]! * TWO_32;

function setElements(words: Int32Array, at: number, elements: number): void {
  words[at] = elements;
  words[at + 1] = elements < TWO_32 ? 0 : Math.floor(elements / TWO_32);
}

function addElements(words: Int32Array, at: number, change: number): void {
  const before = words[at]!;
  const after = (before + change) | 0;
  // Below 2^31 the upper word stays as it is.
  if (before >= 0 && after >= 0) {
    words[at] = after;
    return;
  }
  const low = (words[at]! >>> 0) + change;
  words[at] = low;
  if (low < 0 || low >= TWO_32) words[at + 1]! += Math.floor(low / TWO_32);
}

/** The index in the words of its page of a block's entry. */
const entryIn = (block: Ref, entry: number) =>
  ((block & 0xffff) << 2) + FIRST_ENTRY + entry * ENTRY_WORDS;

export class NodeSequence {
  private readonly arena: Arena;
  private state: Int32Array = new Int32Array(SEQUENCE_STATE_WORDS);
  private at = 0;

  /** The way from the root to the leaf that was used last: by level, the leaf's being 0, the block and the entry. */
  private readonly path = new Int32Array(MAX_LEVELS);
  private readonly taken = new Int32Array(MAX_LEVELS);
  /** The places [first, end) are those of that leaf. */
  private first = 0;
  private end = 0;

  constructor(arena: Arena) {
    this.arena = arena;
  }

  /** Turns to the sequence with this state. To be called again when another object may have changed the sequence. */
  open(state: Int32Array, at: number): void {
    this.state = state;
    this.at = at;
    this.forgetPath();
  }

  /** Nodes. */
  get size(): number {
    return this.state[this.at + SIZE]!;
  }

  /** Elements of all nodes. */
  get length(): number {
    return elementsAt(this.state, this.at + LENGTH);
  }

  private get height(): number {
    return this.state[this.at + SHAPE]! & HEIGHT_BITS;
  }

  private forgetPath(): void {
    this.first = 0;
    this.end = 0;
  }

  private wordsOf(block: Ref): Int32Array {
    return this.arena.words[block >>> 16]!;
  }

  private countOf(block: Ref): number {
    return this.arena.words[block >>> 16]![((block & 0xffff) << 2) + COUNT]!;
  }

  private setCount(block: Ref, count: number): void {
    this.wordsOf(block)[((block & 0xffff) << 2) + COUNT] = count;
  }

  /** Copies the properties of node `place`, which must exist, to `node`. Returns `node`. */
  read(place: number, node: ListNode): ListNode {
    this.seek(place);
    return this.readEntry(node);
  }

  private readEntry(node: ListNode): ListNode {
    const leaf = this.path[0]!;
    const words = this.wordsOf(leaf);
    const at = entryIn(leaf, this.taken[0]!);
    node.block = words[at]! >>> 0;
    node.bytes = words[at + 1]! >>> 0;
    node.compressedBytes = words[at + 2]! >>> 0;
    node.count = words[at + 3]! >>> 1;
    node.isPlain = (words[at + 3]! & 1) === 1;
    return node;
  }

  /**
   * As `read`, for a node that is about to change: from now on neither it nor its block is shared by way of the tree.
   */
  own(place: number, node: ListNode): ListNode {
    this.seek(place);
    this.ownPath();
    return this.readEntry(node);
  }

  /** Changes the properties of node `place`, which `own` returned, to those of `node`. */
  write(place: number, node: ListNode): void {
    this.seek(place);
    const leaf = this.path[0]!;
    const count = this.wordsOf(leaf)[entryIn(leaf, this.taken[0]!) + 3]! >>> 1;
    this.writeEntry(node);
    if (node.count !== count) this.addToSums(0, node.count - count);
  }

  private writeEntry(node: ListNode): void {
    const leaf = this.path[0]!;
    const words = this.wordsOf(leaf);
    const at = entryIn(leaf, this.taken[0]!);
    words[at] = node.block;
    words[at + 1] = node.bytes;
    words[at + 2] = node.compressedBytes;
    words[at + 3] = node.count * 2 + (node.isPlain ? 1 : 0);
  }

  /** Adds to the sums of the path's blocks, and of the sequence. */
  private addToSums(nodes: number, elements: number): void {
    const { at, path, state, taken } = this;
    const height = state[at + SHAPE]! & HEIGHT_BITS;
    if (nodes !== 0) state[at + SIZE]! += nodes;
    addElements(state, at + LENGTH, elements);
    for (let level = 1; level <= height; level++) {
      const block = path[level]!;
      const words = this.wordsOf(block);
      const entry = entryIn(block, taken[level]!);
      if (nodes !== 0) words[entry + NODES]! += nodes;
      addElements(words, entry + ELEMENTS, elements);
    }
  }

  /** Moves the path to node `place`, which must exist. */
  private seek(place: number): void {
    if (place < this.first || place >= this.end) this.descend(place);
    this.taken[0] = place - this.first;
  }

  private descend(place: number): void {
    const isLast = place === this.size - 1;
    let block = this.state[this.at + ROOT]! >>> 0;
    let before = 0;
    for (let level = this.height; level > 0; level--) {
      const words = this.wordsOf(block);
      let entry = 0;
      let at = entryIn(block, 0);
      if (isLast) {
        entry = this.countOf(block) - 1;
        at = entryIn(block, entry);
      } else {
        for (; place - before >= words[at + NODES]!; at += ENTRY_WORDS) {
          before += words[at + NODES]!;
          entry++;
        }
      }
      this.path[level] = block;
      this.taken[level] = entry;
      block = words[at]! >>> 0;
    }
    const count = this.countOf(block);
    this.path[0] = block;
    this.first = isLast ? place + 1 - count : before;
    this.end = this.first + count;
  }

  /** Finds the node of element `index`, which must exist, and its offset there. */
  locate(index: number): { place: number; offset: number } {
    let place = 0;
    let offset = index;
    let block = this.state[this.at + ROOT]! >>> 0;
    for (let level = this.height; level > 0; level--) {
      const words = this.wordsOf(block);
      let at = entryIn(block, 0);
      for (;;) {
        const elements = elementsAt(words, at + ELEMENTS);
        if (offset < elements) break;
        offset -= elements;
        place += words[at + NODES]!;
        at += ENTRY_WORDS;
      }
      block = words[at]! >>> 0;
    }
    const words = this.wordsOf(block);
    for (let at = entryIn(block, 0) + 3; ; at += ENTRY_WORDS) {
      const count = words[at]! >>> 1;
      if (offset < count) return { place, offset };
      offset -= count;
      place++;
    }
  }

  /** Inserts a node before node `place`, or at the end. */
  insert(place: number, node: ListNode): void {
    if (this.size === 0) {
      const leaf = this.arena.allocate(MIN_BLOCK_BYTES);
      this.setCount(leaf, 0);
      this.state[this.at + ROOT] = leaf;
      this.path[0] = leaf;
      this.taken[0] = 0;
    } else if (place < this.size) this.seek(place);
    else {
      this.seek(place - 1);
      this.taken[0]!++;
    }
    this.forgetPath();
    this.ownPath();
    this.makeRoom(0);
    this.openEntry(0, this.taken[0]!);
    this.writeEntry(node);
    this.addToSums(1, node.count);
    this.first = place - this.taken[0]!;
    this.end = this.first + this.countOf(this.path[0]!);
  }

  /** Copies the blocks of the path that other sequences share. */
  private ownPath(): void {
    if ((this.state[this.at + SHAPE]! & WAS_COPIED) === 0) return;
    for (let level = this.height; level >= 0; level--) {
      const block = this.path[level]!;
      if (this.arena.references(block) > 1) this.resize(level, this.arena.capacity(block));
    }
  }

  /** Makes room for one more entry in the path's block of this level. The path then leads to the same entries. */
  private makeRoom(level: number): void {
    const block = this.path[level]!;
    const count = this.countOf(block);
    const bytes = this.arena.capacity(block);
    if (count < roomIn(bytes)) return;
    if (count < MAX_ENTRIES) {
      this.resize(level, bytes * 2);
      return;
    }
    if (level === this.height) this.addLevel();
    else this.makeRoom(level + 1);
    this.split(level);
  }

  /** Adds an empty entry before entry `entry` of the path's block of this level, which has room. */
  private openEntry(level: number, entry: number): void {
    const block = this.path[level]!;
    const at = entryIn(block, entry);
    const count = this.countOf(block);
    this.wordsOf(block).copyWithin(at + ENTRY_WORDS, at, entryIn(block, count));
    this.setCount(block, count + 1);
  }

  /** Moves the path's block of this level to one of `bytes` bytes. */
  private resize(level: number, bytes: number): void {
    const block = this.path[level]!;
    const next = this.arena.allocate(bytes);
    this.copyEntries(block, 0, next);
    if (this.arena.references(block) > 1) this.retainEntries(next);
    this.replaceBlock(level, next);
    this.arena.release(block);
  }

  /** Copies the entries from `entry` on to the new block `to`. */
  private copyEntries(from: Ref, entry: number, to: Ref): void {
    const source = this.wordsOf(from);
    const target = this.wordsOf(to);
    const count = this.countOf(from) - entry;
    const start = entryIn(from, entry);
    const into = entryIn(to, 0);
    for (let i = 0; i < count * ENTRY_WORDS; i++) target[into + i] = source[start + i]!;
    this.setCount(to, count);
  }

  private retainEntries(block: Ref): void {
    const words = this.wordsOf(block);
    for (let i = 0; i < this.countOf(block); i++) {
      this.arena.retain(words[entryIn(block, i)]! >>> 0);
    }
  }

  private replaceBlock(level: number, block: Ref): void {
    this.path[level] = block;
    if (level === this.height) this.state[this.at + ROOT] = block;
    else {
      const parent = this.path[level + 1]!;
      this.wordsOf(parent)[entryIn(parent, this.taken[level + 1]!)] = block;
    }
  }

  /** Adds a root above the present one. */
  private addLevel(): void {
    const level = this.height + 1;
    const root = this.arena.allocate(MIN_BLOCK_BYTES * 2);
    this.setCount(root, 1);
    this.path[level] = root;
    this.taken[level] = 0;
    this.summarize(level - 1, this.path[level - 1]!, 0);
    this.state[this.at + ROOT] = root;
    this.state[this.at + SHAPE]!++;
  }

  /** Moves entries of the path's full block of this level to a new one behind it. The parent has room for that. */
  private split(level: number): void {
    const block = this.path[level]!;
    const entry = this.taken[level]!;
    const kept = keptBySplit(entry);
    let bytes = MIN_BLOCK_BYTES;
    while (roomIn(bytes) <= MAX_ENTRIES - kept && bytes < MAX_BLOCK_BYTES) bytes *= 2;
    const next = this.arena.allocate(bytes);
    this.copyEntries(block, kept, next);
    this.setCount(block, kept);
    const parentEntry = this.taken[level + 1]!;
    this.openEntry(level + 1, parentEntry + 1);
    this.summarize(level, block, parentEntry);
    this.summarize(level, next, parentEntry + 1);
    if (entry < kept) return;
    this.path[level] = next;
    this.taken[level] = entry - kept;
    this.taken[level + 1] = parentEntry + 1;
  }

  /** Writes entry `entry` of the block above: `block`, which has this level, and its sums. */
  private summarize(level: number, block: Ref, entry: number): void {
    const words = this.wordsOf(block);
    let [nodes, elements] = [0, 0];
    for (let i = 0; i < this.countOf(block); i++) {
      const at = entryIn(block, i);
      nodes += level === 0 ? 1 : words[at + NODES]!;
      elements += level === 0 ? words[at + 3]! >>> 1 : elementsAt(words, at + ELEMENTS);
    }
    const parent = this.path[level + 1]!;
    const at = entryIn(parent, entry);
    const above = this.wordsOf(parent);
    above[at] = block;
    above[at + NODES] = nodes;
    setElements(above, at + ELEMENTS, elements);
  }

  /** Removes node `place`. The caller then owns its block. */
  remove(place: number): void {
    this.seek(place);
    this.ownPath();
    const leaf = this.path[0]!;
    const count = this.wordsOf(leaf)[entryIn(leaf, this.taken[0]!) + 3]! >>> 1;
    this.addToSums(-1, -count);
    this.closeEntry(0);
    this.forgetPath();
  }

  /** Removes the path's entry of this level, and the block if it was the only one. */
  private closeEntry(level: number): void {
    const block = this.path[level]!;
    const count = this.countOf(block) - 1;
    const isRoot = level === this.height;
    if (count === 0) {
      if (isRoot) this.state.fill(0, this.at, this.at + SEQUENCE_STATE_WORDS);
      else this.closeEntry(level + 1);
      this.arena.release(block);
      return;
    }
    const at = entryIn(block, this.taken[level]!);
    this.wordsOf(block).copyWithin(at, at + ENTRY_WORDS, entryIn(block, count + 1));
    this.setCount(block, count);
    if (isRoot && level > 0 && count === 1) this.removeLevels();
    else this.shrink(level);
  }

  /** Removes roots that have a single child. */
  private removeLevels(): void {
    while (this.height > 0) {
      const root = this.state[this.at + ROOT]! >>> 0;
      if (this.countOf(root) > 1 || this.arena.references(root) > 1) return;
      this.state[this.at + ROOT] = this.wordsOf(root)[entryIn(root, 0)]!;
      this.state[this.at + SHAPE]!--;
      this.arena.release(root);
    }
  }

  /** Moves the path's block of this level to a smaller one if it is mostly empty, and if there is memory for that. */
  private shrink(level: number): void {
    const block = this.path[level]!;
    const bytes = this.arena.capacity(block);
    if (this.countOf(block) * 4 > roomIn(bytes)) return;
    try {
      this.resize(level, bytes / 2);
    } catch (error) {
      if (!(error instanceof OutOfMemoryError)) throw error;
    }
  }

  /** Makes the sequence, which must be empty, a copy of another. */
  copyFrom(other: NodeSequence): void {
    const { at, state } = other;
    if (other.size > 0) this.arena.retain(state[at + ROOT]! >>> 0);
    state[at + SHAPE]! |= WAS_COPIED;
    for (let i = 0; i < SEQUENCE_STATE_WORDS; i++) this.state[this.at + i] = state[at + i]!;
    this.forgetPath();
  }

  /** Replaces every block that another sequence shares, those of the nodes included. */
  copySharedBlocks(): void {
    for (let place = 0; place < this.size; place++) {
      this.seek(place);
      this.ownPath();
      const leaf = this.path[0]!;
      const [words, at] = [this.wordsOf(leaf), entryIn(leaf, this.taken[0]!)];
      words[at] = this.arena.unshare(words[at]! >>> 0);
    }
  }

  /**
   * Frees the last leaf with the blocks of its nodes, or the last blocks that are shared. True when nothing is left.
   * Once begun, no other method may be called.
   */
  freeSome(): boolean {
    const { arena, height } = this;
    if (this.size === 0) return true;
    let block = this.state[this.at + ROOT]! >>> 0;
    let level = height;
    for (; level > 0 && arena.references(block) === 1; level--) {
      this.path[level] = block;
      block = this.wordsOf(block)[entryIn(block, this.countOf(block) - 1)]! >>> 0;
    }
    if (arena.references(block) === 1) {
      const words = this.wordsOf(block);
      for (let i = 0; i < this.countOf(block); i++) arena.release(words[entryIn(block, i)]! >>> 0);
    }
    arena.release(block);
    for (level++; level <= height; level++) {
      const parent = this.path[level]!;
      const count = this.countOf(parent) - 1;
      this.setCount(parent, count);
      if (count > 0) return false;
      arena.release(parent);
    }
    this.state.fill(0, this.at, this.at + SEQUENCE_STATE_WORDS);
    return true;
  }

  /** Moves the block of node `place`, and those that lead to it, if their pages are being emptied. */
  relocate(place: number): void {
    const { arena, at, state } = this;
    this.seek(place);
    arena.relocateRefAt(state, at + ROOT);
    let block = state[at + ROOT]! >>> 0;
    for (let level = this.height; level >= 0; level--) {
      const words = this.wordsOf(block);
      const entry = entryIn(block, this.taken[level]!);
      arena.relocateRefAt(words, entry);
      block = words[entry]! >>> 0;
    }
    this.forgetPath();
  }

  /** Bytes of the tree, without the blocks of the nodes. */
  get overheadBytes(): number {
    return this.size === 0 ? 0 : this.bytesBelow(this.state[this.at + ROOT]! >>> 0, this.height);
  }

  private bytesBelow(block: Ref, level: number): number {
    let bytes = this.arena.capacity(block);
    if (level === 0) return bytes;
    const words = this.wordsOf(block);
    for (let i = 0; i < this.countOf(block); i++) {
      bytes += this.bytesBelow(words[entryIn(block, i)]! >>> 0, level - 1);
    }
    return bytes;
  }
}

/**
 * How many entries a full block keeps when it is split: half of them, but almost all, or one, if it grows at an end.
 *
 * @param entry - Where it grows.
 */
function keptBySplit(entry: number): number {
  if (entry >= MAX_ENTRIES - 1) return MAX_ENTRIES - 1;
  return entry === 0 ? 1 : MAX_ENTRIES >> 1;
}
