/**
 * The vectors of one field, by document number, and the search for the nearest of them.
 *
 * Storing a vector is cheap, and linking it into an HNSW graph is not, so they are separate steps. The unlinked vectors
 * are the last rows, and a search scans them.
 *
 * Taking a vector out of the graph is as slow. A deleted one stays there as a tombstone, which has a negative number
 * instead of a document, until `purgeNext` removes it.
 */

import type { Keyspace } from '../../../datatypes/keyspace/keyspace.js';
import { NONE } from '../../../datatypes/store/arena.js';
import { fewNumbers } from '../../../protocol/bytes/byte-views.js';
import { type CpuSteps, finish } from '../store/work-budget.js';
import { BATCH, decodeVector, kernelError, type Metric, normOf } from './distance.js';
import { Graph } from './hnsw.js';
import { NeighborHeap } from './neighbor-heap.js';
import { NO_NODE, Nodes } from './nodes.js';
import { Restoration } from './restoration.js';
import { Rows } from './rows.js';
import type { SavedGraph } from './saved-graph.js';

export interface VectorOptions {
  readonly algorithm: 'FLAT' | 'HNSW';
  readonly dimensions: number;
  readonly metric: Metric;
  /** `m` and the next two options are for HNSW only. */
  readonly m: number;
  readonly efConstruction: number;
  readonly efRuntime: number;
}

export interface Neighbor {
  readonly document: number;
  /** L2: the square of the distance. IP and COSINE: 1 minus the product. */
  readonly distance: number;
}

/** The documents that a search may find. It must not change while the search runs. */
export interface DocumentFilter {
  readonly size: number;
  has(document: number): boolean;
  documents(): ArrayLike<number>;
}

export interface KnnQuery {
  readonly vector: Uint8Array;
  readonly k: number;
  readonly efRuntime?: number | undefined;
  readonly filter?: DocumentFilter | undefined;
  /** If the filter has at most this share of the vectors, each of them is measured. */
  readonly prefilterRatio?: number | undefined;
}

/** A search pauses after about this many floats, which take 100 µs. */
const FLOATS_PER_STEP = 256 * 1024;
/** A walk through the graph takes about as long as to measure this many rows, for each node that it is to find. */
const ROWS_PER_FOUND_NODE = 32;

export class VectorIndex {
  private readonly keyspace: Keyspace;
  private readonly options: VectorOptions;
  private readonly nodes: Nodes;
  private readonly rows: Rows;
  readonly graph: Graph | null;
  /** From `beginRestoring` until `restore` has ended. Nothing may be linked or searched meanwhile. */
  private restoration: Restoration | null = null;
  /** What a graph still needs that was restored from a stale one. Meanwhile, a search scans all vectors. */
  private repair: CpuSteps | null = null;
  private readonly decoded: Float32Array;
  readonly rowsPerStep: number;
  /** Their numbers are -1, -2 and so on. */
  private tombstones = 0;
  /** No vector is longer. Only maintained for IP. */
  private maxNorm = 1;
  /** The decoded vectors of running queries. */
  private readonly origins = new WeakMap<Uint8Array, Float32Array>();

  constructor(keyspace: Keyspace, options: VectorOptions) {
    const { arena } = keyspace;
    const { algorithm, dimensions, metric } = options;
    this.keyspace = keyspace;
    this.options = options;
    this.nodes = new Nodes(arena);
    this.rows = new Rows(arena, metric, dimensions);
    this.graph = algorithm === 'HNSW' ? new Graph(arena, this.nodes, this.rows, options) : null;
    this.decoded = new Float32Array(dimensions);
    this.rowsPerStep = Math.min(8 * BATCH, Math.ceil(FLOATS_PER_STEP / dimensions));
  }

  get size(): number {
    return this.nodes.size - this.tombstones;
  }

  get bytes(): number {
    return this.nodes.bytes + this.rows.bytes + (this.graph?.links.bytes ?? 0);
  }

  /** The number of vectors that wait for `linkNext`. */
  get unlinked(): number {
    return this.graph === null ? 0 : this.nodes.size - this.nodes.linked;
  }

  /** Links one vector into the graph. Returns false if none was waiting. */
  linkNext(): boolean {
    if (this.unlinked === 0) return false;
    this.graph?.linkNext();
    return true;
  }

  /** Takes one step of the repair. Returns false if there was none. */
  repairNext(): boolean {
    if (this.repair?.next().done) this.repair = null;
    return this.repair !== null;
  }

  /** Whether the graph may be searched and saved. */
  get isSound(): boolean {
    return this.restoration === null && this.repair === null;
  }

  get isRestoring(): boolean {
    return this.restoration !== null;
  }

  /** From now on, `set` gives vectors their links from a saved graph, which the index then owns. Returns false if it does not fit. */
  beginRestoring(saved: SavedGraph): boolean {
    const { graph, options } = this;
    if (graph === null || this.nodes.linked > 0 || !saved.fits(options)) return false;
    this.restoration = new Restoration(graph, saved);
    return true;
  }

  /** Links the vectors that have their saved links. To be called when all are stored. */
  *restore(): CpuSteps {
    if (this.restoration !== null) this.repair = yield* this.restoration.link();
    this.endRestoring();
  }

  private endRestoring(): void {
    this.restoration?.saved.discard();
    this.restoration = null;
  }

  has(document: number): boolean {
    return document >= 0 && this.nodes.find(document) !== NO_NODE;
  }

  /**
   * Adds or replaces the vector of a document, without linking it. The graph stays as it is if the vector does.
   *
   * @param vector - Little-endian floats, as many as the index has dimensions.
   * @throws {OutOfMemoryError} The index then lacks the document.
   */
  set(document: number, vector: Uint8Array): void {
    const { graph, nodes, rows } = this;
    const decoded = decodeVector(this.options.metric, vector, this.decoded);
    const row = nodes.rows[nodes.find(document)];
    if (row !== undefined && rows.equals(row, decoded)) return;
    // The repair of a half-restored graph would drop the links to its other half.
    if (this.restoration !== null) this.remove(document);
    // A new vector takes the place of a tombstone, so that writes cannot outrun the background.
    else if (row === undefined) this.purgeNext();
    else this.erase(document);
    if (this.options.metric === 'IP') this.maxNorm = Math.max(this.maxNorm, normOf(decoded) || 0);
    nodes.reserve();
    const block =
      this.restoration?.blockOf(decoded) || (graph?.allocate(this.keyspace.random) ?? NONE);
    try {
      rows.push(decoded);
    } catch (error) {
      graph?.links.release(block);
      throw error;
    }
    const node = nodes.add(document);
    graph?.links.attach(node, block);
    this.restoration?.added(node);
  }

  remove(document: number): void {
    const node = this.nodes.find(document);
    // Neither an unlinked vector nor one of several equal ones leaves a gap in the graph.
    if (!this.nodes.isLinked(node) || this.graph?.links.nextCopy(node) !== node)
      return this.erase(document);
    this.countTombstones(1);
    this.nodes.renumber(node, -this.tombstones);
  }

  /** Removes one tombstone from the graph. Returns false if there was none. */
  purgeNext(): boolean {
    const { tombstones } = this;
    if (tombstones === 0) return false;
    this.countTombstones(-1);
    this.erase(-tombstones);
    return true;
  }

  private countTombstones(change: number): void {
    this.tombstones += change;
    const linkBytes = 4 * (this.graph?.links.limit(0) ?? 0);
    this.keyspace.arena.transientBytes += change * (this.rows.rowBytes + linkBytes);
  }

  private erase(document: number): void {
    const { graph, nodes, rows } = this;
    const own = nodes.find(document);
    if (own === NO_NODE) return;
    const node = graph?.substituteOf(own) ?? own;
    const [row, heir] = [nodes.rows[node] as number, nodes.documents[node] as number];
    this.restoration?.removed(node);
    graph?.remove(node);
    if (nodes.isLinked(node)) {
      nodes.unlink(node);
      rows.copy(nodes.linked, row);
    }
    const vacant = nodes.rows[node] as number;
    nodes.remove(node);
    rows.remove(vacant);
    if (node !== own) nodes.renumber(own, heir);
  }

  *free(): CpuSteps {
    this.endRestoring();
    this.countTombstones(-this.tombstones);
    this.rows.clear();
    yield* this.graph?.free() ?? [];
    this.nodes.clear();
  }

  /**
   * Finds the `k` nearest documents, the nearest first, and equally near ones by number. It finds fewer only if there
   * are fewer. The index may change between its steps: all that it returns are there at its end.
   */
  *nearest(query: KnnQuery): Generator<void, Neighbor[]> {
    const { dimensions, metric } = this.options;
    const vector = decodeVector(metric, query.vector, new Float32Array(dimensions));
    let documents = yield* this.find(vector, query);
    // If one has gone meanwhile, its successor is unknown. The second search does not pause, so that this ends.
    if (!documents.every((one) => this.has(one))) documents = finish(this.find(vector, query));
    this.rows.measureFrom(vector);
    const neighbors = documents.map((document) => ({
      document,
      distance: this.reportedDistance(document) as number,
    }));
    return neighbors
      .sort((a, b) => a.distance - b.distance || a.document - b.document)
      .slice(0, query.k);
  }

  /** The distance that `nearest` reports; undefined if the document has no vector. */
  distanceTo(document: number, query: Uint8Array): number | undefined {
    this.measureFrom(query);
    return this.reportedDistance(document);
  }

  /** Those of some documents whose reported distance is at most `radius`. */
  within(documents: readonly number[], query: Uint8Array, radius: number): number[] {
    const { nodes } = this;
    const { dimensions, metric } = this.options;
    const origin = this.measureFrom(query);
    const rows = fewNumbers(Int32Array, documents.length);
    const distances = fewNumbers(Float32Array, documents.length);
    const count = this.measureDocuments(documents, 0, documents.length, rows, distances);
    // Products can cancel each other, so their error depends on the norms instead of the result.
    const magnitude = metric === 'L2' ? Math.abs(radius) : 1 + this.maxNorm * normOf(origin);
    const margin = kernelError(dimensions) * magnitude;
    const found: number[] = [];
    for (let i = 0; i < count; i++) {
      const row = rows[i] as number;
      const estimate = distances[i] as number;
      const isCertain = Number.isFinite(estimate) && Math.abs(estimate - radius) > margin;
      if ((isCertain ? estimate : this.rows.reportedDistance(row)) <= radius)
        found.push(nodes.documents[nodes.ofRow[row] as number] as number);
    }
    return found;
  }

  private measureFrom(query: Uint8Array): Float32Array {
    let origin = this.origins.get(query);
    if (origin === undefined) {
      origin = decodeVector(this.options.metric, query, new Float32Array(this.options.dimensions));
      this.origins.set(query, origin);
    }
    if (!this.rows.isOrigin(origin)) this.rows.measureFrom(origin);
    return origin;
  }

  private reportedDistance(document: number): number | undefined {
    const node = this.nodes.find(document);
    return node === NO_NODE
      ? undefined
      : this.rows.reportedDistance(this.nodes.rows[node] as number);
  }

  /** Returns documents that include the `k` nearest. */
  private *find(vector: Float32Array, query: KnnQuery): Generator<void, number[]> {
    const { nodes, size } = this;
    const graph = this.isSound ? this.graph : null;
    const { efRuntime = this.options.efRuntime, filter, k, prefilterRatio = 0.001 } = query;
    const matches = Math.min(size, filter?.size ?? size);
    if (k === 0 || matches === 0) return [];
    const width = Math.max(k, efRuntime);
    const isFew = filter !== undefined && matches <= size * prefilterRatio;
    // The smaller the share of the matches, the more nodes a walk passes for each that it finds.
    const walkCost = (ROWS_PER_FOUND_NODE * width * nodes.size) / matches;
    if (graph !== null && !isFew && walkCost + this.unlinked < (filter ? matches : nodes.size)) {
      // The scan comes first, so that the walk can find the vectors that are linked while the scan pauses.
      const unlinked = this.unlinked > 0 ? yield* this.scan(vector, query, 'unlinked') : [];
      const documentOf = (node: number) => nodes.documents[node] ?? -1;
      const accepts =
        filter || this.tombstones > 0
          ? (node: number) => isWanted(documentOf(node), filter)
          : undefined;
      const steps = Math.ceil(this.rowsPerStep / ROWS_PER_FOUND_NODE);
      const found = yield* graph.search(vector, { k, width, steps, accepts });
      if (found.length === k) return [...new Set([...found.map(documentOf), ...unlinked])];
    }
    return yield* this.scan(vector, query, 'all');
  }

  /**
   * Finds the exact neighbors in a part of the index. It goes from the last batch to the first, as a removal only moves
   * rows down: it may meet a row twice, but misses none.
   */
  private *scan(
    vector: Float32Array,
    { filter, k }: KnnQuery,
    part: 'all' | 'unlinked',
  ): Generator<void, number[]> {
    const { nodes, rows } = this;
    const documents = part === 'all' ? filter?.documents() : undefined;
    const lowest = () => (part === 'all' ? 0 : nodes.linked);
    const nearest = new NeighborHeap();
    const taken = new Set<number>();
    let left = documents?.length ?? rows.count;
    const batch = new Int32Array(Math.min(left, this.rowsPerStep));
    const distances = new Float32Array(batch.length);
    while (left > lowest()) {
      const first = Math.max(lowest(), left - batch.length);
      rows.measureFrom(vector);
      const count = documents
        ? this.measureDocuments(documents, first, left, batch, distances)
        : rows.measureRange(first, Math.min(left, rows.count), distances);
      left = first;
      for (
        let i = nextWithin(nearest, k, distances, 0, count);
        i < count;
        i = nextWithin(nearest, k, distances, i + 1, count)
      ) {
        const row = documents ? (batch[i] as number) : first + i;
        const document = nodes.documents[nodes.ofRow[row] as number] as number;
        if (taken.has(document) || !isWanted(document, filter)) continue;
        if (nearest.offer(distances[i] as number, document, k)) taken.add(document);
      }
      if (left > lowest()) yield;
    }
    return [...nearest.drain().items];
  }

  /** Writes the rows and the distances of those of `documents[first, end)` that it has. Returns their number. */
  private measureDocuments(
    documents: ArrayLike<number>,
    first: number,
    end: number,
    rows: Int32Array,
    distances: Float32Array,
  ): number {
    const { nodes } = this;
    let count = 0;
    for (let i = first; i < end; i++) {
      const node = nodes.find(documents[i] as number);
      if (node !== NO_NODE) rows[count++] = nodes.rows[node] as number;
    }
    this.rows.measure(rows, count, distances);
    return count;
  }
}

function isWanted(document: number, filter: DocumentFilter | undefined): boolean {
  return document >= 0 && filter?.has(document) !== false;
}

/** The index of the next distance, from `from` on, that may be among the `k` nearest; `end` if there is none. */
function nextWithin(
  nearest: NeighborHeap,
  k: number,
  distances: Float32Array,
  from: number,
  end: number,
): number {
  if (nearest.size < k) return from;
  const limit = nearest.topDistance;
  let i = from;
  while (i < end && (distances[i] as number) > limit) i++;
  return i;
}
