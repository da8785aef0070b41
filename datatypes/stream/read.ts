/** XREAD and XREADGROUP: entries of several streams after given IDs, or entries that a group has not read yet. */

import { SYNTAX_ERROR } from '../../protocol/refusals/common.js';
import {
  blockFromScript,
  INVALID_STREAM_ID,
  MISSING_GROUP,
  meaninglessId,
  NEW_ID_NEEDS_GROUP,
  noGroupToRead,
  unbalancedStreams,
  XREAD_GROUP,
  XREAD_NOACK,
} from '../../protocol/refusals/streams.js';
import { block, integer, keyArg, text, word } from '../../protocol/spec.js';
import type { Change } from '../../protocol/versions.js';
import { blockForKeys } from '../command/blocking.js';
import type { Call } from '../command/call.js';
import { command } from '../command/command.js';
import { readMilliseconds } from '../command/options.js';
import { HeapBytes } from '../heap.js';
import { StreamId } from '../store/encodings/stream-id.js';
import { Type } from '../store/entry.js';
import type { Consumer } from './consumers.js';
import {
  type Delivery,
  deliverNew,
  isNewConsumer,
  propagateIfIdle,
  replyHistory,
  requireConsumer,
} from './deliver.js';
import type { ConsumerGroup } from './group.js';
import { replyEntry, scratchOf, streamOf } from './shared.js';
import type { Stream } from './value.js';

const [GREATER, DOLLAR, PLUS] = [0x3e, 0x24, 0x2b];
const NO_WAIT = -1;

/** Another way to deliver entries to a consumer, which an option of its own turns on: CLAIM of Redis. */
export interface GroupReading {
  readonly isActive: boolean;
  /** Returns whether argument `i` is its option, which has one value. */
  readOption(call: Call, i: number): boolean;
  /** Reserves the heap for `deliver`, which comes after the first changes. @throws {Refusal} HEAP_FULL */
  reserve(call: Call, group: ConsumerGroup, count: number): void;
  /** Returns whether it has replied for the stream. @param hasNew - Whether the group has entries to read. */
  deliver(call: Call, keyAt: number, delivery: Delivery, hasNew: boolean): boolean;
}

interface ReadRequest {
  readonly other: GroupReading | null;
  /** The most entries to return of each stream. */
  count: number;
  /** How long to block: 0 for ever, or NO_WAIT. */
  timeoutMs: number;
  /** Whether delivered entries become pending; false with NOACK. */
  needsAck: boolean;
  /** Argument index of the group's name, which the consumer's name follows; 0 for XREAD. */
  groupAt: number;
  /** Argument index of the first key; the IDs follow the keys. */
  keysAt: number;
  keys: number;
}

/** One stream to read, and where to start. */
interface Source {
  readonly keyAt: number;
  /** Null when the key is missing. */
  readonly stream: Stream | null;
  readonly group: ConsumerGroup | null;
  /** Read entries after this ID. */
  readonly after: StreamId;
  /** Whether the ID is `>`: read entries that the group has not read yet. */
  readonly wantsNew: boolean;
}

function blockInScripts(name: string): Change {
  return {
    since: '8.0.0',
    redisSince: '7.4.0',
    form: {
      title: 'with BLOCK in a script',
      has: ['milliseconds'],
      onlyIn: 'script',
      error: blockFromScript(name),
    },
  };
}

export const xread = command(
  {
    name: 'xread',
    group: 'stream',
    since: '5.0.0',
    arity: -4,
    flags: ['blocking', 'movablekeys', 'readonly'],
    keys: [
      {
        flags: ['RO', 'access'],
        begin: { keyword: 'STREAMS', from: 1 },
        find: { last: -1, step: 1, limit: 2 },
      },
    ],
    args: [
      integer('count', { token: 'COUNT', optional: true }),
      integer('milliseconds', { token: 'BLOCK', optional: true }),
      block('streams', [keyArg('key', { multiple: true }), text('id', { multiple: true })], {
        token: 'STREAMS',
      }),
    ],
    complexity: '',
    changes: [
      blockInScripts('xread'),
      {
        since: '8.0.0',
        redisSince: '7.4.0',
        form: { title: 'with the ID +', matches: [/^\+$/, 'id'], error: INVALID_STREAM_ID },
      },
    ],
    summary: 'Reads stream entries after the given IDs, optionally blocking until one arrives.',
  },
  (call) => read(call, false),
);

export const xreadgroup = command(
  {
    name: 'xreadgroup',
    group: 'stream',
    since: '5.0.0',
    arity: -7,
    flags: ['blocking', 'movablekeys', 'write'],
    keys: [
      {
        flags: ['RO', 'access'],
        begin: { keyword: 'STREAMS', from: 4 },
        find: { last: -1, step: 1, limit: 2 },
      },
    ],
    args: [
      block('group-block', [text('group'), text('consumer')], { token: 'GROUP' }),
      integer('count', { token: 'COUNT', optional: true }),
      integer('milliseconds', { token: 'BLOCK', optional: true }),
      word('NOACK', { optional: true }),
      block('streams', [keyArg('key', { multiple: true }), text('id', { multiple: true })], {
        token: 'STREAMS',
      }),
    ],
    complexity: 'O(log N + M) for each stream, to deliver M of its N entries.',
    changes: [blockInScripts('xreadgroup')],
    summary: 'Delivers new entries to a consumer in a group, or rereads its pending entries.',
  },
  (call) => read(call, true),
);

export function read(call: Call, forGroup: boolean, other: GroupReading | null = null): void {
  const request = readRequest(call, forGroup, other);
  const sources: Source[] = [];
  for (let i = 0; i < request.keys; i++) {
    call.heap.reserve(HeapBytes.view);
    sources.push(readSource(call, request, i));
  }
  const isRetained = forGroup && reserveForGroup(call, request, sources);
  const { reply } = call;
  const deferred = reply.defer();
  let streams = 0;
  if (forGroup) call.effects.propagateNothing();
  for (const source of sources) if (serve(call, request, source)) streams++;
  if (streams > 0)
    return reply.resp === 3
      ? reply.resolveMap(deferred, streams)
      : reply.resolveArray(deferred, streams);
  if (request.timeoutMs === NO_WAIT) reply.nilArray();
  else waitForEntries(call, request, sources, isRetained);
}

/**
 * Asks for the heap that serving and waiting need, before the first consumer is created. Returns whether the keys to
 * wait for are retained.
 */
function reserveForGroup(call: Call, request: ReadRequest, sources: readonly Source[]): boolean {
  const { count, groupAt, other, timeoutMs } = request;
  let createsConsumer = false;
  let mayWait = timeoutMs !== NO_WAIT && call.mayBlock;
  for (const { after, group, stream, wantsNew } of sources) {
    if (group === null || stream === null) continue;
    if (other?.isActive) other.reserve(call, group, count);
    mayWait &&= wantsNew && !hasNewEntries(stream, group, after);
    createsConsumer ||= !group.consumer(
      call.buffer,
      call.start(groupAt + 1),
      call.end(groupAt + 1),
    );
  }
  if (!mayWait || !createsConsumer) return false;
  call.retainNames(request.keys);
  return true;
}

/** @param scratch - Is overwritten. */
function hasNewEntries(stream: Stream, group: ConsumerGroup, scratch: StreamId): boolean {
  return group.lastId.compare(stream.edgeId(true, scratch)) < 0 && stream.length > 0;
}

function readRequest(call: Call, forGroup: boolean, other: GroupReading | null): ReadRequest {
  const request = {
    other,
    count: Number.POSITIVE_INFINITY,
    timeoutMs: NO_WAIT,
    needsAck: true,
    groupAt: 0,
    keysAt: 0,
    keys: 0,
  };
  for (let i = 1; i < call.argc && request.keysAt === 0; i++) {
    const more = call.argc - i - 1;
    if (call.is(i, 'block') && more > 0) {
      request.timeoutMs = readMilliseconds(call, ++i);
    } else if (call.is(i, 'count') && more > 0) {
      const count = call.int(++i);
      request.count = count > 0 ? count : Number.POSITIVE_INFINITY;
    } else if (call.is(i, 'streams') && more > 0) {
      request.keysAt = i + 1;
      if (more % 2 !== 0) {
        throw forGroup ? unbalancedStreams('xreadgroup', '>') : unbalancedStreams('xread', '$');
      }
      request.keys = more / 2;
    } else if (call.is(i, 'group') && more >= 2) {
      if (!forGroup) throw XREAD_GROUP;
      request.groupAt = i + 1;
      i += 2;
    } else if (call.is(i, 'noack')) {
      if (!forGroup) throw XREAD_NOACK;
      request.needsAck = false;
    } else if (more > 0 && other?.readOption(call, i)) i++;
    else throw SYNTAX_ERROR;
  }
  if (request.keysAt === 0) throw SYNTAX_ERROR;
  if (forGroup && request.groupAt === 0) throw MISSING_GROUP;
  return request;
}

/** Blocks until there are entries. A `$` is replaced by the last ID of now, as the command runs again. */
function waitForEntries(
  call: Call,
  request: ReadRequest,
  sources: readonly Source[],
  isRetained: boolean,
): void {
  const { keysAt, keys, timeoutMs } = request;
  const replaced = new Map<number, Uint8Array>();
  for (const { keyAt, group, after } of sources) {
    const i = keyAt + keys;
    const isLast = call.length(i) === 1 && call.buffer[call.start(i)] === DOLLAR;
    if (group === null && isLast) replaced.set(i, Buffer.from(after.toString()));
  }
  blockForKeys(call, {
    firstKeyAt: keysAt,
    endKeysAt: keysAt + keys,
    type: Type.stream,
    isRetained,
    unblockOnNoKey: request.groupAt !== 0,
    timeoutMs,
    replacedArguments: replaced,
  });
}

function readSource(call: Call, request: ReadRequest, index: number): Source {
  const keyAt = request.keysAt + index;
  const { groupAt } = request;
  const stream = streamOf(call, groupAt === 0 ? call.read(keyAt) : call.readToChange(keyAt), index);
  let group: ConsumerGroup | null = null;
  if (groupAt !== 0) {
    group = stream?.groups.find(call.buffer, call.start(groupAt), call.end(groupAt)) ?? null;
    if (group === null) throw noGroupToRead(call.text(keyAt), call.text(groupAt));
  }
  const after = new StreamId();
  const wantsNew = readAfter(call, keyAt + request.keys, stream, group, after);
  return { keyAt, stream, group, after, wantsNew };
}

/** Reads the ID in argument `i` into `after`. Returns whether it is `>`. */
function readAfter(
  call: Call,
  i: number,
  stream: Stream | null,
  group: ConsumerGroup | null,
  after: StreamId,
): boolean {
  const { buffer } = call;
  const start = call.start(i);
  const first = call.length(i) === 1 ? buffer[start] : 0;
  if (first === DOLLAR) {
    if (group !== null) throw meaninglessId('$');
    if (stream !== null) after.copy(stream.lastId);
    return false;
  }
  if (first === PLUS) {
    if (group !== null) throw meaninglessId('+');
    if (stream === null || stream.length === 0) return false;
    // Valkey finds nothing if the entry with the last ID was deleted, or XSETID has set that ID.
    (call.speaksRedis ? stream.edgeId(true, after) : after.copy(stream.lastId)).decrement();
    return false;
  }
  if (first === GREATER) {
    if (group === null) throw NEW_ID_NEEDS_GROUP;
    return true;
  }
  if (!after.parseStrict(buffer, start, call.end(i))) throw INVALID_STREAM_ID;
  // As in Valkey, the greatest ID means `>`.
  return group !== null && after.isMax;
}

/** Replies with the entries of one stream. Returns false, without a reply, when there are none. */
function serve(call: Call, request: ReadRequest, source: Source): boolean {
  const { stream, group, after } = source;
  // Valkey looks the key up a second time here, which counts as another keyspace hit or miss.
  call.read(source.keyAt);
  if (stream === null) return false;
  const { reply } = call;
  if (group === null) {
    const { otherId, cursor } = scratchOf(call);
    if (stream.length === 0 || after.compare(stream.edgeId(true, otherId)) >= 0) return false;
    after.increment();
    replyKey(call, source.keyAt);
    const deferred = reply.defer();
    let entries = 0;
    cursor.begin(stream, after, otherId.toMax(), false);
    while (entries < request.count && cursor.next()) {
      replyEntry(call, cursor.node);
      entries++;
    }
    reply.resolveArray(deferred, entries);
    return true;
  }
  const consumerAt = request.groupAt + 1;
  const isNew = request.needsAck && isNewConsumer(call, group, consumerAt);
  const consumer = requireConsumer(call, source.keyAt, group, consumerAt, request.needsAck);
  const isServed = serveConsumer(call, request, source, stream, group, consumer);
  if (isNew) propagateIfIdle(call, source.keyAt, group, consumerAt);
  return isServed;
}

function serveConsumer(
  call: Call,
  request: ReadRequest,
  source: Source,
  stream: Stream,
  group: ConsumerGroup,
  consumer: Consumer,
): boolean {
  const { after } = source;
  if (!source.wantsNew) {
    replyKey(call, source.keyAt);
    const key = call.bytes(source.keyAt);
    const delivered = replyHistory(call, key, stream, consumer, group, after, request.count);
    if (delivered > 0) call.changedMetadata(source.keyAt, null, 0);
    return true;
  }
  const hasNew = hasNewEntries(stream, group, after);
  const { count, needsAck, other } = request;
  const delivery = { stream, group, consumer, count, needsAck };
  if (other?.isActive) return other.deliver(call, source.keyAt, delivery, hasNew);
  if (!hasNew) return false;
  replyKey(call, source.keyAt);
  deliverNew(call, call.bytes(source.keyAt), delivery);
  call.changedMetadata(source.keyAt, null, 0);
  return true;
}

export function replyKey(call: Call, keyAt: number): void {
  if (call.reply.resp === 2) call.reply.array(2);
  call.reply.bulk(call.buffer, call.start(keyAt), call.end(keyAt));
}
