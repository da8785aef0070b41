/** The stages of FT.AGGREGATE. They work on rows alone, wherever those were loaded. */
import { TopK } from '../store/top-k.js';
import { Cost, type CpuSteps, type WorkBudget } from '../store/work-budget.js';
import type { Expression } from './expression.js';
import type { Reducer } from './reducers.js';
import { compare, isMissing, type RowValue } from './values.js';

/** Plain data. */
export interface AggregateRow {
  /** With a distance: the document's key and distance, by which the rows of shards are merged. */
  readonly key: string;
  readonly distance: number | undefined;
  /** By column. */
  readonly values: RowValue[];
  /** With `LOAD *`: names and values of the document's fields, in turns. */
  readonly fields: readonly string[] | undefined;
}

export interface Reduction {
  readonly reducer: Pick<Reducer, 'start'>;
  readonly argument: Expression | undefined;
  readonly column: number;
}

export interface SortKey {
  readonly expression: Expression;
  readonly isDescending: boolean;
}

export type AggregateStage = (
  | { readonly kind: 'apply'; readonly expression: Expression; readonly column: number }
  | { readonly kind: 'filter'; readonly expression: Expression }
  | { readonly kind: 'limit'; readonly first: number; readonly count: number }
  | { readonly kind: 'sort'; readonly keys: readonly SortKey[]; readonly max: number }
  | {
      readonly kind: 'group';
      readonly columns: readonly number[];
      readonly reductions: readonly Reduction[];
    }
) & {
  /** The work for one row, in the units of `WorkBudget`. */
  readonly cost: number;
};

export type StageOf<Kind> = AggregateStage & { kind: Kind };

/** How many leading rows can affect the result of some stages. */
export function rowsNeededBy(stages: readonly AggregateStage[]): number {
  return stages.reduceRight((needed, stage) => {
    if (stage.kind === 'limit')
      return stage.count && needed && stage.first + Math.min(stage.count, needed);
    return stage.kind === 'apply' || needed === 0 ? needed : Infinity;
  }, Infinity);
}

/** The state of a stage during one query. */
export interface RunningStage {
  /** Takes the next rows, and returns those that it can pass on immediately. */
  add(rows: readonly AggregateRow[]): CpuSteps<AggregateRow[]>;
  /** Takes the next row only if it would discard it, so that the row need not be loaded in full. */
  discards?(values: readonly RowValue[]): boolean;
  /** After the last rows: returns what it has held back. */
  end?(): CpuSteps<AggregateRow[]>;
}

export class Evaluation implements RunningStage {
  private readonly stage: StageOf<'apply' | 'filter'>;
  private readonly budget: WorkBudget;

  constructor(stage: StageOf<'apply' | 'filter'>, budget: WorkBudget) {
    this.stage = stage;
    this.budget = budget;
  }

  *add(rows: readonly AggregateRow[]): CpuSteps<AggregateRow[]> {
    const { budget, stage } = this;
    const kept: AggregateRow[] = [];
    for (const row of rows) {
      const value = stage.expression(row.values);
      if (stage.kind === 'apply') row.values[stage.column] = value;
      if (stage.kind === 'apply' || value === 1) kept.push(row);
      budget.copied(row.values);
      if (budget.shouldYield(stage.cost)) yield;
    }
    return kept;
  }
}

export class Limit implements RunningStage {
  private readonly stage: StageOf<'limit'>;
  private readonly budget: WorkBudget;
  private seen = 0;

  constructor(stage: StageOf<'limit'>, budget: WorkBudget) {
    this.stage = stage;
    this.budget = budget;
  }

  get isReached(): boolean {
    return this.seen >= this.stage.first + this.stage.count;
  }

  discards(): boolean {
    if (this.seen >= this.stage.first) return false;
    this.seen++;
    return true;
  }

  *add(rows: readonly AggregateRow[]): CpuSteps<AggregateRow[]> {
    const start = this.stage.first - this.seen;
    this.seen += rows.length;
    if (this.budget.shouldYield(rows.length)) yield;
    return rows.slice(Math.max(start, 0), Math.max(start + this.stage.count, 0));
  }
}

interface SortedRow {
  readonly row: AggregateRow;
  readonly position: number;
  readonly values: readonly RowValue[];
}

/** Rows without a value come last in both directions. Equal rows keep their order. */
function rowOrder(keys: readonly SortKey[]): (a: Omit<SortedRow, 'row'>, b: SortedRow) => number {
  return (a, b) => {
    for (let i = 0; i < keys.length; i++) {
      const [x, y] = [a.values[i], b.values[i]];
      const order =
        Number(isMissing(x)) - Number(isMissing(y)) ||
        compare(x, y) * (keys[i]?.isDescending ? -1 : 1);
      // Two missing values give NaN.
      if (order) return order;
    }
    return a.position - b.position;
  };
}

export class Sorting implements RunningStage {
  private readonly stage: StageOf<'sort'>;
  private readonly budget: WorkBudget;
  private readonly top: TopK<SortedRow>;
  private readonly order: ReturnType<typeof rowOrder>;
  private seen = 0;

  constructor(stage: StageOf<'sort'>, budget: WorkBudget, needed: number) {
    this.stage = stage;
    this.budget = budget;
    this.order = rowOrder(stage.keys);
    this.top = new TopK<SortedRow>(Math.min(stage.max, needed), this.order);
  }

  discards(row: readonly RowValue[]): boolean {
    const { last } = this.top;
    if (last === undefined) return false;
    const values = this.stage.keys.map(({ expression }) => expression(row));
    return this.order({ position: this.seen, values }, last) > 0;
  }

  *add(rows: readonly AggregateRow[]): CpuSteps<AggregateRow[]> {
    const { cost, keys } = this.stage;
    for (const row of rows) {
      const values = keys.map(({ expression }) => expression(row.values));
      this.top.offer({ row, position: this.seen++, values });
      if (this.budget.shouldYield(cost + Cost.lookup)) yield;
    }
    return [];
  }

  *end(): CpuSteps<AggregateRow[]> {
    const sorted = yield* this.top.sorted(this.budget);
    // Emptied, because this stage stays reachable while the later ones run.
    return sorted.splice(0).map(({ row }) => row);
  }
}
