/** FT.AGGREGATE in the syntax of Redis. */

import type { Random } from '../../../datatypes/random.js';
import { TextMap, TextSet } from '../../../protocol/bytes/text-map.js';
import type { Expression } from '../aggregate/expression.js';
import {
  AggregateParser,
  type AggregatePlan,
  DEFAULT_SORT_MAX,
  type RowColumn,
} from '../aggregate/parser.js';
import { type Accumulator, Distinct, REDUCERS } from '../aggregate/reducers.js';
import type { AggregateStage, Reduction, SortKey } from '../aggregate/stages.js';
import type { ValueForm } from '../index/document-readers.js';
import { findField } from '../index/schema.js';
import type { QueryScope } from '../query/matches.js';
import {
  ArgumentReader,
  failure,
  lowerAscii,
  MAX_UINT32,
  unexpected,
  upperAscii,
} from '../syntax/arguments.js';
import { parseNumber } from '../syntax/numbers.js';
import { isTrueInRedis, MATCHED_WORDS, REDIS_FUNCTIONS, REDIS_OPERATORS } from './expressions.js';
import { leftOut } from './left-out.js';
import { RedisQueryOptions } from './query.js';
import {
  EMPTY_RESULTS,
  FirstValue,
  NumbersOnly,
  Quantile,
  RandomSample,
  ValueList,
} from './reducers.js';

const SCORE_NAME = '__score';
const DEFAULT_CURSOR = { count: 1000, maxIdleMs: 300_000 };
/** The most cursors of one index. */
export const MAX_CURSORS = 128;
const MAX_SAMPLE = 1000;
const MAX_COLUMNS = 10_000;

const bare = (name: string) => name.replace(/^@/, '');

export class RedisAggregateParser extends AggregateParser {
  override readonly operators = REDIS_OPERATORS;
  override readonly functions = REDIS_FUNCTIONS;
  override readonly isTrue = isTrueInRedis;
  private readonly redisOptions: RedisQueryOptions;
  private readonly random: Random;
  private cursor: AggregatePlan['cursor'] = null;
  /** After a GROUPBY: the columns that it has dropped, or that were never loaded, cannot be used. */
  private grouped: TextSet<string> | null = null;
  /** Whether the last SORTBY has MAX. */
  private hasMax = false;
  /** The hidden columns of `storedText`. They follow all others, because shards of earlier releases do not send them. */
  private readonly texts = new TextMap<string, { offset: number; column: RowColumn }>();

  constructor(scope: QueryScope, given: readonly string[]) {
    const options = new RedisQueryOptions(scope.index, scope.settings);
    super(scope, given, options);
    this.redisOptions = options;
    this.random = scope.index.keyspace.random;
  }

  override parse(): AggregatePlan {
    const plan = super.parse();
    const { scorer, valueForm } = this.redisOptions;
    const hasScores = plan.columns.some(({ source }) => source === 'score');
    const finalStages = plan.stages.slice(
      plan.stages.findLastIndex(({ kind }) => kind === 'group') + 1,
    );
    const applied = new Set(
      finalStages.flatMap((stage) => (stage.kind === 'apply' ? stage.column : [])),
    );
    const isSized =
      this.hasMax || this.cursor !== null || finalStages.some(({ kind }) => kind === 'limit');
    const unsized = isSized ? undefined : finalStages.findLast(({ kind }) => kind === 'sort');
    return {
      ...plan,
      query: { ...plan.query, scorer: hasScores ? scorer : null },
      stages: plan.stages.map((stage) =>
        stage === unsized ? { ...stage, max: DEFAULT_SORT_MAX } : stage,
      ),
      columns: [
        ...plan.columns.map((one, i) => ({
          ...one,
          isShown: one.isShown && one.source !== 'words',
          showsNil: this.grouped?.has(one.name) ?? applied.has(i),
        })),
        ...Array.from(this.texts.values(), ({ column }) => column),
        ...this.jsonColumns(plan, applied, valueForm),
      ],
      valueForm: 'firstValue',
      distanceDigits: 12,
      cursor: this.cursor,
    };
  }

  /** Stages get the first value of a JSON field, and replies all of it: an array of numbers, or under DIALECT 3 all matches. */
  private jsonColumns(
    { columns }: AggregatePlan,
    applied: ReadonlySet<number>,
    shownForm: ValueForm,
  ): RowColumn[] {
    if (this.schema.keyType !== 'JSON' || this.grouped !== null) return [];
    return columns
      .filter(({ isShown, source }, i) => {
        if (!isShown || applied.has(i) || typeof source !== 'object' || source === null)
          return false;
        return shownForm === 'allValues' || source.type === 'NUMERIC';
      })
      .map((column) => ({ ...column, shownForm }));
  }

  protected override readOption(): void {
    const { words } = this;
    if (words.accept('ADDSCORES')) this.load(SCORE_NAME, 'score');
    else if (words.accept('WITHCURSOR')) {
      const cursor = { ...DEFAULT_CURSOR };
      for (;;) {
        if (words.accept('COUNT')) cursor.count = words.count(MAX_UINT32) || DEFAULT_CURSOR.count;
        else if (!words.accept('MAXIDLE')) break;
        else cursor.maxIdleMs = Math.min(words.count() || Infinity, DEFAULT_CURSOR.maxIdleMs);
      }
      this.cursor = cursor;
    } else if (!words.accept('WITHCOUNT') && !words.accept('WITHOUTCOUNT'))
      this.options.read(words);
  }

  /** Any field of the key can be loaded, and under another name. */
  protected override readLoad(): void {
    if (this.grouped !== null) throw failure('LOAD cannot follow GROUPBY');
    if (this.words.accept('*')) {
      this.loadsAll = true;
      return;
    }
    for (const words = this.countedWords(); words.remaining > 0; ) {
      const name = bare(words.next());
      this.load(words.accept('AS') ? words.next() : name, this.sourceOf(name));
    }
  }

  private countedWords(): ArgumentReader {
    return new ArgumentReader(this.words.take(this.words.count(MAX_UINT32)));
  }

  private load(name: string, source: RowColumn['source']): void {
    if (this.columns.size >= MAX_COLUMNS)
      throw failure(`A row can have at most ${MAX_COLUMNS} fields`);
    this.columns.set(name, { position: this.define(name), source });
  }

  protected override sourceOf(name: string): NonNullable<RowColumn['source']> {
    if (name === MATCHED_WORDS) return 'words';
    const isKnown =
      name === this.scoreName || name === '__key' || findField(this.schema, name) !== undefined;
    return isKnown ? super.sourceOf(name) : { type: 'STORED', identifier: name };
  }

  override columnOf(name: string): number {
    const [known, source] = [this.columns.get(name), this.sourceOf(name)];
    const isLoadable = this.loadsAll || typeof source !== 'object' || source.type !== 'STORED';
    if (!(this.grouped?.has(name) ?? (known !== undefined || isLoadable))) {
      throw failure(`Property \`${name}\` not loaded nor in schema`);
    }
    return known?.position ?? this.add(name, source);
  }

  /** `LOAD *` loads the numbers of a hash as the strings that are stored. */
  storedText(name: string): Expression | undefined {
    const { columns, schema, texts } = this;
    if (!this.loadsAll || schema.keyType !== 'HASH' || this.named.has(name)) return undefined;
    const field = this.sourceOf(name);
    if (typeof field !== 'object' || field.type !== 'NUMERIC') return undefined;
    const offset = texts.get(name)?.offset ?? texts.size;
    const source = { type: 'STORED', identifier: field.identifier } as const;
    texts.set(name, { offset, column: { name, source, isShown: false } });
    const position = this.columnOf(name);
    return (values) => values[columns.size + offset] ?? values[position];
  }

  protected override define(name: string): number {
    this.grouped?.add(name);
    return super.define(name);
  }

  /** node-redis counts MAX and its number among the arguments. */
  protected override readSort(): AggregateStage {
    const keys: SortKey[] = [];
    let max = Infinity;
    for (const words = this.countedWords(); words.remaining > 0; ) {
      if (words.accept('MAX')) max = words.count();
      else {
        const expression = this.property(words);
        keys.push({ expression, isDescending: !words.accept('ASC') && words.accept('DESC') });
      }
    }
    if (this.words.accept('MAX')) max = this.words.count();
    this.hasMax = max !== Infinity;
    return { kind: 'sort', keys, max: max || Infinity, cost: this.cost + keys.length };
  }

  protected override readGroup(): AggregateStage {
    const { words } = this;
    const names = words.take(words.count(MAX_UINT32)).map(bare);
    const columns = names.map((name) => this.columnOf(name));
    const reducers: { name: string; reduction: Omit<Reduction, 'column'> }[] = [];
    while (words.accept('REDUCE')) {
      const word = words.next();
      const given = words.take(words.count(MAX_UINT32));
      const reduction = this.reduction(upperAscii(word), new ArgumentReader(given));
      const name = words.accept('AS')
        ? words.next()
        : lowerAscii(`__generated_alias${word}${given.map(bare).join()}`);
      reducers.push({ name, reduction });
    }
    this.grouped = new TextSet();
    for (const name of names) this.define(name);
    const reductions = reducers.map(({ name, reduction }) => ({
      ...reduction,
      column: this.define(name),
    }));
    return {
      kind: 'group',
      columns,
      reductions,
      cost: this.cost + columns.length + reductions.length,
    };
  }

  private reduction(name: string, words: ArgumentReader): Omit<Reduction, 'column'> {
    const argument = name === 'COUNT' ? undefined : this.property(words);
    const base = REDUCERS.get(name)?.start ?? this.reducer(name, words);
    if (words.remaining > 0) throw unexpected(words.next());
    const emptyResult = EMPTY_RESULTS.get(name);
    const start = emptyResult === undefined ? base : () => new NumbersOnly(base(), emptyResult);
    return { reducer: { start }, argument };
  }

  private property(words: ArgumentReader): Expression {
    const column = this.columnOf(bare(words.next()));
    return (values) => values[column];
  }

  /** Reads the arguments after the property. */
  private reducer(name: string, words: ArgumentReader): () => Accumulator {
    if (name === 'COUNT_DISTINCTISH') return () => new Distinct();
    if (name === 'TOLIST') return () => new ValueList();
    if (name === 'RANDOM_SAMPLE') {
      const size = words.count(MAX_SAMPLE);
      return () => new RandomSample(size, this.random);
    }
    if (name === 'QUANTILE') {
      const share = parseNumber(words.next());
      if (!(share >= 0 && share <= 1)) throw failure('The quantile must be between 0 and 1');
      return () => new Quantile(share);
    }
    if (name !== 'FIRST_VALUE') throw leftOut(`The reducer \`${name}\``);
    const by = words.accept('BY') ? this.property(words) : undefined;
    const isDescending = !words.accept('ASC') && words.accept('DESC');
    return () => new FirstValue(by, isDescending);
  }
}
