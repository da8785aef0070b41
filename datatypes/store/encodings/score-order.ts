/** Sorts elements of sorted sets by score, then member: a new tree is filled in that order. */

import { fewNumbers } from '../../../protocol/bytes/byte-views.js';
import { sortedIndexes } from '../radix-sort.js';
import type { ScoredElements } from './scored-elements.js';

export function orderByScore(elements: ScoredElements, refs: Uint32Array): Uint32Array {
  const scores = fewNumbers(Float64Array, refs.length);
  for (let i = 0; i < refs.length; i++) scores[i] = elements.score(refs[i]!);
  const order = sortedIndexes(scores, (i, j) => elements.compare(refs[i]!, refs[j]!));
  for (let i = 0; i < order.length; i++) order[i] = refs[order[i]!]!;
  return order;
}
