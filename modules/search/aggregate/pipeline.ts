/** Passes rows through the stages of FT.AGGREGATE in batches, as they are loaded. */

import type { HeapGuard } from '../../../datatypes/heap.js';
import { type CpuSteps, WorkBudget } from '../store/work-budget.js';
import { Groups } from './groups.js';
import {
  type AggregateRow,
  type AggregateStage,
  Evaluation,
  Limit,
  type RunningStage,
  rowsNeededBy,
  Sorting,
} from './stages.js';
import type { RowValue } from './values.js';

export class Pipeline {
  /** The number of documents that match the query, including those that were not loaded. */
  matchCount = 0;
  /** Rows beyond this many cannot affect the result. */
  readonly maxRows: number;
  /** The rows that have left the last stage. A cursor removes them as they come. */
  readonly results: AggregateRow[] = [];
  /** The first GROUPBY, if only APPLY and FILTER precede it. Each shard can then run the stages up to it by itself. */
  readonly firstGroups: Groups | null;
  private readonly stages: readonly RunningStage[];

  constructor(stages: readonly AggregateStage[], heap: HeapGuard) {
    const budget = new WorkBudget();
    this.maxRows = rowsNeededBy(stages);
    this.stages = stages.map((stage, i) => {
      if (stage.kind === 'limit') return new Limit(stage, budget);
      if (stage.kind === 'sort')
        return new Sorting(stage, budget, rowsNeededBy(stages.slice(i + 1)));
      if (stage.kind === 'group') return new Groups(stage, budget, heap);
      return new Evaluation(stage, budget);
    });
    const first = this.stages.find((stage) => !(stage instanceof Evaluation));
    this.firstGroups = first instanceof Groups ? first : null;
  }

  /** Whether further rows cannot affect the result. */
  get isSatisfied(): boolean {
    return (
      this.maxRows === 0 || this.stages.some((stage) => stage instanceof Limit && stage.isReached)
    );
  }

  /** See `RunningStage.discards`. */
  discards(values: readonly RowValue[]): boolean {
    return this.stages[0]?.discards?.(values) === true;
  }

  /** The stages may modify the rows. */
  *add(batch: readonly AggregateRow[], firstStage = 0): CpuSteps {
    const { results, stages } = this;
    let rows = batch;
    for (let i = firstStage; i < stages.length && rows.length > 0; i++)
      rows = yield* (stages[i] as RunningStage).add(rows);
    for (const row of rows) results.push(row);
  }

  /** Returns the rows that leave the last stage. */
  *end(): CpuSteps<readonly AggregateRow[]> {
    for (const [i, stage] of this.stages.entries())
      if (stage.end !== undefined) yield* this.add(yield* stage.end(), i + 1);
    return this.results;
  }
}
