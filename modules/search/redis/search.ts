/** FT.SEARCH in the syntax of Redis. */

import { TextMap, TextSet } from '../../../protocol/bytes/text-map.js';
import { fieldNamed } from '../index/schema.js';
import type { SearchIndex } from '../index/search-index.js';
import { positiveTerms, type QueryNode } from '../query/filter.js';
import type { FilterContext } from '../query/filter-parser.js';
import { searchedFields, wordTest } from '../query/matcher.js';
import type { QueryScope } from '../query/matches.js';
import { parseSearch, type SearchPlan, sortField } from '../query/search.js';
import { type ArgumentReader, failure, unexpected } from '../syntax/arguments.js';
import { RedisFilterParser } from './filter-parser.js';
import { refuseOptions } from './left-out.js';
import { RedisQueryOptions } from './query.js';

interface Highlight {
  /** Aliases; null for all text fields. */
  readonly fields: readonly string[] | null;
  readonly open: string;
  readonly close: string;
}

/** A piece of a highlighted text, and its place in the list. */
const BYTES_PER_PIECE = 96;
const MAX_CACHED_WORDS = 8192;
const MAX_FILTERS = 1000;

class SearchOptions extends RedisQueryOptions {
  highlight: Highlight | null = null;
  /** FILTER and GEOFILTER, in the syntax of a query. */
  private readonly filters: string[] = [];

  override read(words: ArgumentReader): void {
    refuseOptions(words, [
      'SUMMARIZE',
      'EXPLAINSCORE',
      'WITHPAYLOADS',
      'PAYLOAD',
      'EXPANDER',
      'NOSTOPWORDS',
    ]);
    if (words.accept('HIGHLIGHT')) this.highlight = this.readHighlight(words);
    else if (words.accept('INFIELDS')) this.inFields = this.readFields(words);
    else if (words.accept('FILTER')) this.readFilter(words, 2);
    else if (words.accept('GEOFILTER')) this.readFilter(words, 4);
    else super.read(words);
  }

  override readCursor(): never {
    throw unexpected('WITHCURSOR');
  }

  private readFields(words: ArgumentReader): string[] {
    return [...new TextSet(words.take(words.count()))].map(
      (name) => fieldNamed(this.index.schema, name).alias,
    );
  }

  private readHighlight(words: ArgumentReader): Highlight {
    const fields = words.accept('FIELDS') ? this.readFields(words) : null;
    const [open = '<b>', close = '</b>'] = words.accept('TAGS') ? words.take(2) : [];
    return { fields, open, close };
  }

  private readFilter(words: ArgumentReader, count: number): void {
    const { alias } = fieldNamed(this.index.schema, words.next());
    const bounds = words.take(count);
    if (!bounds.every((word) => /^[\w(.+-]{1,64}$/.test(word)))
      throw failure(`Invalid filter of \`${alias}\``);
    if (this.filters.push(`@${alias.replace(/\W/g, '\\$&')}:[${bounds.join(' ')}]`) > MAX_FILTERS) {
      throw failure(`A query can have at most ${MAX_FILTERS} filters`);
    }
  }

  protected override filterOf(text: string, context: FilterContext): QueryNode {
    const operands = [super.filterOf(text, context)];
    for (const filter of this.filters)
      operands.push(new RedisFilterParser(filter, context, 2, null).parse());
    return operands.length === 1
      ? (operands[0] as QueryNode)
      : { kind: 'and', operands, proximity: null };
  }
}

/** @param given - The words after the name of the index. */
export function parseRedisSearch(scope: QueryScope, given: readonly string[]): SearchPlan {
  const options = new SearchOptions(scope.index, scope.settings);
  const plan = parseSearch(scope, given, options);
  const { highlight } = options;
  const { count, hasScores, query, sortBy } = plan;
  const { schema } = scope.index;
  const hasOwnScores = query.knn === null && schema.scoreField !== undefined;
  const isRanked = sortBy === null && count > 0 && (hasOwnScores || options.hasRelevance(query));
  const sorted =
    schema.keyType === 'HASH' && plan.returned === null ? sortField(schema, plan) : undefined;
  return {
    ...plan,
    query: { ...query, scorer: isRanked || hasScores ? options.scorerFor(query) : null },
    hasStoredSortKeys: sorted !== undefined && !sorted.flags?.includes('SORTABLE'),
    decorate: highlight && highlighter(scope.index, query.filter, highlight),
  };
}

/** Returns what puts tags around the words of a text field that a term of the query stands for. */
function highlighter(
  { textIndex }: SearchIndex,
  filter: QueryNode,
  { close, fields, open }: Highlight,
): SearchPlan['decorate'] {
  const { analyzer, heap } = textIndex;
  const tests = new TextMap<string, ((word: string) => boolean)[]>();
  for (const term of positiveTerms(filter)) {
    const isSearched = searchedFields(textIndex, term);
    for (const [i, { alias, identifier, isStemmed }] of textIndex.fields.entries()) {
      if (!isSearched[i] || fields?.includes(alias) === false) continue;
      const test = wordTest(
        textIndex,
        term.form === 'stemmed' && !isStemmed ? { ...term, form: 'exact' } : term,
      );
      tests.getOrInsert(identifier, []).push(test);
    }
  }
  return (identifier, text) => {
    const own = tests.get(identifier);
    if (own === undefined) return text;
    // A test stems its word, and a long text repeats most words.
    const verdicts = new TextMap<string, boolean>();
    const pieces: string[] = [];
    let copied = 0;
    for (let start = 0, end = 0; start < text.length; start = end + 1) {
      end = analyzer.endOfWord(text, start);
      const word = analyzer.wordAt(text, start, end);
      if (word === '' || analyzer.isStopWord(word)) continue;
      const isMarked = verdicts.get(word) ?? own.some((test) => test(word));
      if (verdicts.size < MAX_CACHED_WORDS) verdicts.set(word, isMarked);
      if (!isMarked) continue;
      heap.reserve(2 * BYTES_PER_PIECE);
      pieces.push(text.slice(copied, start), open, text.slice(start, end), close);
      copied = end;
    }
    heap.reserve(text.length + (pieces.length / 4) * (open.length + close.length));
    return pieces.join('') + text.slice(copied);
  };
}
