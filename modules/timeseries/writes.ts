/**
 * The commands that change series.
 *
 * A replica has another clock, and may have other settings. So a new series is propagated as TS.CREATE with all options, and
 * each sample that was stored as TS.ADD with its time.
 */
import {
  addKey,
  type Call,
  filled,
  isRefusal,
  writeKey,
  writeValue,
  wrongArity,
} from '../module.js';
import { AGGREGATOR_NAMES } from './bucket.js';
import type { Sample } from './coder.js';
import { deleteSamples, putSample } from './compaction.js';
import { Cursor } from './cursor.js';
import { SERIES_TYPE } from './format.js';
import { KeyedSeries } from './links.js';
import { areLabels, BAD_LABELS, readOption, readPolicy, wordsOf } from './options.js';
import { type Policy, Series, type SeriesOptions } from './series.js';
import { compactionsIn, defaultOptions, type Host } from './settings.js';
import {
  BAD_AGGREGATOR,
  BAD_DURATION,
  BAD_VALUE,
  failure,
  NO_KEY,
  valueText,
  Words,
} from './words.js';

const TOO_OLD = failure('Timestamp is older than retention');
const BLOCKED = failure(
  'Error at upsert, update is not supported when DUPLICATE_POLICY is set to BLOCK mode',
);

export function create(call: Call, host: Host): void {
  const options = defaultOptions(host);
  for (const words = new Words(call, 2); words.hasMore; ) readOption(words, options);
  if (exists(call, call.bytes(1))) throw failure('key already exists');
  newSeries(call, call.bytes(1), options).changed('ts.create');
  call.reply.ok();
}

export function alter(call: Call): void {
  const options: Partial<SeriesOptions> = {};
  for (const words = new Words(call, 2); words.hasMore; ) readOption(words, options);
  const target = existing(call, 1);
  target.series.configure(options);
  target.changed('ts.alter');
  call.reply.ok();
}

export function add(call: Call, host: Host): void {
  const words = new Words(call, 2);
  const sample = { time: words.sampleTime(), value: words.value() };
  const options: Partial<SeriesOptions> = {};
  let policy: Policy | undefined;
  while (words.hasMore) {
    if (words.accept('on_duplicate')) policy = readPolicy(words);
    else readOption(words, options);
  }
  store(call, found(call, 1) ?? createForSample(call, host, options), sample, 'ts.add', policy);
}

export function addMany(call: Call): void {
  if (call.argc % 3 !== 1) throw wrongArity('ts.madd');
  call.reply.array((call.argc - 1) / 3);
  for (let i = 1; i < call.argc; i += 3) {
    const words = new Words(call, i + 1);
    try {
      store(call, existing(call, i), { time: words.sampleTime(), value: words.value() }, 'ts.add');
    } catch (error) {
      if (!isRefusal(error)) throw error;
      call.reply.error(error);
    }
  }
}

export function increment(call: Call, host: Host, sign: 1 | -1): void {
  const words = new Words(call, 2);
  const amount = sign * words.value();
  const options: Partial<SeriesOptions> = {};
  let time: number | undefined;
  while (words.hasMore) {
    if (words.accept('timestamp')) time = words.sampleTime();
    else readOption(words, options);
  }
  time ??= words.now();
  const target = found(call, 1);
  const last = target?.series.chunkCount ? target.series.last : { time, value: 0 };
  if (time < last.time)
    throw failure('timestamp must be equal to or higher than the maximum existing timestamp');
  const value = last.value + amount;
  if (!Number.isFinite(value)) throw failure('cannot increment or decrement to NaN or infinity');
  const event = sign === 1 ? 'ts.incrby' : 'ts.decrby';
  store(call, target ?? createForSample(call, host, options), { time, value }, event, 'last');
}

export function deleteRange(call: Call): void {
  const bounds = new Words(call, 2).bounds();
  const target = existing(call, 1);
  const count = deleteSamples(target, ...bounds);
  if (count > 0) target.changed('ts.del');
  call.reply.integer(count);
}

export function createRule(call: Call): void {
  if (call.argc > 7) throw wrongArity('ts.createrule');
  const words = new Words(call, 3);
  if (!words.accept('aggregation')) throw words.unexpected();
  const shape = {
    aggregator: words.oneOf(AGGREGATOR_NAMES, BAD_AGGREGATOR),
    duration: words.amount(BAD_DURATION, 1),
    alignment: words.hasMore ? words.time(failure("Couldn't parse alignTimestamp")) : 0,
  };
  existing(call, 1).link(existing(call, 2), shape);
  call.reply.ok();
}

export function deleteRule(call: Call): void {
  existing(call, 1).unlink(call.bytes(2));
  call.reply.ok();
}

export function renamed(call: Call): void {
  new KeyedSeries(call, call.bytes(1), existing(call, 2).series).renamedTo(call.bytes(2));
}

function found(call: Call, i: number): KeyedSeries | null {
  const series = writeValue(call, i, SERIES_TYPE);
  return series && new KeyedSeries(call, call.bytes(i), series);
}

function existing(call: Call, i: number): KeyedSeries {
  const target = found(call, i);
  if (target === null) throw NO_KEY;
  return target;
}

function exists({ db }: Call, key: Uint8Array): boolean {
  return db.findForWrite(key, 0, key.length, false) !== 0;
}

function newSeries(call: Call, key: Uint8Array, options: SeriesOptions): KeyedSeries {
  const series = filled(new Series(call.keyspace).create(), (empty) => empty.begin(options));
  addKey(call, key, SERIES_TYPE, series);
  call.effects.usedNewerSyntax('verbatim');
  if (call.effects.propagates) call.effects.propagateAs(['TS.CREATE', key, ...wordsOf(options)]);
  return new KeyedSeries(call, key, series);
}

/** Creates the series of argument 1, with the rules of `compaction-policy`. All are checked before any is made. */
function createForSample(call: Call, host: Host, given: Partial<SeriesOptions>): KeyedSeries {
  const options = { ...defaultOptions(host), ...given };
  const compactions = [...(compactionsIn(host.settings['compaction-policy']) ?? [])].map(
    ([suffix, rule]) => {
      const key = Buffer.concat([call.bytes(1), Buffer.from(suffix)]);
      call.heap.reserve(100 * options.labels.size);
      const labels = new Map(options.labels)
        .set('aggregation', rule.aggregator.toUpperCase())
        .set('time_bucket', `${rule.duration}`);
      if (!areLabels(labels)) throw BAD_LABELS;
      return { key, labels, rule, kept: keptDestination(call, key) };
    },
  );
  const source = newSeries(call, call.bytes(1), options);
  for (const { kept, key, labels, rule } of compactions) {
    const { aggregator, alignment, duration, retention } = rule;
    source.link(kept ?? newSeries(call, key, { ...defaultOptions(host), labels, retention }), rule);
    call.effects.propagateAs([
      'TS.CREATERULE',
      source.key,
      key,
      'AGGREGATION',
      aggregator,
      `${duration}`,
      `${alignment}`,
    ]);
  }
  return source;
}

/** The series at a key of `compaction-policy`, which may have outlasted its source. Throws if the key cannot be used. */
function keptDestination(call: Call, key: Uint8Array): KeyedSeries | null {
  const { keyspace } = call;
  const slotOf = (bytes: Uint8Array) => keyspace.keySlot(bytes, 0, bytes.length);
  if (keyspace.settings.clusterEnabled && slotOf(key) !== slotOf(call.bytes(1))) {
    throw failure('with a compaction policy, the key of a new series needs a hash tag');
  }
  const series = writeKey(call, key, SERIES_TYPE);
  if (series === null && exists(call, key))
    throw failure('a key of the compaction policy holds another type');
  const kept = series && new KeyedSeries(call, key, series);
  kept?.checkUnlinked();
  return kept;
}

/** Stores a sample, and replies with its time. */
function store(
  call: Call,
  target: KeyedSeries,
  sample: Sample,
  event: string,
  policy = target.series.policy,
): void {
  const [{ series }, { time, value }] = [target, sample];
  const { last } = series;
  if (policy === 'last' && isIgnored(target, sample)) return call.reply.integer(last.time);
  const old =
    time === last.time ? last.value : time < last.time ? lateValue(series, time) : undefined;
  putSample(
    target,
    old === undefined ? sample : { time, value: resolve(policy, old, value) },
    old === undefined,
  );
  target.changed(event);
  if (call.effects.propagates) {
    const words = ['TS.ADD', target.key, `${time}`, valueText(value)];
    call.effects.propagateAs(policy === series.policy ? words : [...words, 'ON_DUPLICATE', policy]);
  }
  call.reply.integer(time);
}

/** The value at a time before the last, if there is one. */
function lateValue(series: Series, time: number): number | undefined {
  if (time < series.horizon) throw TOO_OLD;
  const cursor = new Cursor(series);
  return cursor.seek(time) && cursor.time === time ? cursor.value : undefined;
}

/** Whether the option IGNORE drops a sample, as too near to the last one. */
function isIgnored(target: KeyedSeries, { time, value }: Sample): boolean {
  const { series } = target;
  if (series.policy !== 'last') return false;
  const { last } = series;
  const isSoon = time >= last.time && time - last.time <= series.option('ignoredTime');
  return (
    isSoon && Math.abs(value - last.value) <= series.option('ignoredValue') && !target.incoming
  );
}

/** The value of a time that was given two. */
function resolve(policy: Policy, old: number, value: number): number {
  if (policy === 'block') throw BLOCKED;
  if (policy === 'first') return old;
  if (policy === 'last') return value;
  if (Number.isNaN(old) !== Number.isNaN(value)) {
    throw failure(
      `Error at upsert, the policy ${policy.toUpperCase()} cannot combine NaN with a number`,
    );
  }
  if (policy !== 'sum') return Math[policy](old, value);
  if (Math.abs(old + value) === Infinity) throw BAD_VALUE;
  return old + value;
}
