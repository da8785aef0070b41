/**
 * Scores documents by their relevance to the terms of a query.
 *
 * A term counts as one, whatever words it stands for: its frequency in a document is that of all of them, each weighted
 * by its field, and its document frequency is the number of documents that it matches. A document's score is the sum
 * over the terms by which it matches. Tags, ranges and negations add nothing.
 */
import type { SearchIndex } from '../index/search-index.js';
import { GAP } from '../store/inverted-index.js';
import { operandsOf, positiveTerms, type QueryNode, type TermNode } from './filter.js';
import type { DocumentMatcher } from './matcher.js';
import { FIELD_STRIDE } from './proximity.js';

const BYTES_PER_COUNT = 100;

/** Plain data. Those of shards are summed, so that a document has the same score in a cluster as on one server. */
export interface CorpusStatistics {
  readonly documents: number;
  /** In all text fields of all documents. */
  readonly words: number;
  /** In the order of `positiveTerms`: the documents that each matches. */
  readonly documentFrequencies: readonly number[];
}

export function sumOfStatistics(
  all: readonly CorpusStatistics[],
  termCount: number,
): CorpusStatistics {
  const sum = (of: (one: CorpusStatistics) => number) =>
    all.reduce((total, one) => total + of(one), 0);
  return {
    documents: sum(({ documents }) => documents),
    words: sum(({ words }) => words),
    documentFrequencies: Array.from({ length: termCount }, (_, i) =>
      sum((one) => one.documentFrequencies[i] ?? 0),
    ),
  };
}

/** What a scorer knows of one term in one document. */
export interface TermMatch {
  readonly frequency: number;
  readonly documentFrequency: number;
  readonly documents: number;
  /** In words: that of the document, and the mean of all. */
  readonly length: number;
  readonly meanLength: number;
  /** The frequency of the document's most frequent word. */
  maxFrequency(): number;
}

export interface Scorer {
  ofTerm(match: TermMatch): number;
  /** Whether only the best of several alternatives counts. */
  readonly takesBestAlternative?: boolean;
  /** Whether the query `*` counts as a term that each document has once. */
  readonly scoresAll?: boolean;
  /** Makes the score of the sum. */
  finish?(sum: number): number;
}

/** The words in the text fields of a document. */
export function lengthOf({ textIndex: { fields, terms } }: SearchIndex, document: number): number {
  let length = 0;
  for (const field of fields.keys()) {
    for (const term of terms.termsOf(document, field)) if (term !== GAP) length++;
  }
  return length;
}

export class Ranking {
  /** The cost of the last `scoreOf`, in the units of `WorkBudget`. */
  work = 0;
  private readonly index: SearchIndex;
  private readonly matcher: DocumentMatcher;
  private readonly filter: QueryNode;
  private readonly scorer: Scorer;
  private readonly statistics: CorpusStatistics;
  private readonly documentFrequencies: ReadonlyMap<TermNode, number | undefined>;
  private length = 0;
  private maxFrequency: number | undefined;

  constructor(
    index: SearchIndex,
    matcher: DocumentMatcher,
    filter: QueryNode,
    scorer: Scorer,
    statistics: CorpusStatistics,
  ) {
    this.index = index;
    this.matcher = matcher;
    this.filter = filter;
    this.scorer = scorer;
    this.statistics = statistics;
    this.documentFrequencies = new Map(
      positiveTerms(filter).map((term, i) => [term, statistics.documentFrequencies[i]]),
    );
  }

  /** @param document - It matches the filter. */
  scoreOf(document: number): number {
    this.length = lengthOf(this.index, document);
    this.maxFrequency = undefined;
    this.work = this.length * (1 + this.documentFrequencies.size);
    const sum =
      this.filter.kind === 'all' && this.scorer.scoresAll
        ? this.ofFrequencies(1, this.statistics.documents || 1, document)
        : this.share(this.filter, document);
    return this.scorer.finish?.(sum) ?? sum;
  }

  private share(node: QueryNode, document: number): number {
    const { weight = 1 } = node;
    if (node.kind === 'word') return weight * this.ofTerm(node, document);
    if (node.kind === 'not') return 0;
    const takesBest = node.kind === 'or' && this.scorer.takesBestAlternative;
    let total = 0;
    for (const operand of operandsOf(node)) {
      // A term that the document lacks gets 0 anyway.
      if (node.kind === 'or' && operand.kind !== 'word' && !this.matcher.matches(operand, document))
        continue;
      const share = this.share(operand, document);
      total = takesBest ? Math.max(total, share) : total + share;
    }
    return weight * total;
  }

  private ofTerm(term: TermNode, document: number): number {
    const { fields } = this.index.textIndex;
    let frequency = 0;
    this.matcher.visitPositions(term, document, (position) => {
      frequency += fields[Math.floor(position / FIELD_STRIDE)]?.weight ?? 1;
      return true;
    });
    if (frequency === 0) return 0;
    // The document may have come after the statistics were taken.
    return this.ofFrequencies(frequency, this.documentFrequencies.get(term) || 1, document);
  }

  private ofFrequencies(frequency: number, documentFrequency: number, document: number): number {
    const documents = Math.max(this.statistics.documents, documentFrequency);
    return this.scorer.ofTerm({
      frequency,
      documentFrequency,
      documents,
      length: this.length,
      meanLength: this.statistics.words / documents || 1,
      maxFrequency: () => {
        this.maxFrequency ??= this.findMaxFrequency(document);
        return this.maxFrequency;
      },
    });
  }

  private findMaxFrequency(document: number): number {
    const { fields, heap, terms } = this.index.textIndex;
    heap.reserve(BYTES_PER_COUNT * this.length);
    const counts = new Map<number, number>();
    let max = 0;
    for (const [field, { weight }] of fields.entries()) {
      for (const term of terms.termsOf(document, field)) {
        const count = term === GAP ? 0 : (counts.get(term) ?? 0) + weight;
        counts.set(term, count);
        max = Math.max(max, count);
      }
    }
    return max;
  }
}
