/** XGROUP and XACK. */

import { type Count, countOf } from '../../protocol/bytes/int64.js';
import { wrongSubcommandArity } from '../../protocol/refusals/common.js';
import {
  ENTRIES_READ_NEGATIVE,
  GROUP_EXISTS,
  INVALID_STREAM_ID,
  noSuchGroupOfKey,
  XGROUP_NEEDS_KEY,
} from '../../protocol/refusals/streams.js';
import { integer, key, keyArg, oneOf, text, word } from '../../protocol/spec.js';
import { type Call, EventClass } from '../command/call.js';
import { command, container, FAST_PATH } from '../command/command.js';
import { replyHelp } from '../command/help.js';
import type { StreamId } from '../store/encodings/stream-id.js';
import { createConsumer } from './deliver.js';
import { type ConsumerGroup, UNKNOWN_READ } from './group.js';
import { createStream, readId, readStreamToChange, scratchOf, writeStream } from './shared.js';
import type { Stream } from './value.js';

const DOLLAR = 0x24;

const create = command(
  {
    name: 'xgroup|create',
    group: 'stream',
    since: '5.0.0',
    arity: -5,
    flags: ['denyoom', 'write'],
    keys: [key(2, ['RW', 'insert'])],
    args: [
      keyArg(),
      text('group'),
      oneOf('id-selector', [text('id'), word('$', { name: 'new-id' })]),
      word('MKSTREAM', { optional: true }),
      integer('entriesread', {
        token: 'ENTRIESREAD',
        actualSince: '7.0.0',
        displayText: 'entries-read',
        optional: true,
      }),
    ],
    complexity: 'O(1)',
    optionError: wrongSubcommandArity('CREATE', 'XGROUP'),
    summary: 'Adds a consumer group to a stream.',
  },
  (call) => {
    const options = readOptions(call, true);
    const found = writeStream(call, 2);
    if (found === null && !options.createsStream) throw XGROUP_NEEDS_KEY;
    if (call.argc > 8) throw wrongSubcommandArity(call.text(1), 'XGROUP');
    const id = readPosition(call, found, true);
    if (found?.groups.find(call.buffer, call.start(3), call.end(3)) !== undefined) {
      // Not thrown, which is slow: many consumers create their group before each read.
      return call.reply.error(GROUP_EXISTS);
    }
    const addGroup = (stream: Stream) => {
      const group = stream.groups.add(call.buffer, call.start(3), call.end(3));
      group.lastId = id;
      group.entriesRead = entriesReadOf(call, stream, options);
    };
    if (found === null) createStream(call, 2, addGroup);
    else addGroup(found);
    if (found === null) call.changed(2, EventClass.stream, 'xgroup-create');
    else call.changedMetadata(2, 'xgroup-create');
    call.reply.ok();
  },
);

const setid = command(
  {
    name: 'xgroup|setid',
    group: 'stream',
    since: '5.0.0',
    arity: -5,
    flags: ['write'],
    keys: [key(2, ['RW', 'update'])],
    args: [
      keyArg(),
      text('group'),
      oneOf('id-selector', [text('id'), word('$', { name: 'new-id' })]),
      integer('entriesread', {
        token: 'ENTRIESREAD',
        actualSince: '7.0.0',
        displayText: 'entries-read',
        optional: true,
      }),
    ],
    complexity: 'O(1)',
    changes: [{ since: '7.0.0', arity: 5 }],
    summary: 'Sets the ID after which a consumer group continues reading.',
  },
  (call) => {
    const options = readOptions(call, false);
    const [stream, group] = requireGroup(call);
    if (call.argc > 7) throw wrongSubcommandArity(call.text(1), 'XGROUP');
    group.lastId = readPosition(call, stream, false);
    group.entriesRead = entriesReadOf(call, stream, options);
    call.changedMetadata(2, 'xgroup-setid');
    call.reply.ok();
  },
);

const destroy = command(
  {
    name: 'xgroup|destroy',
    group: 'stream',
    since: '5.0.0',
    arity: 4,
    flags: ['write'],
    keys: [key(2, ['RW', 'delete'])],
    args: [keyArg(), text('group')],
    complexity: 'O(N) for N pending entries of the group.',
    summary: 'Removes a consumer group.',
  },
  (call) => {
    const stream = requireStream(call);
    const group = stream.groups.find(call.buffer, call.start(3), call.end(3));
    if (group !== undefined) {
      const removed = stream.groups.take(group);
      call.keyspace.free(removed.size, () => removed.freeSome());
      call.changedMetadata(2, 'xgroup-destroy');
      call.keyspace.observer.streamChanged(call.db, call.buffer, call.start(2), call.end(2));
    }
    call.reply.integer(group === undefined ? 0 : 1);
  },
);

const createconsumer = command(
  {
    name: 'xgroup|createconsumer',
    group: 'stream',
    since: '6.2.0',
    arity: 5,
    flags: ['denyoom', 'write'],
    keys: [key(2, ['RW', 'insert'])],
    args: [keyArg(), text('group'), text('consumer')],
    complexity: 'O(1)',
    summary: 'Adds a consumer to a group.',
  },
  (call) => {
    const [, group] = requireGroup(call);
    const exists = group.consumer(call.buffer, call.start(4), call.end(4)) !== undefined;
    if (!exists) createConsumer(call, 2, group, 4);
    call.reply.integer(exists ? 0 : 1);
  },
);

const delconsumer = command(
  {
    name: 'xgroup|delconsumer',
    group: 'stream',
    since: '5.0.0',
    arity: 5,
    flags: ['write'],
    keys: [key(2, ['RW', 'delete'])],
    args: [keyArg(), text('group'), text('consumer')],
    complexity: 'O(1)',
    summary: 'Removes a consumer from a group.',
  },
  (call) => {
    const [, group] = requireGroup(call);
    const consumer = group.consumer(call.buffer, call.start(4), call.end(4));
    if (consumer === undefined) return call.reply.integer(0);
    const pending = consumer.pending.size;
    group.removeConsumer(consumer);
    call.changedMetadata(2, 'xgroup-delconsumer');
    call.reply.integer(pending);
  },
);

const HELP = [
  'CREATE <key> <groupname> <id|$> [option]',
  '    Add a group that has read up to <id>. Options:',
  '    * MKSTREAM',
  '      Begin an empty stream if the key is missing.',
  '    * ENTRIESREAD entries_read',
  "      How many entries count as read, for the group's lag.",
  'CREATECONSUMER <key> <groupname> <consumer>',
  '    Add a consumer to a group.',
  'DELCONSUMER <key> <groupname> <consumer>',
  '    Delete a consumer with its pending entries.',
  'DESTROY <key> <groupname>',
  '    Delete a group with its consumers.',
  'SETID <key> <groupname> <id|$> [ENTRIESREAD entries_read]',
  '    Move the position up to which a group has read.',
] as const;

const help = command(
  {
    name: 'xgroup|help',
    group: 'stream',
    since: '5.0.0',
    arity: 2,
    flags: ['loading', 'stale'],
    complexity: 'O(1)',
    summary: 'Lists the subcommands of XGROUP.',
  },
  (call) => replyHelp(call, 'XGROUP', HELP),
);

export const xgroup = container(
  {
    name: 'xgroup',
    group: 'stream',
    since: '5.0.0',
    arity: -2,
    flags: [],
    complexity: 'Varies by subcommand.',
    summary: 'Groups the subcommands that manage consumer groups.',
  },
  [create, createconsumer, delconsumer, destroy, help, setid],
);

export const xack = command(
  {
    name: 'xack',
    group: 'stream',
    since: '5.0.0',
    arity: -4,
    flags: ['fast', 'write'],
    keys: [key(1, ['RW', 'update'])],
    args: [keyArg(), text('group'), text('id', { multiple: true })],
    complexity: 'O(M log N) to acknowledge M of N pending entries.',
    summary: "Acknowledges entries, removing them from the group's pending list.",
  },
  (call) => {
    const stream = readStreamToChange(call, 1);
    const group = stream?.groups.find(call.buffer, call.start(2), call.end(2));
    if (group === undefined) return call.reply.integer(0);
    const { id, pendingPlace } = scratchOf(call);
    // All IDs must be valid before the first one is acknowledged, which is read below.
    for (let i = 4; i < call.argc; i++) readId(call, i, id);
    let acknowledged = 0;
    for (let i = 3; i < call.argc; i++) {
      readId(call, i, id);
      if (!group.pending.seek(id, pendingPlace)) continue;
      group.drop(pendingPlace, id);
      acknowledged++;
    }
    if (acknowledged > 0) call.changedMetadata(1, null, acknowledged);
    call.reply.integer(acknowledged);
  },
  FAST_PATH,
);

/** @throws {Refusal} XGROUP_NEEDS_KEY. */
function requireStream(call: Call): Stream {
  const stream = writeStream(call, 2);
  if (stream === null) throw XGROUP_NEEDS_KEY;
  return stream;
}

/** The stream in argument 2 and its group in argument 3. @throws {Refusal} XGROUP_NEEDS_KEY, noSuchGroupOfKey. */
function requireGroup(call: Call): [Stream, ConsumerGroup] {
  const stream = requireStream(call);
  const group = stream.groups.find(call.buffer, call.start(3), call.end(3));
  if (group === undefined) throw noSuchGroupOfKey(call.text(3), call.text(2));
  return [stream, group];
}

function isDollar(call: Call): boolean {
  return call.length(4) === 1 && call.buffer[call.start(4)] === DOLLAR;
}

/** Reads argument 4: an ID, or `$` for the stream's last ID. Unless `isStrict`, it may also be `-` or `+`. */
function readPosition(call: Call, stream: Stream | null, isStrict: boolean): StreamId {
  if (isStrict && !isDollar(call)) return readId(call, 4, scratchOf(call).id);
  const { id } = scratchOf(call);
  if (isDollar(call)) {
    return stream === null ? id.toZero() : id.copy(stream.lastId);
  }
  if (!id.parseBound(call.buffer, call.start(4), call.end(4), false)) throw INVALID_STREAM_ID;
  return id;
}

interface GroupOptions {
  readonly createsStream: boolean;
  readonly entriesRead: Count;
  /** The argument that has `entriesRead`. */
  readonly countAt: number;
}

/** ENTRIESREAD as it is stored. Redis lowers it to the number of entries that were ever added. */
function entriesReadOf(call: Call, { entriesAdded }: Stream, options: GroupOptions): Count {
  if (!call.speaksRedis || options.entriesRead <= entriesAdded) return options.entriesRead;
  call.effects.propagateArgumentAs(options.countAt, `${entriesAdded}`);
  return entriesAdded;
}

/** Reads `[MKSTREAM] [ENTRIESREAD count]` from argument 5 on. */
function readOptions(call: Call, creates: boolean): GroupOptions {
  let createsStream = false;
  let entriesRead: Count = UNKNOWN_READ;
  let countAt = 0;
  for (let i = 5; i < call.argc; i++) {
    if (creates && call.is(i, 'mkstream')) createsStream = true;
    else if (call.is(i, 'entriesread') && i + 1 < call.argc) {
      countAt = ++i;
      entriesRead = countOf(call.bigint(i));
      // Valkey and releases up to 0.3.0 write a counter that has wrapped around.
      if (entriesRead < 0 && call.mustObey) entriesRead = UNKNOWN_READ;
      if (entriesRead < 0 && entriesRead !== UNKNOWN_READ) throw ENTRIES_READ_NEGATIVE;
    } else throw wrongSubcommandArity(call.text(1), 'XGROUP');
  }
  return { createsStream, entriesRead, countAt };
}
