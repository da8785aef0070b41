/** Goes through the samples or the buckets of a range. */
import {
  AGGREGATORS,
  type Aggregator,
  Bucket,
  bucketStart,
  type Grid,
  isEmptyFor,
} from './bucket.js';
import type { Sample } from './coder.js';
import { type Cursor, Neighbors } from './cursor.js';

export interface Aggregation extends Grid {
  readonly aggregators: readonly Aggregator[];
  readonly showsEmpty: boolean;
}

export interface Range {
  /** Both are included. */
  readonly from: number;
  readonly to: number;
  readonly direction: 1 | -1;
  /** The most rows. */
  readonly count: number;
  readonly passes: (sample: Sample) => boolean;
  readonly aggregation: Aggregation | null;
}

/** Gets a sample, or the start of a bucket and a value for each aggregator. */
export type RowVisitor = (time: number, values: readonly number[]) => void;

export function forEachRow(cursor: Cursor, range: Range, visit: RowVisitor): void {
  const { aggregation, direction, from, passes, to } = range;
  if (aggregation !== null) return forEachBucket(cursor, range, aggregation, visit);
  let has = cursor.seek(direction === 1 ? from : to, direction);
  for (
    let left = range.count;
    has && left > 0 && cursor.time >= from && cursor.time <= to;
    has = cursor.step(direction)
  ) {
    if (!passes(cursor)) continue;
    visit(cursor.time, [cursor.value]);
    left--;
  }
}

/** The number of rows of a range with EMPTY. */
export function countBuckets(cursor: Cursor, range: Range, grid: Grid): number {
  const [first, last] = coveredPart(cursor, range);
  if (first > last) return 0;
  return Math.min(
    (bucketStart(grid, last) - bucketStart(grid, first)) / grid.duration + 1,
    range.count,
  );
}

/** The part of a range from the first sample of the series to the last. Empty buckets are shown only there. */
function coveredPart(cursor: Cursor, { from, to }: Range): [first: number, last: number] {
  return [
    cursor.seek(0) ? Math.max(cursor.time, from) : Infinity,
    cursor.seek(Infinity, -1) ? Math.min(cursor.time, to) : -Infinity,
  ];
}

/** A bucket is read forwards in both directions, so that its sums are rounded alike. */
function forEachBucket(
  cursor: Cursor,
  range: Range,
  aggregation: Aggregation,
  visit: RowVisitor,
): void {
  const { direction, from, passes, to } = range;
  const { aggregators, duration, showsEmpty } = aggregation;
  const neighbors = new Neighbors(cursor.another(), passes);
  const [first, last] = showsEmpty ? coveredPart(cursor, range) : [from, to];
  const nextFrom = (time: number) =>
    showsEmpty ? time : cursor.seek(time, direction) ? cursor.time : NaN;
  let time = nextFrom(direction === 1 ? first : last);
  for (let left = range.count; left > 0 && time >= first && time <= last; ) {
    const start = bucketStart(aggregation, time);
    const [low, high] = [Math.max(start, from), Math.min(start + duration - 1, to)];
    const bucket = new Bucket();
    for (let has = cursor.seek(low); has && cursor.time <= high; has = cursor.step()) {
      if (passes(cursor)) bucket.add(cursor);
    }
    if (showsEmpty || !aggregators.every((name) => isEmptyFor(name, bucket))) {
      const frame = {
        start: low,
        end: Math.min(start + duration, to),
        before: () => neighbors.around(low).before,
        after: () => neighbors.around(high + 1).after,
      };
      visit(
        start,
        aggregators.map((name) => AGGREGATORS[name](bucket, frame)),
      );
      left--;
    }
    time = nextFrom(direction === 1 ? start + duration : start - 1);
  }
}
