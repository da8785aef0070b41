/** The aggregators, which range queries, GROUPBY and compaction rules share. */
import type { Sample } from './coder.js';

/** Buckets of equal length, one of which begins at `alignment`. */
export interface Grid {
  readonly duration: number;
  readonly alignment: number;
}

/** The start of the bucket that contains `time`. The first bucket can start before 0, and is then reported at 0. */
export function bucketStart({ alignment, duration }: Grid, time: number): number {
  const offset = (time - alignment) % duration;
  return time - (offset < 0 ? offset + duration : offset);
}

export const BUCKET_NUMBERS = 12;

/** The running statistics from which all aggregators are computed. NaN values count only in `nans`. */
export class Bucket {
  nans = 0;
  count = 0;
  sum = 0;
  /** The mean, and the sum of the squared distances from it. Source: Welford (1962). */
  mean = 0;
  squares = 0;
  min = NaN;
  max = NaN;
  firstTime = NaN;
  first = NaN;
  lastTime = NaN;
  last = NaN;
  /** The area under the line through the samples. It is correct only if they were added in timestamp order. */
  area = 0;

  /** The inverse of `numbers`. */
  static read(numbers: Float64Array, start: number): Bucket {
    const bucket = new Bucket();
    let at = start;
    const next = () => numbers[at++] as number;
    bucket.nans = next();
    bucket.count = next();
    bucket.sum = next();
    bucket.mean = next();
    bucket.squares = next();
    bucket.min = next();
    bucket.max = next();
    bucket.firstTime = next();
    bucket.first = next();
    bucket.lastTime = next();
    bucket.last = next();
    bucket.area = next();
    return bucket;
  }

  /** The fields in the order in which rules save them. */
  get numbers(): number[] {
    const { nans, count, sum, mean, squares, min, max } = this;
    const { firstTime, first, lastTime, last, area } = this;
    return [nans, count, sum, mean, squares, min, max, firstTime, first, lastTime, last, area];
  }

  get isEmpty(): boolean {
    return this.count === 0 && this.nans === 0;
  }

  add({ time, value }: Sample): this {
    if (Number.isNaN(value)) {
      this.nans++;
      return this;
    }
    const isFirst = ++this.count === 1;
    const distance = value - this.mean;
    this.sum += value;
    // The distance between two finite values can overflow.
    this.mean += Number.isFinite(distance)
      ? distance / this.count
      : value / this.count - this.mean / this.count;
    this.squares += distance * (value - this.mean);
    if (isFirst || value < this.min) this.min = value;
    if (isFirst || value > this.max) this.max = value;
    if (!isFirst) this.area += ((this.last + value) / 2) * (time - this.lastTime);
    if (isFirst || time < this.firstTime) {
      this.firstTime = time;
      this.first = value;
    }
    if (isFirst || time > this.lastTime) {
      this.lastTime = time;
      this.last = value;
    }
    return this;
  }

  /** Adds the statistics of samples that are all later than this bucket's. */
  append(later: Bucket): void {
    this.nans += later.nans;
    if (later.count === 0) return;
    if (this.count === 0) {
      Object.assign(this, later, { nans: this.nans });
      return;
    }
    const fraction = later.count / (this.count + later.count);
    const distance = later.mean - this.mean;
    this.mean = Number.isFinite(distance)
      ? this.mean + distance * fraction
      : this.mean * (1 - fraction) + later.mean * fraction;
    this.squares += later.squares + distance * fraction * distance * this.count;
    this.count += later.count;
    // As in `add`, a sum that has overflowed stays infinite, and never becomes NaN.
    if (Number.isFinite(this.sum)) this.sum += later.sum;
    if (later.min < this.min) this.min = later.min;
    if (later.max > this.max) this.max = later.max;
    this.area += ((this.last + later.first) / 2) * (later.firstTime - this.lastTime) + later.area;
    this.lastTime = later.lastTime;
    this.last = later.last;
  }
}

/** The part of a bucket that lies within a range, and the nearest samples outside of that part. */
export interface Frame {
  readonly start: number;
  readonly end: number;
  before(): Sample | null;
  after(): Sample | null;
}

/** The mean height between `start` and `end` of the line through two samples. */
function meanOfLine(one: Sample, other: Sample, start: number, end: number): number {
  const middle = start - one.time + (end - start) / 2;
  return one.value + ((other.value - one.value) * middle) / (other.time - one.time);
}

/** The time-weighted average: the mean height, within the frame, of the line that connects the samples. */
function timeWeighted(bucket: Bucket, frame: Frame): number {
  const before = frame.before();
  const after = frame.after();
  const { end, start } = frame;
  if (bucket.count === 0) return before && after ? meanOfLine(before, after, start, end) : NaN;
  const first = { time: bucket.firstTime, value: bucket.first };
  const last = { time: bucket.lastTime, value: bucket.last };
  const head = before ? meanOfLine(before, first, start, first.time) * (first.time - start) : 0;
  const tail = after ? meanOfLine(last, after, last.time, end) * (end - last.time) : 0;
  const span = (after ? end : last.time) - (before ? start : first.time);
  return span === 0 ? first.value : (head + bucket.area + tail) / span;
}

const populationVariance = ({ count, squares }: Bucket) => squares / count;
const sampleVariance = ({ count, squares }: Bucket) => squares / (count > 1 ? count - 1 : count);

/** The aggregators that do not depend on timestamps. GROUPBY supports only these. */
export const REDUCERS = {
  avg: ({ count, mean, sum }) => (Number.isFinite(sum) ? sum / count : mean),
  sum: ({ sum }) => sum,
  min: ({ min }) => min,
  max: ({ max }) => max,
  range: ({ max, min }) => max - min,
  count: ({ count }) => count,
  countnan: ({ nans }) => nans,
  countall: ({ count, nans }) => count + nans,
  'std.p': (bucket) => Math.sqrt(populationVariance(bucket)),
  'std.s': (bucket) => Math.sqrt(sampleVariance(bucket)),
  'var.p': populationVariance,
  'var.s': sampleVariance,
} satisfies Record<string, (bucket: Bucket) => number>;

export type Reducer = keyof typeof REDUCERS;
export type Aggregator = Reducer | 'first' | 'last' | 'twa';

export const AGGREGATORS: Readonly<Record<Aggregator, (bucket: Bucket, frame: Frame) => number>> = {
  ...REDUCERS,
  first: ({ first }) => first,
  last: ({ count, last }, frame) => (count > 0 ? last : (frame.before()?.value ?? NaN)),
  twa: timeWeighted,
};

/** Saved rules store an index into this list, so its order must not change. */
export const AGGREGATOR_NAMES: readonly Aggregator[] = [
  'avg',
  'sum',
  'min',
  'max',
  'range',
  'count',
  'countnan',
  'countall',
  'std.p',
  'std.s',
  'var.p',
  'var.s',
  'first',
  'last',
  'twa',
];

/** A bucket that has only NaN values counts as empty, except for the aggregators that count them. */
export function isEmptyFor(aggregator: Aggregator, { count, nans }: Bucket): boolean {
  return count === 0 && (nans === 0 || (aggregator !== 'countnan' && aggregator !== 'countall'));
}
