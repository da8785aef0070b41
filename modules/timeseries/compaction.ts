/**
 * Keeps the destinations of a series' rules up to date. A bucket is written when a later one opens, and again from the
 * source's samples if one of those changes. Replicas do all of this by themselves.
 */
import { Bucket, bucketStart } from './bucket.js';
import type { Sample } from './coder.js';
import { Cursor, Neighbors } from './cursor.js';
import type { KeyedSeries } from './links.js';
import { forEachRow } from './range.js';
import { Rule } from './rule.js';
import { failure } from './words.js';

/** Adds a sample to a series, or replaces one. */
export function putSample(source: KeyedSeries, sample: Sample, isNew: boolean): void {
  const [{ time }, { last }] = [sample, source.series];
  source.series.put(time, sample.value);
  for (const rule of Rule.allOf(source.series)) {
    const isInOpen = rule.isOpen && bucketStart(rule, time) === bucketStart(rule, last.time);
    // A time-weighted average depends on the order of its samples, and on the first number after them.
    const isWeighted = rule.aggregator === 'twa';
    if (isInOpen && time === last.time && !(isWeighted && rule.settled.count === 0)) continue;
    if (isInOpen && time > last.time) rule.settled.add(last);
    else if (isInOpen && isNew && !isWeighted) rule.settled.add(sample);
    else if (time <= last.time) recompute(source, rule, time, time);
    else if (rule.isOpen) closeBucket(source, rule, last);
    else rule.isOpen = true;
    const endsNaNs = time > last.time && Number.isNaN(last.value) && !Number.isNaN(sample.value);
    if (isWeighted && endsNaNs && rule.before !== null && rule.settled.count === 0)
      recompute(source, rule, time, time);
    rule.save();
  }
}

/** Returns the number of samples. */
export function deleteSamples(source: KeyedSeries, from: number, to: number): number {
  const { series } = source;
  const { horizon, last } = series;
  const cursor = new Cursor(series);
  if (!cursor.seek(from) || cursor.time > to) return 0;
  const first = cursor.time;
  // Without the last sample, the bucket of an earlier one is open again.
  const earliest = to >= last.time && cursor.step(-1) ? cursor.time : first;
  if (horizon > 0 && source.rules.some((rule) => bucketStart(rule, earliest) < horizon)) {
    throw failure(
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
function firstWhole(rule: Rule, horizon: number): number {
  return horizon === 0 ? -Infinity : bucketStart(rule, horizon - 1) + rule.duration;
}

/** @param last - The last sample of the open bucket. That of the source is in a later one. */
function closeBucket(source: KeyedSeries, rule: Rule, last: Sample): void {
  const { horizon, last: next } = source.series;
  const start = bucketStart(rule, last.time);
  const sample = rule.close(last, Number.isNaN(next.value) ? null : next);
  const { missedFrom, settled } = rule;
  if (settled.count > 0) rule.before = { time: settled.lastTime, value: settled.last };
  rule.settled = new Bucket();
  const destination = reach(source, rule, start);
  if (destination === null) return;
  rule.missedFrom = Infinity;
  rewrite(
    destination,
    rule,
    Math.max(missedFrom, firstWhole(rule, horizon)),
    start - rule.duration,
  );
  if (sample === null) return;
  destination.series.put(sample.time, sample.value);
  destination.changed('ts.add:dest');
}

/** The destination. While MIGRATE moves a slot key by key it may be on another node: the bucket is then made up for later. */
function reach(source: KeyedSeries, rule: Rule, start: number): KeyedSeries | null {
  const destination = source.destinationOf(rule);
  if (destination === null) rule.missedFrom = Math.min(rule.missedFrom, start);
  return destination;
}

/** The samples of the source have changed from one time to another. */
function recompute(
  source: KeyedSeries,
  rule: Rule,
  from: number,
  to: number,
  horizon = source.series.horizon,
): void {
  const { series } = source;
  let [first, last] = [bucketStart(rule, from), bucketStart(rule, to)];
  if (rule.aggregator === 'twa') {
    const neighbors = new Neighbors(new Cursor(series));
    const earlier = bucketStart(rule, neighbors.around(from).before?.time ?? from);
    if (earlier >= firstWhole(rule, horizon)) first = earlier;
    last = bucketStart(
      rule,
      neighbors.around(to + 1).after?.time ?? Math.max(series.last.time || 0, to),
    );
  }
  const open = series.chunkCount === 0 ? first : bucketStart(rule, series.last.time);
  if (last >= open) reopen(rule, open);
  first = Math.min(first, open);
  const destination = reach(source, rule, first);
  if (destination !== null) rewrite(destination, rule, first, last);
}

function reopen(rule: Rule, start: number): void {
  const [cursor, { horizon, last }] = [new Cursor(rule.source), rule.source];
  rule.isOpen = rule.source.chunkCount > 0;
  rule.settled = new Bucket();
  for (let has = cursor.seek(start); has && cursor.time < last.time; has = cursor.step())
    rule.settled.add(cursor);
  const hasExpired = rule.before !== null && rule.before.time < Math.min(horizon, start);
  rule.before = new Neighbors(cursor).around(start).before ?? (hasExpired ? rule.before : null);
}

/** Writes the buckets with the starts from `first` to `last` anew, and removes those that are empty or open. */
function rewrite(destination: KeyedSeries, rule: Rule, first: number, last: number): void {
  if (first > last) return;
  const { aggregator, alignment, duration, source } = rule;
  const [end, open] = [last + duration, bucketStart(rule, source.last.time)];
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
