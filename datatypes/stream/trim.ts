/** XTRIM, and the trimming options that XADD shares with it. */
import { SYNTAX_ERROR } from '../../protocol/refusals/common.js';
import {
  INVALID_STREAM_ID,
  LIMIT_NOT_APPROXIMATE,
  LIMIT_WITHOUT_TRIMMING,
  MAXLEN_AND_MINID,
  NO_TRIMMING_STRATEGY,
  STREAM_LIMIT_NEGATIVE,
  STREAM_MAXLEN_NEGATIVE,
} from '../../protocol/refusals/streams.js';
import { block, integer, key, keyArg, oneOf, text, word } from '../../protocol/spec.js';
import { wordsAfter } from '../../protocol/words.js';
import { ArgumentList } from '../command/argument-list.js';
import { type Call, EventClass } from '../command/call.js';
import { command, FAST_PATH } from '../command/command.js';
import { HeapBytes } from '../heap.js';
import { StreamId } from '../store/encodings/stream-id.js';
import { RecordPlace } from '../store/records/record-list.js';
import { writeStream } from './shared.js';
import type { Stream } from './value.js';

export const Strategy = { none: 0, maxLength: 1, minId: 2 } as const;
export type Strategy = (typeof Strategy)[keyof typeof Strategy];

/** The most that a call without LIMIT trims: 100 full nodes. */
const LIMIT_NODES = 100;
/** The same limit when `stream-node-max-entries` is 0, in entries. */
const LIMIT_WITHOUT_NODES = 10_000;
const MAX_LIMIT = 1_000_000;

export interface TrimOptions {
  strategy: Strategy;
  /** Whether only whole nodes are removed, as `~` allows. */
  approximate: boolean;
  maxLength: number;
  readonly minId: StreamId;
  /** The most entries to remove; 0: no limit; -1: LIMIT is not given. */
  limit: number;
  /** Argument indexes of the threshold and of `~` or `=`; 0 when not given. */
  thresholdAt: number;
  operatorAt: number;
  /** Argument indexes of each LIMIT. */
  readonly limitsAt: number[];
}

export function noTrimming(): TrimOptions {
  return {
    strategy: Strategy.none,
    approximate: false,
    maxLength: 0,
    minId: new StreamId(),
    limit: -1,
    thresholdAt: 0,
    operatorAt: 0,
    limitsAt: [],
  };
}

/**
 * Reads one option at argument `i`.
 *
 * @returns The index of the option's last argument; 0 when the argument is no trimming option.
 */
export function readTrimOption(call: Call, i: number, options: TrimOptions): number {
  const more = call.argc - 1 - i;
  if (more === 0) return 0;
  const isMaxLength = call.is(i, 'maxlen');
  if (isMaxLength || call.is(i, 'minid')) {
    if (options.strategy !== Strategy.none) throw MAXLEN_AND_MINID;
    options.strategy = isMaxLength ? Strategy.maxLength : Strategy.minId;
    return readThreshold(call, i + 1, options);
  }
  if (!call.is(i, 'limit')) return 0;
  const limit = call.int(i + 1);
  if (limit < 0) throw STREAM_LIMIT_NEGATIVE;
  options.limit = limit;
  call.heap.reserve(HeapBytes.slot);
  options.limitsAt.push(i);
  return i + 1;
}

function readThreshold(call: Call, from: number, options: TrimOptions): number {
  let i = from;
  options.approximate = false;
  if (i + 1 < call.argc && (call.is(i, '~') || call.is(i, '='))) {
    options.approximate = call.is(i, '~');
    options.operatorAt = i++;
  }
  if (options.strategy === Strategy.maxLength) {
    options.maxLength = call.int(i);
    if (options.maxLength < 0) throw STREAM_MAXLEN_NEGATIVE;
  } else if (!options.minId.parseStrict(call.buffer, call.start(i), call.end(i))) {
    throw INVALID_STREAM_ID;
  }
  options.thresholdAt = i;
  return i;
}

/** Checks the options as a whole, and sets the default limit. */
export function finishTrimOptions(call: Call, options: TrimOptions): TrimOptions {
  const { limit, strategy, approximate } = options;
  if (limit > 0 && strategy === Strategy.none) throw LIMIT_WITHOUT_TRIMMING;
  if (call.mustObey) {
    // The threshold of a request that was already executed takes the limit into account.
    options.limit = 0;
    return options;
  }
  if (limit >= 0) {
    if (!approximate) throw LIMIT_NOT_APPROXIMATE;
    return options;
  }
  options.limit = 0;
  if (approximate) {
    const entries = call.keyspace.settings.streamNodeMaxEntries * LIMIT_NODES;
    options.limit = Math.min(entries > 0 ? entries : LIMIT_WITHOUT_NODES, MAX_LIMIT);
  }
  return options;
}

/** Removes entries from the beginning. Returns their number. */
export function trimStream(stream: Stream, options: TrimOptions): number {
  const { node, nodes } = stream;
  const place = new RecordPlace();
  const { strategy, maxLength, minId, limit, approximate } = options;
  let removed = 0;
  while (nodes.toFirst(place)) {
    if (strategy === Strategy.maxLength && stream.length <= maxLength) break;
    nodes.readId(place, node.base);
    node.open(nodes.word(place, 0));
    const { count } = node;
    if (limit !== 0 && removed + count > limit) break;
    const whole =
      strategy === Strategy.maxLength
        ? stream.length - count >= maxLength
        : node.last() && node.id.compare(minId) < 0;
    if (!whole) {
      if (!approximate) return removed + trimNode(stream, place, options, removed > 0);
      break;
    }
    stream.dropNode(place);
    stream.length -= count;
    removed += count;
  }
  if (removed > 0) stream.updateFirstId();
  return removed;
}

/**
 * Flags entries at the beginning of the first node, which is at `place` and open in `stream.node`, as deleted.
 * Returns their number.
 *
 * @param afterOthers - Whether nodes before this one were removed, so that the stream's first ID has changed.
 */
function trimNode(
  stream: Stream,
  place: RecordPlace,
  options: TrimOptions,
  afterOthers: boolean,
): number {
  const { node } = stream;
  let removed = 0;
  let more = node.first();
  for (; more; more = node.next()) {
    if (options.strategy === Strategy.maxLength) {
      if (stream.length <= options.maxLength) break;
    } else if (node.id.compare(options.minId) >= 0) break;
    if (node.isDeleted) continue;
    node.flagDeleted();
    stream.length--;
    removed++;
  }
  const firstIdChanged = removed > 0 || afterOthers;
  while (firstIdChanged && more && node.isDeleted) more = node.next();
  if (firstIdChanged && more) stream.firstId = node.id;
  if (removed > 0) node.addCounts(-removed, removed);
  stream.nodes.setWord(place, 0, node.listpack.block);
  if (firstIdChanged && !more) stream.updateFirstId();
  return removed;
}

/**
 * Propagates the request with an exact threshold in place of an approximate one, as another server may divide the
 * stream into other nodes. When `idAt` is not 0, that argument becomes the ID of the new entry.
 */
export function propagateExact(
  call: Call,
  stream: Stream,
  options: TrimOptions,
  idAt: number,
): void {
  if (!call.effects.propagates) return;
  const { approximate, limitsAt, operatorAt, strategy, thresholdAt } = options;
  const kept = new ArgumentList();
  for (let i = 0, limits = 0; i < call.argc; i++) {
    // An exact threshold with LIMIT is a syntax error for a tool that replays the request as a client.
    if (!approximate || i !== limitsAt[limits]) kept.push(i);
    else [i, limits] = [i + 1, limits + 1];
  }
  const wordAt = (n: number) => {
    const i = kept.at(n);
    if (i === idAt && i > 0) return stream.lastId.toString();
    if (!approximate || (i !== operatorAt && i !== thresholdAt)) return call.bytes(i);
    if (i === operatorAt) return '=';
    return String(
      strategy === Strategy.maxLength ? stream.length : stream.oldestId(new StreamId()),
    );
  };
  call.effects.propagateAs(wordsAfter([], kept.length, wordAt));
}

export const xtrim = command(
  {
    name: 'xtrim',
    group: 'stream',
    since: '5.0.0',
    arity: -4,
    flags: ['write'],
    tips: ['nondeterministic_output'],
    keys: [key(1, ['RW', 'delete'])],
    args: [
      keyArg(),
      block('trim', [
        oneOf('strategy', [word('MAXLEN'), word('MINID', { since: '6.2.0' })]),
        oneOf('operator', [word('=', { name: 'equal' }), word('~', { name: 'approximately' })], {
          optional: true,
        }),
        text('threshold'),
        integer('count', { token: 'LIMIT', since: '6.2.0', optional: true }),
      ]),
    ],
    complexity: 'O(N) for N removed nodes, each of up to stream-node-max-entries entries.',
    changes: [{ since: '6.2.0', needsKeyOfType: 'stream' }],
    summary: 'Trims a stream by deleting its oldest entries.',
  },
  (call) => {
    const options = noTrimming();
    for (let i = 2; i < call.argc; i++) {
      i = readTrimOption(call, i, options);
      if (i === 0) throw SYNTAX_ERROR;
    }
    if (options.strategy === Strategy.none && options.limit <= 0) throw NO_TRIMMING_STRATEGY;
    finishTrimOptions(call, options);
    const stream = writeStream(call, 1);
    const removed = stream === null ? 0 : trimStream(stream, options);
    if (stream !== null && removed > 0) {
      call.changed(1, EventClass.stream, 'xtrim', removed);
      if (options.approximate) propagateExact(call, stream, options, 0);
    }
    call.reply.integer(removed);
  },
  FAST_PATH,
);
