/** Checks that a search index hides no vector of its field `v` while it restores and repairs a saved graph. */
import assert from 'node:assert/strict';
import type { SearchIndex } from '../../modules/search/index/search-index.js';
import { finish } from '../../modules/search/store/work-budget.js';
import type { VectorIndex } from '../../modules/search/vector/index.js';

const vectorsOf = (index): VectorIndex => index.field('v').vectors.index;

/** Whether a search for a stored vector finds it. With IP, another one may be nearer. */
function findsRow(vectors, row: number, efRuntime?: number): boolean {
  const vector = new Uint8Array(vectors.rows.vector(row).slice().buffer);
  const [{ distance }] = finish(vectors.nearest({ vector, k: 1, efRuntime }));
  return distance <= vectors.distanceTo(vectors.nodes.documents[vectors.nodes.ofRow[row]], vector);
}

/** The share of the searches for a stored vector that find it, in an index without tombstones. */
export function ownRecall(index: SearchIndex): number {
  const vectors = vectorsOf(index);
  let found = 0;
  for (let row = 0; row < vectors.size; row++) if (findsRow(vectors, row)) found++;
  return found / vectors.size;
}

/** Whether the narrowest search relies on the graph, instead of scanning all vectors. */
function usesGraph(vectors): boolean {
  const { graph } = vectors;
  let isUsed = false;
  graph.search = (...args) => {
    isUsed = true;
    return Object.getPrototypeOf(graph).search.apply(graph, args);
  };
  if (vectors.size > 0) findsRow(vectors, 0, 1);
  delete graph.search;
  return isUsed;
}

/** The number of nodes that layer 0 does not lead to from the entry. */
function cutOffNodes({ graph: { entry, links, nodes } }: VectorIndex): number {
  const [reached, list] = [new Set([entry]), new Int32Array(links.limit(0))];
  for (const node of reached)
    for (let i = links.read(node, 0, list) - 1; i >= 0; i--) reached.add(list[i]);
  const linked = nodes.ofRow.subarray(0, nodes.linked);
  return linked.filter((node) => links.levelOf(node) >= 0 && !reached.has(node)).length;
}

/**
 * Does the background work of a loaded index, and pauses after each slice. Yields whether searches use the graph.
 *
 * @param tolerance - Any insertion into an HNSW graph can cut off a node. This is how many may be.
 */
export function* checkedSlices(index: SearchIndex, tolerance = 0): Generator<boolean, void> {
  const vectors = vectorsOf(index);
  for (let [slice, hasMore] = [0, true]; hasMore; slice++) {
    if (index.isReady) hasMore = index.graphStep();
    else index.backfillStep();
    const isUsed = usesGraph(vectors);
    const hidden = isUsed ? cutOffNodes(vectors) : 0;
    assert.ok(hidden <= tolerance, `${hidden} vectors are hidden after slice ${slice}`);
    yield isUsed;
  }
  assert.ok(usesGraph(vectors), 'the scanning ends');
}
