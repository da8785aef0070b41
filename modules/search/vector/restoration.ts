/**
 * Makes a graph of a saved one, which may be stale in any way.
 *
 * While the vectors are stored, each takes the block of its saved node, but stays unlinked. `link` then translates the
 * saved numbers in the lists, and drops each link that has no valid target. A node that has lost many links stays
 * unlinked, and `repair` inserts it again.
 *
 * Any lost link may have been the only way to a group of nodes. So a stale graph is neither searched nor saved until
 * `repair` has ended.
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
    if (this.nodeOf(number) !== node) return;
    this.saved.nodes.set(number, NO_NODE);
    this.takenBlocks--;
  }

  /** Vectors may be stored and removed between its steps. Returns the steps of the repair, if the graph needs one. */
  *link(): CpuSteps<CpuSteps | null> {
    const { graph, saved } = this;
    const { nodes } = graph;
    const isTooStale = this.takenBlocks < saved.size * (1 - MAX_LOST_NODES);
    this.isLinking = true;
    yield* this.forEachUnlinked((node, original) => {
      if (node !== original) return;
      if (isTooStale) this.clear(node);
      else if (this.translate(node)) this.adopt(node);
    });
    yield* this.forEachUnlinked((node, original) => {
      if (graph.links.levelOf(original) < 0 || !graph.mayBeCopy(node, original)) return;
      this.move(node, nodes.linked++);
      graph.links.addCopy(original, node);
    });
    // Only the links show the nodes that are missing from the file.
    const lostShare = this.lostLinks / (this.links || 1);
    const lostNodes = Math.max(saved.size - this.takenBlocks, this.takenBlocks * lostShare);
    if (isTooStale || (lostNodes === 0 && nodes.linked === nodes.size)) return null;
    // The rest of the saved nodes move ahead of the new ones, so that the repair need not wait for those.
    let end = nodes.linked;
    yield* this.forEachUnlinked((node) => {
      if ((nodes.rows[node] as number) >= end) this.move(node, end++);
    });
    return this.repair(end, PROBES_PER_REMOVAL * lostNodes);
  }

  /** @param end - No node that has lost its links has this row or a later one: a removal only moves rows down. */
  private *repair(end: number, probes: number): CpuSteps {
    const { graph } = this;
    for (; graph.nodes.linked < Math.min(end, graph.nodes.size); yield) graph.linkNext();
    for (let i = 0; i < probes; i++, yield) graph.probeNext();
    yield* graph.connect();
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
        list[count++] = other;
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
    this.move(node, graph.nodes.linked++);
    const lead = graph.links.levelOf(node) - graph.links.levelOf(graph.entry);
    if (lead > 0 || (lead === 0 && graph.links.stampOf(node) === ~this.saved.entry))
      graph.entry = node;
  }

  private move(node: number, row: number): void {
    const { nodes, rows } = this.graph;
    rows.swap(nodes.rows[node] as number, row);
    nodes.swap(node, row);
  }
}

function includes(list: Int32Array, count: number, node: number): boolean {
  for (let i = 0; i < count; i++) if (list[i] === node) return true;
  return false;
}
