/**
 * Keeps the destinations of compaction rules up to date. A bucket is written when a later one opens, and is recomputed
 * when one of its samples changes. These writes are not propagated: replicas run the rules themselves.
 */

import { seriesError } from './arguments.js';
import { Bucket, bucketStart } from './bucket.js';
import type { Sample } from './coder.js';
import { Cursor, Neighbors } from './cursor.js';
import type { KeyedSeries } from './links.js';
import { forEachRow } from './range.js';
import { Rule } from './rule.js';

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
  rewrite(destination, rule, firstMissed, start - rule.duration);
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
  let first = bucketStart(rule, from);
  let last = bucketStart(rule, to);
  if (rule.aggregator === 'twa') {
    const neighbors = new Neighbors(new Cursor(series));
    const earlier = bucketStart(rule, neighbors.around(from).before?.time ?? from);
    if (earlier >= firstCompleteBucket(rule, horizon)) first = earlier;
    last = bucketStart(
      rule,
      neighbors.around(to + 1).after?.time ?? Math.max(series.last.time || 0, to),
    );
  }
  const open = series.chunkCount === 0 ? first : bucketStart(rule, series.last.time);
  if (last >= open) reopen(rule, open);
  first = Math.min(first, open);
  const destination = destinationOrDefer(source, rule, first);
  if (destination !== null) rewrite(destination, rule, first, last);
}

/** Makes the bucket at `start` the open one, and recomputes its statistics. */
function reopen(rule: Rule, start: number): void {
  const cursor = new Cursor(rule.source);
  const { horizon, last } = rule.source;
  rule.isOpen = rule.source.chunkCount > 0;
  rule.settled = new Bucket();
  for (
    let hasSample = cursor.seek(start);
    hasSample && cursor.time < last.time;
    hasSample = cursor.step()
  ) {
    rule.settled.add(cursor);
  }
  const hasExpired = rule.before !== null && rule.before.time < Math.min(horizon, start);
  rule.before = new Neighbors(cursor).around(start).before ?? (hasExpired ? rule.before : null);
}

/** Rewrites the buckets that start between `first` and `last`, and removes the ones that are empty or open. */
function rewrite(destination: KeyedSeries, rule: Rule, first: number, last: number): void {
  if (first > last) return;
  const { aggregator, alignment, duration, source } = rule;
  const end = last + duration;
  const open = bucketStart(rule, source.last.time);
  const aggregation = { aggregators: [aggregator], alignment, duration, showsEmpty: false };
  const range = {
    from: first,
    to: end,
    direction: 1,
    count: Infinity,
    passes: () => true,
    aggregation,
  } as const;
  let event = destination.series.delete(first, end - 1) > 0 ? 'ts.del:dest' : undefined;
  forEachRow(new Cursor(source), range, (start, [value = NaN]) => {
    if (start === end || start === open) return;
    destination.series.put(Math.max(start, 0), value);
    event = 'ts.add:dest';
  });
  if (event !== undefined) destination.changed(event);
}
