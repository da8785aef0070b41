/**
 * A list of vectors for each document, whose distance is the least of them.
 *
 * Nearly all documents have one vector, which `VectorIndex` knows by the document's number. Each further one is known
 * by a slot, from `FIRST_SLOT` on. The slots of a document are a linked list, and so are the free ones.
 */
import { HeapBytes } from '../../../datatypes/heap.js';
import type { Keyspace } from '../../module.js';
import { DocumentColumn } from '../store/column.js';
import type { CpuSteps } from '../store/work-budget.js';
import {
  type DocumentFilter,
  type KnnQuery,
  type Neighbor,
  VectorIndex,
  type VectorOptions,
} from './index.js';

/** Above the number of any document. */
const FIRST_SLOT = 2 ** 30;
/** By how much a search for neighbors widens while they belong to too few documents. */
const WIDENING = 4;

export class VectorLists {
  private readonly keyspace: Keyspace;
  private readonly index: VectorIndex;
  /** By document: its first slot. NaN ends a list. */
  private readonly heads: DocumentColumn;
  /** By slot: its document, and the next slot. */
  private readonly owners: DocumentColumn;
  private readonly links: DocumentColumn;
  private usedSlots = 0;
  private freeSlot = NaN;

  constructor(keyspace: Keyspace, options: VectorOptions) {
    this.keyspace = keyspace;
    this.index = new VectorIndex(keyspace, options);
    this.heads = new DocumentColumn(keyspace.arena, 'doubles');
    this.owners = new DocumentColumn(keyspace.arena, 'doubles');
    this.links = new DocumentColumn(keyspace.arena, 'doubles');
  }

  get usage() {
    return { documents: this.index.size - this.usedSlots, bytes: this.index.bytes };
  }

  /** Slots are reused in their order, so that a graph stays as it is if the vectors do. */
  set(document: number, vectors: readonly Uint8Array[]): void {
    const { heads, index, links } = this;
    if (vectors[0] === undefined) index.remove(document);
    else index.set(document, vectors[0]);
    // The link to the next slot is `column.get(at)`.
    let [column, at] = [heads, document];
    for (let i = 1; i < vectors.length; i++) {
      if (Number.isNaN(column.get(at))) this.addSlot(document, column, at);
      [column, at] = [links, column.get(at)];
      index.set(FIRST_SLOT + at, vectors[i] as Uint8Array);
    }
    for (let slot = column.get(at); slot >= 0; slot = column.get(at)) {
      index.remove(FIRST_SLOT + slot);
      column.set(at, links.get(slot));
      links.set(slot, this.freeSlot);
      this.freeSlot = slot;
      this.usedSlots--;
    }
  }

  /** Links the slot last, so that running out of memory leaves the lists whole. */
  private addSlot(document: number, column: DocumentColumn, at: number): void {
    const { freeSlot, links } = this;
    const slot = freeSlot >= 0 ? freeSlot : this.usedSlots;
    column.reserve(at);
    links.reserve(slot);
    this.owners.set(slot, document);
    this.freeSlot = links.get(slot);
    links.set(slot, NaN);
    column.set(at, slot);
    this.usedSlots++;
  }

  /** The numbers by which `index` knows the vectors of a document. */
  private *numbersOf(document: number): Generator<number, void> {
    yield document;
    for (let slot = this.heads.get(document); slot >= 0; slot = this.links.get(slot)) {
      yield FIRST_SLOT + slot;
    }
  }

  private documentOf(number: number): number {
    return number < FIRST_SLOT ? number : this.owners.get(number - FIRST_SLOT);
  }

  /** Undefined if the document has no vector. */
  distanceTo(document: number, query: Uint8Array): number | undefined {
    if (this.usedSlots === 0) return this.index.distanceTo(document, query);
    let least: number | undefined;
    for (const number of this.numbersOf(document)) {
      const distance = this.index.distanceTo(number, query);
      if (distance !== undefined) least = Math.min(least ?? Infinity, distance);
    }
    return least;
  }

  /** As `VectorIndex.nearest`, with each document once. */
  *nearest(query: KnnQuery): CpuSteps<Neighbor[]> {
    for (let k = query.k; ; k *= WIDENING) {
      const filter = query.filter && this.withSlots(query.filter);
      this.keyspace.heap.reserve(3 * HeapBytes.object * Math.min(k, this.index.size));
      const found = yield* this.index.nearest({ ...query, k, filter });
      if (found.every(({ document }) => document < FIRST_SLOT)) return found.slice(0, query.k);
      const documents = new Set(found.map(({ document }) => this.documentOf(document)));
      if (documents.size < query.k && found.length === k) continue;
      return [...documents]
        .slice(0, query.k)
        .map((document) => ({
          document,
          distance: this.distanceTo(document, query.vector) ?? Infinity,
        }))
        .sort((a, b) => a.distance - b.distance || a.document - b.document);
    }
  }

  private withSlots(filter: DocumentFilter): DocumentFilter {
    if (this.usedSlots === 0) return filter;
    return {
      size: Math.ceil((filter.size * this.index.size) / Math.max(this.usage.documents, 1)),
      has: (number) => filter.has(this.documentOf(number)),
      documents: () => {
        const [documents, numbers] = [
          filter.documents(),
          new Int32Array(filter.size + this.usedSlots),
        ];
        let count = 0;
        for (let i = 0; i < documents.length; i++) {
          for (const number of this.numbersOf(documents[i] as number)) numbers[count++] = number;
        }
        return numbers.subarray(0, count);
      },
    };
  }

  *free(): CpuSteps {
    this.index.close();
    for (const column of [this.heads, this.owners, this.links]) yield* column.free();
    yield;
  }
}
