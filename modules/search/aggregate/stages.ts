/** The stages of FT.AGGREGATE. They work on rows alone, wherever those were loaded. */
import { HeapBytes, type HeapGuard } from '../../../datatypes/heap.js';
import { TopK } from '../store/top-k.js';
import { Cost, type CpuSteps, WorkBudget } from '../store/work-budget.js';
import type { Expression } from './expression.js';
import type { Accumulator, Reducer } from './reducers.js';
import { compare, isTrue, type RowValue } from './values.js';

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

type StageOf<Kind> = AggregateStage & { kind: Kind };

/** Runs the stages in order. They may change the rows of `loaded`. */
export function* runStages(
  stages: readonly AggregateStage[],
  loaded: readonly AggregateRow[],
  heap: HeapGuard,
): CpuSteps<readonly AggregateRow[]> {
  const budget = new WorkBudget();
  let rows = loaded;
  for (const stage of stages) {
    if (stage.kind === 'limit') rows = rows.slice(stage.first, stage.first + stage.count);
    else if (stage.kind === 'sort') rows = yield* sorted(stage, rows, budget);
    else if (stage.kind === 'group') rows = yield* grouped(stage, rows, budget, heap);
    else rows = yield* evaluated(stage, rows, budget);
    if (budget.shouldYield(rows.length)) yield;
  }
  return rows;
}

function* evaluated(
  stage: StageOf<'apply' | 'filter'>,
  rows: readonly AggregateRow[],
  budget: WorkBudget,
): CpuSteps<AggregateRow[]> {
  const kept: AggregateRow[] = [];
  for (const row of rows) {
    const value = stage.expression(row.values);
    if (stage.kind === 'apply') row.values[stage.column] = value;
    if (stage.kind === 'apply' || isTrue(value)) kept.push(row);
    budget.copied(row.values);
    if (budget.shouldYield(stage.cost)) yield;
  }
  return kept;
}

interface SortedRow {
  readonly row: AggregateRow;
  readonly position: number;
  readonly values: readonly RowValue[];
}

/** Rows without a value come last in both directions. Equal rows keep their order. */
function* sorted(
  { cost, keys, max }: StageOf<'sort'>,
  rows: readonly AggregateRow[],
  budget: WorkBudget,
): CpuSteps<AggregateRow[]> {
  const top = new TopK<SortedRow>(max, (a, b) => {
    for (let i = 0; i < keys.length; i++) {
      const [x, y] = [a.values[i], b.values[i]];
      const order =
        Number(isMissing(x)) - Number(isMissing(y)) ||
        compare(x, y) * (keys[i]?.isDescending ? -1 : 1);
      if (order !== 0) return order;
    }
    return a.position - b.position;
  });
  for (const [position, row] of rows.entries()) {
    top.offer({ row, position, values: keys.map(({ expression }) => expression(row.values)) });
    if (budget.shouldYield(cost + Cost.lookup)) yield;
  }
  return (yield* top.sorted(budget)).map(({ row }) => row);
}

function isMissing(value: RowValue): boolean {
  return value === undefined || Number.isNaN(value);
}

interface Group {
  readonly values: RowValue[];
  readonly accumulators: readonly Accumulator[];
}

/** Rows that lack a value form a group of their own. A row with a list is in the group of each element. */
function* grouped(
  stage: StageOf<'group'>,
  rows: readonly AggregateRow[],
  budget: WorkBudget,
  heap: HeapGuard,
): CpuSteps<AggregateRow[]> {
  const { columns, cost, reductions } = stage;
  const groups = new Map<RowValue, Group>();
  for (const values of withListsSpread(rows, columns, heap)) {
    budget.copied(values);
    const name = groupName(columns, values);
    let group = groups.get(name);
    if (group === undefined) {
      group = { values: [], accumulators: reductions.map(({ reducer }) => reducer.start()) };
      for (const column of columns) group.values[column] = values[column];
      groups.set(name, group);
    }
    for (let i = 0; i < reductions.length; i++) {
      group.accumulators[i]?.add(reductions[i]?.argument?.(values), values);
    }
    if (budget.shouldYield(cost)) yield;
  }
  const results: AggregateRow[] = [];
  for (const { accumulators, values } of groups.values()) {
    for (const [i, { column }] of reductions.entries()) values[column] = accumulators[i]?.result();
    results.push({ key: '', distance: undefined, values, fields: undefined });
    if (budget.shouldYield(cost)) yield;
  }
  return results;
}

/** The values of each row: once for each combination of the elements of the lists in `columns`. */
function* withListsSpread(
  rows: readonly AggregateRow[],
  columns: readonly number[],
  heap: HeapGuard,
): Generator<RowValue[], void> {
  for (const row of rows) {
    for (const pending = [row.values]; pending.length > 0; ) {
      const values = pending.pop() as RowValue[];
      const column = columns.find((one) => typeof values[one] === 'object');
      if (column === undefined) yield values;
      else {
        const list = values[column] as readonly RowValue[];
        heap.reserve(list.length * (HeapBytes.object + 8 * values.length));
        for (const one of list.length === 0 ? [undefined] : list.toReversed())
          pending.push(values.with(column, one));
      }
    }
  }
}

function groupName(columns: readonly number[], values: readonly RowValue[]): RowValue {
  if (columns.length === 1) return values[columns[0] as number];
  const parts = columns.map((column) => values[column]);
  return parts.map((part) => (typeof part === 'string' ? `${part.length}:${part}` : part)).join();
}
