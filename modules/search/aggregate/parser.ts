/** Parses FT.AGGREGATE into the columns to load and the stages to run. */

import type { HeapGuard } from '../../../datatypes/heap.js';
import { TextMap, TextSet } from '../../../protocol/bytes/text-map.js';
import type { ValueForm } from '../index/document-readers.js';
import { type Field, fieldNamed, type Schema } from '../index/schema.js';
import type { QueryScope } from '../query/matches.js';
import { type Query, QueryOptions } from '../query/query.js';
import { readLimit } from '../query/search.js';
import { Cost } from '../store/work-budget.js';
import {
  ArgumentReader,
  explained,
  failure,
  MAX_UINT32,
  optionValue,
  upperAscii,
} from '../syntax/arguments.js';
import { compile, type Expression, type ExpressionContext } from './expression.js';
import { FUNCTIONS, OPERATORS, type OperatorTable } from './functions.js';
import { REDUCERS } from './reducers.js';
import type { AggregateStage, Reduction, SortKey } from './stages.js';
import { isTrue } from './values.js';

/** A field of a hash, or a JSON path, that is not in the schema. */
interface StoredValue {
  readonly type: 'STORED';
  readonly identifier: string;
}

export interface RowColumn {
  readonly name: string;
  /** Where its values come from; null if a stage makes them. */
  readonly source: Field | StoredValue | 'key' | 'distance' | 'score' | 'words' | null;
  /** Whether replies have it. */
  readonly isShown: boolean;
  /** Whether they also have it where it is nil. */
  readonly showsNil?: boolean;
  /** Set if it is only for replies, where it replaces the column of its name: the JSON that stages have the first value of. */
  readonly shownForm?: ValueForm;
}

export interface AggregatePlan {
  readonly query: Query;
  /** `LOAD *`. */
  readonly loadsAll: boolean;
  readonly columns: readonly RowColumn[];
  readonly stages: readonly AggregateStage[];
  readonly valueForm: ValueForm;
  /** A distance is a 32-bit float, so further digits would be noise. */
  readonly distanceDigits: number;
  /** WITHCURSOR: the rows of one reply, and how long the others are kept. */
  readonly cursor: { readonly count: number; readonly maxIdleMs: number } | null;
}

export const KEY_NAME = '__key';
/** Without MAX, SORTBY keeps so many rows, as in valkey-search. */
export const DEFAULT_SORT_MAX = 10;
const MAX_STAGES = 1000;

/** @param given - The words after the name of the index. */
export function parseAggregate(scope: QueryScope, given: readonly string[]): AggregatePlan {
  return new AggregateParser(scope, given).parse();
}

export class AggregateParser implements ExpressionContext {
  readonly operators: OperatorTable = OPERATORS;
  readonly isTrue: ExpressionContext['isTrue'] = isTrue;
  readonly functions: ExpressionContext['functions'] = FUNCTIONS;
  readonly parameters: ReadonlyMap<string, string>;
  readonly maxBytes: number;
  readonly heap: HeapGuard;
  protected readonly schema: Schema;
  protected readonly words: ArgumentReader;
  private readonly text: string;
  protected readonly options: QueryOptions;
  /** The name of the KNN distance in the query string, which may be a parameter. */
  private readonly writtenScoreName: string | undefined;

  protected readonly columns = new TextMap<
    string,
    { position: number; source: RowColumn['source'] }
  >();
  /** The columns that LOAD names, or a stage makes. */
  protected readonly named = new TextSet<string>();
  private readonly loaded: string[] = [];
  protected loadsAll = false;
  /** The cost for each row of the stage that is being read. */
  protected cost = 0;

  constructor(
    { index, settings }: QueryScope,
    given: readonly string[],
    options = new QueryOptions(index, settings),
  ) {
    this.schema = index.schema;
    this.words = new ArgumentReader(given);
    this.text = this.words.next();
    this.options = options;
    this.parameters = this.options.parameters;
    this.writtenScoreName = this.options.scoreNameIn(this.text);
    this.maxBytes = settings['query-string-bytes'];
    this.heap = index.keyspace.heap;
  }

  protected get scoreName(): string | undefined {
    const name = this.writtenScoreName;
    return name?.startsWith('$') ? this.parameters.get(name.slice(1)) : name;
  }

  /** Reads all that follows the query string. */
  private readStages(): AggregateStage[] {
    const { words } = this;
    const stages: AggregateStage[] = [];
    while (words.remaining > 0) {
      if (words.accept('LOAD')) optionValue('LOAD', () => this.readLoad());
      else {
        const stage = this.readStage();
        if (stage === null) this.readOption();
        else if (stages.push(stage) > MAX_STAGES)
          throw failure(`Pipeline has more than ${MAX_STAGES} stages`);
      }
    }
    return stages;
  }

  protected readOption(): void {
    // ADDSCORES adds nothing, as valkey-search does not rank.
    if (!this.words.accept('ADDSCORES')) this.options.read(this.words);
  }

  parse(): AggregatePlan {
    const { loaded, named, options } = this;
    let stages: AggregateStage[];
    try {
      stages = this.readStages();
    } catch (error) {
      // A mistake in the query string is reported first.
      options.checkFilter(this.text);
      throw error;
    }
    const query = options.parse(this.text);
    for (const name of new TextSet(loaded)) {
      const source = this.sourceOf(name);
      if (typeof source === 'object' && source.type === 'VECTOR') {
        throw failure(`Loading of vector fields is not supported (field \`${name}\`)`);
      }
      this.columns.set(name, { position: this.define(name), source });
    }
    const { distanceName } = query;
    if (distanceName !== undefined && !this.columns.has(distanceName))
      this.add(distanceName, 'distance');
    const { loadsAll } = this;
    const columns = [...this.columns].map(([name, { source }]) => {
      // With `LOAD *`, the fields are in the reply as they are stored.
      const isStored = loadsAll && typeof source === 'object' && !named.has(name);
      return { name, source, isShown: !isStored };
    });
    return {
      query,
      loadsAll,
      columns,
      stages,
      valueForm: 'value',
      distanceDigits: 11,
      cursor: null,
    };
  }

  protected sourceOf(name: string): NonNullable<RowColumn['source']> {
    if (name === this.scoreName) return 'distance';
    return name === KEY_NAME ? 'key' : fieldNamed(this.schema, name);
  }

  /** A field of the schema is loaded when a stage uses it. */
  columnOf(name: string): number {
    const known = this.columns.get(name);
    if (known !== undefined) return known.position;
    const source = this.sourceOf(name);
    if (typeof source === 'object' && (source.type === 'TEXT' || source.type === 'VECTOR')) {
      throw failure(`Invalid data type for @${name}`);
    }
    return this.add(name, source);
  }

  protected add(name: string, source: RowColumn['source']): number {
    const position = this.columns.size;
    this.columns.set(name, { position, source });
    return position;
  }

  /** The column for a result. */
  protected define(name: string): number {
    this.named.add(name);
    return this.columns.get(name)?.position ?? this.add(name, null);
  }

  protected readLoad(): void {
    const { words } = this;
    if (words.accept('*')) this.loadsAll = true;
    else {
      for (const word of words.take(words.count(MAX_UINT32))) {
        const name = word.replace(/^@/, '');
        if (name === '') throw failure('Empty argument in LOAD clause not allowed');
        this.loaded.push(name);
      }
    }
  }

  protected expression(text: string): Expression {
    this.cost += text.length;
    return compile(text, this);
  }

  /** Null if the next word begins no stage. */
  protected readStage(): AggregateStage | null {
    const { words } = this;
    this.cost = Cost.lookup;
    if (words.accept('LIMIT')) {
      const [first, count] = readLimit(words);
      return { kind: 'limit', first, count, cost: 0 };
    }
    if (words.accept('APPLY')) return optionValue('APPLY', () => this.readApply());
    if (words.accept('SORTBY')) return optionValue('SORTBY', () => this.readSort());
    if (words.accept('GROUPBY')) return optionValue('GROUPBY', () => this.readGroup());
    if (!words.accept('FILTER')) return null;
    const condition = optionValue('FILTER', () => this.expression(words.next()));
    const expression: Expression = (values) => Number(this.isTrue(condition(values)));
    return { kind: 'filter', expression, cost: this.cost };
  }

  private readApply(): AggregateStage {
    const { words } = this;
    const expression = this.expression(words.next());
    if (!words.accept('AS')) throw failure('`AS` argument to APPLY clause is missing/invalid');
    return { kind: 'apply', expression, column: this.define(words.next()), cost: this.cost };
  }

  protected readSort(): AggregateStage {
    const { words } = this;
    const keys: SortKey[] = [];
    for (let left = words.count(MAX_UINT32); left > 0; left--) {
      const expression = explained('', () => this.expression(words.next()), ';  in SORTBY stage');
      const direction = left > 1 ? ['ASC', 'DESC'].find((one) => words.accept(one)) : undefined;
      if (direction !== undefined) left--;
      keys.push({ expression, isDescending: direction === 'DESC' });
    }
    const max = words.accept('MAX') ? words.count() : DEFAULT_SORT_MAX;
    return { kind: 'sort', keys, max, cost: this.cost };
  }

  protected readGroup(): AggregateStage {
    const { words } = this;
    const count = words.count(MAX_UINT32);
    if (count === 0) throw failure('Groupby requires arguments');
    const columns = words.take(count).map((word) => {
      if (!word.startsWith('@')) throw failure("Group field reference must start with '@'");
      const column = this.columnOf(word.slice(1));
      this.named.add(word.slice(1));
      return column;
    });
    const reductions: Reduction[] = [];
    while (words.accept('REDUCE')) reductions.push(this.readReduction());
    return { kind: 'group', columns, reductions, cost: this.cost + count + reductions.length };
  }

  protected readReduction(): Reduction {
    const { words } = this;
    if (words.remaining === 0) throw failure('Missing Reducer name');
    const word = words.next();
    const name = upperAscii(word);
    const reducer = REDUCERS.get(name);
    if (reducer === undefined) throw failure(`reducer function \`${word}\` not found`);
    const count = words.count(MAX_UINT32);
    if (count !== reducer.argumentCount) {
      throw failure(`incorrect number of arguments (${count}) to reducer ${name}`);
    }
    const [text] = words.take(count);
    // GLIDE's guides name a field without its `@` here.
    const read = (one: string) => this.expression(/^[a-z_]\w*$/i.test(one) ? `@${one}` : one);
    const argument =
      text === undefined ? text : explained('', () => read(text), ';  in GROUPBY stage');
    const column = this.define(words.accept('AS') ? words.next() : `${name}(${text ?? ''})`);
    return { reducer, argument, column };
  }
}
