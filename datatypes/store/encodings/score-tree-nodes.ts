/**
 * The nodes of a `ScoreTree`: reading and writing their slots, moving slots between them, and the size of the root.
 *
 * All of a tree is in the arena. This object only has the place of the tree's state, and can turn to another tree:
 *
 *   word 0   the root, or NONE     word 1   levels above the leaves     word 2   number of elements
 *
 * A node is an arena block of 768 bytes; only the root may be smaller. A leaf has up to 63 slots, each with a score and
 * its element. An inner node has up to 38. Each of these also has a child, of which it has the first score and element,
 * and the number of elements below that child. Levels are counted from the leaves, which are level 0.
 *
 *   word 0   reference count (the arena's)
 *   word 1   slots in use
 *   byte 8   the slots, each with a score (8 bytes) and an element (4); in inner nodes also a child and a count (4 each)
 */

import { isShared } from '../../../protocol/bytes/native-copy.js';
import { type Arena, NONE, type Ref } from '../arena.js';
import { OutOfMemoryError } from '../page-reserve.js';

/** The number of words that a tree's state takes. All 0 is an empty tree. */
export const SCORE_TREE_STATE_WORDS = 3;
const ROOT = 0;
const HEIGHT = 1;
const SIZE = 2;

/** The size of a root with two or three slots. Doubled four times, it is that of all other nodes. */
const MIN_NODE_BYTES = 48;
const NODE_BYTES = 768;
const COUNT_BYTE = 4;
const FIRST_SLOT_BYTE = 8;
const LEAF_SLOT_BYTES = 12;
const INNER_SLOT_BYTES = 20;
const LEAF_SLOT_WORDS = LEAF_SLOT_BYTES >> 2;
const INNER_SLOT_WORDS = INNER_SLOT_BYTES >> 2;

// The parts of a slot.
const ELEMENT_BYTE = 8;
const CHILD_BYTE = 12;
const BELOW_BYTE = 16;

/** From this many words on, a native copy is faster than a loop. */
const LONG_MOVE_WORDS = 40;

const slotBytes = (level: number) => (level === 0 ? LEAF_SLOT_BYTES : INNER_SLOT_BYTES);

/** The number of slots for which a node of `bytes` bytes has room. */
const slotsIn = (bytes: number, level: number) =>
  Math.floor((bytes - FIRST_SLOT_BYTE) / slotBytes(level));

const LEAF_SLOTS = slotsIn(NODE_BYTES, 0);
const INNER_SLOTS = slotsIn(NODE_BYTES, 1);

/** The number of slots of a node that is not a small root. */
export const slotsAt = (level: number) => (level === 0 ? LEAF_SLOTS : INNER_SLOTS);

const byteOf = (node: Ref) => (node & 0xffff) << 4;

const slotByte = (node: Ref, slot: number, level: number) =>
  byteOf(node) + FIRST_SLOT_BYTE + slot * slotBytes(level);

const innerSlotByte = (node: Ref, slot: number) =>
  byteOf(node) + FIRST_SLOT_BYTE + slot * INNER_SLOT_BYTES;

/** The word with the number of elements below a slot of an inner node. */
const belowWord = (node: Ref, slot: number) => (innerSlotByte(node, slot) + BELOW_BYTE) >>> 2;

export abstract class ScoreTreeNodes {
  protected readonly arena: Arena;
  /** The array with the tree's state. */
  private state: Int32Array = new Int32Array(SCORE_TREE_STATE_WORDS);
  /** The index of the state's first word. */
  private stateAt = 0;
  /** Nodes that were allocated for the current insertion. */
  private readonly reserved: Ref[] = [];
  /** A result of `slotOfRank`: the element's rank among those of the slot's child. */
  protected rankInChild = 0;

  constructor(arena: Arena) {
    this.arena = arena;
  }

  /** Turns to the tree whose state begins at `state[at]`. */
  open(state: Int32Array, at: number): this {
    this.state = state;
    this.stateAt = at;
    return this;
  }

  /** Elements. */
  get size(): number {
    return this.state[this.stateAt + SIZE]!;
  }

  protected set size(size: number) {
    this.state[this.stateAt + SIZE] = size;
  }

  protected get root(): Ref {
    return this.state[this.stateAt + ROOT]! >>> 0;
  }

  protected set root(root: Ref) {
    this.state[this.stateAt + ROOT] = root;
  }

  /** Levels above the leaves. */
  protected get height(): number {
    return this.state[this.stateAt + HEIGHT]!;
  }

  protected set height(height: number) {
    this.state[this.stateAt + HEIGHT] = height;
  }

  /** The size of all nodes in bytes. */
  get bytes(): number {
    const { root } = this;
    if (root === NONE) return 0;
    return this.arena.capacity(root) + this.nodesBelow(root, this.height) * NODE_BYTES;
  }

  private nodesBelow(node: Ref, level: number): number {
    if (level === 0) return 0;
    const slots = this.slotCount(node);
    let nodes = slots;
    if (level === 1) return nodes;
    for (let i = 0; i < slots; i++) nodes += this.nodesBelow(this.childAt(node, i), level - 1);
    return nodes;
  }

  /** Moves the root to a larger block if its own has no room for another slot. Returns the root. */
  protected widenRoot(): Ref {
    const { root } = this;
    const bytes = this.arena.capacity(root);
    if (this.slotCount(root) === slotsIn(bytes, this.height)) this.resizeRoot(bytes * 2);
    return this.root;
  }

  private resizeRoot(bytes: number): void {
    const { height, root } = this;
    const next = this.newRoot(bytes);
    const slots = this.slotCount(root);
    this.moveSlots(height, root, 0, next, 0, slots);
    this.setSlotCount(next, slots);
    this.root = next;
    this.arena.release(root);
  }

  protected newRoot(bytes = MIN_NODE_BYTES): Ref {
    const root = this.arena.allocate(bytes);
    this.setSlotCount(root, 0);
    return root;
  }

  /** Gives back the root, or a part of it, after elements were removed. */
  protected shrinkRoot(): void {
    const { arena } = this;
    let { height, root } = this;
    while (height > 0 && this.slotCount(root) === 1) {
      const child = this.childAt(root, 0);
      arena.release(root);
      root = child;
      height--;
    }
    const slots = this.slotCount(root);
    if (slots === 0) {
      arena.release(root);
      root = NONE;
      height = 0;
    }
    this.root = root;
    this.height = height;
    if (slots > 0) this.narrowRoot(slots);
  }

  /** Moves the root to a smaller block if most of its own is unused. Without memory for that, it is put off. */
  private narrowRoot(slots: number): void {
    const own = this.arena.capacity(this.root);
    let bytes = own;
    while (bytes > MIN_NODE_BYTES && slots * 4 <= slotsIn(bytes, this.height)) bytes /= 2;
    if (bytes === own) return;
    try {
      this.resizeRoot(bytes);
    } catch (error) {
      if (!(error instanceof OutOfMemoryError)) throw error;
    }
  }

  protected removeSlots(level: number, node: Ref, slot: number, count: number): void {
    const slots = this.slotCount(node) - count;
    this.moveSlots(level, node, slot + count, node, slot, slots - slot);
    this.setSlotCount(node, slots);
  }

  /** Copies slots within a node, or to another one of the same level. */
  protected moveSlots(
    level: number,
    from: Ref,
    fromSlot: number,
    to: Ref,
    toSlot: number,
    count: number,
  ): void {
    const source = slotByte(from, fromSlot, level) >>> 2;
    const target = slotByte(to, toSlot, level) >>> 2;
    const own = this.arena.words[from >>> 16]!;
    const other = this.arena.words[to >>> 16]!;
    const words = (count * slotBytes(level)) >> 2;
    if (own === other && words >= LONG_MOVE_WORDS && !isShared(this.arena.bytes[from >>> 16]!)) {
      own.copyWithin(target, source, source + words);
    } else if (from === to && target > source) {
      for (let i = words - 1; i >= 0; i--) own[target + i] = own[source + i]!;
    } else for (let i = 0; i < words; i++) other[target + i] = own[source + i]!;
  }

  /** Writes all values of a slot for its child. */
  protected summarize(level: number, node: Ref, slot: number, child: Ref): void {
    const slots = this.slotCount(child);
    const count = level > 1 ? this.countBefore(child, slots) : slots;
    this.summarizeFirst(level, node, slot, child);
    this.setChild(node, slot, child);
    this.arena.words[node >>> 16]![belowWord(node, slot)] = count;
  }

  /** Writes the first score and element of a child to its slot. */
  protected summarizeFirst(level: number, node: Ref, slot: number, child: Ref): void {
    const below = level - 1;
    this.write(level, node, slot, this.scoreAt(child, 0, below), this.elementAt(child, 0, below));
  }

  protected addToCount(node: Ref, slot: number, change: number): void {
    this.arena.words[node >>> 16]![belowWord(node, slot)]! += change;
  }

  protected write(level: number, node: Ref, slot: number, score: number, element: Ref): void {
    const view = this.arena.views[node >>> 16]!;
    const at = slotByte(node, slot, level);
    view.setFloat64(at, score, true);
    view.setUint32(at + ELEMENT_BYTE, element, true);
  }

  /** Allocates `count` nodes for `newNode`, or none of them. */
  protected reserve(count: number): void {
    const { reserved } = this;
    try {
      while (reserved.length < count) reserved.push(this.arena.allocate(NODE_BYTES));
    } catch (error) {
      for (const node of reserved.splice(0)) this.arena.release(node);
      throw error;
    }
  }

  /** Returns an empty node, for which `reserve` must have been called. */
  protected newNode(): Ref {
    const node = this.reserved.pop()!;
    this.setSlotCount(node, 0);
    return node;
  }

  protected slotCount(node: Ref): number {
    return this.arena.views[node >>> 16]!.getInt32(byteOf(node) + COUNT_BYTE, true);
  }

  protected setSlotCount(node: Ref, count: number): void {
    this.arena.views[node >>> 16]!.setInt32(byteOf(node) + COUNT_BYTE, count, true);
  }

  protected scoreAt(node: Ref, slot: number, level: number): number {
    return this.arena.views[node >>> 16]!.getFloat64(slotByte(node, slot, level), true);
  }

  protected elementAt(node: Ref, slot: number, level: number): Ref {
    const at = slotByte(node, slot, level) + ELEMENT_BYTE;
    return this.arena.views[node >>> 16]!.getUint32(at, true);
  }

  protected childAt(node: Ref, slot: number): Ref {
    return this.arena.views[node >>> 16]!.getUint32(innerSlotByte(node, slot) + CHILD_BYTE, true);
  }

  protected setChild(node: Ref, slot: number, child: Ref): void {
    const at = innerSlotByte(node, slot) + CHILD_BYTE;
    this.arena.views[node >>> 16]!.setUint32(at, child, true);
  }

  /** The number of slots of a node with a score below `score`, or up to it if `inclusive`. */
  protected slotsBelow(node: Ref, level: number, score: number, inclusive: boolean): number {
    const view = this.arena.views[node >>> 16]!;
    const first = slotByte(node, 0, level);
    const step = slotBytes(level);
    let low = 0;
    let high = view.getInt32(byteOf(node) + COUNT_BYTE, true);
    while (low < high) {
      const middle = (low + high) >> 1;
      const own = view.getFloat64(first + middle * step, true);
      if (own < score || (inclusive && own === score)) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  /** The slot of a leaf that has an element; -1 if none has. */
  protected slotOfElement(leaf: Ref, element: Ref): number {
    const words = this.arena.words[leaf >>> 16]!;
    const first = (slotByte(leaf, 0, 0) + ELEMENT_BYTE) >> 2;
    const slots = this.slotCount(leaf);
    const wanted = element | 0;
    for (let slot = 0; slot < slots; slot++) {
      if (words[first + slot * LEAF_SLOT_WORDS] === wanted) return slot;
    }
    return -1;
  }

  /** The number of elements below the slots of an inner node that come before `slot`. */
  protected countBefore(node: Ref, slot: number): number {
    const words = this.arena.words[node >>> 16]!;
    const stop = belowWord(node, slot);
    let count = 0;
    for (let at = belowWord(node, 0); at < stop; at += INNER_SLOT_WORDS) count += words[at]! >>> 0;
    return count;
  }

  /** The slot of an inner node below which its element of `rank` is. Also sets `rankInChild`. */
  protected slotOfRank(node: Ref, rank: number): number {
    const words = this.arena.words[node >>> 16]!;
    let left = rank;
    let slot = 0;
    for (let at = belowWord(node, 0); left >= words[at]! >>> 0; at += INNER_SLOT_WORDS) {
      left -= words[at]! >>> 0;
      slot++;
    }
    this.rankInChild = left;
    return slot;
  }

  /** The number of elements below a slot of an inner node. */
  protected countAt(node: Ref, slot: number): number {
    return this.arena.words[node >>> 16]![belowWord(node, slot)]! >>> 0;
  }
}
