/** Reads keys as plain values: see plain-values.ts. */

import { isUtf8 } from 'node:buffer';
import type {
  PlainData,
  PlainHash,
  PlainValue,
  SeriesOptions,
  StreamEntry,
  StreamGroup,
  StreamState,
} from '../api/index.js';
import { HashValue } from '../datatypes/hash/value.js';
import type { Database } from '../datatypes/keyspace/database.js';
import type { Keyspace } from '../datatypes/keyspace/keyspace.js';
import { listsOf } from '../datatypes/list/value.js';
import { SetValue } from '../datatypes/set/value.js';
import { openSortedSet } from '../datatypes/sorted-set/value.js';
import type { Ref } from '../datatypes/store/arena.js';
import { NEVER, ValueView } from '../datatypes/store/entry.js';
import { dumpValue } from '../persistence/dump-commands.js';
import {
  bufferOver,
  latin1,
  SHORT_TEXT_BYTES,
  shortText,
  toLatin1,
} from '../protocol/bytes/bytes.js';
import { globMatch } from '../protocol/bytes/glob.js';
import type { ReplyValue } from '../protocol/reply-decoder.js';
import type { RequestArgument } from '../protocol/request-writer.js';
import { unobserved } from './direct-access.js';
import type { InternalClient } from './internal-client.js';
import { JSON_TYPE_NAME, JsonValue, Serialized } from './module-values.js';
import { type DumpedText, Expiring, PathHash, Stream } from './plain-values.js';
import { SERIES_DEFAULTS, SERIES_TYPE_NAME, SeriesValue } from './series-value.js';

const NOT_ASCII = /[\x80-\xff]/;

/** Reads a value that has no simpler interface than the implementation of its command. */
export type Peek = (...args: readonly RequestArgument[]) => ReplyValue;

/** Reads the keys that match a glob pattern. Bytes of a name that are not UTF-8 are written as `\xff`. */
export function dump(client: InternalClient, database: Database, match: string): PlainData {
  const { keyspace } = database;
  const glob = Buffer.from(match);
  const peek: Peek = (...args) => client.peek(database.id, args);
  const found: [key: string, ref: Ref][] = [];
  database.keys.forEach((ref) => {
    const key = keyspace.entries.key(ref);
    const matches = match === '*' || globMatch(glob, 0, glob.length, key, 0, key.length, false);
    if (matches && !database.hasExpired(ref) && !keyspace.isHidden(ref))
      found.push([toLatin1(key, 0, key.length), ref]);
  });
  // Byte strings are in the order of their bytes, and need no native call to compare.
  found.sort((a, b) => (a[0] < b[0] ? -1 : 1));
  const entries: [string, PlainValue][] = [];
  unobserved(keyspace, () => {
    for (const [key, ref] of found) {
      const value = plainValueOf(keyspace, ref, peek);
      if (value === null) continue;
      const name = NOT_ASCII.test(key) ? nameOf(latin1(key)) : key;
      entries.push([
        name,
        withExpiry(keyspace, value, keyspace.entries.expireAtMs(ref)) as PlainValue,
      ]);
    }
  });
  return Object.fromEntries(entries);
}

function withExpiry<T>({ clock }: Keyspace, value: T, atMs: number | bigint): T | Expiring<T> {
  return atMs === NEVER ? value : new Expiring(value, Math.max(0, Number(atMs) - clock.now()));
}

/** Null for a hash whose fields have all expired. */
export function plainValueOf(keyspace: Keyspace, ref: Ref, peek: Peek): PlainValue | null {
  const { entries } = keyspace;
  const key = entries.key(ref);
  const type = keyspace.typeNames[entries.type(ref)] as string;
  switch (type) {
    case 'string':
      return textIn(entries.view(ref, new ValueView()));
    case 'list': {
      const items: DumpedText[] = [];
      const cursor = listsOf(keyspace).open(ref);
      for (let at = cursor.moveTo(0); at; at = cursor.next()) items.push(textOf(cursor.copy()));
      cursor.close();
      return items;
    }
    case 'set': {
      const members = new Set<DumpedText>();
      const set = new SetValue(keyspace).open(ref);
      set.forEach((bytes, start, end) => void members.add(textIn({ bytes, start, end })));
      return members;
    }
    case 'zset': {
      const scores = new Map<DumpedText, number>();
      const set = openSortedSet(keyspace, ref);
      set.walk(0, set.size, false, (bytes, start, end, score) => {
        scores.set(textIn({ bytes, start, end }), score);
      });
      return scores;
    }
    case 'hash':
      return hashOf(keyspace, ref);
    case 'stream':
      return streamOf(peek, key);
    case 'pathhash':
      return pathHashOf(peek, key);
    case JSON_TYPE_NAME: {
      const text = Buffer.from(peek('JSON.GET', key) as Uint8Array).toString();
      return new JsonValue(JSON.parse(text), text);
    }
    case SERIES_TYPE_NAME:
      return seriesOf(peek, key);
    default:
      return new Serialized(type, new Uint8Array(dumpValue(keyspace, ref)));
  }
}

/** Groups a flat list, such as a reply of names and values, into pairs. */
function pairsOf<T>(flat: readonly T[]): [T, T][] {
  return Array.from({ length: flat.length / 2 }, (_, i) => [
    flat[2 * i] as T,
    flat[2 * i + 1] as T,
  ]);
}

function numberOf(score: Uint8Array): number {
  const text = Buffer.from(score).toString();
  if (text === 'inf') return Number.POSITIVE_INFINITY;
  return text === '-inf' ? Number.NEGATIVE_INFINITY : Number(text);
}

function hashOf(keyspace: Keyspace, ref: Ref): PlainHash | null {
  const hash = new HashValue().open(keyspace, ref);
  const pairs: [field: Uint8Array, value: DumpedText][] = [];
  hash.forEach(({ bytes, end, start }, value) => {
    pairs.push([Buffer.from(bytes.subarray(start, end)), textIn(value)]);
  });
  const fields = pairs.map(([field, value]) => {
    const isVolatile = hash.isVolatile && hash.find(field, 0, field.length);
    return [nameOf(field), withExpiry(keyspace, value, isVolatile ? hash.foundExpireTime : NEVER)];
  });
  return fields.length === 0 ? null : Object.fromEntries(fields);
}

function streamOf(peek: Peek, key: Uint8Array): Stream {
  const facts = recordOf(peek('XINFO', 'STREAM', key, 'FULL', 'COUNT', 0));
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

function pathHashOf(peek: Peek, key: Uint8Array): PathHash {
  const reply = peek('PHPATHSCAN', key, 0, 'COUNT', Number.MAX_SAFE_INTEGER);
  const [, paths] = reply as [Uint8Array, Uint8Array[]];
  return new PathHash(
    new Map(
      paths.map((path) => [textOf(path), fieldsOf(peek('PHGETALL', key, path) as Uint8Array[])]),
    ),
  );
}

function seriesOf(peek: Peek, key: Uint8Array): SeriesValue {
  const info = Object.fromEntries(pairsOf(peek('TS.INFO', key) as ReplyValue[]));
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
  const rows = peek('TS.RANGE', key, '-', '+') as [number, string][];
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

/** Decodes bytes that are valid UTF-8, and copies others. */
function textIn({ bytes, end, start }: Pick<ValueView, 'bytes' | 'end' | 'start'>): DumpedText {
  if (end - start <= SHORT_TEXT_BYTES) {
    const text = shortText(bytes, start, end);
    if (!NOT_ASCII.test(text)) return text;
  }
  const own = bytes.subarray(start, end);
  return isUtf8(own) ? bufferOver(own).toString() : new Uint8Array(own);
}

function textOf(value: ReplyValue | undefined): DumpedText {
  const bytes = value as Uint8Array;
  return textIn({ bytes, start: 0, end: bytes.length });
}

/** Decodes UTF-8, or writes each byte that is not ASCII as `\xff`. */
function nameOf(value: ReplyValue | undefined): string {
  const text = textOf(value);
  if (typeof text === 'string') return text;
  return Array.from(text, (byte) =>
    byte < 0x80 ? String.fromCharCode(byte) : `\\x${byte.toString(16)}`,
  ).join('');
}
