/** Scores the terms and tags of a query by their `ScoredPart`s. The cost is that of reading their postings. */
import { fewNumbers } from '../../../protocol/bytes/byte-views.js';
import { TextMap } from '../../../protocol/bytes/text-map.js';
import type { Ref } from '../../module.js';
import type { TagFieldIndex } from '../index/fields.js';
import type { DocumentList } from '../store/document-set.js';
import { type CpuSteps, finish } from '../store/work-budget.js';
import type { QueryEvaluator } from './evaluation.js';
import type { ScoredNode } from './filter.js';
import { FrequencyReader } from './frequencies.js';
import { type PartLists, partsOf, type ScoredPart } from './scored-parts.js';
import { floatBm25, type Scorer } from './scorers.js';
import { type CorpusStatistics, termStatistics } from './statistics.js';

/** It serves one query, whose filter the evaluator has run. */
export class WordScores {
  private readonly evaluator: QueryEvaluator;
  private readonly scorer: Scorer;
  private readonly statistics: CorpusStatistics;
  private readonly documentFrequencies: ReadonlyMap<string, number>;
  private readonly readers: Readonly<Record<ScoredNode['kind'], FrequencyReader>>;
  private readonly parts = new Map<ScoredNode, PartLists>();

  constructor(
    evaluator: QueryEvaluator,
    matches: DocumentList,
    scorer: Scorer,
    statistics: CorpusStatistics,
  ) {
    const { budget, index } = evaluator;
    this.evaluator = evaluator;
    this.scorer = scorer;
    this.statistics = statistics;
    this.documentFrequencies = new TextMap(statistics.partFrequencies ?? []);
    this.readers = {
      word: new FrequencyReader(matches, index.textIndex.weights, budget),
      tags: new FrequencyReader(matches, [1], budget),
    };
  }

  /** `*` is a word that each document has once, with an IDF of 1. */
  scoreAll(documents: Int32Array, shares: Float64Array): void {
    const { textIndex } = this.evaluator.index;
    const scoreOf = floatBm25(1, termStatistics(this.statistics, 1).meanLength);
    for (let i = 0; i < shares.length; i++)
      shares[i] = scoreOf(1, textIndex.lengthOf(documents[i] as number));
  }

  /** Adds a node's scores to `shares`. @param documents - Consecutive matches. */
  *score(node: ScoredNode, documents: Int32Array, shares: Float64Array): CpuSteps {
    const { evaluator } = this;
    const lists =
      this.parts.get(node) ?? (yield* partsOf(evaluator, node, evaluator.lookupsOf(node)));
    this.parts.set(node, lists);
    // Only the places that a part has written are read and cleared, because there can be many rare parts.
    const frequencies = fewNumbers(Float64Array, shares.length).fill(0);
    const best = fewNumbers(Float64Array, shares.length).fill(0);
    for (const parts of lists) {
      const scored: number[] = [];
      for (const part of parts) {
        const found: number[] = [];
        yield* this.readers[node.kind].read(
          part.lookups,
          documents[0] as number,
          frequencies,
          found,
        );
        const scoreOf = this.scorerOf(node, part);
        for (const i of found) {
          if (best[i] === 0) scored.push(i);
          best[i] = Math.max(
            best[i] as number,
            scoreOf(frequencies[i] as number, documents[i] as number),
          );
          frequencies[i] = 0;
        }
        if (evaluator.budget.shouldYield(1 + found.length)) yield;
      }
      for (const i of scored) {
        shares[i] = (shares[i] as number) + (best[i] as number);
        best[i] = 0;
      }
    }
  }

  /** For a document that was written during the query. It may have words that the node was not expanded to. */
  rescore(node: ScoredNode, document: number): number {
    const { index, matcher } = this.evaluator;
    const { terms } =
      node.kind === 'word' ? index.textIndex : index.field<TagFieldIndex>(node.field);
    const own = new Set<Ref>(node.kind === 'tags' ? terms.termsOf(document, 0) : []);
    if (node.kind === 'word')
      matcher.visitPositions(node, document, (_, word) => own.add(word).size > 0);
    const found = Array.from(own, (term) => ({ name: terms.nameOf(term) }));
    const scoreOf = (part: ScoredPart) => {
      let frequency = 0;
      for (const { fields, name } of part.lookups) {
        const term = terms.find(name);
        if (!own.has(term)) continue;
        frequency += node.kind === 'tags' ? 1 : this.frequencyIn(document, term, fields);
      }
      return this.scorerOf(node, part)(frequency, document);
    };
    return finish(partsOf(this.evaluator, node, found))
      .map((parts) => parts.reduce((best, part) => Math.max(best, scoreOf(part)), 0))
      .reduce((sum, score) => sum + score, 0);
  }

  private frequencyIn(document: number, word: Ref, fields: readonly boolean[]): number {
    const { terms, weights } = this.evaluator.index.textIndex;
    let frequency = 0;
    for (const [field, weight] of weights.entries())
      for (const term of fields[field] ? terms.termsOf(document, field) : [])
        if (term === word) frequency += weight;
    return frequency;
  }

  private scorerOf(
    { kind }: ScoredNode,
    { name }: ScoredPart,
  ): (frequency: number, document: number) => number {
    const { textIndex } = this.evaluator.index;
    const scoreOf = this.scorer.forTerm(
      termStatistics(this.statistics, this.documentFrequencies.get(name) ?? 0),
    );
    const cap = kind === 'tags' ? 1 : Infinity;
    return (frequency, document) =>
      scoreOf(
        Math.min(frequency, cap),
        textIndex.lengthOf(document),
        textIndex.maxFrequencies.get(document),
      );
  }
}
