/**
 * Gives each vector a node: a number that stays while its document is renumbered and its row moves. The numbers of
 * removed nodes are used again, so the tables here keep the size of the most vectors that there ever were, until the
 * index is empty.
 */
import type { Arena } from '../../../datatypes/store/arena.js';
import { allocateOrThrow } from '../../../datatypes/store/page-reserve.js';

export const NO_NODE = -1;
const TABLES = 6;
const MIN_CAPACITY = 16;

export class Nodes {
  size = 0;
  /** The nodes of this many rows, from the first on, are in the graph. */
  linked = 0;
  /** By node: its row, or -1 if it is removed. */
  rows = new Int32Array(0);
  /** By node: its document. */
  documents = new Int32Array(0);
  /** By node: the block with its links, for a graph. */
  links = new Int32Array(0);
  /** By row: its node. */
  ofRow = new Int32Array(0);

  private readonly arena: Arena;
  /** A hash table by document: the first node of each chain. */
  private chains = new Int32Array(0);
  /** By node: the next of its chain, or the next removed one. */
  private next = new Int32Array(0);
  private firstRemoved = NO_NODE;

  constructor(arena: Arena) {
    this.arena = arena;
  }

  get capacity(): number {
    return this.rows.length;
  }

  get bytes(): number {
    return 4 * TABLES * this.capacity;
  }

  find(document: number): number {
    let node = this.chains[this.chainOf(document)] ?? NO_NODE;
    while (node !== NO_NODE && this.documents[node] !== document) node = this.next[node] as number;
    return node;
  }

  /** False for a removed node too: as an unsigned number, -1 is beyond all rows. */
  isLinked(node: number): boolean {
    return (this.rows[node] ?? -1) >>> 0 < this.linked;
  }

  /** Makes room for one more node. @throws {OutOfMemoryError} */
  reserve(): void {
    if (this.size < this.capacity) return;
    this.resize(Math.max(MIN_CAPACITY, 2 * this.capacity));
    for (let node = 0; node < this.size; node++) this.chain(node);
  }

  /** Adds the node of a new last row, after `reserve`. */
  add(document: number): number {
    const node = this.firstRemoved === NO_NODE ? this.size : this.firstRemoved;
    if (node === this.firstRemoved) this.firstRemoved = this.next[node] as number;
    this.place(node, this.size++);
    this.documents[node] = document;
    this.chain(node);
    return node;
  }

  /** Gives a node another row. The node of that row takes its old one. */
  swap(node: number, row: number): void {
    this.place(this.ofRow[row] as number, this.rows[node] as number);
    this.place(node, row);
  }

  /** Makes a linked node the first unlinked one: it swaps rows with the last linked one. */
  unlink(node: number): void {
    this.swap(node, --this.linked);
  }

  /** Removes a node. That of the last row takes its row. */
  remove(node: number): void {
    this.place(this.ofRow[--this.size] as number, this.rows[node] as number);
    this.rows[node] = -1;
    this.unchain(node);
    this.next[node] = this.firstRemoved;
    this.firstRemoved = node;
    if (this.size === 0) this.clear();
  }

  renumber(node: number, document: number): void {
    this.unchain(node);
    this.documents[node] = document;
    this.chain(node);
  }

  clear(): void {
    this.size = 0;
    this.linked = 0;
    this.firstRemoved = NO_NODE;
    this.resize(0);
  }

  private place(node: number, row: number): void {
    this.rows[node] = row;
    this.ofRow[row] = node;
  }

  /** Fibonacci hashing. The capacity is a power of two. */
  private chainOf(document: number): number {
    return Math.imul(document, 0x9e37_79b1) >>> (Math.clz32(this.capacity) + 1);
  }

  private chain(node: number): void {
    const chain = this.chainOf(this.documents[node] as number);
    this.next[node] = this.chains[chain] as number;
    this.chains[chain] = node;
  }

  private unchain(node: number): void {
    let table = this.chains;
    let at = this.chainOf(this.documents[node] as number);
    while (table[at] !== node) {
      at = table[at] as number;
      table = this.next;
    }
    table[at] = this.next[node] as number;
  }

  /** Leaves the chains empty. */
  private resize(capacity: number): void {
    const all = allocateOrThrow(() => new Int32Array(TABLES * capacity).fill(-1));
    const table = (i: number, old?: Int32Array) => {
      const part = all.subarray(i * capacity, (i + 1) * capacity);
      if (old !== undefined) part.set(old.subarray(0, capacity));
      return part;
    };
    this.arena.bufferBytes += all.byteLength - this.bytes;
    this.rows = table(0, this.rows);
    this.documents = table(1, this.documents);
    this.links = table(2, this.links);
    this.ofRow = table(3, this.ofRow);
    this.chains = table(4);
    this.next = table(5);
  }
}
