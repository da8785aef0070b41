/**
 * Makes a graph of a saved one, which may be stale in any way.
 *
 * While the vectors are stored, each takes the block of its saved node, but stays unlinked. `link` then translates the
 * saved numbers in the lists, and drops each link that has no valid target. A node that has lost many links stays
 * unlinked, and is inserted again like a new one.
 */
import { NONE, type Ref } from '../../../datatypes/store/arena.js';
import { Cost, type CpuSteps, WorkBudget } from '../store/work-budget.js';
import { type Graph, PROBES_PER_REMOVAL } from './hnsw.js';
import { NO_NODE } from './nodes.js';
import type { SavedGraph } from './saved-graph.js';

/** A node that has lost a greater share of its links is inserted again. */
const MAX_LOST_LINKS = 1 / 5;
/** A graph that has lost a greater share of its nodes is built anew: the rest would fall apart. */
const MAX_LOST_NODES = 1 / 3;

export class Restoration {
  readonly saved: SavedGraph;

  private readonly graph: Graph;
  private readonly list: Int32Array;
  /** Between `blockOf` and `added`: the saved number of the vector, and whether it has got the saved block. */
  private number = NO_NODE;
  private hasBlock = false;
  private takenBlocks = 0;
  private isLinking = false;
  /** The links of the translated nodes, and those of them that were dropped. */
  private links = 0;
  private lostLinks = 0;

  constructor(graph: Graph, saved: SavedGraph) {
    this.graph = graph;
    this.saved = saved;
    this.list = new Int32Array(graph.links.limit(0));
  }

  /** The saved block for a vector that is about to be stored, or NONE. */
  blockOf(vector: Float32Array): Ref {
    this.number = this.isLinking ? NO_NODE : this.saved.nextNumberOf(vector);
    const block = this.number === NO_NODE ? NONE : this.saved.take(this.number, this.graph.links);
    this.hasBlock = block !== NONE;
    return block;
  }

  /** The vector of `blockOf` has got its node. If another node has the block, this one is a copy of it. */
  added(node: number): void {
    const { hasBlock, number } = this;
    if (hasBlock) {
      this.saved.nodes.set(number, node);
      this.takenBlocks++;
    }
    if (hasBlock || this.nodeOf(number) !== NO_NODE) this.graph.links.setStamp(node, ~number);
  }

  /** To be called while the node still has its block. */
  removed(node: number): void {
    const number = ~this.graph.links.stampOf(node);
    if (this.nodeOf(number) === node) this.saved.nodes.set(number, NO_NODE);
  }

  /** Vectors may be stored and removed between its steps. Returns the number of probes that the graph needs. */
  *link(): CpuSteps<number> {
    const { graph, saved } = this;
    const isTooStale = this.takenBlocks < saved.size * (1 - MAX_LOST_NODES);
    this.isLinking = true;
    yield* this.forEachUnlinked((node, original) => {
      if (node !== original) return;
      if (isTooStale) this.clear(node);
      else if (this.translate(node)) this.adopt(node);
    });
    yield* this.forEachUnlinked((node, original) => {
      if (graph.links.levelOf(original) < 0 || !graph.mayBeCopy(node, original)) return;
      this.markLinked(node);
      graph.links.addCopy(original, node);
    });
    const lostNodes = (this.takenBlocks * this.lostLinks) / (this.links || 1);
    return Math.ceil(PROBES_PER_REMOVAL * lostNodes);
  }

  /** Visits the nodes that have a saved vector, each with the node that has the block of that vector. */
  private *forEachUnlinked(visit: (node: number, original: number) => void): CpuSteps {
    const { links, nodes, rows } = this.graph;
    const budget = new WorkBudget();
    for (let node = 0; node < nodes.capacity; node++) {
      if ((nodes.rows[node] as number) >= nodes.linked && links.stampOf(node) < 0) {
        visit(node, this.nodeOf(~links.stampOf(node)));
        budget.spend(Cost.comparison * links.limit(0) + rows.rowBytes * Cost.byte);
      }
      if (budget.shouldYield(1)) yield;
    }
  }

  /** The node that has the block of a saved number. `NO_NODE` if there is none, or no longer. */
  private nodeOf(number: number): number {
    const node = number < 0 ? NO_NODE : this.saved.nodes.get(number);
    return node >= 0 ? node | 0 : NO_NODE;
  }

  /** Returns whether the node has kept enough links. */
  private translate(node: number): boolean {
    const { graph, list } = this;
    const { links } = graph;
    let [total, kept] = [0, 0];
    for (let layer = 0; layer <= links.plannedLevelOf(node); layer++) {
      const length = links.readUnchecked(node, layer, list);
      let count = 0;
      for (let i = 0; i < length; i++) {
        const other = this.nodeOf(list[i] as number);
        if (other === NO_NODE || other === node || includes(list, count, other)) continue;
        if (layer === 0 || links.plannedLevelOf(other) >= layer) list[count++] = other;
      }
      links.write(node, layer, list, count);
      total += length;
      kept += count;
    }
    this.links += total;
    this.lostLinks += total - kept;
    return (kept > 0 || this.saved.size === 1) && total - kept <= total * MAX_LOST_LINKS;
  }

  private clear(node: number): void {
    const { links } = this.graph;
    for (let layer = links.plannedLevelOf(node); layer >= 0; layer--)
      links.write(node, layer, this.list, 0);
  }

  private adopt(node: number): void {
    const { graph } = this;
    this.markLinked(node);
    const lead = graph.links.levelOf(node) - graph.links.levelOf(graph.entry);
    if (lead > 0 || (lead === 0 && graph.links.stampOf(node) === ~this.saved.entry))
      graph.entry = node;
  }

  private markLinked(node: number): void {
    const { nodes, rows } = this.graph;
    rows.swap(nodes.rows[node] as number, nodes.linked);
    nodes.link(node);
  }
}

function includes(list: Int32Array, count: number, node: number): boolean {
  for (let i = 0; i < count; i++) if (list[i] === node) return true;
  return false;
}
