/** The commands that read all series with some labels. */
import type { Call, ReplyWriter } from '../module.js';
import { Bucket, REDUCERS, type Reducer } from './bucket.js';
import { type Condition, readCondition, select } from './filter.js';
import type { KeyedSeries } from './links.js';
import type { RowVisitor } from './range.js';
import { RangeQuery } from './range-query.js';
import { beginEntries, beginEntry, type Label, replyLabels, replyLast } from './reads.js';
import { type Labels, textOf } from './series.js';
import type { Host } from './settings.js';
import { failure, Words } from './words.js';

/** These end the names after SELECTED_LABELS. */
const KEYWORD =
  /^(filter|filter_by_ts|filter_by_value|withlabels|latest|count|align|aggregation|groupby)$/;
/** Each is repeated in the reply for every series. */
const MAX_SELECTED_BYTES = 4096;
/** The heap of one time of a group. */
const GROUP_ROW_BYTES = 400;

/** The options that choose series, and the labels to reply with. */
class Selection {
  private readonly words: Words;
  private readonly conditions: Condition[] = [];
  private shown: 'all' | string[] | null = null;

  constructor(words: Words) {
    this.words = words;
  }

  /** Returns whether the next option is one of its own. */
  readOption(): boolean {
    const { words } = this;
    if (words.accept('filter')) {
      do this.conditions.push(readCondition(words));
      while (words.next.includes('='));
      return true;
    }
    const showsAll = words.accept('withlabels');
    if (!showsAll && !words.accept('selected_labels')) return false;
    if (this.shown !== null) throw failure('cannot accept WITHLABELS and SELECTED_LABELS together');
    this.shown = showsAll ? 'all' : readNames(words);
    return true;
  }

  find(host: Host): KeyedSeries[] {
    const { call } = this.words;
    if (this.conditions.length === 0) throw failure('missing FILTER argument');
    const [found, caller] = [select(call, this.conditions), host.callerOf(call)];
    if (found.every(({ key }) => caller.mayAccessKey(key, 'read'))) return found;
    throw failure(
      "current user doesn't have read permission to one or more keys that match the specified filter",
    );
  }

  /** The labels to reply with: `all`, or those of `named` that were asked for. */
  labels(all: () => Labels, named = all): Label[] {
    const { shown } = this;
    if (shown === null || shown === 'all') return shown === null ? [] : [...all()];
    const labels = named();
    return shown.map((name) => [name, labels.get(name)]);
  }
}

function readNames(words: Words): string[] {
  const otherwise = failure(
    `SELECTED_LABELS takes names of at most ${MAX_SELECTED_BYTES} bytes in all`,
  );
  const names = new Set<string>();
  for (let bytes = 0; names.size === 0 || (words.hasMore && !KEYWORD.test(words.next)); ) {
    const name = words.text(otherwise);
    bytes += name.length;
    if (bytes > MAX_SELECTED_BYTES) throw otherwise;
    names.add(name);
  }
  return [...names];
}

/** As in Redis, and as KEYS does, it also lists keys that the user may not read. */
export function queryIndex(call: Call): void {
  const conditions: Condition[] = [];
  for (const words = new Words(call, 1); words.hasMore; ) conditions.push(readCondition(words));
  const found = select(call, conditions);
  call.reply.set(found.length);
  for (const { key } of found) call.reply.bulk(key);
}

export function getMany(call: Call, host: Host): void {
  const [{ reply }, words] = [call, new Words(call, 1)];
  const selection = new Selection(words);
  let hasLatest = false;
  while (words.hasMore) {
    if (words.accept('latest')) hasLatest = true;
    else if (!selection.readOption()) throw words.unexpected();
  }
  const found = selection.find(host);
  beginEntries(reply, found.length);
  for (const one of found) {
    beginEntry(reply, one.key, 2);
    replyLabels(
      reply,
      selection.labels(() => one.series.labels),
    );
    replyLast(reply, one, hasLatest);
  }
}

interface Grouping {
  readonly label: string;
  readonly reducer: Reducer;
}

export function rangeMany(call: Call, host: Host, direction: 1 | -1): void {
  const [{ reply }, words] = [call, new Words(call, 1)];
  const selection = new Selection(words);
  let grouping: Grouping | undefined;
  const query = new RangeQuery(words, direction, () => {
    if (!words.accept('groupby')) return selection.readOption();
    grouping = readGrouping(words);
    return true;
  });
  const { aggregators = [] } = query.aggregation ?? {};
  if (grouping && aggregators.length > 1)
    throw failure('GROUPBY is not allowed with multiple aggregators');
  const found = selection.find(host);
  query.checkEmptyBuckets(host, found);
  if (grouping) return replyGroups(call, found, grouping, selection, query);
  beginEntries(reply, found.length);
  for (const one of found) {
    beginEntry(reply, one.key, reply.resp === 3 ? 3 : 2);
    replyLabels(
      reply,
      selection.labels(() => one.series.labels),
    );
    replyMetadata(reply, 'aggregators', aggregators);
    query.replyRows(reply, (visit) => query.forEachRow(one, visit));
  }
}

function readGrouping(words: Words): Grouping {
  const otherwise = failure('GROUPBY takes a label, REDUCE and a reducer');
  const label = words.text(otherwise);
  words.oneOf(['reduce'], otherwise);
  return {
    label,
    reducer: words.oneOf(Object.keys(REDUCERS) as Reducer[], failure('Invalid reducer type')),
  };
}

/** Only RESP3 has it. */
function replyMetadata(reply: ReplyWriter, name: string, texts: readonly string[]): void {
  if (reply.resp === 2) return;
  reply.map(1);
  reply.latin1(name);
  reply.array(texts.length);
  for (const text of texts) reply.latin1(text);
}

/** A series without the label is in no group. */
function replyGroups(
  call: Call,
  found: readonly KeyedSeries[],
  { label, reducer }: Grouping,
  selection: Selection,
  query: RangeQuery,
): void {
  const { reply } = call;
  const groups = new Map<string, KeyedSeries[]>();
  for (const one of found) {
    const value = one.series.labels.get(label);
    if (value === undefined) continue;
    call.heap.reserve(GROUP_ROW_BYTES + value.length);
    if (!groups.has(value)) groups.set(value, []);
    groups.get(value)?.push(one);
  }
  beginEntries(reply, groups.size);
  for (const [value, members] of [...groups].sort(([one], [other]) => (one < other ? -1 : 1))) {
    call.heap.reserve(members.reduce((sum, { key }) => sum + 50 + 2 * key.length, 0));
    const sources = members.map(({ key }) => textOf(key));
    const own = new Map([[label, value]]);
    if (reply.resp === 2) own.set('__reducer__', reducer).set('__source__', sources.join());
    beginEntry(reply, Buffer.from(`${label}=${value}`, 'latin1'), reply.resp === 3 ? 4 : 2);
    replyLabels(
      reply,
      selection.labels(
        () => own,
        () => new Map([...sharedLabels(members), ...own]),
      ),
    );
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

function reduce(
  { heap }: Call,
  members: readonly KeyedSeries[],
  reducer: Reducer,
  query: RangeQuery,
  visit: RowVisitor,
): void {
  const buckets = new Map<number, Bucket>();
  for (const one of members) {
    query.forEachRow(one, (time, [value = NaN]) => {
      heap.reserve(GROUP_ROW_BYTES);
      buckets.set(time, (buckets.get(time) ?? new Bucket()).add({ time, value }));
    });
  }
  const times = Float64Array.from(buckets.keys()).sort();
  for (const time of (query.direction === 1 ? times : times.reverse()).subarray(0, query.count)) {
    const bucket = buckets.get(time) as Bucket;
    // Unlike the sum of an empty bucket, that of a group without numbers is not 0.
    visit(time, [reducer === 'sum' && bucket.count === 0 ? NaN : REDUCERS[reducer](bucket)]);
  }
}
