/** The commands that query several series by label: TS.QUERYINDEX, TS.MGET, TS.MRANGE and TS.MREVRANGE. */
import { type Call, type ReplyWriter, TextMap } from '../built-in.js';
import { SeriesArguments, seriesError } from './arguments.js';
import { Bucket, REDUCERS, type Reducer } from './bucket.js';
import { type Condition, readCondition, select } from './filter.js';
import { type Labels, textOf } from './labels.js';
import type { KeyedSeries } from './links.js';
import type { RowVisitor } from './range.js';
import { RangeQuery } from './range-query.js';
import { beginEntries, beginEntry, type Label, replyLabels, replyLast } from './reads.js';
import type { Host } from './settings.js';

const NUMBER = /^([-+.\d]|inf(inity)? )/;
/** The options that end the names after SELECTED_LABELS, each with a pattern for the two arguments that follow it. */
const OPTION_PATTERNS = new Map([
  ['latest', /^/],
  ['withlabels', /^/],
  ['filter', /^(?!filter ).*=/s],
  ['filter_by_ts', NUMBER],
  ['filter_by_value', NUMBER],
  ['count', NUMBER],
  ['align', /^([-+\d]|start |end )/],
  ['aggregation', /^\S+ [-+.\d]/],
  ['groupby', / reduce$/],
]);
/** Maximum total size of the names after SELECTED_LABELS. The reply repeats them for every series. */
const MAX_SELECTED_BYTES = 4096;
/** Estimated heap usage per timestamp of a group. */
const GROUP_ROW_BYTES = 400;

/** The FILTER, WITHLABELS and SELECTED_LABELS options. */
class Selection {
  private readonly args: SeriesArguments;
  private readonly conditions: Condition[] = [];
  private shown: 'all' | string[] | null = null;

  constructor(args: SeriesArguments) {
    this.args = args;
  }

  /** Consumes the next option if it is one of these, and returns whether it did. */
  readOption(): boolean {
    const { args } = this;
    if (args.accept('filter')) {
      do this.conditions.push(readCondition(args));
      while (args.next.includes('='));
      return true;
    }
    const showsAll = args.accept('withlabels');
    if (!showsAll && !args.accept('selected_labels')) return false;
    if (this.shown !== null) {
      throw seriesError('cannot accept WITHLABELS and SELECTED_LABELS together');
    }
    this.shown = showsAll ? 'all' : readNames(args);
    return true;
  }

  find(host: Host): KeyedSeries[] {
    const { call } = this.args;
    if (this.conditions.length === 0) throw seriesError('missing FILTER argument');
    const matches = select(call, this.conditions);
    const caller = host.callerOf(call);
    if (matches.every(({ key }) => caller.mayAccessKey(key, 'read'))) return matches;
    throw seriesError(
      "current user doesn't have read permission to one or more keys that match the specified filter",
    );
  }

  /** The labels for the reply. WITHLABELS returns `all`, and SELECTED_LABELS picks from `selectable`. */
  labels(all: () => Labels, selectable = all): Label[] {
    const { shown } = this;
    if (shown === null) return [];
    if (shown === 'all') return [...all()];
    const labels = selectable();
    return shown.map((name) => [name, labels.get(name)]);
  }
}

/**
 * A label can have the name of an option, such as the label `aggregation` that the compaction policy sets. The name
 * means the option only if it is in upper case, or if suitable arguments follow.
 */
function isAtOption({ at, call, next }: SeriesArguments): boolean {
  const pattern = OPTION_PATTERNS.get(next);
  if (pattern === undefined) return false;
  if (call.length(at) === next.length && call.text(at) === next.toUpperCase()) return true;
  const following = [at + 1, at + 2].map((i) => (i < call.argc ? call.word(i) : ''));
  return pattern.test(following.join(' '));
}

function readNames(args: SeriesArguments): string[] {
  const error = seriesError(
    `SELECTED_LABELS takes names of at most ${MAX_SELECTED_BYTES} bytes in all`,
  );
  const names = new Set<string>();
  let bytes = 0;
  while (names.size === 0 || (args.hasMore && !isAtOption(args))) {
    const name = args.text(error);
    bytes += name.length;
    if (bytes > MAX_SELECTED_BYTES) throw error;
    names.add(name);
  }
  return [...names];
}

/** Like KEYS, and as in Redis, this also lists keys that the user has no permission to read. */
export function queryIndex(call: Call): void {
  const conditions: Condition[] = [];
  const args = new SeriesArguments(call, 1);
  while (args.hasMore) conditions.push(readCondition(args));
  const matches = select(call, conditions);
  call.reply.set(matches.length);
  for (const { key } of matches) call.reply.bulk(key);
}

export function getMany(call: Call, host: Host): void {
  const { reply } = call;
  const args = new SeriesArguments(call, 1);
  const selection = new Selection(args);
  let hasLatest = false;
  while (args.hasMore) {
    if (args.accept('latest')) hasLatest = true;
    else if (!selection.readOption()) throw args.unexpected();
  }
  const matches = selection.find(host);
  beginEntries(reply, matches.length);
  for (const match of matches) {
    beginEntry(reply, match.key, 2);
    const labels = selection.labels(() => match.series.labels);
    replyLabels(reply, labels);
    replyLast(reply, match, hasLatest);
  }
}

interface Grouping {
  readonly label: string;
  readonly reducer: Reducer;
}

export function rangeMany(call: Call, host: Host, direction: 1 | -1): void {
  const { reply } = call;
  const args = new SeriesArguments(call, 1);
  const selection = new Selection(args);
  let grouping: Grouping | undefined;
  const query = new RangeQuery(args, direction, () => {
    if (!args.accept('groupby')) return selection.readOption();
    grouping = readGrouping(args);
    return true;
  });
  const { aggregators = [] } = query.aggregation ?? {};
  if (grouping && aggregators.length > 1) {
    throw seriesError('GROUPBY is not allowed with multiple aggregators');
  }
  const matches = selection.find(host);
  query.checkEmptyBuckets(host, matches);
  if (grouping) return replyGroups(call, matches, grouping, selection, query);
  beginEntries(reply, matches.length);
  for (const match of matches) {
    beginEntry(reply, match.key, reply.resp === 3 ? 3 : 2);
    const labels = selection.labels(() => match.series.labels);
    replyLabels(reply, labels);
    replyMetadata(reply, 'aggregators', aggregators);
    query.replyRows(reply, (visit) => query.forEachRow(match, visit));
  }
}

function readGrouping(args: SeriesArguments): Grouping {
  const error = seriesError('GROUPBY takes a label, REDUCE and a reducer');
  const label = args.text(error);
  args.oneOf(['reduce'], error);
  return {
    label,
    reducer: args.oneOf(Object.keys(REDUCERS) as Reducer[], seriesError('Invalid reducer type')),
  };
}

/** Writes a map with one list. RESP2 replies omit it. */
function replyMetadata(reply: ReplyWriter, name: string, texts: readonly string[]): void {
  if (reply.resp === 2) return;
  reply.map(1);
  reply.latin1(name);
  reply.array(texts.length);
  for (const text of texts) reply.latin1(text);
}

/** Writes the reply for GROUPBY. Series that do not have the label are skipped. */
function replyGroups(
  call: Call,
  matches: readonly KeyedSeries[],
  { label, reducer }: Grouping,
  selection: Selection,
  query: RangeQuery,
): void {
  const { reply } = call;
  const groups = new TextMap<string, KeyedSeries[]>();
  for (const match of matches) {
    const value = match.series.labels.get(label);
    if (value === undefined) continue;
    call.heap.reserve(GROUP_ROW_BYTES + value.length);
    // Copy the value, because a substring would keep all labels of its series on the heap.
    if (!groups.has(value)) groups.set(textOf(Buffer.from(value, 'latin1')), []);
    groups.get(value)?.push(match);
  }
  beginEntries(reply, groups.size);
  for (const [value, members] of [...groups].sort(([a], [b]) => (a < b ? -1 : 1))) {
    call.heap.reserve(members.reduce((sum, { key }) => sum + 50 + 2 * key.length, 0));
    const sources = members.map(({ key }) => textOf(key));
    const groupLabels = new Map([[label, value]]);
    if (reply.resp === 2) groupLabels.set('__reducer__', reducer).set('__source__', sources.join());
    beginEntry(reply, Buffer.from(`${label}=${value}`, 'latin1'), reply.resp === 3 ? 4 : 2);
    const labels = selection.labels(
      () => groupLabels,
      () => new Map([...sharedLabels(members), ...groupLabels]),
    );
    replyLabels(reply, labels);
    replyMetadata(reply, 'reducers', [reducer]);
    replyMetadata(reply, 'sources', sources);
    query.replyRows(reply, (visit) => reduce(call, members, reducer, query, visit));
  }
}

/** The labels that have the same value in all of these series. */
function sharedLabels(members: readonly KeyedSeries[]): Labels {
  const shared = new Map(members[0]?.series.labels);
  for (const { series } of members) {
    const { labels } = series;
    for (const [name, value] of shared) if (labels.get(name) !== value) shared.delete(name);
  }
  return shared;
}

/** Combines the rows of a group's members, timestamp by timestamp. */
function reduce(
  { heap }: Call,
  members: readonly KeyedSeries[],
  reducer: Reducer,
  query: RangeQuery,
  visit: RowVisitor,
): void {
  const buckets = new Map<number, Bucket>();
  for (const match of members) {
    query.forEachRow(match, (time, [value = NaN]) => {
      heap.reserve(GROUP_ROW_BYTES);
      buckets.getOrInsertComputed(time, newBucket).add({ time, value });
    });
  }
  const times = Float64Array.from(buckets.keys()).sort();
  if (query.direction === -1) times.reverse();
  for (const time of times.subarray(0, query.count)) {
    const bucket = buckets.get(time) as Bucket;
    // The sum of a group that has only NaN values is NaN, whereas the sum of an empty bucket is 0.
    visit(time, [reducer === 'sum' && bucket.count === 0 ? NaN : REDUCERS[reducer](bucket)]);
  }
}

const newBucket = () => new Bucket();
