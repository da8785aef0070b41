/** What ranking needs to know of all documents of an index. */
import { TextMap } from '../../../protocol/bytes/text-map.js';
import type { DocumentSet } from '../store/document-set.js';
import { Cost, type CpuSteps } from '../store/work-budget.js';
import type { Lookup, QueryEvaluator } from './evaluation.js';
import { isExpansion, isScored, positiveNodes } from './filter.js';
import type { Query } from './query.js';
import { partsOf } from './scored-parts.js';
import type { TermStatistics } from './scorers.js';

/** Plain data. Those of shards are summed, so that a document has the same score in a cluster as on one server. */
export interface CorpusStatistics {
  readonly documents: number;
  /** In all text fields of all documents. */
  readonly words: number;
  /** In the order of `positiveTerms`: the documents that each matches, or 0 if its parts are scored. */
  readonly documentFrequencies: readonly number[];
  /** The documents that have each `ScoredPart`. One that is missing is counted when a match has it. */
  readonly partFrequencies?: readonly (readonly [name: string, documents: number])[];
}

/** What the scores of a query are relative to. */
export interface Corpus {
  readonly statistics: CorpusStatistics;
  /** The documents among which a part is counted if the statistics do not have it. Default: all. */
  readonly own: DocumentSet | undefined;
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

/** The documents that this server answers for; undefined if those are all. */
export function* ownDocuments(
  { budget, index }: QueryEvaluator,
  accepts: ((key: Uint8Array) => boolean) | undefined,
): CpuSteps<DocumentSet | undefined> {
  if (accepts === undefined) return undefined;
  const own = yield* index.documents.all(budget);
  for (let at = own.next(0); at >= 0; at = own.next(at + 1)) {
    if (!index.documents.has(at) || !accepts(index.documents.keyBytes(at))) own.delete(at);
    if (budget.shouldYield(Cost.document)) yield;
  }
  return own;
}

/** Leaves out the parts of expansions, of which the matches may need only a few. @param own - From `ownDocuments`. */
export function* corpusStatistics(
  evaluator: QueryEvaluator,
  { filter, scorer }: Query,
  own: DocumentSet | undefined,
): CpuSteps<CorpusStatistics> {
  const { budget, index } = evaluator;
  let words = own ? 0 : index.textIndex.terms.occurrences;
  for (let at = own?.next(0) ?? -1; own && at >= 0; at = own.next(at + 1)) {
    words += index.textIndex.lengthOf(at);
    if (budget.shouldYield(Cost.comparison)) yield;
  }
  const documentFrequencies: number[] = [];
  const parts = new TextMap<string, number>();
  const hasText = index.textIndex.fields.length > 0;
  for (const node of hasText ? positiveNodes(filter).filter(isScored) : []) {
    const hasParts = scorer?.scoresParts?.(node) === true;
    if (hasParts && !isExpansion(node)) {
      yield* evaluator.plan(node);
      for (const { lookups, name } of partsOf(evaluator, node, evaluator.lookupsOf(node)))
        if (!parts.has(name)) parts.set(name, yield* documentsWith(evaluator, lookups, own));
    }
    if (node.kind !== 'word') continue;
    const counted = scorer?.countsAllFields ? evaluator.inAllFields(node) : node;
    documentFrequencies.push(hasParts ? 0 : yield* evaluator.count(counted, own));
  }
  const documents = own?.size ?? index.documents.size;
  return { documents, words, documentFrequencies, partFrequencies: [...parts] };
}

/** The number of documents that have one of these words or tags, in any field. */
function* documentsWith(
  { budget, index }: QueryEvaluator,
  lookups: readonly Lookup[],
  own: DocumentSet | undefined,
): CpuSteps<number> {
  if (budget.shouldYield(Cost.lookup)) yield;
  const [first] = lookups;
  if (first !== undefined && lookups.length === 1)
    return yield* first.terms.documentsWith(
      first.name,
      first.fields.map(() => true),
      own,
      budget,
    );
  const set = index.documents.newSet();
  for (const { fields, name, terms } of lookups)
    yield* terms.collect(
      name,
      fields.map(() => true),
      set,
      budget,
    );
  if (own !== undefined) set.intersect(own);
  budget.spend(set.cost);
  return set.size;
}
