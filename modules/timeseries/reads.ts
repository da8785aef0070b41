/** The commands that read one series. */
import { type Call, type ReplyWriter, readKey, readValue } from '../module.js';
import { Cursor } from './cursor.js';
import { SERIES_TYPE } from './format.js';
import { KeyedSeries } from './links.js';
import { RangeQuery, replyRow } from './range-query.js';
import { ENCODINGS, type Series } from './series.js';
import type { Host } from './settings.js';
import { NO_KEY, Words } from './words.js';

export function get(call: Call): void {
  replyLast(call.reply, existing(call), hasFlag(call, 'latest'));
}

export function range(call: Call, host: Host, direction: 1 | -1): void {
  const [one, query] = [existing(call), new RangeQuery(new Words(call, 2), direction)];
  query.checkEmptyBuckets(host, [one]);
  query.replyRows(call.reply, (visit) => query.forEachRow(one, visit));
}

export function info(call: Call): void {
  const { reply } = call;
  const [{ incoming, key, rules, series }, hasChunks] = [existing(call), hasFlag(call, 'debug')];
  const first = new Cursor(series);
  reply.map(hasChunks ? 16 : 14);
  replyFields(reply, {
    totalSamples: series.sampleCount,
    memoryUsage: series.bytes(),
    firstTimestamp: first.seek(0) ? first.time : 0,
    lastTimestamp: series.last.time || 0,
    retentionTime: series.option('retention'),
    chunkCount: series.chunkCount,
    chunkSize: series.option('chunkSize'),
    chunkType: `${ENCODINGS[series.option('encoding')]}`,
    duplicatePolicy: series.policy,
    labels: () => replyLabels(reply, [...series.labels]),
    sourceKey: () => (incoming && series.source ? reply.bulk(series.source) : reply.nil()),
    rules() {
      beginEntries(reply, rules.length);
      for (const rule of rules) {
        beginEntry(reply, rule.key, 3);
        reply.integer(rule.duration);
        reply.simple(rule.aggregator.toUpperCase());
        reply.integer(rule.alignment);
      }
    },
    ignoreMaxTimeDiff: series.option('ignoredTime'),
    ignoreMaxValDiff: () => reply.double(series.option('ignoredValue')),
    ...(hasChunks && {
      keySelfName: () => reply.bulk(key),
      Chunks: () => replyChunks(reply, series),
    }),
  });
}

function existing(call: Call): KeyedSeries {
  const series = readValue(call, 1, SERIES_TYPE);
  if (series === null) throw NO_KEY;
  return new KeyedSeries(call, call.bytes(1), series, readKey);
}

/** Whether the key is followed by this word, the only option of its command. */
function hasFlag(call: Call, word: string): boolean {
  const words = new Words(call, 2);
  const isGiven = words.accept(word);
  if (words.hasMore) throw words.unexpected();
  return isGiven;
}

function replyFields(
  reply: ReplyWriter,
  fields: Record<string, number | string | (() => void)>,
): void {
  for (const [name, value] of Object.entries(fields)) {
    reply.simple(name);
    if (typeof value === 'number') reply.integer(value);
    else if (typeof value === 'string') reply.simple(value);
    else value();
  }
}

function replyChunks(reply: ReplyWriter, series: Series): void {
  reply.array(series.chunkCount);
  for (let i = 0; i < series.chunkCount; i++) {
    const chunk = series.describe(i);
    reply.map(5);
    replyFields(reply, {
      ...chunk,
      bytesPerSample: () => reply.double(chunk.size / chunk.samples),
    });
  }
}

export function replyLast(reply: ReplyWriter, one: KeyedSeries, hasLatest: boolean): void {
  const { time, value } = (hasLatest && one.latest) || one.series.last;
  if (Number.isNaN(time)) reply.array(0);
  else replyRow(reply, time, [value]);
}

/** Entries are a map in RESP3. In RESP2 each is an array that begins with its name. */
export function beginEntries(reply: ReplyWriter, count: number): void {
  if (reply.resp === 3) reply.map(count);
  else reply.array(count);
}

/** @param parts - The number of replies that follow. */
export function beginEntry(reply: ReplyWriter, name: Uint8Array, parts: number): void {
  if (reply.resp === 2) reply.array(1 + parts);
  reply.bulk(name);
  if (reply.resp === 3) reply.array(parts);
}

export type Label = readonly [name: string, value: string | undefined];

export function replyLabels(reply: ReplyWriter, labels: readonly Label[]): void {
  beginEntries(reply, labels.length);
  for (const [name, value] of labels) {
    if (reply.resp === 2) reply.array(2);
    reply.latin1(name);
    if (value === undefined) reply.nil();
    else reply.latin1(value);
  }
}
