/** What ranking needs to know of all documents of an index. */
import { TextMap } from '../../../protocol/bytes/text-map.js';
import type { DocumentSet } from '../store/document-set.js';
import { Cost, type CpuSteps } from '../store/work-budget.js';
import { QueryEvaluator } from './evaluation.js';
import { isScored, positiveNodes, type ScoredNode } from './filter.js';
import type { Query } from './query.js';
import { partsOf, type ScoredPart } from './scored-parts.js';
import type { TermStatistics } from './scorers.js';

/** Plain data. Those of shards are summed, so that a document has the same score in a cluster as on one server. */
export interface CorpusStatistics {
  readonly documents: number;
  /** In all text fields of all documents. */
  readonly words: number;
  /** In the order of `positiveTerms`: the documents that each matches. */
  readonly documentFrequencies: readonly number[];
  /** Instead of those, for a scorer with `scoresWords`: the documents that have each `ScoredPart`. */
  readonly partFrequencies?: readonly (readonly [name: string, documents: number])[];
}

export function termStatistics(
  corpus: CorpusStatistics,
  documentsWithTerm: number,
): TermStatistics {
  // A document may have been added after the statistics were taken.
  const documentFrequency = documentsWithTerm || 1;
  const documents = Math.max(corpus.documents, documentFrequency);
  return { documentFrequency, documents, meanLength: corpus.words / documents || 1 };
}

export function sumOfStatistics(
  all: readonly CorpusStatistics[],
  termCount: number,
): CorpusStatistics {
  const sum = (of: (one: CorpusStatistics) => number) =>
    all.reduce((total, one) => total + of(one), 0);
  const parts = new TextMap<string, number>();
  for (const [name, count] of all.flatMap((one) => one.partFrequencies ?? []))
    parts.set(name, (parts.get(name) ?? 0) + count);
  return {
    partFrequencies: [...parts],
    documents: sum(({ documents }) => documents),
    words: sum(({ words }) => words),
    documentFrequencies: Array.from({ length: termCount }, (_, i) =>
      sum((one) => one.documentFrequencies[i] ?? 0),
    ),
  };
}

/**
 * Counts the documents that this server answers for.
 *
 * @param isShard - Whether the result is added to those of other shards.
 */
export function* corpusStatistics(
  evaluator: QueryEvaluator,
  { filter, scorer }: Query,
  accepts: ((key: Uint8Array) => boolean) | undefined,
  isShard: boolean,
): CpuSteps<CorpusStatistics> {
  const { budget, index } = evaluator;
  let words = accepts ? 0 : index.textIndex.terms.occurrences;
  const own = accepts && (yield* index.documents.all(budget));
  for (let at = own?.next(0) ?? -1; own && at >= 0; at = own.next(at + 1)) {
    if (index.documents.has(at) && accepts(index.documents.keyBytes(at)))
      words += index.textIndex.lengthOf(at);
    else own.delete(at);
    if (budget.shouldYield(Cost.document)) yield;
  }
  const documentFrequencies: number[] = [];
  const parts = new TextMap<string, number>();
  const hasText = index.textIndex.fields.length > 0;
  for (const node of hasText ? positiveNodes(filter) : []) {
    if (scorer?.scoresWords && isScored(node)) {
      for (const part of yield* countedParts(evaluator, node, isShard))
        if (!parts.has(part.name)) parts.set(part.name, yield* documentsWith(evaluator, part, own));
    } else if (node.kind === 'word') documentFrequencies.push(yield* evaluator.count(node, own));
  }
  const documents = own?.size ?? index.documents.size;
  return { documents, words, documentFrequencies, partFrequencies: [...parts] };
}

/** A word counts in all fields, so a shard must also report those that only other shards have in the term's fields. */
function* countedParts(
  evaluator: QueryEvaluator,
  node: ScoredNode,
  isShard: boolean,
): CpuSteps<ScoredPart[]> {
  const isWidened = isShard && node.kind === 'word' && node.fields !== null;
  const expanded = isWidened ? { ...node, fields: null } : node;
  const expander = isWidened ? new QueryEvaluator(evaluator.index, Infinity) : evaluator;
  yield* expander.plan(expanded);
  return (yield* partsOf(evaluator, node, expander.lookupsOf(expanded))).flat();
}

function* documentsWith(
  { budget, index }: QueryEvaluator,
  { lookups }: ScoredPart,
  within: DocumentSet | undefined,
): CpuSteps<number> {
  if (budget.shouldYield(Cost.lookup)) yield;
  const [first] = lookups;
  const hasPostingPerDocument = lookups.length === 1 && first?.fields.length === 1;
  if (hasPostingPerDocument && within === undefined) return first.terms.frequency(first.name);
  const set = index.documents.newSet();
  for (const { fields, name, terms } of lookups)
    yield* terms.collect(
      name,
      fields.map(() => true),
      set,
      budget,
    );
  if (within !== undefined) set.intersect(within);
  budget.spend(set.cost);
  return set.size;
}
