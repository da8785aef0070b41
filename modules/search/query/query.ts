/** What FT.SEARCH and FT.AGGREGATE share: the query string with its KNN clause, and the options that bear on it. */

import { TextMap, TextSet } from '../../../protocol/bytes/text-map.js';
import type { ValueForm } from '../index/document-readers.js';
import type { SearchIndex } from '../index/search-index.js';
import {
  type ArgumentReader,
  checkPositive,
  explained,
  failure,
  MAX_UINT32,
  optionValue,
  trimBlanks,
  unexpected,
  upperAscii,
} from '../syntax/arguments.js';
import { MAX_TIMEOUT_MS, type SearchSettings } from '../syntax/settings.js';
import { KNN_ARROW } from './attributes.js';
import {
  ALL,
  isScored,
  operandsOf,
  positiveNodes,
  type QueryNode,
  type VectorRangeNode,
} from './filter.js';
import { type FilterContext, FilterParser, NO_OFFSETS } from './filter-parser.js';
import { type Scorer, VALKEY_SCORER } from './scorers.js';
import { withValkeyStemming } from './stemming.js';
import { type Knn, knnOf, readKnnClause, type VectorContext } from './vectors.js';

export interface Query {
  readonly filter: QueryNode;
  readonly knn: Knn | null;
  /** The VECTOR_RANGE conditions that name their distance. */
  readonly ranges: readonly VectorRangeNode[];
  /** The names of the distances of KNN and of those. */
  readonly distanceNames: readonly string[];
  /** Null if matches are not ranked. */
  readonly scorer: Scorer | null;
  readonly timeoutMs: number;
  /** For clusters: SOMESHARDS and LOCALONLY. */
  readonly allowsSomeShards: boolean;
  readonly isLocalOnly: boolean;
}

/** WITHCURSOR. */
export interface CursorOptions {
  /** The rows of one reply, and how long the others are kept. */
  readonly count: number;
  readonly maxIdleMs: number;
  /** Whether all rows are produced by the first request, as in valkey-search, instead of page by page. */
  readonly isSnapshot: boolean;
}

/** The most cursors of one index. */
export const MAX_CURSORS = 128;
export const DEFAULT_CURSOR = { count: 1000, maxIdleMs: 300_000 };
/** Finds the names of ranges' distances without parsing the filter. */
const RANGE_NAME =
  /(?:\$yield_distance_as\s*:\s*|\[\s*vector_range\s[^[\]]*\sas\s+)([^ \t-\r;}\]]+)/gi;
const MAX_PAGE_ROWS = 100_000;
const INVALID_QUERY = failure('Invalid query string syntax');

/** Collects the options of a request, and then parses its query string. */
export class QueryOptions {
  readonly parameters = new TextMap<string, string>();
  scorer = VALKEY_SCORER;
  /** Whether the request has SCORER. */
  namesScorer = false;
  /** INKEYS. */
  keys: TextSet<string> | null = null;
  private readonly used = new TextSet();
  readonly vectorContext: VectorContext;
  protected readonly index: SearchIndex;
  protected readonly settings: SearchSettings;
  protected timeoutMs = 0;
  protected dialect = 2;
  private slop: number | null = null;
  private readonly flags = {
    isVerbatim: false,
    isInOrder: false,
    allowsSomeShards: false,
    isLocalOnly: false,
  };

  constructor(index: SearchIndex, settings: SearchSettings) {
    this.index = index;
    this.settings = settings;
    this.vectorContext = {
      schema: index.schema,
      settings,
      edition: index.edition,
      resolve: (word) => this.resolve(word),
    };
  }

  /** How replies show a JSON path with several matches. */
  get valueForm(): ValueForm {
    return 'value';
  }

  /** Reads the next option. @throws {Refusal} When it is unknown. */
  read(words: ArgumentReader): void {
    if (this.index.edition.accept(words, 'SCORER')) {
      this.scorer = this.scorerNamed(words.next());
      this.namesScorer = true;
      return;
    }
    const { flags } = this;
    const { keyword } = words;
    const word = words.next();
    const count = () => optionValue(keyword, () => words.count(MAX_UINT32));
    if (keyword === 'PARAMS') optionValue(keyword, () => this.readParameters(words));
    else if (keyword === 'TIMEOUT') this.timeoutMs = count();
    else if (keyword === 'DIALECT') this.dialect = count();
    else if (keyword === 'SLOP') this.slop = count();
    else if (keyword === 'INORDER') flags.isInOrder = true;
    else if (keyword === 'VERBATIM') flags.isVerbatim = true;
    else if (keyword === 'LOCALONLY') flags.isLocalOnly = true;
    else if (/^(ALL|SOME)SHARDS$/.test(keyword)) flags.allowsSomeShards = keyword === 'SOMESHARDS';
    // Shards always check that they have the same index.
    else if (!/^(IN)?CONSISTENT$/.test(keyword)) throw unexpected(word);
  }

  scorerNamed(name: string): Scorer {
    if (upperAscii(name) === 'BM25STD') return VALKEY_SCORER;
    throw failure(`Unknown scorer \`${name}\`. The only supported scorer is BM25STD`);
  }

  /** Null for KNN without words or tags in its filter, which has no relevance. */
  scorerFor({ filter, knn }: Query): Scorer | null {
    return knn === null || positiveNodes(filter).some(isScored) ? this.scorer : null;
  }

  /** Reads what follows WITHCURSOR. */
  readCursor(words: ArgumentReader): CursorOptions {
    const cursor = { ...DEFAULT_CURSOR, isSnapshot: true };
    for (;;) {
      if (words.accept('COUNT')) cursor.count = readPageSize(words);
      else if (words.accept('MAXIDLE')) cursor.maxIdleMs = words.count();
      else return cursor;
      checkPositive('MAXIDLE', cursor.maxIdleMs, 2 ** 63);
    }
  }

  private readParameters(words: ArgumentReader): void {
    const count = words.count(MAX_UINT32);
    if (count % 2 !== 0) throw failure('Parameter count must be an even number.');
    for (let i = 0; i < count; i += 2) {
      const [name, value] = [words.next(), words.next()];
      if (this.parameters.has(name)) throw failure(`Parameter ${name} is already defined.`);
      this.parameters.set(name, value);
    }
  }

  checkAllUsed(): void {
    const unused = [...this.parameters.keys()].find((name) => !this.used.has(name));
    if (unused !== undefined) throw failure(`Parameter \`${unused}\` not used.`);
  }

  parse(text: string): Query {
    const { flags, settings } = this;
    const [filterText, knnText] = this.split(text);
    if (filterText === '' && knnText === undefined) throw INVALID_QUERY;
    let filter = this.parseFilter(filterText, Boolean(knnText));
    if (filter === ALL && knnText === '') throw INVALID_QUERY;
    if (this.keys !== null)
      filter = {
        kind: 'and',
        operands: [filter, { kind: 'keys', keys: this.keys }],
        proximity: null,
      };
    const knn = knnText
      ? knnOf(this.vectorContext, readKnnClause(knnText, this.index.edition))
      : null;
    this.checkOptions();
    const { allowsSomeShards, isLocalOnly } = flags;
    const timeoutMs = this.timeoutMs || settings['default-timeout-ms'];
    const ranges = positiveNodes(filter).filter(
      (node): node is VectorRangeNode => node.kind === 'vectors' && node.scoreName !== undefined,
    );
    const distanceNames = [knn, ...ranges].flatMap((one) => one?.scoreName ?? []);
    if (new TextSet(distanceNames).size < distanceNames.length)
      throw failure('Two distances have the same name');
    return {
      filter,
      knn,
      ranges,
      distanceNames,
      scorer: null,
      timeoutMs,
      allowsSomeShards,
      isLocalOnly,
    };
  }

  protected checkOptions(): void {
    if (this.timeoutMs > MAX_TIMEOUT_MS) {
      throw failure(
        `TIMEOUT must be a positive integer greater than 0 and cannot exceed ${MAX_TIMEOUT_MS}.`,
      );
    }
    if (this.dialect < 2 || this.dialect > 4) {
      throw failure('DIALECT requires a non negative integer >=2 and <= 4');
    }
  }

  /** @throws {Refusal} When the filter of a query string is invalid with the options so far. */
  checkFilter(text: string): void {
    // The parameters of a range may still follow.
    if (!/vector_range/i.test(text)) this.parseFilter(this.split(text)[0], false);
  }

  private split(text: string): [string, string | undefined] {
    const max = this.settings['query-string-bytes'];
    if (text.length > max) throw failure(`Query string is too long, max length is ${max} bytes.`);
    return this.splitAtKnn(text);
  }

  protected splitAtKnn(text: string): [string, string | undefined] {
    const parts = splitAt(text, /=>/y);
    const hasAttributes =
      parts[1]?.startsWith('{') && this.index.edition.offers('A query attribute');
    return hasAttributes ? splitAt(text, KNN_ARROW) : parts;
  }

  /** The names of the distances, which may be parameters. FT.AGGREGATE needs them before its PARAMS are known. */
  distanceNamesIn(text: string): string[] {
    const [filterText, knnText] = this.split(text);
    const names = Array.from(filterText.matchAll(RANGE_NAME), ([, name]) => name as string);
    return knnText ? [readKnnClause(knnText, this.index.edition).scoreName, ...names] : names;
  }

  private parseFilter(text: string, hasKnn: boolean): QueryNode {
    const { parameters, settings, slop } = this;
    const { isInOrder, isVerbatim } = this.flags;
    const { edition, schema, textIndex } = this.index;
    const proximity = slop === null && !isInOrder ? null : { slop: slop ?? Infinity, isInOrder };
    if (proximity !== null && !schema.hasOffsets) throw NO_OFFSETS;
    if (text === '') return ALL;
    const context = {
      schema,
      edition,
      resolve: this.vectorContext.resolve,
      analyzer: textIndex.analyzer,
      settings,
      isVerbatim,
      proximity,
      parameters,
      heap: textIndex.heap,
    };
    return this.filterOf(text, context, hasKnn);
  }

  protected filterOf(text: string, context: FilterContext, hasKnn: boolean): QueryNode {
    const filter = explained(`Invalid filter expression: \`${text}\`. `, () =>
      new FilterParser(text, context).parse(),
    );
    if (rangeCountOf(filter) + Number(hasKnn) > 1)
      throw failure('A query can have only one VECTOR_RANGE or KNN clause');
    return this.settings['stem-all-queries']
      ? filter
      : withValkeyStemming(filter, hasKnn, context.proximity !== null);
  }

  /** A word of a vector clause, or the parameter that it names. */
  protected resolve(word: string): string {
    if (!word.startsWith('$')) return word;
    const value = this.parameters.get(word.slice(1));
    if (value === undefined) throw failure(`Parameter ${word.slice(1)} not found.`);
    this.used.add(word.slice(1));
    return value;
  }
}

function rangeCountOf(filter: QueryNode): number {
  const nodes = [filter];
  for (const node of nodes) nodes.push(...operandsOf(node));
  return nodes.filter(({ kind }) => kind === 'vectors').length;
}

/** The COUNT of a cursor in the syntax of valkey-search. */
export function readPageSize(words: ArgumentReader): number {
  const count = words.count();
  checkPositive('COUNT', count, MAX_PAGE_ROWS);
  return count;
}

/** The filter, and what follows `=>` if there is one outside of tags. @param arrow - A sticky pattern for it. */
export function splitAt(text: string, arrow: RegExp): [string, string | undefined] {
  const lastBrace = text.lastIndexOf('}');
  let isInTags = false;
  for (let at = 0; at < text.length; at++) {
    const char = text[at];
    if (char === '\\') at++;
    else if (char === '{') isInTags = at < lastBrace;
    else if (char === '}') isInTags = false;
    else if (!isInTags && char === '=') {
      arrow.lastIndex = at;
      if (!arrow.test(text)) continue;
      return [trimBlanks(text.slice(0, at)), trimBlanks(text.slice(at + 2))];
    }
  }
  return [trimBlanks(text), undefined];
}
