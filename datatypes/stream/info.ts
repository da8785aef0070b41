/** XINFO: describes a stream, its groups and their consumers. */
import { NO_SUCH_KEY, wrongSubcommandArity } from '../../protocol/refusals/common.js';
import { noSuchGroupOfKey } from '../../protocol/refusals/streams.js';
import { block, integer, key, keyArg, text, word } from '../../protocol/spec.js';
import type { Call } from '../command/call.js';
import { command, container } from '../command/command.js';
import { replyHelp } from '../command/help.js';
import { StreamId } from '../store/encodings/stream-id.js';
import { RecordPlace } from '../store/records/record-list.js';
import { type Consumer, NEVER_ACTIVE } from './consumers.js';
import { type ConsumerGroup, UNKNOWN_READ } from './group.js';
import { lagOf } from './lag.js';
import { StreamReports } from './released.js';
import { readStream, replyEntry, replyId, scratchOf } from './shared.js';
import type { Stream } from './value.js';

/** Entries, and pending entries, that FULL shows without COUNT. */
const DEFAULT_COUNT = 10;

const stream = command(
  {
    name: 'xinfo|stream',
    group: 'stream',
    since: '5.0.0',
    arity: -3,
    flags: ['readonly'],
    keys: [key(2, ['RO', 'access'])],
    args: [
      keyArg(),
      block('full-block', [word('FULL'), integer('count', { token: 'COUNT', optional: true })], {
        optional: true,
      }),
    ],
    complexity: 'O(1)',
    changes: [
      {
        since: '7.0.0',
        reply: ['max-deleted-entry-id', 'entries-added', 'recorded-first-entry-id'],
      },
      { since: '7.0.0', reply: ['groups.*.entries-read', 'groups.*.lag'] },
      { since: '7.2.0', reply: ['groups.*.consumers.*.active-time'] },
      { redisSince: '8.6.0', reply: ['idmp-duration', 'idmp-maxsize', 'pids-tracked'] },
      { redisSince: '8.6.0', reply: ['iids-tracked', 'iids-added', 'iids-duplicates'] },
      { redisSince: '8.8.0', reply: ['groups.*.nacked-count'] },
    ],
    summary: 'Describes a stream. FULL includes its entries and consumer groups.',
  },
  (call) => {
    const found = requireStream(call);
    if (call.argc === 3) return replyStream(call, found);
    const isFull =
      call.is(3, 'full') && (call.argc === 4 || (call.argc === 6 && call.is(4, 'count')));
    if (!isFull) throw wrongSubcommandArity(call.text(1), 'XINFO');
    const count = call.argc === 4 ? DEFAULT_COUNT : call.int(5);
    if (count < 0) replyFull(call, found, DEFAULT_COUNT);
    else replyFull(call, found, count === 0 ? Number.POSITIVE_INFINITY : count);
  },
);

const groups = command(
  {
    name: 'xinfo|groups',
    group: 'stream',
    since: '5.0.0',
    arity: 3,
    flags: ['readonly'],
    keys: [key(2, ['RO', 'access'])],
    args: [keyArg()],
    complexity: 'O(1)',
    changes: [{ since: '7.0.0', reply: ['*.entries-read', '*.lag'] }],
    summary: "Describes a stream's consumer groups.",
  },
  (call) => {
    const { reply } = call;
    const found = requireStream(call);
    reply.array(found.groups.size);
    for (const group of found.groups) {
      reply.map(6);
      label(call, 'name');
      reply.bulk(group.name);
      label(call, 'consumers');
      reply.integer(reportsOf(call).consumerCount(group));
      label(call, 'pending');
      reply.integer(group.pending.size);
      replyProgress(call, found, group);
    }
  },
);

const consumers = command(
  {
    name: 'xinfo|consumers',
    group: 'stream',
    since: '5.0.0',
    arity: 4,
    flags: ['readonly'],
    tips: ['nondeterministic_output'],
    keys: [key(2, ['RO', 'access'])],
    args: [keyArg(), text('group')],
    complexity: 'O(1)',
    changes: [{ since: '7.2.0', reply: ['*.inactive'] }],
    summary: 'Describes the consumers of a group.',
  },
  (call) => {
    const { reply } = call;
    const group = requireStream(call).groups.find(call.buffer, call.start(3), call.end(3));
    if (group === undefined) throw noSuchGroupOfKey(call.text(3), call.text(2));
    const nowMs = call.clock.now();
    reply.array(reportsOf(call).consumerCount(group));
    for (const consumer of group.consumers) {
      if (reportsOf(call).hides(consumer)) continue;
      const { name, pending, seenAtMs, activeAtMs } = consumer;
      reply.map(4);
      label(call, 'name');
      reply.bulk(name);
      label(call, 'pending');
      reply.integer(pending.size);
      label(call, 'idle');
      reply.integer(Math.max(0, nowMs - seenAtMs));
      label(call, 'inactive');
      reply.integer(activeAtMs === NEVER_ACTIVE ? -1 : Math.max(0, nowMs - activeAtMs));
    }
  },
);

const HELP = [
  'CONSUMERS <key> <groupname>',
  "    List a group's consumers, with their pending entries and idle times.",
  'GROUPS <key>',
  "    List a stream's groups, with their positions and lags.",
  'STREAM <key> [FULL [COUNT <count>]',
  '    Describe a stream; with FULL also its entries, groups and consumers.',
] as const;

const help = command(
  {
    name: 'xinfo|help',
    group: 'stream',
    since: '5.0.0',
    arity: 2,
    flags: ['loading', 'stale'],
    complexity: 'O(1)',
    summary: 'Lists the subcommands of XINFO.',
  },
  (call) => replyHelp(call, 'XINFO', HELP),
);

export const xinfo = container(
  {
    name: 'xinfo',
    group: 'stream',
    since: '5.0.0',
    arity: -2,
    flags: [],
    complexity: 'Varies by subcommand.',
    summary: 'Groups the subcommands that inspect streams.',
  },
  [consumers, groups, help, stream],
);

/** The stream of the key in argument 2. @throws {Refusal} NO_SUCH_KEY. */
function requireStream(call: Call): Stream {
  const found = readStream(call, 2);
  if (found === null) throw NO_SUCH_KEY;
  return found;
}

function reportsOf(call: Call): StreamReports {
  return call.keyspace.singleton(StreamReports);
}

function label(call: Call, name: string): void {
  call.reply.text(name);
}

/** Begins the map of XINFO STREAM, with FULL or without. @param more - How many pairs the caller adds. */
function replyHead(call: Call, found: Stream, more: number): void {
  const { reply } = call;
  const { constants } = reportsOf(call);
  reply.map(7 + constants.length + more);
  label(call, 'length');
  reply.integer(found.length);
  label(call, 'radix-tree-keys');
  reply.integer(found.nodes.size);
  label(call, 'radix-tree-nodes');
  reply.integer(found.radixNodes);
  label(call, 'last-generated-id');
  replyId(call, found.lastId);
  label(call, 'max-deleted-entry-id');
  replyId(call, found.maxDeletedId);
  label(call, 'entries-added');
  reply.integer(found.entriesAdded);
  label(call, 'recorded-first-entry-id');
  replyId(call, found.firstId);
  for (const [name, value] of constants) {
    label(call, name);
    reply.integer(value);
  }
}

function replyStream(call: Call, found: Stream): void {
  const { reply } = call;
  replyHead(call, found, 3);
  label(call, 'groups');
  reply.integer(found.groups.size);
  label(call, 'first-entry');
  replyEdge(call, found, false);
  label(call, 'last-entry');
  replyEdge(call, found, true);
}

function replyEdge(call: Call, found: Stream, isLast: boolean): void {
  const { cursor } = scratchOf(call);
  cursor.begin(found, new StreamId(), new StreamId().toMax(), isLast);
  if (cursor.next()) replyEntry(call, cursor.node);
  else call.reply.nil();
}

function replyFull(call: Call, found: Stream, count: number): void {
  const { reply } = call;
  const { cursor } = scratchOf(call);
  replyHead(call, found, 2);
  label(call, 'entries');
  const deferred = reply.defer();
  let entries = 0;
  cursor.begin(found, new StreamId(), new StreamId().toMax(), false);
  while (entries < count && cursor.next()) {
    replyEntry(call, cursor.node);
    entries++;
  }
  reply.resolveArray(deferred, entries);
  label(call, 'groups');
  reply.array(found.groups.size);
  for (const group of found.groups) replyFullGroup(call, found, group, count);
}

function replyFullGroup(call: Call, found: Stream, group: ConsumerGroup, count: number): void {
  const { reply } = call;
  const { pending } = group;
  const reports = reportsOf(call);
  reply.map(reports.showsReleased ? 8 : 7);
  label(call, 'name');
  reply.bulk(group.name);
  replyProgress(call, found, group);
  label(call, 'pel-count');
  reply.integer(pending.size);
  if (reports.showsReleased) {
    label(call, 'nacked-count');
    reply.integer(reports.hiddenIn(group)?.pending.size ?? 0);
  }
  label(call, 'pending');
  reply.array(Math.min(count, pending.size));
  const place = new RecordPlace();
  const id = new StreamId();
  pending.toFirst(place);
  for (let left = Math.min(count, pending.size); left > 0; left--) {
    reply.array(4);
    replyId(call, pending.readId(place, id));
    reports.replyName(reply, group.consumerAt(place));
    reply.integer(group.deliveredAtMs(place));
    reply.integer(group.deliveries(place));
    pending.next(place);
  }
  label(call, 'consumers');
  reply.array(reports.consumerCount(group));
  for (const consumer of group.consumers) {
    if (!reports.hides(consumer)) replyFullConsumer(call, group, consumer, count);
  }
}

function replyFullConsumer(
  call: Call,
  group: ConsumerGroup,
  consumer: Consumer,
  count: number,
): void {
  const { reply } = call;
  const { name, seenAtMs, activeAtMs, pending } = consumer;
  reply.map(5);
  label(call, 'name');
  reply.bulk(name);
  label(call, 'seen-time');
  reply.integer(seenAtMs);
  label(call, 'active-time');
  reply.integer(activeAtMs);
  label(call, 'pel-count');
  reply.integer(pending.size);
  label(call, 'pending');
  reply.array(Math.min(count, pending.size));
  const own = new RecordPlace();
  const { pendingPlace: place } = scratchOf(call);
  const id = new StreamId();
  pending.toFirst(own);
  for (let left = Math.min(count, pending.size); left > 0; left--) {
    reply.array(3);
    replyId(call, pending.readId(own, id));
    group.pending.seek(id, place);
    reply.integer(group.deliveredAtMs(place));
    reply.integer(group.deliveries(place));
    pending.next(own);
  }
}

/** Writes the three pairs about how far a group has read. */
function replyProgress(call: Call, found: Stream, group: ConsumerGroup): void {
  const { reply } = call;
  label(call, 'last-delivered-id');
  replyId(call, group.lastId);
  label(call, 'entries-read');
  if (group.entriesRead === UNKNOWN_READ) reply.nil();
  else reply.integer(group.entriesRead);
  label(call, 'lag');
  const lag = lagOf(found, group, call);
  if (lag === null) reply.nil();
  else reply.integer(lag);
}
