/** Chooses the rows of FT.AGGREGATE that a shard must send. */
import type { HeapGuard } from '../../../datatypes/heap.js';
import { Pipeline } from '../aggregate/pipeline.js';
import { type AggregateRow, type AggregateStage, rowsNeededBy } from '../aggregate/stages.js';
import type { CpuSteps } from '../store/work-budget.js';

interface CopiedRow extends AggregateRow {
  readonly original: AggregateRow;
}

/** The leading stages, as far as they can rule out a row without knowing those of other shards. */
function selectingStages(stages: readonly AggregateStage[]): AggregateStage[] {
  const selecting: AggregateStage[] = [];
  for (const [i, stage] of stages.entries()) {
    if (stage.kind === 'limit')
      return [...selecting, { ...stage, first: 0, count: rowsNeededBy(stages.slice(i)) }];
    if (stage.kind === 'group') break;
    if (stage.kind === 'sort') {
      const max = Math.min(stage.max, rowsNeededBy(stages.slice(i + 1)));
      return max === Infinity ? selecting : [...selecting, { ...stage, max }];
    }
    selecting.push(stage);
  }
  return selecting;
}

/** Its results are the rows as they were loaded, because the node that merges them runs all stages. */
export class RowSelection extends Pipeline {
  constructor(stages: readonly AggregateStage[], heap: HeapGuard) {
    super(selectingStages(stages), heap);
  }

  override add(batch: readonly AggregateRow[], firstStage = 0): CpuSteps {
    const copy = (original: AggregateRow): CopiedRow => ({
      ...original,
      values: [...original.values],
      original,
    });
    return super.add(firstStage === 0 ? batch.map(copy) : batch, firstStage);
  }

  override *end(): CpuSteps<readonly AggregateRow[]> {
    return (yield* super.end()).map((row) => (row as CopiedRow).original);
  }
}
