/**
 * Finds the set of documents that match a filter, from postings and sorted numbers. The set is exact for all documents
 * that do not change meanwhile.
 */
import type { NumericFieldIndex, TagFieldIndex } from '../index/fields.js';
import type { SearchIndex } from '../index/search-index.js';
import type { DocumentSet } from '../store/document-set.js';
import { Cost, type Pace, type Steps } from '../store/pace.js';
import type { Terms } from '../store/terms.js';
import { failure } from '../syntax/words.js';
import { stemOf } from '../text/analyzer.js';
import {
  type AndFilter,
  type Filter,
  operandsOf,
  type TagFilter,
  type WordFilter,
} from './filter.js';
import { type Matcher, searchedFields } from './matcher.js';

const THE_ONLY_FIELD = [true];

/** A term whose postings belong to a filter. */
interface Lookup {
  readonly terms: Terms;
  readonly name: string;
  readonly fields: readonly boolean[];
}

export class Evaluation {
  private readonly index: SearchIndex;
  private readonly matcher: Matcher;
  private readonly pace: Pace;
  private readonly maxExpansions: number;
  private readonly lookups = new Map<Filter, Lookup[]>();
  /** About how many entries of the index must be read for a filter. */
  private readonly costs = new Map<Filter, number>();

  constructor(index: SearchIndex, matcher: Matcher, pace: Pace, maxExpansions: number) {
    this.index = index;
    this.matcher = matcher;
    this.pace = pace;
    this.maxExpansions = maxExpansions;
  }

  *run(filter: Filter): Steps<DocumentSet> {
    yield* this.plan(filter);
    return yield* this.setOf(filter);
  }

  /** Expands all words first, so that a query over the limit is refused whatever the order of its operands. */
  private *plan(filter: Filter): Steps {
    const { index, pace } = this;
    let cost = filter.kind === 'all' || filter.kind === 'not' ? index.documents.size : 0;
    if (filter.kind === 'range') {
      cost = index.field<NumericFieldIndex>(filter.field).numbers.estimate(filter.range);
    } else if (filter.kind === 'word' || filter.kind === 'tags') {
      const lookups = yield* filter.kind === 'word' ? this.words(filter) : this.tags(filter);
      this.lookups.set(filter, lookups);
      for (const { name, terms } of lookups) {
        cost += terms.frequency(name);
        if (pace.isDue(Cost.lookup)) yield;
      }
    }
    for (const operand of operandsOf(filter)) {
      yield* this.plan(operand);
      cost += this.costOf(operand);
    }
    this.costs.set(filter, cost);
  }

  private costOf(filter: Filter): number {
    return this.costs.get(filter) ?? 0;
  }

  private *tags({ field, prefixes, tags }: TagFilter): Steps<Lookup[]> {
    const { terms } = this.index.field<TagFieldIndex>(field);
    const names = new Set(tags);
    for (const prefix of new Set(prefixes)) {
      for (const name of yield* this.take(terms.sorted.withPrefix(prefix), Infinity))
        names.add(name);
    }
    return [...names].map((name) => ({ terms, name, fields: THE_ONLY_FIELD }));
  }

  private *words(filter: WordFilter): Steps<Lookup[]> {
    const { maxExpansions, pace } = this;
    const { vocabulary } = this.index;
    const { terms } = vocabulary;
    const { form, text } = filter;
    const fields = searchedFields(vocabulary, filter);
    if (form === 'exact') return [{ terms, name: text, fields }];
    if (form === 'stemmed' || form === 'root') {
      const stemmed = vocabulary.fields.map((one, i) => one.isStemmed && fields[i] === true);
      const stem = stemOf(text);
      const variants =
        form === 'root' ? [stem] : yield* this.take(vocabulary.withStem(stem), Infinity);
      const others = variants.filter((name) => name !== text);
      return [
        { terms, name: text, fields },
        ...others.map((name) => ({ terms, name, fields: stemmed })),
      ];
    }
    const limit = maxExpansions + 1;
    let names: string[];
    if (form === 'fuzzy') names = yield* vocabulary.near(text, filter.distance, limit, pace);
    else if (form === 'prefix') names = yield* this.take(terms.sorted.withPrefix(text), limit);
    else names = yield* this.take(vocabulary.withSuffix(text), limit);
    if (names.length < limit) return names.map((name) => ({ terms, name, fields }));
    throw failure(
      `Query term \`${text}\` matches more than ${maxExpansions} words, the limit of search.max-term-expansions`,
    );
  }

  private *take(names: Iterable<string>, limit: number): Steps<string[]> {
    const taken: string[] = [];
    for (const name of names) {
      if (taken.push(name) === limit) break;
      if (this.pace.isDue(Cost.document)) yield;
    }
    return taken;
  }

  private *setOf(filter: Filter): Steps<DocumentSet> {
    if (filter.kind === 'and') return yield* this.intersection(filter);
    const { documents } = this.index;
    const isComplement = filter.kind === 'all' || filter.kind === 'not';
    const set = isComplement ? yield* documents.all(this.pace) : documents.newSet();
    if (this.pace.isDue(set.cost)) yield;
    if (filter.kind === 'not') set.subtract(yield* this.setOf(filter.operand));
    else if (!isComplement) yield* this.addTo(set, filter);
    return set;
  }

  private *addTo(set: DocumentSet, filter: Filter): Steps {
    const { index, pace } = this;
    if (filter.kind === 'or') {
      for (const operand of filter.operands) yield* this.addTo(set, operand);
    } else if (filter.kind === 'range') {
      yield* index.field<NumericFieldIndex>(filter.field).numbers.collect(filter.range, set, pace);
    } else if (filter.kind === 'word' || filter.kind === 'tags') {
      for (const { fields, name, terms } of this.lookups.get(filter) ?? []) {
        yield* terms.collect(name, fields, set, pace);
      }
    } else set.unite(yield* this.setOf(filter));
  }

  /** Begins with the cheapest operand. When few documents are left, it asks each of them instead of the postings. */
  private *intersection(filter: AndFilter): Steps<DocumentSet> {
    const [first, ...others] = filter.operands.toSorted((a, b) => this.costOf(a) - this.costOf(b));
    const set = yield* this.setOf(first as Filter);
    for (const operand of others) {
      const wanted = operand.kind === 'not' ? operand.operand : operand;
      if (set.size * Cost.document < this.costOf(wanted)) yield* this.keepMatching(set, operand);
      else if (wanted === operand) set.intersect(yield* this.setOf(wanted));
      else set.subtract(yield* this.setOf(wanted));
      if (this.pace.isDue(set.cost)) yield;
    }
    if (filter.proximity !== null) yield* this.keepMatching(set, filter);
    return set;
  }

  private *keepMatching(set: DocumentSet, filter: Filter): Steps {
    const { matcher, pace } = this;
    for (let document = set.next(0); document >= 0; document = set.next(document + 1)) {
      if (!matcher.matches(filter, document)) set.delete(document);
      if (pace.isDue(matcher.work)) yield;
    }
  }
}
