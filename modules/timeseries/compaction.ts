/**
 * Keeps the destinations of compaction rules up to date. A bucket is written when a later one opens, and is recomputed
 * when one of its samples changes. These writes are not propagated: replicas run the rules themselves.
 */

import { seriesError } from './arguments.js';
import { AGGREGATORS, Bucket, bucketStart, isEmptyFor } from './bucket.js';
import type { Sample } from './coder.js';
import { Cursor } from './cursor.js';
import type { KeyedSeries } from './links.js';
import { Rule } from './rule.js';
import { Summarizer } from './summarizer.js';

/**
 * Adds or replaces a sample, and updates every rule of the series.
 *
 * @param isNew - Whether the series has no sample with this timestamp yet.
 */
export function putSample(source: KeyedSeries, sample: Sample, isNew: boolean): void {
  const { time, value } = sample;
  const { last } = source.series;
  source.series.put(time, value);
  for (const rule of Rule.allOf(source.series)) {
    const isInOpenBucket = rule.isOpen && bucketStart(rule, time) === bucketStart(rule, last.time);
    // A time-weighted average depends on the order of its samples, and on the first number after its bucket.
    const isWeighted = rule.aggregator === 'twa';
    const affectsPreviousBucket = isWeighted && rule.settled.count === 0;
    if (isInOpenBucket && time === last.time && !affectsPreviousBucket) {
      // The last sample was replaced. The rule's statistics do not include it yet.
      continue;
    }
    if (isInOpenBucket && time > last.time) {
      // An append within the open bucket. The previous last sample joins the statistics.
      rule.settled.add(last);
    } else if (isInOpenBucket && isNew && !isWeighted) {
      // A late sample in the open bucket, for an aggregator that accepts any order.
      rule.settled.add(sample);
    } else if (time <= last.time) {
      // Any other late sample or update, which running statistics cannot absorb.
      recompute(source, rule, time, time);
    } else if (rule.isOpen) {
      // An append beyond the open bucket, which is now complete.
      closeBucket(source, rule, last);
    } else {
      // The first append since the rule was created or the series was emptied.
      rule.isOpen = true;
    }
    // A time-weighted bucket that was followed only by NaN values can now be interpolated up to its end.
    const endsNaNs = time > last.time && Number.isNaN(last.value) && !Number.isNaN(value);
    if (isWeighted && endsNaNs && rule.before !== null && rule.settled.count === 0) {
      recompute(source, rule, time, time);
    }
    rule.save();
  }
}

/** Deletes the samples in an inclusive range, updates every rule, and returns the number of deleted samples. */
export function deleteSamples(source: KeyedSeries, from: number, to: number): number {
  const { series } = source;
  const { horizon, last } = series;
  const cursor = new Cursor(series);
  if (!cursor.seek(from) || cursor.time > to) return 0;
  const first = cursor.time;
  // Deleting the last sample reopens the bucket of the sample before the range.
  const earliest = to >= last.time && cursor.step(-1) ? cursor.time : first;
  if (horizon > 0 && source.rules.some((rule) => bucketStart(rule, earliest) < horizon)) {
    throw seriesError(
      'cannot delete samples of a compaction bucket that reaches beyond the retention period',
    );
  }
  const count = series.delete(from, to);
  for (const rule of Rule.allOf(series)) {
    recompute(source, rule, first, Math.min(to, last.time), horizon);
    rule.save();
  }
  return count;
}

/** The start of the first bucket that has lost no sample to retention. */
function firstCompleteBucket(rule: Rule, horizon: number): number {
  return horizon === 0 ? -Infinity : bucketStart(rule, horizon - 1) + rule.duration;
}

/**
 * Writes the open bucket to the destination, along with any buckets that the destination missed.
 *
 * @param last - The last sample of that bucket. The source already has a sample in a later bucket.
 */
function closeBucket(source: KeyedSeries, rule: Rule, last: Sample): void {
  const { horizon, last: next } = source.series;
  const start = bucketStart(rule, last.time);
  const sample = rule.close(last, Number.isNaN(next.value) ? null : next);
  const { missedFrom, settled } = rule;
  if (settled.count > 0) rule.before = { time: settled.lastTime, value: settled.last };
  rule.settled = new Bucket();
  const destination = destinationOrDefer(source, rule, start);
  if (destination === null) return;
  rule.missedFrom = Infinity;
  const firstMissed = Math.max(missedFrom, firstCompleteBucket(rule, horizon));
  if (firstMissed <= start - rule.duration) {
    rewrite(destination, rule, new Summarizer(source.series), firstMissed, start - rule.duration);
  }
  if (sample === null) return;
  destination.series.put(sample.time, sample.value);
  destination.changed('ts.add:dest');
}

/**
 * Returns the rule's destination. It can be on another node while MIGRATE moves a slot key by key. In that case, the
 * rule remembers to write the buckets from `start` on later.
 */
function destinationOrDefer(source: KeyedSeries, rule: Rule, start: number): KeyedSeries | null {
  const destination = source.destinationOf(rule);
  if (destination === null) rule.missedFrom = Math.min(rule.missedFrom, start);
  return destination;
}

/** Recomputes the buckets that depend on the source's samples between `from` and `to`. */
function recompute(
  source: KeyedSeries,
  rule: Rule,
  from: number,
  to: number,
  horizon = source.series.horizon,
): void {
  const { series } = source;
  const samples = new Summarizer(series);
  let first = bucketStart(rule, from);
  let last = bucketStart(rule, to);
  if (rule.aggregator === 'twa') {
    // The buckets of the nearest numbers on both sides interpolate across the changed range.
    const earlier = bucketStart(rule, samples.numberBefore(from)?.time ?? from);
    if (earlier >= firstCompleteBucket(rule, horizon)) first = earlier;
    const laterTime = samples.numberFrom(to + 1)?.time ?? Math.max(series.last.time || 0, to);
    last = bucketStart(rule, laterTime);
  }
  const open = series.chunkCount === 0 ? first : bucketStart(rule, series.last.time);
  if (last >= open) reopen(rule, samples, open);
  first = Math.min(first, open);
  const destination = destinationOrDefer(source, rule, first);
  if (destination !== null) rewrite(destination, rule, samples, first, last);
}

/** Makes the bucket at `start` the open one, and recomputes its statistics. */
function reopen(rule: Rule, samples: Summarizer, start: number): void {
  const { chunkCount, horizon } = rule.source;
  rule.isOpen = chunkCount > 0;
  rule.settled = samples.summarize(start, start + rule.duration - 1);
  const hasExpired = rule.before !== null && rule.before.time < Math.min(horizon, start);
  rule.before = samples.numberBefore(start) ?? (hasExpired ? rule.before : null);
}

/** Rewrites the buckets that start between `first` and `last`, and removes the ones that are empty or open. */
function rewrite(
  destination: KeyedSeries,
  rule: Rule,
  samples: Summarizer,
  first: number,
  last: number,
): void {
  const { aggregator, duration, source } = rule;
  const limit = Math.min(last + duration, bucketStart(rule, source.last.time));
  // For a time-weighted average, the range can span any number of buckets that hold only NaN values.
  const nextTime = (from: number) =>
    aggregator === 'twa' ? (samples.numberFrom(from)?.time ?? Infinity) : samples.nextTime(from);
  let event = destination.series.delete(first, last + duration - 1) > 0 ? 'ts.del:dest' : undefined;
  let time = nextTime(first);
  while (time < limit) {
    const start = bucketStart(rule, time);
    const end = start + duration;
    const bucket = samples.summarize(start, end - 1);
    if (!isEmptyFor(aggregator, bucket)) {
      const before = () => samples.numberBefore(start);
      const after = () => samples.numberFrom(end);
      const value = AGGREGATORS[aggregator](bucket, { start, end, before, after });
      destination.series.put(Math.max(start, 0), value);
      event = 'ts.add:dest';
    }
    time = end < limit ? nextTime(end) : limit;
  }
  if (event !== undefined) destination.changed(event);
}
