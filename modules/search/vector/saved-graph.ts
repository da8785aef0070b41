/**
 * The nodes of a graph from a file, until their vectors are stored. Their links are already in the blocks that the
 * nodes will use, so the graph is in memory only once.
 *
 * A node is known by the fingerprint of its vector, and not by its key: links depend on nothing else. So a vector that
 * has changed has no saved node, and one that has another key finds its own.
 */
import type { Keyspace } from '../../../datatypes/keyspace/keyspace.js';
import { RemovalReason } from '../../../datatypes/keyspace/removal-reason.js';
import { NONE, type Ref } from '../../../datatypes/store/arena.js';
import { DocumentColumn } from '../store/column.js';
import { dataAt, NameTable, wordsOf } from '../store/names.js';
import type { CpuSteps } from '../store/work-budget.js';
import { LinkBlocks } from './links.js';
import { NO_NODE } from './nodes.js';

export const FINGERPRINT_BYTES = 8;
/** About what a node takes in the tables here. */
const TABLE_BYTES_PER_NODE = 64;

/** What the links of a graph depend on, besides its vectors. */
export interface GraphShape {
  readonly metric: string;
  readonly dimensions: number;
  readonly m: number;
  readonly efConstruction: number;
}

/** A hash of a vector's bits, as a byte string. It is part of the format. A collision only costs one node good links. */
export function fingerprintOf({ buffer, byteOffset, length }: Float32Array): string {
  const words = new Int32Array(buffer, byteOffset, length);
  let a = 0x243f_6a88;
  let b = 0x1319_8a2e;
  for (let i = 0; i < length; i++) {
    a = Math.imul(a ^ (words[i] as number), 0x9e37_79b1);
    a ^= a >>> 15;
    b = Math.imul((b + (words[i] as number)) | 0, 0x85eb_ca6b);
    b ^= b >>> 17;
  }
  const bytesOf = (word: number) =>
    String.fromCharCode(word & 255, (word >>> 8) & 255, (word >>> 16) & 255, word >>> 24);
  return bytesOf(a) + bytesOf(b);
}

export class SavedGraph {
  readonly blocks: LinkBlocks;
  /** The saved number of the entry. */
  readonly entry: number;
  size = 0;

  private readonly keyspace: Keyspace;
  private readonly shape: GraphShape;
  /** The saved numbers, by fingerprint. */
  private readonly numbers: NameTable;
  /** By saved number: the next one with the same fingerprint. A graph can have equal nodes, especially with IP. */
  private readonly twins: DocumentColumn;
  /** By saved number: the block, until it is taken. */
  private readonly waiting: DocumentColumn;
  /** By saved number: the node that has taken the block, or `NO_NODE`. NaN if the file has no such node. */
  readonly nodes: DocumentColumn;
  /** Its share of `Arena.transientBytes`. */
  private transientBytes = 0;

  constructor(keyspace: Keyspace, shape: GraphShape, entry: number) {
    this.keyspace = keyspace;
    this.shape = shape;
    this.entry = entry;
    this.blocks = new LinkBlocks(keyspace.arena, shape.m);
    this.numbers = new NameTable(keyspace);
    this.twins = new DocumentColumn(keyspace.arena, 'doubles');
    this.waiting = new DocumentColumn(keyspace.arena, 'references');
    this.nodes = new DocumentColumn(keyspace.arena, 'doubles');
  }

  fits({ dimensions, efConstruction, m, metric }: GraphShape): boolean {
    const { shape } = this;
    return (
      shape.metric === metric &&
      shape.dimensions === dimensions &&
      shape.m === m &&
      shape.efConstruction === efConstruction
    );
  }

  has(number: number): boolean {
    return !Number.isNaN(this.nodes.get(number));
  }

  /** Adds a node whose number is new, and returns its block. @throws {OutOfMemoryError} */
  add(number: number, fingerprint: string, level: number): Ref {
    this.waiting.reserve(number);
    this.nodes.set(number, NO_NODE);
    const block = this.blocks.allocate(level);
    this.waiting.set(number, block);
    this.size++;
    this.account();
    const known = this.numbers.find(fingerprint);
    const name = known || this.numbers.add(fingerprint);
    const words = wordsOf(this.keyspace.arena, name);
    if (known !== NONE) this.twins.set(number, words[dataAt(name)] as number);
    words[dataAt(name)] = number;
    return block;
  }

  /** The next saved number that a vector has, or its last one again; `NO_NODE` if it has none. */
  nextNumberOf(vector: Float32Array): number {
    const name = this.numbers.find(fingerprintOf(vector));
    if (name === NONE) return NO_NODE;
    const words = wordsOf(this.keyspace.arena, name);
    const number = words[dataAt(name)] as number;
    const twin = this.twins.get(number);
    if (!Number.isNaN(twin)) words[dataAt(name)] = twin;
    return number;
  }

  /** Hands the block of a node to `owner`. NONE if it has been taken before. */
  take(number: number, owner: LinkBlocks): Ref {
    const block = this.waiting.get(number);
    if (block === NONE) return NONE;
    this.waiting.set(number, NONE);
    owner.takeOver(block, this.blocks);
    this.account();
    return block;
  }

  /** A load must not evict keys that fitted when they were saved. */
  private account(bytes = this.blocks.bytes + TABLE_BYTES_PER_NODE * this.size): void {
    this.keyspace.arena.transientBytes += bytes - this.transientBytes;
    this.transientBytes = bytes;
  }

  /** Frees all that has not been taken; a large graph in the background. */
  discard(): void {
    const steps = this.free();
    this.keyspace.free(this.size, () => steps.next().done === true, RemovalReason.unlinked);
  }

  private *free(): CpuSteps {
    yield* this.numbers.free((name) => this.keyspace.arena.release(name));
    for (const column of [this.twins, this.waiting, this.nodes]) yield* column.free();
    this.account(0);
  }
}
