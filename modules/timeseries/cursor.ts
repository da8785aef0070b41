/** Iterates over the samples of a series in either direction. The series must not change during the iteration. */
import { indexIn, lowerBound, type Run, type Sample } from './coder.js';
import type { Series } from './series.js';

export type SampleCursor = Pick<Cursor, 'time' | 'value' | 'seek' | 'step'>;

/** `seek` and `step` return whether the cursor is at a sample. */
export class Cursor implements Sample {
  time = NaN;
  value = NaN;
  private readonly series: Series;
  private readonly latest: Sample | null;
  private readonly horizon: number;
  private readonly chunkCount: number;
  private chunk = -1;
  private run: Run = { times: [], values: [] };
  private index = 0;

  /** @param latest - An extra sample after the end of the series, which is treated as one more chunk. */
  constructor(series: Series, latest: Sample | null = null) {
    this.series = series;
    this.latest = latest;
    this.horizon = series.horizon;
    this.chunkCount = series.chunkCount + (latest === null ? 0 : 1);
  }

  clone(): Cursor {
    return new Cursor(this.series, this.latest);
  }

  /** Moves to the first sample at or after `time`. With direction -1, moves to the last sample at or before it. */
  seek(time: number, direction: 1 | -1 = 1): boolean {
    const from = direction === 1 ? Math.max(time, this.horizon) : time + 1;
    const { times } = this.run;
    const isInRun = from >= (times[0] ?? NaN) && from <= (times.at(-1) ?? NaN);
    if (!isInRun && !this.open(Math.min(this.series.chunkAt(from), this.chunkCount - 1))) {
      return false;
    }
    this.index = indexIn(this.run, from) - (direction === 1 ? 1 : 0);
    return this.step(direction);
  }

  step(direction: 1 | -1 = 1): boolean {
    this.index += direction;
    if (this.index < 0 || this.index >= this.run.times.length) {
      if (!this.open(this.chunk + direction)) return false;
      this.index = direction === 1 ? 0 : this.run.times.length - 1;
    }
    this.time = this.run.times[this.index] as number;
    this.value = this.run.values[this.index] as number;
    return this.time >= this.horizon;
  }

  private open(chunk: number): boolean {
    const { latest, series } = this;
    if (chunk < 0 || chunk >= this.chunkCount) return false;
    if (chunk === this.chunk) return true;
    const isLatest = latest !== null && chunk === series.chunkCount;
    this.run = isLatest ? { times: [latest.time], values: [latest.value] } : series.decode(chunk);
    this.chunk = chunk;
    return true;
  }
}

/** For FILTER_BY_TS: a cursor that seeks to the listed timestamps instead of reading the samples between them. */
export class TimestampCursor implements SampleCursor {
  time = NaN;
  value = NaN;
  private readonly cursor: Cursor;
  private readonly times: Float64Array;

  /** @param times - In ascending order. */
  constructor(cursor: Cursor, times: Float64Array) {
    this.cursor = cursor;
    this.times = times;
  }

  seek(time: number, direction: 1 | -1 = 1): boolean {
    const { cursor } = this;
    let wanted = this.listedFrom(time, direction);
    while (wanted !== undefined && cursor.seek(wanted, direction)) {
      this.time = cursor.time;
      this.value = cursor.value;
      if (cursor.time === wanted) return true;
      wanted = this.listedFrom(cursor.time, direction);
    }
    return false;
  }

  step(direction: 1 | -1 = 1): boolean {
    return this.seek(this.time + direction, direction);
  }

  private listedFrom(time: number, direction: 1 | -1): number | undefined {
    const { times } = this;
    const index = lowerBound(times.length, (i) => times[i] as number, time);
    return times[direction === 1 || times[index] === time ? index : index - 1];
  }
}

/** Finds the nearest samples on both sides of a timestamp that pass a filter and are not NaN. */
export class Neighbors {
  private readonly cursor: SampleCursor;
  private readonly passes: (sample: Sample) => boolean;
  /** The previous result, cached so that the empty buckets in a gap do not each search the whole gap. */
  private gap: { before: Sample | null; after: Sample | null } | null = null;

  constructor(cursor: SampleCursor, passes: (sample: Sample) => boolean) {
    this.cursor = cursor;
    this.passes = passes;
  }

  /** A sample exactly at `time` counts as `after`. */
  around(time: number): { before: Sample | null; after: Sample | null } {
    const { gap } = this;
    if (
      gap !== null &&
      (gap.before?.time ?? -Infinity) < time &&
      time <= (gap.after?.time ?? Infinity)
    ) {
      return gap;
    }
    this.gap = { before: this.find(time - 1, -1), after: this.find(time, 1) };
    return this.gap;
  }

  private find(from: number, direction: 1 | -1): Sample | null {
    const { cursor } = this;
    for (
      let hasSample = cursor.seek(from, direction);
      hasSample;
      hasSample = cursor.step(direction)
    ) {
      if (!Number.isNaN(cursor.value) && this.passes(cursor)) {
        return { time: cursor.time, value: cursor.value };
      }
    }
    return null;
  }
}
