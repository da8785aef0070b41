/**
 * Runs FT.HYBRID: a ranked query and a vector query each load their best rows, which are then joined by key, scored,
 * and sorted. In a cluster, the shards' rows are merged for each query before the fusion, so ranks are global.
 */
import { TextMap } from '../../../protocol/bytes/text-map.js';
import type { AggregatePlan } from '../aggregate/parser.js';
import { readerOf } from '../aggregate/rows.js';
import type { AggregateRow } from '../aggregate/stages.js';
import type { VectorField } from '../index/schema.js';
import type { QueryScope } from '../query/matches.js';
import {
  type HitSelection,
  hitOrder,
  type Ranked,
  type SearchResult,
  selectHits,
} from '../query/search.js';
import { TopK } from '../store/top-k.js';
import { Cost, type CpuSteps, WorkBudget } from '../store/work-budget.js';
import type { ScoreNames } from './stages.js';

/** A document's place among the results of one query. The best has the rank 1. */
interface Standing {
  readonly rank: number;
  readonly score: number;
}

/** An argument is undefined if that query did not return the document. */
export type Formula = (search: Standing | undefined, vector: Standing | undefined) => number;

export interface HybridPlan {
  readonly search: HitSelection;
  readonly vector: HitSelection;
  readonly metric: VectorField['metric'];
  readonly formula: Formula;
  /** Its work for one row, in the units of `WorkBudget`. */
  readonly formulaCost: number;
  /** Rounds a score to the precision of the dialect. */
  round(score: number): number;
  readonly names: ScoreNames;
  /** The columns that both queries load, and the stages after the fusion. */
  readonly rows: AggregatePlan;
}

export type RankedRow = Ranked & AggregateRow;

const SIMILARITIES: Readonly<Record<VectorField['metric'], (distance: number) => number>> = {
  L2: (distance) => 1 / (1 + distance),
  COSINE: (distance) => 1 - distance / 2,
  IP: (distance) => 1 - distance / 2,
};

/** Runs one of the two queries on this server. */
export function bestRows(
  scope: QueryScope,
  selection: HitSelection,
  plan: AggregatePlan,
): CpuSteps<SearchResult<RankedRow>> {
  return selectHits(scope, selection, (index, matches) => {
    const readers = plan.columns.map((column) => readerOf(index, column, plan, matches));
    return ({ distance, document, key, score, sortValue }) => {
      const fields = plan.loadsAll ? index.source.everything() : undefined;
      const values = readers.map((read) => read(document, distance));
      matches.budget.spend(readers.length);
      matches.budget.copied(values);
      matches.budget.copied(fields ?? []);
      return { key, distance, score, sortValue, values, fields };
    };
  });
}

interface JoinedRow {
  readonly row: RankedRow;
  readonly search: Standing | undefined;
  vector: Standing | undefined;
}

function* joinByKey(
  { metric, round }: HybridPlan,
  relevant: readonly RankedRow[],
  near: readonly RankedRow[],
  budget: WorkBudget,
): CpuSteps<Iterable<JoinedRow>> {
  const byKey = new TextMap<string, JoinedRow>();
  for (const [i, row] of relevant.entries()) {
    byKey.set(row.key, {
      row,
      search: { rank: i + 1, score: row.score as number },
      vector: undefined,
    });
    if (budget.shouldYield(Cost.lookup)) yield;
  }
  for (const [i, row] of near.entries()) {
    // A range is sorted by its distance.
    const distance = row.distance ?? (row.sortValue as number);
    const vector = {
      rank: i + 1,
      score: Number.isFinite(distance) ? round(SIMILARITIES[metric](distance)) : 0,
    };
    const known = byKey.get(row.key);
    if (known === undefined) byKey.set(row.key, { row, search: undefined, vector });
    else known.vector = vector;
    if (budget.shouldYield(Cost.lookup)) yield;
  }
  return byKey.values();
}

/** Returns the rows of both queries with their scores, the best first. */
export function* fuse(
  plan: HybridPlan,
  relevant: readonly RankedRow[],
  near: readonly RankedRow[],
): CpuSteps<AggregateRow[]> {
  const { formula, names, round, rows } = plan;
  const scoreColumns = rows.columns.flatMap(({ source }, column) =>
    typeof source === 'object' && source?.type === 'YIELDED' ? { column, name: source.name } : [],
  );
  const budget = new WorkBudget();
  const fused = new TopK<RankedRow>(Infinity, hitOrder(plan.search));
  for (const { row, search, vector } of yield* joinByKey(plan, relevant, near, budget)) {
    const { fields, key, values } = row;
    // NaN would have no place in the order.
    const score = round(formula(search, vector)) || 0;
    for (const { column, name } of scoreColumns) {
      if (name === names.search) values[column] = search?.score;
      else values[column] = name === names.vector ? vector?.score : score;
    }
    fused.offer({ key, distance: undefined, score, sortValue: undefined, values, fields });
    if (budget.shouldYield(Cost.lookup + plan.formulaCost + scoreColumns.length)) yield;
  }
  return yield* fused.sorted(budget);
}
