/**
 * Reads the value of a key, a page at a time.
 *
 * A reader is a generator that yields requests and is given their replies. So the page can run it over a connection,
 * and the server, for the report of a test, without one.
 */
import { ALL, type ScanFilter } from './filter.js';
import { count as countText } from './format.js';
import {
  type CommandWords,
  errorIn,
  fieldsOf,
  listOf,
  pairsOf,
  type Reply,
  stringsOf,
  withoutErrors,
} from './replies.js';

export type Reading<T> = Generator<CommandWords[], T, Reply[]>;

export interface KeyFacts {
  /** As TYPE names it; `none` if there is no such key. */
  readonly type: string;
  /** Negative without a time to live. */
  readonly ttlMs: number;
  /** As PEXPIRETIME gives it; null where that is not allowed. */
  readonly expiresAtMs: number | null;
  /** MEMORY USAGE; null where that is not allowed. */
  readonly bytes: number | null;
}

export interface Row {
  readonly cells: readonly string[];
  /** The TTL of a hash field. */
  readonly ttlMs?: number;
  /** The size of a last cell that is too large to be read, or was cut. */
  readonly hiddenBytes?: number;
}

export interface Value {
  /** Bytes of a string or document, elements of a collection. */
  readonly length: number;
  /** The text of a string or a JSON document. Null for other types, and for a document that is too large. */
  readonly text: string | null;
  readonly rows: readonly Row[];
  /** Further properties, such as the consumer groups of a stream. */
  readonly notes: readonly (readonly [name: string, value: string])[];
  /** The course of a time series, for a chart. */
  readonly points?: readonly { readonly atMs: number; readonly value: number }[];
  /** Says which part could not be read, and why. */
  readonly gap?: string;
  /** Where the next page begins; null after the last. */
  readonly next: string | null;
}

export const JSON_TYPE = 'ReJSON-RL';
export const BLOOM_TYPE = 'bloomfltr';
export const SERIES_TYPE = 'ts-series';
export const CUCKOO_TYPE = 'cf-filter';
export const COUNT_MIN_TYPE = 'count-min';
export const TOP_K_TYPE = 'topk-list';
export const T_DIGEST_TYPE = 'td-digest';

/** The replies of TYPE under `emulate redis`. SCAN knows both names there. */
export const REDIS_TYPES: ReadonlyMap<string, string> = new Map([
  ['MBbloom--', BLOOM_TYPE],
  ['TSDB-TYPE', SERIES_TYPE],
  ['MBbloomCF', CUCKOO_TYPE],
  ['CMSk-TYPE', COUNT_MIN_TYPE],
  ['TopK-TYPE', TOP_K_TYPE],
  ['TDIS-TYPE', T_DIGEST_TYPE],
]);

/** A table by type name, which also has each type under its name in Redis. */
export function byType<T>(entries: readonly (readonly [string, T])[]): ReadonlyMap<string, T> {
  const table = new Map(entries);
  for (const [alias, type] of REDIS_TYPES) table.set(alias, table.get(type) as T);
  return table;
}

const PAGE_BYTES = 64 * 1024;
const PAGE_ROWS = 100;
/** The mean size of a page of elements: well below the largest reply that the console reads. */
const ROWS_BYTES = 4_000_000;
const MAX_JSON_BYTES = 4 * 1024 * 1024;
const EMPTY: Value = { length: 0, text: null, rows: [], notes: [], next: null };

function* ask(...requests: CommandWords[]): Reading<Reply[]> {
  return requests.length === 0 ? [] : withoutErrors(yield requests);
}

function gapOf(part: string, reply: Reply | undefined): Pick<Value, 'gap'> {
  const error = errorIn(reply);
  return error ? { gap: `${part} are not shown: ${error.message}` } : {};
}

/** The default of 5 samples often misses the one large field of a hash. */
export const memoryUsage = (key: string): CommandWords => ['MEMORY', 'USAGE', key, 'SAMPLES', 100];

export function* readFacts(key: string): Reading<KeyFacts> {
  const replies = yield [['TYPE', key], ['PTTL', key], ['PEXPIRETIME', key], memoryUsage(key)];
  const [type, ttlMs] = withoutErrors(replies.slice(0, 2));
  const [expiresAtMs = null, bytes = null] = replies
    .slice(2)
    .map((reply) => (typeof reply === 'number' ? reply : null));
  return { type: `${type}`, ttlMs: Number(ttlMs), expiresAtMs, bytes };
}

/** @param cursor - `next` of the page before; empty for the first. */
export function* readValue(
  key: string,
  type: string,
  cursor: string,
  filter = ALL,
): Reading<Value> {
  const read = READERS.get(type);
  return read === undefined ? EMPTY : { ...EMPTY, ...(yield* read(key, cursor, filter)) };
}

/** Reads `count` more pages after those of `before`, or the first ones. */
export function* readPages(
  key: string,
  type: string,
  filter: ScanFilter,
  count: number,
  before: Value | null = null,
): Reading<Value> {
  let value = before ?? (yield* readValue(key, type, '', filter));
  for (let i = before === null ? 1 : 0; i < count && value.next !== null; i++) {
    value = joinPages(value, yield* readValue(key, type, value.next, filter));
  }
  return value;
}

/** A whole string, document or value of a hash field in one reply, so that it is of one moment. */
export function* readWhole(key: string, type: string, field = ''): Reading<string> {
  const [text] = yield* ask(
    type === 'hash' ? ['HGET', key, field] : [type === JSON_TYPE ? 'JSON.GET' : 'GET', key],
  );
  if (typeof text !== 'string') throw new Error('It has expired, or was deleted.');
  return text;
}

/** What the page shows of a key. */
export interface Shown {
  readonly facts: KeyFacts;
  readonly value: Value | undefined;
  /** Reads the value again, as much of it. */
  again(): Reading<Value>;
}

/** Whether a key still has the type, the expiry, the length and the elements that are shown. */
export function* isUnchanged(key: string, { again, facts, value }: Shown): Reading<boolean> {
  const { expiresAtMs, type } = yield* readFacts(key);
  if (type === 'none') return true;
  if (type !== facts.type || expiresAtMs !== facts.expiresAtMs) return false;
  const contentOf = ({ length, rows, text }: Value) =>
    JSON.stringify([length, text, rows.map(({ cells, hiddenBytes }) => [cells, hiddenBytes])]);
  return value === undefined || contentOf(value) === contentOf(yield* again());
}

export function joinPages(before: Value, page: Value): Value {
  const text = before.text === null ? null : before.text + page.text;
  return { ...before, ...page, text, rows: [...before.rows, ...page.rows] };
}

type Reader = (key: string, cursor: string, filter: ScanFilter) => Reading<Partial<Value>>;

const scanCursor = (reply: Reply | undefined) => (reply === '0' ? null : `${reply}`);
const offsetAfter = (end: number, length: number) => (end < length ? `${end}` : null);

/** The length of a collection, by `command`, and how many of its elements make a page. */
function* measure(command: string, key: string): Reading<[length: number, rows: number]> {
  const [length = null, bytes] = yield [[command, key], memoryUsage(key)];
  const count = Number(withoutErrors([length])[0]);
  const fitting = typeof bytes === 'number' ? Math.floor((ROWS_BYTES * count) / bytes) : PAGE_ROWS;
  return [count, Math.max(1, Math.min(PAGE_ROWS, fitting))];
}

/** With a filter, a page takes up to so many steps of so many elements. */
const [FILTER_STEPS, FILTER_COUNT] = [200, 1000];

/** One step of HSCAN, SSCAN or ZSCAN; with a filter, steps until there is a page. Returns the elements and the cursor. */
function* scan(command: string, key: string, cursor: string, count: number, filter: ScanFilter) {
  const options = [
    ...(filter === ALL ? ['COUNT', count] : ['COUNT', count < PAGE_ROWS ? count : FILTER_COUNT]),
    ...['MATCH', filter.match, ...(command === 'HSCAN' ? ['NOVALUES'] : [])],
  ];
  const found = new Map<string, string>();
  let next: string | null = cursor || '0';
  for (let steps = filter === ALL ? 1 : FILTER_STEPS; steps > 0; steps--) {
    const [page]: Reply[] = yield* ask([command, key, next, ...options]);
    const words = stringsOf(listOf(page)[1]);
    const pairs = command === 'ZSCAN' ? pairsOf(words) : words.map((name) => [name, ''] as const);
    for (const [name, score] of pairs) if (filter.test(name)) found.set(name, score);
    next = scanCursor(listOf(page)[0]);
    if (next === null || found.size >= count) break;
  }
  return { names: [...found.keys()].sort(), found, next };
}

function* readString(key: string, cursor: string): Reading<Partial<Value>> {
  const end = Number(cursor) + PAGE_BYTES;
  const [length, text] = yield* ask(['STRLEN', key], ['GETRANGE', key, Number(cursor), end - 1]);
  return { length: Number(length), text: `${text}`, next: offsetAfter(end, Number(length)) };
}

/** Sizes are asked for first, because a hash often has one huge field among small ones. */
function* readHash(key: string, cursor: string, filter: ScanFilter): Reading<Partial<Value>> {
  const [length] = yield* ask(['HLEN', key]);
  const { names: fields, next } = yield* scan('HSCAN', key, cursor, PAGE_ROWS, filter);
  const sizes = (yield* ask(...fields.map((field) => ['HSTRLEN', key, field]))).map(Number);
  const small = fields.filter((_, i) => (sizes[i] ?? 0) <= PAGE_BYTES);
  const [values] = small.length === 0 ? [] : yield* ask(['HMGET', key, ...small]);
  const [ttls] =
    fields.length === 0 ? [] : yield [['HPTTL', key, 'FIELDS', fields.length, ...fields]];
  const valueOfField = new Map(small.map((field, i) => [field, listOf(values)[i]]));
  const rows = fields.map((field, i) => ({
    cells: [field, `${valueOfField.get(field) ?? ''}`],
    ttlMs: Number(listOf(ttls)[i] ?? -1),
    hiddenBytes: valueOfField.has(field) ? 0 : (sizes[i] ?? 0),
  }));
  return { length: Number(length), rows, next, ...gapOf('The TTLs of fields', ttls) };
}

function* readList(key: string, cursor: string): Reading<Partial<Value>> {
  const [length, count] = yield* measure('LLEN', key);
  const [start, end] = [Number(cursor), Number(cursor) + count];
  const [elements] = yield* ask(['LRANGE', key, start, end - 1]);
  const rows = stringsOf(elements).map((element, i) => ({ cells: [`${start + i}`, element] }));
  return { length, rows, next: offsetAfter(end, length) };
}

function* readSet(key: string, cursor: string, filter: ScanFilter): Reading<Partial<Value>> {
  const [length, count] = yield* measure('SCARD', key);
  const { names, next } = yield* scan('SSCAN', key, cursor, count, filter);
  return { length, rows: names.map((member) => ({ cells: [member] })), next };
}

/** The same text for a double of RESP3 and a string of RESP2. */
export const scoreText = (score: Reply | undefined) => `${score}`.replace('Infinity', 'inf');

function* readSortedSet(key: string, cursor: string, filter: ScanFilter): Reading<Partial<Value>> {
  const [length, count] = yield* measure('ZCARD', key);
  if (filter !== ALL) {
    const { found, names, next } = yield* scan('ZSCAN', key, cursor, count, filter);
    const scoreOf = (member: string) => Number(found.get(member)?.replace('inf', 'Infinity'));
    const members = names.sort((a, b) => scoreOf(a) - scoreOf(b) || 0);
    return {
      length,
      rows: members.map((one) => ({ cells: [scoreText(scoreOf(one)), one] })),
      next,
    };
  }
  const [start, end] = [Number(cursor), Number(cursor) + count];
  const [page] = yield* ask(['ZRANGE', key, start, end - 1, 'WITHSCORES']);
  const pairs = pairsOf(listOf(page).flat());
  const rows = pairs.map(([member, score]) => ({ cells: [scoreText(score), `${member}`] }));
  return { length, rows, next: offsetAfter(end, length) };
}

/** The newest entries first. A row has the ID, and then fields and values in turn. */
function* readStream(key: string, cursor: string): Reading<Partial<Value>> {
  const [length, count] = yield* measure('XLEN', key);
  const [entries] = yield* ask(['XREVRANGE', key, cursor || '+', '-', 'COUNT', count + 1]);
  const rows = listOf(entries).map((entry) => ({ cells: stringsOf(listOf(entry).flat()) }));
  const [groups] = yield [['XINFO', 'GROUPS', key]];
  const notes = listOf(groups)
    .map(fieldsOf)
    .map(({ consumers, lag, name, pending }) => {
      const state = `consumers ${consumers}, pending ${pending}, lag ${lag ?? 'unknown'}`;
      return [`Group ${name}`, state] as const;
    });
  const next = rows[count]?.cells[0] ?? null;
  return { length, rows: rows.slice(0, count), notes, next, ...gapOf('Consumer groups', groups) };
}

function* readJson(key: string): Reading<Partial<Value>> {
  const [bytes] = yield [['JSON.DEBUG', 'MEMORY', key]];
  if (typeof bytes === 'number' && bytes > MAX_JSON_BYTES) return { length: bytes };
  const [text] = yield* ask(['JSON.GET', key]);
  return { length: `${text}`.length, text: `${text}` };
}

/** The fields of a reply such as that of BF.INFO. */
function notesOf(info: Reply | undefined): Value['notes'] {
  return pairsOf(listOf(info)).map(([name, value]) => [
    `${name}`.replace(/^./, (first) => first.toUpperCase()),
    `${value ?? '-'}`,
  ]);
}

function* readBloom(key: string): Reading<Partial<Value>> {
  const [items, info] = yield* ask(['BF.CARD', key], ['BF.INFO', key]);
  return { length: Number(items), notes: notesOf(info) };
}

/** A row with the estimated count of the item that the filter names, for sketches that cannot list their items. */
function* lookUp(command: string, key: string, filter: ScanFilter): Reading<Row[]> {
  if (filter === ALL) return [];
  const [estimate] = yield* ask([command, key, filter.literal]);
  return [{ cells: [`${estimate}`, filter.literal] }];
}

function* readCuckoo(key: string, _cursor: string, filter: ScanFilter): Reading<Partial<Value>> {
  const [info] = yield* ask(['CF.INFO', key]);
  const length = Number(fieldsOf(info)['Number of items inserted']);
  return { length, notes: notesOf(info), rows: yield* lookUp('CF.COUNT', key, filter) };
}

function* readCountMin(key: string, _cursor: string, filter: ScanFilter): Reading<Partial<Value>> {
  const [info] = yield* ask(['CMS.INFO', key]);
  const { count, depth, width } = fieldsOf(info);
  const excess = countText(Math.floor((2 * Number(count)) / Number(width)));
  const certainty = Math.min(Math.floor(1000 * (1 - 2 ** -Number(depth))), 999) / 10;
  const bound = ['Overestimate', `at most ${excess}, with ${certainty} % probability`] as const;
  const rows = yield* lookUp('CMS.QUERY', key, filter);
  return { length: Number(count), notes: [...notesOf(info), bound], rows };
}

function* readTopK(key: string, cursor: string): Reading<Partial<Value>> {
  const [info, list] = yield* ask(['TOPK.INFO', key], ['TOPK.LIST', key, 'WITHCOUNT']);
  const items = pairsOf(stringsOf(list));
  const end = Number(cursor) + PAGE_ROWS;
  const rows = items.slice(Number(cursor), end).map(([item, count]) => ({ cells: [count, item] }));
  return { length: items.length, notes: notesOf(info), rows, next: offsetAfter(end, items.length) };
}

const QUANTILES = {
  min: 0,
  p1: 0.01,
  p10: 0.1,
  p25: 0.25,
  median: 0.5,
  p75: 0.75,
  p90: 0.9,
  p99: 0.99,
  'p99.9': 0.999,
  max: 1,
};

function* readDigest(key: string): Reading<Partial<Value>> {
  const [info, mean, values] = yield* ask(
    ['TDIGEST.INFO', key],
    ['TDIGEST.TRIMMED_MEAN', key, 0, 1],
    ['TDIGEST.QUANTILE', key, ...Object.values(QUANTILES)],
  );
  const { Compression, Observations } = fieldsOf(info);
  const compression = ['Compression', `${Compression}`] as const;
  if (Observations === 0) return { notes: [compression] };
  // The last digits of an interpolated value are noise.
  const rounded = (value: Reply | undefined) => `${Number(Number(value).toPrecision(12))}`;
  const rows = Object.keys(QUANTILES).map((name, i) => ({
    cells: [name, rounded(listOf(values)[i])],
  }));
  return { length: Number(Observations), notes: [compression, ['Mean', rounded(mean)]], rows };
}

/** A chart has so many points, which are the means of about so many of the newest samples. */
const [CHART_POINTS, CHART_SAMPLES] = [500, 1_000_000];

/** The newest samples first. */
function* readSeries(key: string, cursor: string): Reading<Partial<Value>> {
  const [reply, samples] = yield* ask(
    ['TS.INFO', key],
    ['TS.REVRANGE', key, '-', cursor || '+', 'COUNT', PAGE_ROWS + 1],
  );
  const info = fieldsOf(reply);
  const [length, last] = [Number(info.totalSamples), Number(info.lastTimestamp)];
  const rules = stringsOf(listOf(info.rules).flat());
  const notes: Value['notes'] = [
    ['Retention', info.retentionTime ? `${info.retentionTime} ms` : 'unlimited'],
    ['Duplicate policy', `${info.duplicatePolicy}`],
    ...pairsOf(stringsOf(listOf(info.labels).flat())).map(
      ([name, value]) => [`Label ${name}`, value] as const,
    ),
    ...pairsOf(pairsOf(rules)).map(
      ([[to, ms], [how]]) => [`Rule to ${to}`, `${how} per ${ms} ms`] as const,
    ),
    ...(info.sourceKey === null ? [] : [['Source', `${info.sourceKey}`] as const]),
  ];
  const rows = listOf(samples).map((sample) => ({ cells: stringsOf(sample) }));
  const page = {
    length,
    notes,
    rows: rows.slice(0, PAGE_ROWS),
    next: rows[PAGE_ROWS]?.cells[0] ?? null,
  };
  if (cursor !== '' || length < 2) return page;
  const spanMs = Math.ceil(
    (last - Number(info.firstTimestamp)) * Math.min(CHART_SAMPLES / length, 1),
  );
  const means =
    length > CHART_POINTS ? ['AGGREGATION', 'avg', Math.ceil(spanMs / CHART_POINTS)] : [];
  const [course] = yield* ask(['TS.RANGE', key, last - spanMs, last, ...means]);
  const points = listOf(course)
    .map(listOf)
    .map(([atMs, value]) => ({ atMs: Number(atMs), value: Number(value) }));
  return { ...page, points };
}

/** The cursor of the paths, and those of the paths whose fields are not all read yet. */
type PathCursor = [paths: string | null, open: [path: string, cursor: string][]];

function* readPathHash(key: string, cursor: string): Reading<Partial<Value>> {
  let [paths, open]: PathCursor = cursor === '' ? ['0', []] : JSON.parse(cursor);
  if (open.length === 0) {
    const [page] = yield* ask(['PHPATHSCAN', key, paths ?? '0', 'COUNT', 25]);
    paths = scanCursor(listOf(page)[0]);
    open = stringsOf(listOf(page)[1]).map((path) => [path, '0']);
  }
  const scans = open.map(([path, at]) => ['PHSCAN', key, path, at, 'COUNT', 40]);
  const [length, ...pages] = yield* ask(['PHPATHCOUNT', key], ...scans);
  const read = open.map(([path], i) => ({ path, page: listOf(pages[i]) }));
  const rows = read.flatMap(({ path, page }) =>
    pairsOf(stringsOf(page[1])).map((pair) => ({ cells: [path, ...pair] })),
  );
  const rest = read.flatMap(({ path, page: [at] }) => (at === '0' ? [] : [[path, at]]));
  const next = paths === null && rest.length === 0 ? null : JSON.stringify([paths, rest]);
  return { length: Number(length), rows, next };
}

const READERS = byType<Reader>([
  ['string', readString],
  ['hash', readHash],
  ['list', readList],
  ['set', readSet],
  ['zset', readSortedSet],
  ['stream', readStream],
  ['pathhash', readPathHash],
  [JSON_TYPE, readJson],
  [BLOOM_TYPE, readBloom],
  [SERIES_TYPE, readSeries],
  [CUCKOO_TYPE, readCuckoo],
  [COUNT_MIN_TYPE, readCountMin],
  [TOP_K_TYPE, readTopK],
  [T_DIGEST_TYPE, readDigest],
]);
