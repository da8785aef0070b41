/**
 * Finds the set of documents that match a filter, from postings and sorted numbers. The set is exact for all documents
 * that do not change meanwhile.
 */

import { TextSet } from '../../../protocol/bytes/text-map.js';
import type { NumericFieldIndex, TagFieldIndex, VectorFieldIndex } from '../index/fields.js';
import { bandOf } from '../index/geo.js';
import type { SearchIndex } from '../index/search-index.js';
import { fitsAffix } from '../index/text-index.js';
import type { DocumentSet } from '../store/document-set.js';
import type { InvertedIndex } from '../store/inverted-index.js';
import { Cost, type CpuSteps, WorkBudget } from '../store/work-budget.js';
import { failure } from '../syntax/arguments.js';
import { stemOf } from '../text/analyzer.js';
import {
  type AndNode,
  hasPositions,
  operandsOf,
  type QueryNode,
  type ScoredNode,
  type TagNode,
  type TermNode,
} from './filter.js';
import { DocumentMatcher, searchedFields } from './matcher.js';

/** Conditions without an index. */
const SCANNED: ReadonlySet<QueryNode['kind']> = new Set(['vectors', 'absence']);
export const THE_ONLY_FIELD = [true];
const BYTES_PER_LOOKUP = 80;
const MAX_KEPT_SETS = 16;
/** For testing one word of a document, in the units of `WorkBudget`. */
const COST_PER_WORD = 8;
const COST_PER_SCORED_DOCUMENT = 4 * Cost.document;

/** A term whose postings belong to a filter. */
export interface Lookup {
  readonly terms: InvertedIndex;
  readonly name: string;
  readonly fields: readonly boolean[];
}

export class QueryEvaluator {
  readonly index: SearchIndex;
  readonly matcher: DocumentMatcher;
  readonly budget = new WorkBudget();
  private readonly maxExpansions: number;
  private readonly lookups = new Map<QueryNode, Lookup[]>();
  /** About how many entries of the index must be read for a filter. */
  private readonly costs = new Map<QueryNode, number>();
  /** The sets that `count` has made, each until it is first needed. */
  private readonly keptSets = new Map<QueryNode, DocumentSet>();
  private readonly widened = new Map<TermNode, TermNode>();

  constructor(index: SearchIndex, maxExpansions: number) {
    this.index = index;
    this.matcher = new DocumentMatcher(index);
    this.maxExpansions = index.rules.limitsExpansions ? maxExpansions : Infinity;
  }

  *run(filter: QueryNode): CpuSteps<DocumentSet> {
    yield* this.plan(filter);
    return yield* this.setOf(filter);
  }

  /** The number of documents that have a term. */
  *count(term: TermNode, within: DocumentSet | undefined): CpuSteps<number> {
    const set = yield* this.run(term);
    if (within !== undefined) set.intersect(within);
    else if (this.keptSets.size < MAX_KEPT_SETS) this.keptSets.set(term, set);
    return set.size;
  }

  /** The words that a term stands for. It must be part of a filter that has been run. */
  lookupsOf(filter: TermNode | TagNode): readonly Lookup[] {
    return this.lookups.get(filter) ?? [];
  }

  /** The same term in all fields that can be searched. It is the same object each time. */
  inAllFields(term: TermNode): TermNode {
    if (term.fields === null) return term;
    const known = this.widened.get(term);
    if (known !== undefined) return known;
    const { textIndex } = this.index;
    const searched = searchedFields(textIndex, term);
    const hasStems = textIndex.fields.some(({ isStemmed }, i) => isStemmed && searched[i]);
    const isExact = !hasStems && (term.form === 'stemmed' || term.form === 'root');
    const fields = textIndex.fields.flatMap(({ alias, flags }, i) =>
      searched[i] || !flags?.includes('NOINDEX') ? alias : [],
    );
    const isSame = fields.length === searched.filter(Boolean).length;
    const widened = isSame ? term : { ...term, fields, form: isExact ? 'exact' : term.form };
    this.widened.set(term, widened);
    return widened;
  }

  /** Whether it costs less to score so many documents by their own words or tags than by the postings of a planned node. */
  prefersDocuments(count: number, node: ScoredNode): boolean {
    const { documents, textIndex } = this.index;
    const { terms } =
      node.kind === 'word' ? textIndex : this.index.field<TagFieldIndex>(node.field);
    const patterns = node.kind === 'word' ? 1 : node.patterns.length;
    const meanLength = terms.occurrences / documents.size;
    const costOfDocument = COST_PER_SCORED_DOCUMENT + meanLength * (Cost.lookup + patterns);
    const costOfLookups = this.lookupsOf(node).length * (Cost.document + patterns);
    return count * costOfDocument < this.costOf(node) + costOfLookups + (patterns * count) / 2;
  }

  /** Expands all words first, so that a query over the limit is refused whatever the order of its operands. */
  *plan(filter: QueryNode): CpuSteps {
    if (this.costs.has(filter)) return;
    const { index, budget } = this;
    let cost = filter.kind === 'all' || filter.kind === 'not' ? index.documents.size : 0;
    if (filter.kind === 'range' || filter.kind === 'geo') {
      const range = filter.kind === 'geo' ? bandOf(filter.circle) : filter.range;
      cost = index.field<NumericFieldIndex>(filter.field).numbers.estimate(range);
      if (filter.kind === 'geo') cost *= Cost.document;
    } else if (filter.kind === 'keys') {
      cost = filter.keys.size * Cost.lookup;
    } else if (SCANNED.has(filter.kind)) {
      // Each document is asked, so a conjunction does that only for those that its other operands leave.
      cost = (index.documents.size + 1) * Cost.document;
    } else if (filter.kind === 'word' || filter.kind === 'tags') {
      const lookups = yield* filter.kind === 'word' ? this.words(filter) : this.tags(filter);
      this.lookups.set(filter, lookups);
      for (const { name, terms } of lookups) {
        cost += terms.frequency(name);
        if (budget.shouldYield(Cost.lookup)) yield;
      }
    }
    for (const operand of operandsOf(filter)) {
      yield* this.plan(operand);
      cost += this.costOf(operand);
    }
    this.costs.set(filter, cost);
  }

  private costOf(filter: QueryNode): number {
    return this.costs.get(filter) ?? 0;
  }

  private *tags({ field, patterns }: TagNode): CpuSteps<Lookup[]> {
    const { terms } = this.index.field<TagFieldIndex>(field);
    const names = new TextSet<string>();
    for (const { form, text } of patterns) {
      const candidates =
        form === 'exact' ? [text] : terms.sorted.withPrefix(form === 'prefix' ? text : '');
      for (const name of candidates) {
        if (fitsAffix(form, text, name)) names.add(name);
        if (this.budget.shouldYield(Cost.document)) yield;
      }
    }
    this.index.keyspace.heap.reserve(names.size * BYTES_PER_LOOKUP);
    return [...names].map((name) => ({ terms, name, fields: THE_ONLY_FIELD }));
  }

  private *words(filter: TermNode): CpuSteps<Lookup[]> {
    const { maxExpansions, budget } = this;
    const { textIndex } = this.index;
    const { terms } = textIndex;
    const { form, text } = filter;
    const fields = searchedFields(textIndex, filter);
    if (form === 'exact') return [{ terms, name: text, fields }];
    if (form === 'stemmed' || form === 'root') {
      const stemmed = textIndex.fields.map((one, i) => one.isStemmed && fields[i] === true);
      const stem = stemOf(text);
      const variants = form === 'root' ? [stem] : [...textIndex.withStem(stem)];
      const others = variants.filter((name) => name !== text);
      return [
        { terms, name: text, fields },
        ...others.map((name) => ({ terms, name, fields: stemmed })),
      ];
    }
    const lookups: Lookup[] = [];
    const hasAllFields = fields.every(Boolean);
    for (const name of textIndex.expand(filter)) {
      if (budget.shouldYield(Cost.document)) yield;
      if (name === null || !(hasAllFields || (yield* terms.occursIn(name, fields, budget))))
        continue;
      textIndex.heap.reserve(BYTES_PER_LOOKUP + name.length);
      if (lookups.push({ terms, name, fields }) <= maxExpansions) continue;
      throw failure(
        `Query term \`${text}\` matches more than ${maxExpansions} words, the limit of search.max-term-expansions`,
      );
    }
    return lookups;
  }

  private *setOf(filter: QueryNode): CpuSteps<DocumentSet> {
    const kept = this.keptSets.get(filter);
    if (kept !== undefined) {
      this.keptSets.delete(filter);
      return kept;
    }
    if (filter.kind === 'and') return yield* this.intersection(filter);
    if (filter.kind === 'geo' || SCANNED.has(filter.kind)) {
      return yield* this.judged(filter);
    }
    const { documents } = this.index;
    const isComplement = filter.kind === 'all' || filter.kind === 'not';
    const set = isComplement ? yield* documents.all(this.budget) : documents.newSet();
    if (this.budget.shouldYield(set.cost)) yield;
    if (filter.kind === 'not') set.subtract(yield* this.setOf(filter.operand));
    else if (!isComplement) yield* this.addTo(set, filter);
    return set;
  }

  /** For conditions whose index gives only candidates. */
  private *judged(filter: QueryNode): CpuSteps<DocumentSet> {
    const { budget, index } = this;
    const set =
      filter.kind === 'geo' ? index.documents.newSet() : yield* index.documents.all(budget);
    if (filter.kind === 'geo') {
      yield* index
        .field<NumericFieldIndex>(filter.field)
        .numbers.collect(bandOf(filter.circle), set, budget);
    }
    yield* this.keepMatching(set, filter);
    return set;
  }

  private *addTo(set: DocumentSet, filter: QueryNode): CpuSteps {
    const { index, budget } = this;
    if (filter.kind === 'or') {
      for (const operand of filter.operands) yield* this.addTo(set, operand);
    } else if (filter.kind === 'range') {
      yield* index
        .field<NumericFieldIndex>(filter.field)
        .numbers.collect(filter.range, set, budget);
    } else if (filter.kind === 'word' || filter.kind === 'tags') {
      for (const { fields, name, terms } of this.lookupsOf(filter)) {
        yield* terms.collect(name, fields, set, budget);
      }
    } else if (filter.kind === 'keys') yield* this.addKeys(set, filter.keys);
    else set.unite(yield* this.setOf(filter));
  }

  /** Returns the set. */
  *addKeys(set: DocumentSet, keys: Iterable<string>): CpuSteps<DocumentSet> {
    for (const key of keys) {
      const document = this.index.documents.find(key);
      if (document >= 0) set.add(document);
      if (this.budget.shouldYield(Cost.lookup)) yield;
    }
    return set;
  }

  /** Begins with the cheapest operand. */
  private *intersection(filter: AndNode): CpuSteps<DocumentSet> {
    const [first, ...others] = filter.operands.toSorted((a, b) => this.costOf(a) - this.costOf(b));
    const set = yield* this.setOf(first as QueryNode);
    for (const operand of others) yield* this.narrow(set, operand);
    if (filter.proximity === null) return set;
    const hasFewLeft = set.size * Cost.document < this.costOf(filter);
    const phrase = hasFewLeft ? null : this.matcher.phraseOf(filter);
    yield* phrase?.narrow(set, this.budget) ?? this.keepMatching(set, filter);
    return set;
  }

  /** Keeps the documents that match a part of the filter. If they are few, it asks each of them instead of the postings. */
  *narrow(set: DocumentSet, operand: QueryNode): CpuSteps {
    const { documents, textIndex } = this.index;
    const wanted = operand.kind === 'not' ? operand.operand : operand;
    const meanLength = hasPositions(wanted) ? textIndex.terms.occurrences / documents.size : 0;
    const costOfAsking = set.size * (Cost.document + meanLength * COST_PER_WORD);
    if (!this.keptSets.has(wanted) && costOfAsking < this.costOf(wanted))
      yield* this.keepMatching(set, operand);
    else if (wanted === operand) set.intersect(yield* this.setOf(wanted));
    else set.subtract(yield* this.setOf(wanted));
    if (this.budget.shouldYield(set.cost)) yield;
  }

  private *keepMatching(set: DocumentSet, filter: QueryNode): CpuSteps {
    const { matcher, budget } = this;
    const wanted = filter.kind === 'not' ? filter.operand : filter;
    if (wanted.kind === 'vectors') {
      const { vectors } = this.index.field<VectorFieldIndex>(wanted.field);
      const near = yield* vectors.within(set, wanted.vector, wanted.radius);
      return wanted === filter ? set.intersect(near) : set.subtract(near);
    }
    for (let document = set.next(0); document >= 0; document = set.next(document + 1)) {
      if (!matcher.matches(filter, document)) set.delete(document);
      if (budget.shouldYield(matcher.work)) yield;
    }
  }
}
