/** The options that Redis adds to FT.SEARCH and FT.AGGREGATE alike. */
import type { ValueForm } from '../index/document-readers.js';
import { positiveNodes, type QueryNode, type VectorRangeNode } from '../query/filter.js';
import type { FilterContext } from '../query/filter-parser.js';
import { type Query, QueryOptions, splitAt } from '../query/query.js';
import { type ArgumentReader, failure, upperAscii } from '../syntax/arguments.js';
import { MAX_TIMEOUT_MS } from '../syntax/settings.js';
import { attributesIn, RedisFilterParser } from './filter-parser.js';
import { leftOut, readLanguage } from './left-out.js';
import { DEFAULT_SCORER, SCORERS } from './scorers.js';

/** Options that only choose how Redis executes a filtered KNN query. */
const KNN_HINTS = /\s(?:HYBRID_POLICY|BATCH_SIZE|EPSILON)\s+[^ \t-\r\]]+/gi;
const KNN_OPTIONS: Readonly<Record<string, string>> = { yield_distance_as: 'AS' };

export class RedisQueryOptions extends QueryOptions {
  scorer = DEFAULT_SCORER;
  protected override dialect = this.settings['default-dialect'];
  protected inFields: readonly string[] | null = null;

  /** DIALECT 3 returns all matches of a JSON path. */
  get valueForm(): ValueForm {
    return this.dialect < 3 ? 'firstValue' : 'allValues';
  }

  override read(words: ArgumentReader): void {
    if (words.accept('LANGUAGE')) readLanguage(words);
    else if (words.accept('SCORER')) {
      const name = words.next();
      const scorer = SCORERS.get(upperAscii(name));
      if (scorer === undefined) throw leftOut(`The scorer \`${name}\``);
      this.scorer = scorer;
    } else super.read(words);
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
    const [filter, rest] = splitAt(text, /=>(?!\s*\{)/y);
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

  /** FT.AGGREGATE asks before its PARAMS are known, so the filter cannot be parsed yet. */
  override scoreNameIn(text: string): string | undefined {
    return super.scoreNameIn(text) ?? /\$yield_distance_as\s*:\s*([^ \t-\r;}]+)/i.exec(text)?.[1];
  }

  /** A parameter that it names may still follow. */
  override checkFilter(): void {}

  override parse(text: string): Query {
    const query = super.parse(text);
    const isNamed = (node: QueryNode): node is VectorRangeNode =>
      node.kind === 'vectors' && node.scoreName !== undefined;
    const [range, ...others] = positiveNodes(query.filter).filter(isNamed);
    if (range === undefined) return query;
    if (others.length > 0 || query.knn !== null)
      throw leftOut('A query that returns several distances');
    return { ...query, range, distanceName: range.scoreName };
  }
}
