/**
 * The links of an HNSW graph: an arena block for each node, with its level and a list for each of its layers.
 *
 * Nobody knows which nodes link to one, so some links to a removed node remain. `read` leaves them out. Once its number is
 * used again they lead to a stranger, which costs a search one distance, until the list is pruned.
 */
import type { Arena, Ref } from '../../../datatypes/store/arena.js';
import type { Nodes } from './nodes.js';

/**
 * Words of a block: the reference count, the level, the next and the previous node with the same vector, the stamp, then
 * the lists from layer 0 up, each with its length first.
 */
const LEVEL = 1;
const NEXT_COPY = 2;
const PREVIOUS_COPY = 3;
const STAMP = 4;
const LISTS = 5;

/** A greater M has this effect: each node reserves room for all its links, and more of them find nothing more. */
const MAX_M = 256;

/** The blocks themselves, which need not belong to nodes yet. */
export class LinkBlocks {
  bytes = 0;
  /** The effective M. */
  readonly m: number;

  protected readonly arena: Arena;

  constructor(arena: Arena, m: number) {
    this.arena = arena;
    this.m = Math.max(2, Math.min(m, MAX_M));
  }

  /** The most links that a node has on a layer. */
  limit(layer: number): number {
    return layer === 0 ? 2 * this.m : this.m;
  }

  /** Returns a block without links, for `attach`. @throws {OutOfMemoryError} */
  allocate(level: number): Ref {
    const ref = this.arena.allocate(4 * this.listAt(level + 1));
    const [words, at] = [this.arena.words[ref >>> 16] as Int32Array, (ref & 0xffff) << 2];
    words[at + LEVEL] = level;
    words[at + STAMP] = 0;
    for (let layer = 0; layer <= level; layer++) words[at + this.listAt(layer)] = 0;
    this.bytes += this.arena.capacity(ref);
    return ref;
  }

  release(ref: Ref): void {
    this.bytes -= this.arena.capacity(ref);
    this.arena.release(ref);
  }

  /** Takes over a block that `owner` has allocated. */
  takeOver(ref: Ref, owner: LinkBlocks): void {
    owner.bytes -= this.arena.capacity(ref);
    this.bytes += this.arena.capacity(ref);
  }

  /** Sets a list of a block. */
  fill(ref: Ref, layer: number, neighbors: Int32Array, count: number): void {
    const words = this.arena.words[ref >>> 16] as Int32Array;
    const at = ((ref & 0xffff) << 2) + this.listAt(layer);
    words[at] = count;
    for (let i = 0; i < count; i++) words[at + 1 + i] = neighbors[i] as number;
  }

  protected listAt(layer: number): number {
    return layer === 0 ? LISTS : LISTS + this.m + layer * (this.m + 1);
  }
}

export class GraphLinks extends LinkBlocks {
  private readonly nodes: Nodes;

  constructor(arena: Arena, nodes: Nodes, m: number) {
    super(arena, m);
    this.nodes = nodes;
  }

  /** Gives a node its block. */
  attach(node: number, block: Ref): void {
    this.nodes.links[node] = block;
    this.setWord(node, NEXT_COPY, node);
    this.setWord(node, PREVIOUS_COPY, node);
  }

  detach(node: number): void {
    const [next, previous] = [this.nextCopy(node), this.word(node, PREVIOUS_COPY)];
    this.setWord(previous, NEXT_COPY, next);
    this.setWord(next, PREVIOUS_COPY, previous);
    this.release((this.nodes.links[node] as number) >>> 0);
  }

  /** The top layer of a node; -1 if it is removed, not linked yet, or a copy. */
  levelOf(node: number): number {
    return this.nodes.isLinked(node) ? this.word(node, LEVEL) : -1;
  }

  /** The top layer that the block of an unlinked node has room for. */
  plannedLevelOf(node: number): number {
    return this.word(node, LEVEL);
  }

  /** Where a node is from: `Graph.insertions` when it was inserted, or the complement of its number in a saved graph. */
  stampOf(node: number): number {
    return this.word(node, STAMP);
  }

  setStamp(node: number, stamp: number): void {
    this.setWord(node, STAMP, stamp);
  }

  /** The nodes with the same vector form a ring. */
  nextCopy(node: number): number {
    return this.word(node, NEXT_COPY);
  }

  addCopy(original: number, copy: number): void {
    const last = this.word(original, PREVIOUS_COPY);
    this.setWord(copy, LEVEL, -1);
    this.setWord(copy, NEXT_COPY, original);
    this.setWord(copy, PREVIOUS_COPY, last);
    this.setWord(last, NEXT_COPY, copy);
    this.setWord(original, PREVIOUS_COPY, copy);
  }

  /** Copies the neighbors of a node on one of its layers. Returns their number. */
  read(node: number, layer: number, into: Int32Array): number {
    const { nodes } = this;
    const ref = nodes.links[node] as number;
    const words = this.arena.words[ref >>> 16] as Int32Array;
    const at = ((ref & 0xffff) << 2) + this.listAt(layer);
    let count = 0;
    for (let i = at + 1, last = at + (words[at] as number); i <= last; i++) {
      const other = words[i] as number;
      const isThere = layer === 0 ? nodes.isLinked(other) : this.levelOf(other) >= layer;
      if (isThere) into[count++] = other;
    }
    return count;
  }

  /** As `read`, with all numbers that the list has. */
  readUnchecked(node: number, layer: number, into: Int32Array): number {
    const ref = this.nodes.links[node] as number;
    const words = this.arena.words[ref >>> 16] as Int32Array;
    const at = ((ref & 0xffff) << 2) + this.listAt(layer);
    const count = words[at] as number;
    for (let i = 0; i < count; i++) into[i] = words[at + 1 + i] as number;
    return count;
  }

  has(from: number, to: number, layer: number): boolean {
    const ref = this.nodes.links[from] as number;
    const words = this.arena.words[ref >>> 16] as Int32Array;
    const at = ((ref & 0xffff) << 2) + this.listAt(layer);
    for (let i = at + (words[at] as number); i > at; i--) if (words[i] === to) return true;
    return false;
  }

  write(node: number, layer: number, neighbors: Int32Array, count: number): void {
    this.fill(this.nodes.links[node] as number, layer, neighbors, count);
  }

  private word(node: number, index: number): number {
    const ref = this.nodes.links[node] as number;
    return (this.arena.words[ref >>> 16] as Int32Array)[((ref & 0xffff) << 2) + index] as number;
  }

  private setWord(node: number, index: number, value: number): void {
    const ref = this.nodes.links[node] as number;
    (this.arena.words[ref >>> 16] as Int32Array)[((ref & 0xffff) << 2) + index] = value;
  }
}
