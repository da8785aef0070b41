/**
 * What one shard contributes to a query, how it travels, and how the contributions become one result.
 *
 * For FT.AGGREGATE, a shard sends its groups if the query has no KNN clause and only APPLY and FILTER precede the first
 * GROUPBY. Otherwise it sends its nearest neighbors, or the rows that can pass the stages up to the first SORTBY or LIMIT.
 */

import type { Pause, Steps } from '../../../api/module.js';
import type { HeapGuard } from '../../../datatypes/heap.js';
import { SLOT_COUNT, type SlotRange } from '../../../protocol/slots.js';
import type { PartialGroup } from '../aggregate/groups.js';
import type { AggregatePlan } from '../aggregate/parser.js';
import { Pipeline } from '../aggregate/pipeline.js';
import { loadRows } from '../aggregate/rows.js';
import type { AggregateRow } from '../aggregate/stages.js';
import type { RowValue } from '../aggregate/values.js';
import { bestRows, type HybridPlan, type RankedRow } from '../hybrid/fusion.js';
import { positiveTerms } from '../query/filter.js';
import type { QueryScope } from '../query/matches.js';
import type { Query } from '../query/query.js';
import {
  type HitSelection,
  hitOrder,
  type Ranked,
  runSearch,
  type SearchHit,
  type SearchPlan,
  type SearchResult,
} from '../query/search.js';
import { type CorpusStatistics, sumOfStatistics } from '../query/statistics.js';
import { tagValues } from '../query/tag-values.js';
import { TopK } from '../store/top-k.js';
import { Cost, type CpuSteps, WorkBudget } from '../store/work-budget.js';
import { RowSelection } from './row-selection.js';
import { type ShardStatistics, shardStatistics, type WantedParts } from './shard-statistics.js';

export interface ShardResult<Item> {
  /** The number of matches. */
  readonly total: number;
  readonly items: readonly Item[];
}

/** It begins with the name of the command. */
export type SplitKind =
  | 'TAGVALS'
  | `${'SEARCH' | 'AGGREGATE'}${'' | '_STATISTICS'}`
  | `HYBRID_${'STATISTICS' | 'SEARCH' | 'VSIM'}`;

/** Converts items to and from what JSON can hold. */
interface Packing<Item> {
  pack(item: Item): unknown;
  unpack(packed: unknown): Item;
}

/** A parsed query, as a cluster runs it. */
export interface SplitQuery<Item, Result> extends Packing<Item> {
  readonly kind: SplitKind;
  readonly query: Pick<Query, 'timeoutMs' | 'allowsSomeShards'>;
  readonly wantedParts?: WantedParts;

  run(scope: QueryScope): CpuSteps<ShardResult<Item>>;
  merge(parts: readonly ShardResult<Item>[]): CpuSteps<Result>;
}

/** Runs a query on all shards, or on those of some slots. */
export type Gather = <Item, Result>(
  split: SplitQuery<Item, Result>,
  statistics?: CorpusStatistics,
  slots?: SlotRange,
) => Generator<Pause, Result>;

/** JSON has no undefined, no infinity, no NaN and no -0. Such a number is its text in an array, and a list follows a null. */
type PackedValue = string | number | null | [string] | [null, PackedValue[]];
type PackedHit = [string, PackedValue, PackedValue, string, readonly string[], PackedValue];
type PackedRow = [string, PackedValue, PackedValue[], readonly string[] | null];
type PackedGroup = [values: PackedValue, states: PackedValue];

function packValue(value: RowValue): PackedValue {
  if (typeof value === 'object') return [null, Array.from(value, packValue)];
  if (Object.is(value, -0)) return ['-0'];
  return typeof value === 'number' && !Number.isFinite(value) ? [String(value)] : (value ?? null);
}

function unpackValue(packed: PackedValue): RowValue {
  if (!Array.isArray(packed)) return packed ?? undefined;
  return packed[0] === null ? packed[1].map(unpackValue) : Number(packed[0]);
}

const unpackNumber = (packed: PackedValue) => unpackValue(packed) as number | undefined;

const HIT_PACKING: Packing<SearchHit> = {
  pack: ({ distance, fields, key, score, sortKey, sortValue }): PackedHit => [
    key,
    packValue(distance),
    packValue(sortValue),
    sortKey,
    fields,
    packValue(score),
  ],
  unpack(packed) {
    const [key, distance, sortValue, sortKey, fields, score] = packed as PackedHit;
    return {
      key,
      distance: unpackNumber(distance),
      sortValue: unpackValue(sortValue) as SearchHit['sortValue'],
      score: unpackNumber(score),
      sortKey,
      fields,
    };
  },
};

export function splitSearch(plan: SearchPlan): SplitQuery<SearchHit, SearchResult> {
  return splitHits('SEARCH', plan, runSearch, HIT_PACKING);
}

const RANKED_ROW_PACKING: Packing<RankedRow> = {
  pack: (row) => [packAggregateItem(row), packValue(row.score), packValue(row.sortValue)],
  unpack(packed) {
    const [row, score, sortValue] = packed as [PackedRow, PackedValue, PackedValue];
    return {
      ...(unpackAggregateItem(row) as AggregateRow),
      score: unpackNumber(score),
      sortValue: unpackNumber(sortValue),
    };
  },
};

/** One of the two queries of FT.HYBRID. */
export function splitHybrid(
  kind: 'HYBRID_SEARCH' | 'HYBRID_VSIM',
  { rows, search, vector }: HybridPlan,
): SplitQuery<RankedRow, SearchResult<RankedRow>> {
  const select = (scope: QueryScope, selection: HitSelection) => bestRows(scope, selection, rows);
  return splitHits(kind, kind === 'HYBRID_SEARCH' ? search : vector, select, RANKED_ROW_PACKING);
}

/** A shard sends its hits up to the end of LIMIT. If neighbors are reordered, it sends all: the nearest are not yet known. */
function splitHits<Plan extends HitSelection, Hit extends Ranked>(
  kind: SplitKind,
  plan: Plan,
  select: (scope: QueryScope, plan: Plan) => CpuSteps<SearchResult<Hit>>,
  packing: Packing<Hit>,
): SplitQuery<Hit, SearchResult<Hit>> {
  const { count, first, query, sortBy } = plan;
  const { knn } = query;
  const end = count === 0 ? 0 : first + count;
  const isReordered = sortBy !== null || query.scorer?.ordersNeighbors;
  const sent = knn !== null && isReordered && count > 0 ? knn.k : end;
  return {
    kind,
    query,

    *run(scope) {
      const { hits, total } = yield* select(scope, { ...plan, first: 0, count: sent });
      return { total, items: hits };
    },
    ...packing,
    *merge(parts) {
      const matches = totalOf(parts);
      let hits = joined(parts);
      if (knn !== null) hits = yield* firstOf(hits, knn.k, byDistance);
      if (sortBy !== null || query.scorer !== null)
        hits = yield* firstOf(hits, end, hitOrder(plan));
      return { total: Math.min(matches, knn?.k ?? matches), hits: hits.slice(first, end) };
    },
  };
}

type AggregateItem = AggregateRow | PartialGroup;

function packAggregateItem(item: AggregateItem): PackedRow | PackedGroup {
  if ('states' in item) return [packValue(item.values), packValue(item.states)];
  return [item.key, packValue(item.distance), item.values.map(packValue), item.fields ?? null];
}

function unpackAggregateItem(packed: PackedRow | PackedGroup): AggregateItem {
  if (packed.length === 2)
    return { values: unpackValue(packed[0]), states: unpackValue(packed[1]) } as PartialGroup;
  const [key, distance, values, fields] = packed;
  return {
    key,
    distance: unpackNumber(distance),
    values: values.map(unpackValue),
    fields: fields ?? undefined,
  };
}

export const ROW_PACKING: Packing<AggregateItem> = {
  pack: packAggregateItem,
  unpack: unpackAggregateItem,
};

/**
 * A shard sends its groups if it can form them by itself, and otherwise its rows. The node that the client has asked
 * merges them `into` its pipeline, and gets the number of items.
 */
export function splitAggregate(
  plan: AggregatePlan,
  heap: HeapGuard,
  into = new Pipeline(plan.stages, heap),
): SplitQuery<AggregateItem, number> {
  const { query } = plan;
  // No stage can run before the nearest neighbors of the whole cluster are known.
  const stages = query.knn === null ? plan.stages : [];
  return {
    kind: 'AGGREGATE',
    query,

    *run(scope) {
      const grouping = new Pipeline(stages, heap);
      const groups = grouping.firstGroups;
      const pipeline = groups === null ? new RowSelection(stages, heap) : grouping;
      yield* loadRows(scope, plan, pipeline);
      return { total: pipeline.matchCount, items: yield* groups?.partials() ?? pipeline.end() };
    },
    ...ROW_PACKING,
    *merge(parts) {
      into.matchCount += Math.min(totalOf(parts), query.knn?.k ?? Infinity);
      if (query.knn !== null)
        yield* into.add(yield* firstOf(joined(parts) as AggregateRow[], query.knn.k, byDistance));
      for (const { items } of query.knn === null ? parts : []) {
        if (into.firstGroups !== null && areGroups(items)) yield* into.firstGroups.merge(items);
        else yield* into.add(items as AggregateRow[]);
      }
      return parts.reduce((sum, { items }) => sum + items.length, 0);
    },
  };
}

/** Each fetch of a cursor is a round trip, so it aims at this many rows even if pages are smaller. */
const MIN_FETCHED_ROWS = 256;
const MAX_RANGE_GROWTH = 4;

/**
 * Adds the rows of all shards to a pipeline. A cursor fetches one range of slots at a time, sized by the rows of the last
 * one. It therefore depends on no state of the shards, and slots may move between two pages.
 */
export function* gatherRows(
  gather: Gather,
  plan: AggregatePlan,
  heap: HeapGuard,
  into: Pipeline,
): Steps<void> {
  const { cursor, query, stages } = plan;
  const statistics = yield* gatherStatistics(gather, 'AGGREGATE_STATISTICS', query);
  const split = splitAggregate(plan, heap, into);
  const needsAllRows =
    query.knn !== null || stages.some(({ kind }) => kind === 'sort' || kind === 'group');
  // With SOMESHARDS, each fetch would wait for the same silent shard.
  if (cursor === null || cursor.isSnapshot || needsAllRows || query.allowsSomeShards)
    return void (yield* gather(split, statistics));
  const wanted = Math.max(cursor.count, MIN_FETCHED_ROWS);
  for (let first = 0, width = 1; first < SLOT_COUNT && !into.isSatisfied; yield) {
    const fetched = yield* gather(split, statistics, [first, first + width - 1]);
    first += width;
    width = Math.ceil(width * Math.min(wanted / fetched, MAX_RANGE_GROWTH));
  }
}

/** A ranked query takes two rounds, or three: see `shard-statistics.ts`. */
export function* gatherStatistics(
  gather: Gather,
  kind: SplitKind,
  query: Query,
): Steps<CorpusStatistics | undefined> {
  if (query.scorer === null) return undefined;
  const first = yield* gather(splitStatistics(kind, query, 'needed'));
  if (!first.isPartial) return first;
  const names = (first.partFrequencies ?? []).map(([name]) => name);
  return yield* gather(splitStatistics(kind, query, names));
}

function areGroups(items: readonly AggregateItem[]): items is readonly PartialGroup[] {
  return items[0] !== undefined && 'states' in items[0];
}

const AS_THEY_ARE = {
  pack: (item: unknown) => item,
  unpack: <Item>(packed: unknown) => packed as Item,
};

/** The first round of a ranked query: each shard counts its documents, so that all score by the same figures. */
export function splitStatistics(
  kind: SplitKind,
  query: Query,
  wantedParts: WantedParts,
): SplitQuery<ShardStatistics, ShardStatistics> {
  return {
    ...AS_THEY_ARE,
    kind,
    query,
    wantedParts,
    *run(scope) {
      const steps = shardStatistics(scope, query, wantedParts);
      return { total: 1, items: [yield* scope.index.whileOpen(steps)] };
    },
    *merge(parts) {
      yield;
      const all = joined(parts);
      const isPartial = all.some((one) => one.isPartial);
      return { ...sumOfStatistics(all, positiveTerms(query.filter).length), isPartial };
    },
  };
}

export function splitTagValues(
  { settings }: QueryScope,
  alias: string,
): SplitQuery<string, string[]> {
  return {
    ...AS_THEY_ARE,
    kind: 'TAGVALS',
    query: { timeoutMs: settings['default-timeout-ms'], allowsSomeShards: false },
    *run(scope) {
      return { total: 0, items: yield* tagValues(scope, alias) };
    },
    *merge(parts) {
      const tags = yield* firstOf(joined(parts), Infinity, (a, b) => Number(a > b) - Number(a < b));
      return tags.filter((tag, i) => tag !== tags[i - 1]);
    },
  };
}

function totalOf(parts: readonly ShardResult<unknown>[]): number {
  return parts.reduce((sum, { total }) => sum + total, 0);
}

function joined<Item>(parts: readonly ShardResult<Item>[]): Item[] {
  return ([] as Item[]).concat(...parts.map(({ items }) => items));
}

/** Equally near ones by key, as `hitOrder` has them. */
function byDistance(a: Ranked | AggregateRow, b: Ranked | AggregateRow): number {
  const order = (a.distance ?? 0) - (b.distance ?? 0) || a.key.length - b.key.length;
  return order || Number(a.key > b.key) - Number(a.key < b.key);
}

/** Equal items stay in their order. */
function* firstOf<Item>(
  items: readonly Item[],
  count: number,
  order: (a: Item, b: Item) => number,
): CpuSteps<Item[]> {
  const itemAt = (i: number) => items[i] as Item;
  const top = new TopK<number>(count, (a, b) => order(itemAt(a), itemAt(b)) || a - b);
  const budget = new WorkBudget();
  for (let i = 0; i < items.length; i++) {
    top.offer(i);
    if (budget.shouldYield(Cost.lookup)) yield;
  }
  return (yield* top.sorted(budget)).map(itemAt);
}

/** A message holds items until it is about this long. */
const MESSAGE_LENGTH = 16 * 1024;
/** JSON makes up to six characters of a byte, and the message is a copy of them. */
const HEAP_PER_BYTE = 12;

function lengthOf(packed: unknown): number {
  if (Array.isArray(packed)) return packed.reduce((sum, one) => sum + lengthOf(one), 0);
  return typeof packed === 'string' ? packed.length : 1;
}

export function* packItems<Item>(
  packing: Packing<Item>,
  items: readonly Item[],
  heap: HeapGuard,
): CpuSteps<string[]> {
  const messages: string[] = [];
  for (let i = 0; i < items.length; yield) {
    let text = '';
    for (; i < items.length && text.length < MESSAGE_LENGTH; i++) {
      const packed = packing.pack(items[i] as Item);
      heap.reserve(HEAP_PER_BYTE * lengthOf(packed));
      text += `,${JSON.stringify(packed)}`;
    }
    messages.push(`[${text.slice(1)}]`);
  }
  return messages;
}

export function* unpackItems<Item>(
  packing: Packing<Item>,
  messages: readonly string[],
): CpuSteps<Item[]> {
  const items: Item[] = [];
  for (const message of messages) {
    for (const packed of JSON.parse(message) as unknown[]) items.push(packing.unpack(packed));
    yield;
  }
  return items;
}
