/** The options that Redis adds to FT.SEARCH and FT.AGGREGATE alike. */
import type { ValueForm } from '../index/document-readers.js';
import { attributesIn, KNN_ARROW } from '../query/attributes.js';
import { positiveNodes, positiveTerms, type QueryNode } from '../query/filter.js';
import type { FilterContext } from '../query/filter-parser.js';
import {
  type CursorOptions,
  DEFAULT_CURSOR,
  type Query,
  QueryOptions,
  splitAt,
} from '../query/query.js';
import { REDIS_SCORER, REDIS_SCORERS, type Scorer } from '../query/scorers.js';
import { type ArgumentReader, failure, MAX_UINT32, upperAscii } from '../syntax/arguments.js';
import { MAX_TIMEOUT_MS } from '../syntax/settings.js';
import { RedisFilterParser } from './filter-parser.js';
import { leftOut, readLanguage } from './left-out.js';

/** Options that only choose how Redis executes a filtered KNN query. */
const KNN_HINTS = /\s(?:HYBRID_POLICY|BATCH_SIZE|EPSILON)\s+[^ \t-\r\]]+/gi;
const KNN_OPTIONS: Readonly<Record<string, string>> = { yield_distance_as: 'AS' };

export class RedisQueryOptions extends QueryOptions {
  override scorer = REDIS_SCORER;
  protected override dialect = this.settings['default-dialect'];
  protected inFields: readonly string[] | null = null;

  /** DIALECT 3 returns all matches of a JSON path. */
  override get valueForm(): ValueForm {
    return this.dialect < 3 ? 'firstValue' : 'allValues';
  }

  override read(words: ArgumentReader): void {
    if (words.accept('LANGUAGE')) readLanguage(words);
    // The count is always exact.
    else if (!words.accept('WITHCOUNT') && !words.accept('WITHOUTCOUNT')) super.read(words);
  }

  override scorerNamed(name: string): Scorer {
    const scorer = REDIS_SCORERS.get(upperAscii(name));
    if (scorer === undefined) throw leftOut(`The scorer \`${name}\``);
    return scorer;
  }

  override scorerFor(query: Query): Scorer {
    const { scorer } = this;
    const hasRelevance = this.hasRelevance(query);
    if (query.knn !== null) {
      if (hasRelevance) return { ...scorer, ordersNeighbors: true };
      // Before a KNN clause, BM25STD gives `*` no score.
      return scorer.scoresParts ? { ...scorer, forAll: undefined } : scorer;
    }
    // Redis orders ties by the age of the documents, to which unranked matches come closer than keys.
    const hasWords = positiveTerms(query.filter).length > 0;
    const keepsTies = hasRelevance && !hasWords && this.index.schema.scoreField === undefined;
    return keepsTies ? { ...scorer, ties: 'unranked' } : scorer;
  }

  /** Whether the filter can give its matches different scores. */
  hasRelevance({ filter, knn }: Query): boolean {
    const { scorer } = this;
    if (this.index.textIndex.fields.length === 0) return false;
    if (filter.kind === 'all') return knn === null && scorer.forAll !== undefined;
    return positiveNodes(filter).some(
      (node) => node.kind === 'word' || (node.kind === 'tags' && scorer.scoresParts?.(node)),
    );
  }

  override readCursor(words: ArgumentReader): CursorOptions {
    const cursor = { ...DEFAULT_CURSOR, isSnapshot: false };
    for (;;) {
      if (words.accept('COUNT')) cursor.count = words.count(MAX_UINT32) || DEFAULT_CURSOR.count;
      else if (!words.accept('MAXIDLE')) return cursor;
      else cursor.maxIdleMs = Math.min(words.count() || Infinity, DEFAULT_CURSOR.maxIdleMs);
    }
  }

  override checkAllUsed(): void {}

  protected override checkOptions(): void {
    this.timeoutMs = Math.min(this.timeoutMs, MAX_TIMEOUT_MS);
    if (this.dialect < 1 || this.dialect > 4) {
      throw failure('DIALECT requires a non negative integer >=1 and <= 4');
    }
  }

  /** `=>{` begins attributes. Those after the KNN clause become its options. */
  protected override splitAtKnn(text: string): [string, string | undefined] {
    const [filter, rest] = splitAt(text, KNN_ARROW);
    if (rest === undefined) return [filter, rest];
    const [clause, attributes = '{}'] = splitAt(rest, /=>/y);
    const options = attributesIn(attributes).map(
      ([name, value]) => ` ${KNN_OPTIONS[name] ?? name} ${value}`,
    );
    return [filter, clause.replace(/\]$/, () => `${options.join('')}]`).replace(KNN_HINTS, '')];
  }

  protected override filterOf(text: string, context: FilterContext): QueryNode {
    return new RedisFilterParser(text, context, this.dialect, this.inFields).parse();
  }

  /** A parameter that it names may still follow. */
  override checkFilter(): void {}
}
