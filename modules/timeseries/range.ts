/** Iterates over the samples or the buckets of a range. */
import {
  AGGREGATORS,
  type Aggregator,
  Bucket,
  bucketStart,
  type Grid,
  isEmptyFor,
} from './bucket.js';
import { lowerBound, type Sample } from './coder.js';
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

/** Applies FILTER_BY_TS. The bounds keep the cursor from searching among timestamps that the caller does not need. */
function filteredByTime(all: Cursor, { times }: Range, from = 0, to = Infinity): SampleCursor {
  if (times === null) return all;
  const indexOf = (time: number) => lowerBound(times.length, (i) => times[i] as number, time);
  return new TimestampCursor(all, times.subarray(indexOf(from), indexOf(to + 1)));
}

function readBucket(all: Cursor, range: Range, from: number, to: number): Bucket {
  const cursor = filteredByTime(all, range, from, to);
  const bucket = new Bucket();
  let hasSample = cursor.seek(from);
  while (hasSample && cursor.time <= to) {
    if (range.passes(cursor)) bucket.add(cursor);
    hasSample = cursor.step();
  }
  return bucket;
}

export function forEachRow(all: Cursor, range: Range, visit: RowVisitor): void {
  const { aggregation, direction, from, passes, to } = range;
  if (aggregation !== null) return forEachBucket(all, range, aggregation, visit);
  const cursor = filteredByTime(all, range, from, to);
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
  const cursor = filteredByTime(all, range, from, to);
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
    const bucket = readBucket(all, range, low, high);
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
