/**
 * Computes the statistics of a time range for compaction, in logarithmic time once its parts are cached.
 *
 * A range with many samples is split in two, and the statistics of the parts are combined. After a change, only the parts
 * that contain it are computed again. The splits depend on the timestamps alone, not on chunk boundaries, the order of
 * writes or the cache. Sums are therefore rounded identically on a primary, on its replicas and after a reload.
 */
import { MAX_TIME } from './arguments.js';
import { Bucket } from './bucket.js';
import { indexIn, type Run, type Sample } from './coder.js';
import type { Series } from './series.js';
import { splitPoint } from './summary-cache.js';

/** A range with more samples than this is split. Changing the limit changes how sums are rounded. */
const MAX_SCANNED_SAMPLES = 512;
const MAX_DECODED_CHUNKS = 16;

/** Doubles the width of a search step if `boundary` is aligned to that, which it is at least every other step. */
function widen(width: number, boundary: number): number {
  return Number.isInteger(boundary / (2 * width)) ? 2 * width : width;
}

/** The samples of the series must not change while this object is in use. */
export class Summarizer {
  private readonly series: Series;
  private readonly horizon: number;
  private readonly last: Sample;
  private readonly decoded = new Map<number, Run>();

  constructor(series: Series) {
    this.series = series;
    this.horizon = series.horizon;
    this.last = series.chunkCount === 0 ? { time: -1, value: NaN } : series.last;
  }

  /** The statistics of an inclusive range. Like `Rule.settled`, they exclude the last sample of the series. */
  summarize(from: number, to: number): Bucket {
    return this.compute(Math.max(from, 0), Math.min(to, MAX_TIME), false);
  }

  /** The timestamp of the first sample at or after `time`, or Infinity if there is none. */
  nextTime(time: number): number {
    const from = Math.max(time, this.horizon);
    if (from > this.last.time) return Infinity;
    const run = this.decode(this.series.chunkAt(from));
    return run.times[indexIn(run, from)] as number;
  }

  /** The last sample before `time` that is not NaN. */
  numberBefore(time: number): Sample | null {
    const { last } = this;
    if (time > last.time && !Number.isNaN(last.value)) return last;
    // Aligned ranges of doubling width skip a long run of NaN values, and their cache entries serve later searches.
    let end = Math.min(time, last.time);
    for (let width = 1; end > this.horizon; width = widen(width, end)) {
      const bucket = this.summarize(end - width, end - 1);
      if (bucket.count > 0) return { time: bucket.lastTime, value: bucket.last };
      end -= width;
    }
    return null;
  }

  /** The first sample at or after `time` that is not NaN. */
  numberFrom(time: number): Sample | null {
    const { last } = this;
    let start = this.nextTime(time);
    for (let width = 1; start < last.time; width = widen(width, start)) {
      const bucket = this.summarize(start, start + width - 1);
      if (bucket.count > 0) return { time: bucket.firstTime, value: bucket.first };
      start += width;
    }
    return time <= last.time && !Number.isNaN(last.value) ? last : null;
  }

  /** @param isPart - Whether the range is part of a larger one. A small range on its own is not worth caching. */
  private compute(from: number, to: number, isPart: boolean): Bucket {
    const low = Math.max(from, this.horizon);
    const high = Math.min(to, this.last.time - 1);
    if (low > high) return new Bucket();
    // Appends and expiry do not invalidate the cache, so the ranges that they affect must bypass it.
    const cache = low === from && high === to && from < to ? this.series.summaries : null;
    const cached = cache?.get(from, to);
    if (cached) return cached;
    if (this.isSmall(low, high)) {
      const bucket = this.scan(low, high);
      if (isPart && !bucket.isEmpty) cache?.set(from, to, bucket);
      return bucket;
    }
    const split = splitPoint(from, to);
    const earlier = this.compute(from, split - 1, true);
    const later = this.compute(split, to, true);
    if (earlier.isEmpty) return later;
    if (later.isEmpty) return earlier;
    earlier.append(later);
    cache?.set(from, to, earlier);
    return earlier;
  }

  private isSmall(from: number, to: number): boolean {
    const { series } = this;
    const first = series.chunkAt(from);
    const last = series.chunkAt(to);
    let count = 0;
    for (let chunk = first + 1; chunk < last; chunk++) {
      count += series.samplesIn(chunk);
      if (count > MAX_SCANNED_SAMPLES) return false;
    }
    if (first < last) count += series.samplesIn(first);
    count += indexIn(this.decode(last), to + 1) - indexIn(this.decode(first), from);
    return count <= MAX_SCANNED_SAMPLES;
  }

  private scan(from: number, to: number): Bucket {
    const bucket = new Bucket();
    const last = this.series.chunkAt(to);
    for (let chunk = this.series.chunkAt(from); chunk <= last; chunk++) {
      const run = this.decode(chunk);
      const end = indexIn(run, to + 1);
      for (let i = indexIn(run, from); i < end; i++) {
        bucket.add({ time: run.times[i] as number, value: run.values[i] as number });
      }
    }
    return bucket;
  }

  private decode(chunk: number): Run {
    const { decoded } = this;
    const run = decoded.get(chunk) ?? this.series.decode(chunk);
    if (decoded.size === MAX_DECODED_CHUNKS) decoded.clear();
    decoded.set(chunk, run);
    return run;
  }
}
