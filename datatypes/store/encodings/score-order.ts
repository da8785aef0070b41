/** Sorts elements of sorted sets by score, then member: a new tree is filled in that order. */
import { sortedIndexes } from '../radix-sort.js';
import type { ScoredElements } from './scored-elements.js';

export function orderByScore(elements: ScoredElements, refs: Uint32Array): Uint32Array {
  const scores = new Float64Array(refs.length);
  for (let i = 0; i < refs.length; i++) scores[i] = elements.score(refs[i]!);
  const order = sortedIndexes(scores, (i, j) => elements.compare(refs[i]!, refs[j]!));
  return order.map((index) => refs[index]!);
}
