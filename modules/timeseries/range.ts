/** Iterates over the samples or the buckets of a range. */
import {
  AGGREGATORS,
  type Aggregator,
  Bucket,
  bucketStart,
  type Grid,
  isEmptyFor,
} from './bucket.js';
import type { Sample } from './coder.js';
import { type Cursor, Neighbors, type SampleCursor, TimestampCursor } from './cursor.js';

export interface Aggregation extends Grid {
  readonly aggregators: readonly Aggregator[];
  readonly showsEmpty: boolean;
}

export interface Range {
  /** Both bounds are inclusive. */
  readonly from: number;
  readonly to: number;
  readonly direction: 1 | -1;
  /** The maximum number of rows. */
  readonly count: number;
  /** The timestamps of FILTER_BY_TS in ascending order, or null without that option. */
  readonly times: Float64Array | null;
  /** Applies FILTER_BY_VALUE. */
  readonly passes: (sample: Sample) => boolean;
  readonly aggregation: Aggregation | null;
}

/** Receives a sample, or the start of a bucket with one value per aggregator. */
export type RowVisitor = (time: number, values: readonly number[]) => void;

function filteredByTime(all: Cursor, { times }: Range): SampleCursor {
  return times === null ? all : new TimestampCursor(all, times);
}

export function forEachRow(all: Cursor, range: Range, visit: RowVisitor): void {
  const { aggregation, direction, from, passes, to } = range;
  if (aggregation !== null) return forEachBucket(all, range, aggregation, visit);
  const cursor = filteredByTime(all, range);
  let hasSample = cursor.seek(direction === 1 ? from : to, direction);
  let left = range.count;
  while (hasSample && left > 0 && cursor.time >= from && cursor.time <= to) {
    if (passes(cursor)) {
      visit(cursor.time, [cursor.value]);
      left--;
    }
    hasSample = cursor.step(direction);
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

/** Each bucket is read forwards even in a reverse range, so that its sums are rounded the same way. */
function forEachBucket(
  all: Cursor,
  range: Range,
  aggregation: Aggregation,
  visit: RowVisitor,
): void {
  const { direction, from, passes, to } = range;
  const { aggregators, duration, showsEmpty } = aggregation;
  const cursor = filteredByTime(all, range);
  const neighbors = new Neighbors(filteredByTime(all.clone(), range), passes);
  const [first, last] = showsEmpty ? coveredPart(all, range) : [from, to];
  const nextFrom = (time: number) => {
    if (showsEmpty) return time;
    return cursor.seek(time, direction) ? cursor.time : NaN;
  };
  let time = nextFrom(direction === 1 ? first : last);
  let left = range.count;
  while (left > 0 && time >= first && time <= last) {
    const start = bucketStart(aggregation, time);
    const low = Math.max(start, from);
    const high = Math.min(start + duration - 1, to);
    const bucket = new Bucket();
    for (
      let hasSample = cursor.seek(low);
      hasSample && cursor.time <= high;
      hasSample = cursor.step()
    ) {
      if (passes(cursor)) bucket.add(cursor);
    }
    if (showsEmpty || !aggregators.every((name) => isEmptyFor(name, bucket))) {
      const frame = {
        start: low,
        end: Math.min(start + duration, to),
        before: () => neighbors.around(low).before,
        after: () => neighbors.around(high + 1).after,
      };
      const values = aggregators.map((name) => AGGREGATORS[name](bucket, frame));
      visit(start, values);
      left--;
    }
    time = nextFrom(direction === 1 ? start + duration : start - 1);
  }
}
