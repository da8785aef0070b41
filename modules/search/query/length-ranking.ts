/**
 * Ranks a query whose matches all have the same terms: `*`, or tags and ranges that must all apply. BM25 then depends only on
 * a document's length, and falls with it. So nothing is scored in advance, and a page skips the runs of long documents.
 */
import { RUN_DOCUMENTS } from '../index/text-index.js';
import type { DocumentSet } from '../store/document-set.js';
import type { QueryEvaluator } from './evaluation.js';
import { isExpansion, type QueryNode } from './filter.js';
import type { Scores } from './ranking.js';
import { distinctPatterns, partPrefixOf } from './scored-parts.js';
import type { Scorer, TermScorer } from './scorers.js';
import { type CorpusStatistics, termStatistics } from './statistics.js';

/** Limits the duration of a step. */
const MAX_SKIPPED_RUNS = 64;

type LengthScorer = (length: number) => number;

const NO_SCORE: LengthScorer = () => 0;

/** Null if other things than the length can tell the matches apart. Its scores equal those of `Ranking`. */
export function rankByLength(
  evaluator: QueryEvaluator,
  filter: QueryNode,
  matches: DocumentSet,
  scorer: Scorer,
  statistics: CorpusStatistics,
): Scores | null {
  const { score = 1, scoreField } = evaluator.index.schema;
  if (scorer.scoresParts === undefined || scoreField !== undefined || statistics.words === 0)
    return null;
  const ofTerm = (scoreOf: TermScorer) => (length: number) => scoreOf(1, length, NaN);
  const unweighted = (node: QueryNode): LengthScorer | null => {
    if (node.kind === 'word' || node.kind === 'or') return null;
    if (node.kind === 'and') return sumOf(node.operands.map(weighted));
    if (node.kind === 'all' && scorer.forAll && (node === filter || scorer.scoresInnerAll))
      return ofTerm(scorer.forAll(termStatistics(statistics, statistics.documents)));
    if (node.kind !== 'tags') return NO_SCORE;
    const [tag, other] = distinctPatterns(node);
    if (tag === undefined || other !== undefined || isExpansion(node)) return null;
    const name = partPrefixOf(node) + tag.text;
    const count = statistics.partFrequencies?.find(([part]) => part === name)?.[1] ?? 0;
    return ofTerm(scorer.forTerm(termStatistics(statistics, count)));
  };
  const weighted = (node: QueryNode): LengthScorer | null => {
    const { weight = 1 } = node;
    const scoreOf = unweighted(node);
    if (scoreOf === null || weight === 1) return scoreOf;
    return Number.isFinite(weight) ? (length) => weight * scoreOf(length) : null;
  };
  const sum = weighted(filter);
  if (sum === null) return null;
  const finished = (length: number) => scorer.finish?.(sum(length), score) ?? sum(length) * score;
  return new LengthRanking(evaluator, matches, finished);
}

function sumOf(all: readonly (LengthScorer | null)[]): LengthScorer | null {
  const known = all.filter((one) => one !== null);
  if (known.length < all.length) return null;
  return (length) => known.reduce((sum, scoreOf) => sum + scoreOf(length), 0);
}

class LengthRanking implements Scores {
  private readonly evaluator: QueryEvaluator;
  private readonly matches: DocumentSet;
  private readonly scoreOfLength: LengthScorer;
  /** The least length that is known to score less than `lastMinScore`. */
  private tooLong = Infinity;
  private lastMinScore = -Infinity;

  constructor(evaluator: QueryEvaluator, matches: DocumentSet, scoreOfLength: LengthScorer) {
    this.evaluator = evaluator;
    this.matches = matches;
    this.scoreOfLength = scoreOfLength;
  }

  scoreOf(document: number): number {
    return this.scoreOfLength(this.evaluator.index.textIndex.lengthOf(document));
  }

  rescore(document: number): number {
    return this.scoreOf(document);
  }

  skipBelow(document: number, minScore: number): number {
    const { evaluator, matches } = this;
    const { textIndex } = evaluator.index;
    if (minScore === -Infinity) return document;
    if (minScore < this.lastMinScore) this.tooLong = Infinity;
    this.lastMinScore = minScore;
    let at = document;
    let work = 0;
    for (let runs = 0; at >= 0 && runs < MAX_SKIPPED_RUNS; runs++) {
      const end = at - (at % RUN_DOCUMENTS) + RUN_DOCUMENTS;
      if (this.isTooLong(textIndex.leastLengthNear(at), minScore)) at = matches.next(end);
      for (; at >= 0 && at < end; at = matches.next(at + 1), work++)
        if (!this.isTooLong(textIndex.lengthOf(at), minScore)) break;
      if (at < end) break;
      work += RUN_DOCUMENTS / 8;
    }
    evaluator.budget.spend(work);
    return at;
  }

  private isTooLong(length: number, minScore: number): boolean {
    if (length >= this.tooLong) return true;
    if (!(this.scoreOfLength(length) < minScore)) return false;
    this.tooLong = length;
    return true;
  }
}
