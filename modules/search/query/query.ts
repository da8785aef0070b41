/** What FT.SEARCH and FT.AGGREGATE share: the query string with its KNN clause, and the options that bear on it. */

import { TextMap, TextSet } from '../../../protocol/bytes/text-map.js';
import type { SearchIndex } from '../index/search-index.js';
import {
  ArgumentReader,
  checkPositive,
  explained,
  failure,
  MAX_UINT32,
  optionValue,
  parseCount,
  trimBlanks,
  unexpected,
} from '../syntax/arguments.js';
import { MAX_TIMEOUT_MS, type SearchSettings } from '../syntax/settings.js';
import { ALL, type QueryNode, type VectorRangeNode } from './filter.js';
import { type FilterContext, FilterParser, NO_OFFSETS } from './filter-parser.js';
import type { Scorer } from './ranking.js';
import { withValkeyStemming } from './stemming.js';
import { queryVector, vectorFieldNamed } from './vectors.js';

export interface Knn {
  readonly k: number;
  readonly field: string;
  /** The bytes of 32-bit floats. */
  readonly vector: Uint8Array;
  readonly efRuntime: number | undefined;
  /** The name of the distance in replies. */
  readonly scoreName: string;
}

export interface Query {
  readonly filter: QueryNode;
  readonly knn: Knn | null;
  /** The VECTOR_RANGE whose distance replies have. Never together with KNN. */
  readonly range: VectorRangeNode | null;
  /** The name of the distance of either. */
  readonly distanceName: string | undefined;
  /** Null if matches are not ranked. */
  readonly scorer: Scorer | null;
  readonly timeoutMs: number;
  /** For clusters: SOMESHARDS and LOCALONLY. */
  readonly allowsSomeShards: boolean;
  readonly isLocalOnly: boolean;
}

const SIMILARITY = 'Error parsing vector similarity parameters: ';
const INVALID_QUERY = failure('Invalid query string syntax');

/** Collects the options of a request, and then parses its query string. */
export class QueryOptions {
  readonly parameters = new TextMap<string, string>();
  private readonly used = new TextSet();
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
  }

  /** Reads the next option. @throws {Refusal} When it is unknown. */
  read(words: ArgumentReader): void {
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
    const filter = this.parseFilter(filterText, Boolean(knnText));
    if (filter === ALL && knnText === '') throw INVALID_QUERY;
    const knn = knnText ? this.parseKnn(knnText) : null;
    this.checkOptions();
    const { allowsSomeShards, isLocalOnly } = flags;
    const timeoutMs = this.timeoutMs || settings['default-timeout-ms'];
    const distanceName = knn?.scoreName;
    return {
      filter,
      knn,
      range: null,
      distanceName,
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
    this.parseFilter(this.split(text)[0], false);
  }

  private split(text: string): [string, string | undefined] {
    const max = this.settings['query-string-bytes'];
    if (text.length > max) throw failure(`Query string is too long, max length is ${max} bytes.`);
    return this.splitAtKnn(text);
  }

  protected splitAtKnn(text: string): [string, string | undefined] {
    return splitAt(text, /=>/y);
  }

  /** The name of the distance, if there is a KNN clause. FT.AGGREGATE needs it before its PARAMS are known. */
  scoreNameIn(text: string): string | undefined {
    const [, knnText] = this.split(text);
    return knnText ? readKnnClause(knnText).scoreName : undefined;
  }

  private parseFilter(text: string, hasKnn: boolean): QueryNode {
    const { parameters, settings, slop } = this;
    const { isInOrder, isVerbatim } = this.flags;
    const { schema, textIndex } = this.index;
    const proximity = slop === null && !isInOrder ? null : { slop: slop ?? Infinity, isInOrder };
    if (proximity !== null && !schema.hasOffsets) throw NO_OFFSETS;
    if (text === '') return ALL;
    const context = {
      schema,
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
    return this.settings['stem-all-queries']
      ? filter
      : withValkeyStemming(filter, hasKnn, context.proximity !== null);
  }

  private parseKnn(text: string): Knn {
    const { settings } = this;
    const clause = readKnnClause(text);
    const field = vectorFieldNamed(this.index.schema, clause.field);
    const knn = explained(SIMILARITY, () => {
      const count = (word: string) => parseCount(this.valueOf(word), MAX_UINT32);
      const [k, vector] = [count(clause.k), queryVector(field, this.valueOf(clause.vector))];
      const efRuntime = clause.efRuntime === undefined ? undefined : count(clause.efRuntime);
      const scoreName = this.valueOf(clause.scoreName);
      return { k, field: field.alias, vector, efRuntime, scoreName };
    });
    checkPositive('`EF_RUNTIME`', knn.efRuntime ?? 1, settings['max-vector-ef-runtime']);
    checkPositive('KNN parameter', knn.k, settings['max-vector-knn']);
    return knn;
  }

  /** A word of the KNN clause, or the parameter that it names. */
  private valueOf(word: string): string {
    if (!word.startsWith('$')) return word;
    const value = this.parameters.get(word.slice(1));
    if (value === undefined) throw failure(`Parameter ${word.slice(1)} not found.`);
    this.used.add(word.slice(1));
    return value;
  }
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

/** The words of `[KNN k @field vector [EF_RUNTIME n] [AS name]]`. */
function readKnn(text: string) {
  if (!text.endsWith(']')) throw failure(`Expecting ']' got '${text.slice(-1)}'`);
  if (!text.startsWith('[')) throw failure(`Expecting '[' got '${text.charAt(0)}'`);
  const words = new ArgumentReader(text.slice(1, -1).match(/[^ \t-\r]+/g) ?? []);
  const next = (what: string) => {
    if (words.remaining === 0) throw failure(`${what} argument is missing`);
    return words.next();
  };
  if (words.remaining === 0) throw failure('Missing parameters');
  if (!words.accept('KNN')) throw failure(`\`${words.next()}\`. Expecting \`KNN\``);
  const [k, field] = [next('KNN'), next('Vector field')];
  if (!field.startsWith('@')) {
    throw failure(
      `Unexpected argument \`${field}\`. Expecting a vector field name, starting with '@'`,
    );
  }
  const vector = next('Blob attribute');
  let efRuntime: string | undefined;
  let scoreName = `__${field.slice(1)}_score`;
  while (words.remaining > 0) {
    if (words.accept('EF_RUNTIME')) efRuntime = next('EF_RUNTIME');
    else if (words.accept('AS')) scoreName = next('AS');
    else throw unexpected(words.next());
  }
  return { k, field: field.slice(1), vector, efRuntime, scoreName };
}

function readKnnClause(text: string) {
  return explained(`${SIMILARITY}\`${text}\`. `, () => readKnn(text));
}
