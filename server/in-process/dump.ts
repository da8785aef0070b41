/** Reads keys as plain values: see plain-values.ts. */

import { storedTypeName } from '../../datatypes/keys/type-names.js';
import type { ReplyValue } from '../../protocol/reply-decoder.js';
import type { InternalClient } from './internal-client.js';
import { JSON_TYPE_NAME, JsonValue, Serialized } from './module-values.js';
import {
  type DumpedText,
  Expiring,
  PathHash,
  type PlainData,
  type PlainHash,
  type PlainValue,
  Stream,
  type StreamEntry,
  type StreamGroup,
  type StreamState,
} from './plain-values.js';
import {
  SERIES_DEFAULTS,
  SERIES_TYPE_NAME,
  type SeriesOptions,
  SeriesValue,
} from './series-value.js';

/** Reads the keys that match a glob pattern. Bytes of a name that are not UTF-8 are written as `\xff`. */
export function dump(client: InternalClient, match: string): PlainData {
  const keys = client.list('KEYS', match).sort((a, b) => Buffer.compare(a, b));
  return Object.fromEntries(keys.map((key) => [nameOf(key), dumpKey(client, key)]));
}

function dumpKey(client: InternalClient, key: Uint8Array): PlainValue {
  const value = keyValueOf(client, key);
  const leftMs = Number(client.run('PTTL', key));
  return leftMs >= 0 ? new Expiring(value, leftMs) : value;
}

function keyValueOf(client: InternalClient, key: Uint8Array): PlainValue {
  const type = storedTypeName(client.text('TYPE', key));
  switch (type) {
    case 'string':
      return textOf(client.run('GET', key));
    case 'list':
      return client.list('LRANGE', key, 0, -1).map(textOf);
    case 'set':
      return new Set(client.list('SMEMBERS', key).map(textOf));
    case 'zset':
      return sortedSet(client.list('ZRANGE', key, 0, -1, 'WITHSCORES'));
    case 'hash':
      return hash(client, key);
    case 'stream':
      return streamOf(client, key);
    case 'pathhash':
      return pathHashOf(client, key);
    case JSON_TYPE_NAME: {
      const text = client.text('JSON.GET', key);
      return new JsonValue(JSON.parse(text), text);
    }
    case SERIES_TYPE_NAME:
      return seriesOf(client, key);
    default:
      return new Serialized(type, client.run('DUMP', key) as Uint8Array);
  }
}

/** Groups a flat list, such as a reply of names and values, into pairs. */
function pairsOf<T>(flat: readonly T[]): [T, T][] {
  return Array.from({ length: flat.length / 2 }, (_, i) => [
    flat[2 * i] as T,
    flat[2 * i + 1] as T,
  ]);
}

function sortedSet(reply: readonly Uint8Array[]): Map<DumpedText, number> {
  return new Map(pairsOf(reply).map(([member, score]) => [textOf(member), numberOf(score)]));
}

function numberOf(score: Uint8Array): number {
  const text = Buffer.from(score).toString();
  if (text === 'inf') return Number.POSITIVE_INFINITY;
  return text === '-inf' ? Number.NEGATIVE_INFINITY : Number(text);
}

function hash(client: InternalClient, key: Uint8Array): PlainHash {
  const pairs = pairsOf(client.list('HGETALL', key));
  const names = pairs.map(([field]) => field);
  const left = client.runAll(['HPTTL', key, 'FIELDS', names.length, ...names]) as number[];
  return Object.fromEntries(
    pairs.map(([field, value], i) => {
      const text = textOf(value);
      const leftMs = left[i] ?? -1;
      return [nameOf(field), leftMs >= 0 ? new Expiring(text, leftMs) : text];
    }),
  );
}

function streamOf(client: InternalClient, key: Uint8Array): Stream {
  const facts = recordOf(client.run('XINFO', 'STREAM', key, 'FULL', 'COUNT', 0));
  const entries = (facts.entries as [Uint8Array, Uint8Array[]][]).map(entryOf);
  const lastId = String(textOf(facts['last-generated-id']));
  const maxDeletedId = String(textOf(facts['max-deleted-entry-id']));
  const entriesAdded = Number(facts['entries-added']);
  const groups = facts.groups as ReplyValue[];
  const state: StreamState = {
    ...(lastId === (entries.at(-1)?.id ?? '0-0') ? {} : { lastId }),
    ...(entriesAdded === entries.length ? {} : { entriesAdded }),
    ...(maxDeletedId === '0-0' ? {} : { maxDeletedId }),
    ...(groups.length === 0 ? {} : { groups: Object.fromEntries(groups.map(groupOf)) }),
  };
  return new Stream(entries, state);
}

function pathHashOf(client: InternalClient, key: Uint8Array): PathHash {
  const reply = client.run('PHPATHSCAN', key, 0, 'COUNT', Number.MAX_SAFE_INTEGER);
  const [, paths] = reply as [Uint8Array, Uint8Array[]];
  return new PathHash(
    new Map(paths.map((path) => [textOf(path), fieldsOf(client.list('PHGETALL', key, path))])),
  );
}

function seriesOf(client: InternalClient, key: Uint8Array): SeriesValue {
  const info = Object.fromEntries(pairsOf(client.run('TS.INFO', key) as ReplyValue[]));
  const rules = (info.rules as [Uint8Array, number, string, number][]).map(
    ([to, bucketMs, name, alignMs]) => [
      nameOf(to),
      { aggregator: `${name}`.toLowerCase(), bucketMs, ...(alignMs > 0 && { alignMs }) },
    ],
  );
  const options = Object.entries({
    labels: Object.fromEntries((info.labels as Uint8Array[][]).map((pair) => pair.map(nameOf))),
    retentionMs: info.retentionTime,
    duplicatePolicy: `${info.duplicatePolicy}`,
    encoding: `${info.chunkType}`,
    chunkSize: info.chunkSize,
    ignoreMaxTimeDiff: info.ignoreMaxTimeDiff,
    ignoreMaxValDiff: numberOf(info.ignoreMaxValDiff),
    rules: Object.fromEntries(rules),
  }).filter(
    ([name, value]) =>
      JSON.stringify(value) !== JSON.stringify(SERIES_DEFAULTS[name as keyof SeriesOptions]),
  );
  const rows = client.run('TS.RANGE', key, '-', '+') as [number, string][];
  return new SeriesValue(
    Array.from(rows, ([time, value]) => [time, Number(value)]),
    Object.fromEntries(options),
  );
}

function entryOf([id, flat]: [Uint8Array, Uint8Array[]]): StreamEntry {
  return { id: String(textOf(id)), fields: fieldsOf(flat) };
}

function fieldsOf(flat: readonly Uint8Array[]): StreamEntry['fields'] {
  const pairs = pairsOf(flat).map(([name, value]) => [textOf(name), textOf(value)] as const);
  const names = new Set(pairs.map(([name]) => name));
  const isPlain = names.size === pairs.length && pairs.every(([name]) => typeof name === 'string');
  return isPlain ? Object.fromEntries(pairs) : pairs;
}

function groupOf(reply: ReplyValue): [string, StreamGroup] {
  const facts = recordOf(reply);
  const read = facts['entries-read'];
  const consumers = (facts.consumers as ReplyValue[]).map((one) => nameOf(recordOf(one).name));
  const pending = (facts.pending as [Uint8Array, Uint8Array, number, number][]).map(
    ([id, consumer, deliveredAtMs, deliveries]) => ({
      id: nameOf(id),
      consumer: nameOf(consumer),
      deliveredAtMs,
      deliveries,
    }),
  );
  const lastDeliveredId = nameOf(facts['last-delivered-id']);
  const entriesRead = read === null ? null : Number(read);
  return [nameOf(facts.name), { lastDeliveredId, entriesRead, consumers, pending }];
}

function recordOf(reply: ReplyValue): Record<string, ReplyValue> {
  const pairs = pairsOf(reply as ReplyValue[]);
  return Object.fromEntries(pairs.map(([name, value]) => [nameOf(name), value]));
}

/** Decodes bytes that are valid UTF-8, and returns others as they are. */
function textOf(value: ReplyValue | undefined): DumpedText {
  const bytes = value as Uint8Array;
  const text = Buffer.from(bytes).toString();
  return Buffer.from(text).equals(bytes) ? text : bytes;
}

/** Decodes UTF-8, or writes each byte that is not ASCII as `\xff`. */
function nameOf(value: ReplyValue | undefined): string {
  const text = textOf(value);
  if (typeof text === 'string') return text;
  return Array.from(text, (byte) =>
    byte < 0x80 ? String.fromCharCode(byte) : `\\x${byte.toString(16)}`,
  ).join('');
}
