/**
 * Scores documents by their relevance to the terms of a query.
 *
 * A document's score is the sum over the terms by which it matches, times its own score. Ranges and negations add nothing.
 *
 * The nodes for which a scorer has `scoresParts` are left to `WordScores`. Any other term counts as one, whatever words it
 * stands for: its frequency in a document is that of all of them, each weighted by its field, and its document frequency
 * is the number of documents that it matches.
 *
 * All matches are scored together, one term at a time, from the postings and from columns of the index.
 */
import { fewNumbers } from '../../../protocol/bytes/byte-views.js';
import type { DocumentList, DocumentSet } from '../store/document-set.js';
import { Cost, type CpuSteps, finish } from '../store/work-budget.js';
import type { QueryEvaluator } from './evaluation.js';
import {
  isExpansion,
  isScored,
  operandsOf,
  positiveTerms,
  type QueryNode,
  type TermNode,
} from './filter.js';
import { FrequencyReader } from './frequencies.js';
import { FIELD_STRIDE } from './proximity.js';
import type { Scorer, TermScorer } from './scorers.js';
import { type Corpus, type CorpusStatistics, termStatistics } from './statistics.js';
import { WordScores } from './word-scores.js';

/** Limits the duration of a step, and the memory for each level of a nested query. */
const MAX_BATCH_DOCUMENTS = 32_768;

function zeros(length: number): Float64Array {
  return fewNumbers(Float64Array, length).fill(0);
}

function combine(totals: Float64Array, shares: Float64Array, takesBest: boolean): void {
  for (let i = 0; i < totals.length; i++) {
    const total = totals[i] as number;
    totals[i] = takesBest ? Math.max(total, shares[i] as number) : total + (shares[i] as number);
  }
}

/** Documents that are scored together. */
interface Batch {
  /** Sorted. */
  readonly documents: Int32Array;
  /** Whether it is one document that was written during the query. It may have words that the terms were not expanded to. */
  readonly isRewritten: boolean;
}

/** The scores of a query's matches. */
export interface Scores {
  /** The score of a match that has not changed during the query. */
  scoreOf(document: number): number;
  /** The score of a match that has changed. */
  rescore(document: number): number;
  /** Returns this match, a later one, or -1 for none. Those that it skips score less than `minScore`. */
  skipBelow(document: number, minScore: number): number;
}

export class Ranking implements Scores {
  private readonly evaluator: QueryEvaluator;
  private readonly filter: QueryNode;
  private readonly scorer: Scorer;
  private readonly statistics: CorpusStatistics;
  private readonly documentFrequencies: ReadonlyMap<TermNode, number | undefined>;
  private readonly frequencies: FrequencyReader;
  private readonly words: WordScores | null;
  private readonly matches: DocumentSet;
  /** For alternatives other than single terms: those of `matches` that they match. */
  private readonly alternatives = new Map<QueryNode, DocumentSet>();
  /** The matches in order, and their scores. */
  private readonly list: DocumentList;
  private readonly scores: Float64Array;

  /** @param evaluator - It has run the filter. */
  constructor(
    evaluator: QueryEvaluator,
    filter: QueryNode,
    matches: DocumentSet,
    scorer: Scorer,
    corpus: Corpus,
  ) {
    const { statistics } = corpus;
    this.evaluator = evaluator;
    this.filter = filter;
    this.scorer = scorer;
    this.statistics = statistics;
    this.documentFrequencies = new Map(
      positiveTerms(filter).map((term, i) => [term, statistics.documentFrequencies[i]]),
    );
    this.list = matches.list();
    this.frequencies = new FrequencyReader(
      this.list,
      evaluator.index.textIndex.weights,
      evaluator.budget,
    );
    this.words = scorer.scoresParts ? new WordScores(evaluator, this.list, scorer, corpus) : null;
    this.matches = matches;
    this.scores = zeros(matches.size);
  }

  *scoreMatches(): CpuSteps {
    for (let start = 0; start < this.scores.length; start += MAX_BATCH_DOCUMENTS) {
      const end = start + MAX_BATCH_DOCUMENTS;
      const batch = { documents: this.list.documents.subarray(start, end), isRewritten: false };
      const sums = this.scores.subarray(start, end);
      yield* this.score(this.filter, batch, sums);
      this.finishScores(batch.documents, sums);
    }
  }

  scoreOf(document: number): number {
    return this.scores[this.list.indexOf(document)] as number;
  }

  skipBelow(document: number, minScore: number): number {
    const { list, scores } = this;
    const first = list.indexOf(document);
    const last = Math.min(first + MAX_BATCH_DOCUMENTS, scores.length - 1);
    let at = first;
    while (at < last && (scores[at] as number) < minScore) at++;
    this.evaluator.budget.spend(at - first);
    return list.documents[at] as number;
  }

  rescore(document: number): number {
    const { budget, index } = this.evaluator;
    const sums = zeros(1);
    const documents = Int32Array.of(document);
    finish(this.score(this.filter, { documents, isRewritten: true }, sums));
    this.finishScores(documents, sums);
    budget.spend(
      (Cost.document + index.textIndex.lengthOf(document)) * this.documentFrequencies.size,
    );
    return sums[0] as number;
  }

  /** Turns the sums over the terms into scores. */
  private finishScores(documents: Int32Array, sums: Float64Array): void {
    const {
      evaluator: { index },
      scorer,
    } = this;
    if ((scorer.finish ?? index.schema.score ?? index.schema.scoreField) === undefined) return;
    for (let i = 0; i < sums.length; i++) {
      const own = index.scoreOf(documents[i] as number);
      sums[i] = scorer.finish?.(sums[i] as number, own) ?? (sums[i] as number) * own;
    }
  }

  /** Writes a node's share of each document's score to `shares`, which must be all zeros. */
  private *score(node: QueryNode, batch: Batch, shares: Float64Array): CpuSteps {
    if (this.evaluator.budget.shouldYield(shares.length)) yield;
    const { scorer, statistics, words } = this;
    // Without any text there is no mean length, so BM25STD scores all documents 0.
    if (node.kind === 'not' || (words !== null && statistics.words === 0)) return;
    if (node.kind === 'all') {
      if (scorer.forAll === undefined || !(node === this.filter || scorer.scoresInnerAll)) return;
      const scoreOf = scorer.forAll(termStatistics(statistics, statistics.documents));
      this.applyScorer(scoreOf, batch, shares.fill(1));
    } else if (words !== null && isScored(node) && scorer.scoresParts?.(node)) {
      if (batch.isRewritten) shares[0] = words.rescore(node, batch.documents[0] as number);
      else yield* words.score(node, batch.documents, shares);
    } else if (node.kind === 'word') yield* this.scoreTerm(node, batch, shares);
    else yield* this.scoreOperands(node, batch, shares);
    const { weight = 1 } = node;
    for (let i = 0; weight !== 1 && i < shares.length; i++)
      shares[i] = weight * (shares[i] as number);
  }

  private *scoreTerm(term: TermNode, batch: Batch, shares: Float64Array): CpuSteps {
    const { evaluator, scorer } = this;
    const { documents } = batch;
    const counted = scorer.countsAllFields ? evaluator.inAllFields(term) : term;
    if (!batch.isRewritten) yield* evaluator.plan(counted);
    const isByDocuments =
      batch.isRewritten ||
      (isExpansion(term) && evaluator.prefersDocuments(this.scores.length, term));
    if (isByDocuments) {
      for (let i = 0; i < shares.length; i++) {
        shares[i] = this.frequencyIn(documents[i] as number, counted);
        if (evaluator.budget.shouldYield(evaluator.matcher.work)) yield;
      }
    } else
      yield* this.frequencies.read(evaluator.lookupsOf(counted), documents[0] as number, shares);
    const statistics = termStatistics(this.statistics, this.documentFrequencies.get(term) ?? 0);
    this.applyScorer(scorer.forTerm(statistics), batch, shares);
  }

  /** Whether a node scores 0 for a document that it does not match. */
  private scoresOnlyMatches(node: QueryNode): boolean {
    const { scorer } = this;
    if (node.kind !== 'word' || node.fields === null) return isScored(node);
    return !scorer.countsAllFields || scorer.scoresParts?.(node) === true;
  }

  private *scoreOperands(node: QueryNode, batch: Batch, totals: Float64Array): CpuSteps {
    const isUnion = node.kind === 'or';
    let shares: Float64Array | undefined;
    for (const operand of operandsOf(node)) {
      shares = shares?.fill(0) ?? zeros(totals.length);
      yield* this.score(operand, batch, shares);
      if (isUnion && !this.scoresOnlyMatches(operand) && shares.some((share) => share !== 0))
        yield* this.clearUnmatched(operand, batch, shares);
      combine(totals, shares, isUnion && this.scorer.takesBestAlternative === true);
    }
  }

  private *clearUnmatched(node: QueryNode, batch: Batch, shares: Float64Array): CpuSteps {
    const { alternatives, evaluator } = this;
    const { documents } = batch;
    if (batch.isRewritten) {
      if (!evaluator.matcher.matches(node, documents[0] as number)) shares[0] = 0;
      return;
    }
    const matched = alternatives.get(node) ?? evaluator.index.documents.newSet();
    if (!alternatives.has(node)) {
      alternatives.set(node, matched);
      matched.unite(this.matches);
      yield* evaluator.narrow(matched, node);
    }
    for (let i = 0; i < shares.length; i++) if (!matched.has(documents[i] as number)) shares[i] = 0;
  }

  private frequencyIn(document: number, term: TermNode): number {
    const { index, matcher } = this.evaluator;
    let frequency = 0;
    matcher.work = Cost.lookup;
    matcher.visitPositions(term, document, (position) => {
      frequency += index.textIndex.weights[Math.floor(position / FIELD_STRIDE)] as number;
      return true;
    });
    return frequency;
  }

  /** Replaces the frequencies of a term with its scores. */
  private applyScorer(scoreOf: TermScorer, batch: Batch, values: Float64Array): void {
    const { textIndex } = this.evaluator.index;
    for (let i = 0; i < values.length; i++) {
      const frequency = values[i] as number;
      if (frequency === 0) continue;
      const document = batch.documents[i] as number;
      values[i] = scoreOf(
        frequency,
        textIndex.lengthOf(document),
        textIndex.maxFrequencies.get(document),
      );
    }
  }
}
