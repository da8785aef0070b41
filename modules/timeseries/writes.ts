/**
 * The commands that modify series.
 *
 * A replica has its own clock, and may have different settings. A new series is therefore propagated as TS.CREATE with
 * all options, and each stored sample as TS.ADD with an explicit timestamp.
 */
import {
  addKey,
  type Call,
  changeTerms,
  filled,
  isRefusal,
  writeKey,
  writeValue,
  wrongArity,
} from '../built-in.js';
import {
  BAD_AGGREGATOR,
  BAD_DURATION,
  BAD_VALUE,
  NO_KEY,
  SeriesArguments,
  seriesError,
  valueText,
} from './arguments.js';
import { AGGREGATOR_NAMES } from './bucket.js';
import type { Sample } from './coder.js';
import { deleteSamples, putSample } from './compaction.js';
import { Cursor } from './cursor.js';
import { SERIES_TYPE } from './format.js';
import { encodeLabels, labelTerms } from './labels.js';
import { KeyedSeries } from './links.js';
import { areValidLabels, BAD_LABELS, optionArguments, readOption, readPolicy } from './options.js';
import { type Policy, Series, type SeriesOptions } from './series.js';
import { defaultOptions, type Host, parseCompactionPolicy } from './settings.js';

const TOO_OLD = seriesError('Timestamp is older than retention');
const BLOCKED = seriesError(
  'Error at upsert, update is not supported when DUPLICATE_POLICY is set to BLOCK mode',
);

export function create(call: Call, host: Host): void {
  const options = defaultOptions(host);
  const args = new SeriesArguments(call, 2);
  while (args.hasMore) readOption(args, options);
  if (exists(call, call.bytes(1))) throw seriesError('key already exists');
  newSeries(call, call.bytes(1), options).changed('ts.create');
  call.reply.ok();
}

export function alter(call: Call): void {
  const options: Partial<SeriesOptions> = {};
  const args = new SeriesArguments(call, 2);
  while (args.hasMore) readOption(args, options);
  const target = requireSeries(call, 1);
  if (options.labels !== undefined) {
    const encoded = encodeLabels(options.labels);
    changeTerms(call, 1, SERIES_TYPE, labelTerms(encoded), (series) =>
      series.replaceLabels(encoded),
    );
  }
  target.series.configure(options);
  target.changed('ts.alter');
  call.reply.ok();
}

export function add(call: Call, host: Host): void {
  const args = new SeriesArguments(call, 2);
  const sample = { time: args.sampleTime(), value: args.value() };
  const options: Partial<SeriesOptions> = {};
  let policy: Policy | undefined;
  while (args.hasMore) {
    if (args.accept('on_duplicate')) policy = readPolicy(args);
    else readOption(args, options);
  }
  const target = findSeries(call, 1) ?? createForSample(call, host, options);
  store(call, target, sample, 'ts.add', policy);
}

export function addMany(call: Call): void {
  if (call.argc % 3 !== 1) throw wrongArity('ts.madd');
  call.reply.array((call.argc - 1) / 3);
  for (let i = 1; i < call.argc; i += 3) {
    const args = new SeriesArguments(call, i + 1);
    try {
      const target = requireSeries(call, i);
      const sample = { time: args.sampleTime(), value: args.value() };
      store(call, target, sample, 'ts.add');
    } catch (error) {
      if (!isRefusal(error)) throw error;
      call.reply.error(error);
    }
  }
}

export function increment(call: Call, host: Host, sign: 1 | -1): void {
  const args = new SeriesArguments(call, 2);
  const amount = sign * args.value();
  const options: Partial<SeriesOptions> = {};
  let time: number | undefined;
  while (args.hasMore) {
    if (args.accept('timestamp')) time = args.sampleTime();
    else readOption(args, options);
  }
  time ??= args.now();
  const target = findSeries(call, 1);
  const last = target?.series.chunkCount ? target.series.last : { time, value: 0 };
  if (time < last.time) {
    throw seriesError('timestamp must be equal to or higher than the maximum existing timestamp');
  }
  const value = last.value + amount;
  if (!Number.isFinite(value)) {
    throw seriesError('cannot increment or decrement to NaN or infinity');
  }
  const event = sign === 1 ? 'ts.incrby' : 'ts.decrby';
  store(call, target ?? createForSample(call, host, options), { time, value }, event, 'last');
}

export function deleteRange(call: Call): void {
  const bounds = new SeriesArguments(call, 2).bounds();
  const target = requireSeries(call, 1);
  const count = deleteSamples(target, ...bounds);
  if (count > 0) target.changed('ts.del');
  call.reply.integer(count);
}

export function createRule(call: Call): void {
  if (call.argc > 7) throw wrongArity('ts.createrule');
  const args = new SeriesArguments(call, 3);
  if (!args.accept('aggregation')) throw args.unexpected();
  const shape = {
    aggregator: args.oneOf(AGGREGATOR_NAMES, BAD_AGGREGATOR),
    duration: args.amount(BAD_DURATION, 1),
    alignment: args.hasMore ? args.time(seriesError("Couldn't parse alignTimestamp")) : 0,
  };
  requireSeries(call, 1).link(requireSeries(call, 2), shape);
  call.reply.ok();
}

export function deleteRule(call: Call): void {
  requireSeries(call, 1).unlink(call.bytes(2));
  call.reply.ok();
}

export function renamed(call: Call): void {
  const { series } = requireSeries(call, 2);
  new KeyedSeries(call, call.bytes(1), series).renamedTo(call.bytes(2));
}

function findSeries(call: Call, i: number): KeyedSeries | null {
  const series = writeValue(call, i, SERIES_TYPE);
  return series && new KeyedSeries(call, call.bytes(i), series);
}

function requireSeries(call: Call, i: number): KeyedSeries {
  const target = findSeries(call, i);
  if (target === null) throw NO_KEY;
  return target;
}

function exists({ db }: Call, key: Uint8Array): boolean {
  return db.findForWrite(key, 0, key.length, false) !== 0;
}

function newSeries(call: Call, key: Uint8Array, options: SeriesOptions): KeyedSeries {
  const series = filled(new Series(call.keyspace).create(), (empty) => empty.begin(options));
  addKey(call, key, SERIES_TYPE, series);
  call.effects.usedNewerSyntax('own');
  if (call.effects.propagates) {
    call.effects.propagateAs(['TS.CREATE', key, ...optionArguments(options)]);
  }
  return new KeyedSeries(call, key, series);
}

/** Creates the series in argument 1 with the rules of `compaction-policy`. Validates every rule before any change. */
function createForSample(call: Call, host: Host, given: Partial<SeriesOptions>): KeyedSeries {
  const options = { ...defaultOptions(host), ...given };
  const rules = parseCompactionPolicy(host.settings['compaction-policy']) ?? [];
  const compactions = [...rules].map(([suffix, rule]) => {
    const key = Buffer.concat([call.bytes(1), Buffer.from(suffix)]);
    call.heap.reserve(100 * options.labels.size);
    const labels = new Map(options.labels)
      .set('aggregation', rule.aggregator.toUpperCase())
      .set('time_bucket', `${rule.duration}`);
    if (!areValidLabels(labels)) throw BAD_LABELS;
    return { key, labels, rule, existing: existingDestination(call, key) };
  });
  const source = newSeries(call, call.bytes(1), options);
  for (const { existing, key, labels, rule } of compactions) {
    const { aggregator, alignment, duration, retention } = rule;
    const destination =
      existing ?? newSeries(call, key, { ...defaultOptions(host), labels, retention });
    source.link(destination, rule);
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

/** Finds a `compaction-policy` destination that already exists. Throws if its key cannot be used. */
function existingDestination(call: Call, key: Uint8Array): KeyedSeries | null {
  const { keyspace } = call;
  const slotOf = (bytes: Uint8Array) => keyspace.keySlot(bytes, 0, bytes.length);
  if (keyspace.settings.clusterEnabled && slotOf(key) !== slotOf(call.bytes(1))) {
    throw seriesError('with a compaction policy, the key of a new series needs a hash tag');
  }
  const series = writeKey(call, key, SERIES_TYPE);
  if (series === null && exists(call, key)) {
    throw seriesError('a key of the compaction policy holds another type');
  }
  const existing = series && new KeyedSeries(call, key, series);
  existing?.checkUnlinked();
  return existing;
}

/** Stores a sample, and replies with its timestamp. */
function store(
  call: Call,
  target: KeyedSeries,
  sample: Sample,
  event: string,
  policy = target.series.policy,
): void {
  const { series } = target;
  const { time, value } = sample;
  if (policy === 'last' && isIgnored(target, sample)) return call.reply.integer(series.last.time);
  const old = existingValue(series, time);
  if (old === undefined) putSample(target, sample, true);
  else putSample(target, { time, value: resolveDuplicate(policy, old, value) }, false);
  target.changed(event);
  if (call.effects.propagates) {
    const args = ['TS.ADD', target.key, `${time}`, valueText(value)];
    call.effects.propagateAs(policy === series.policy ? args : [...args, 'ON_DUPLICATE', policy]);
  }
  call.reply.integer(time);
}

/** The value stored at a timestamp, if any. Throws if the timestamp is before the retention period. */
function existingValue(series: Series, time: number): number | undefined {
  const { last } = series;
  if (time === last.time) return last.value;
  if (time > last.time) return undefined;
  if (time < series.horizon) throw TOO_OLD;
  const cursor = new Cursor(series);
  return cursor.seek(time) && cursor.time === time ? cursor.value : undefined;
}

/** Whether the IGNORE option drops a sample because it is too close to the last one. */
function isIgnored(target: KeyedSeries, { time, value }: Sample): boolean {
  const { series } = target;
  if (series.policy !== 'last') return false;
  const { last } = series;
  const isSoon = time >= last.time && time - last.time <= series.option('ignoredTime');
  const isSimilar = Math.abs(value - last.value) <= series.option('ignoredValue');
  return isSoon && isSimilar && !target.incoming;
}

/** Applies the duplicate policy to two samples with the same timestamp. */
function resolveDuplicate(policy: Policy, old: number, value: number): number {
  if (policy === 'block') throw BLOCKED;
  if (policy === 'first') return old;
  if (policy === 'last') return value;
  if (Number.isNaN(old) !== Number.isNaN(value)) {
    throw seriesError(
      `Error at upsert, the policy ${policy.toUpperCase()} cannot combine NaN with a number`,
    );
  }
  if (policy !== 'sum') return Math[policy](old, value);
  if (Math.abs(old + value) === Infinity) throw BAD_VALUE;
  return old + value;
}
