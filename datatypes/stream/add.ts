/** XADD. */
import { INT64_MAX } from '../../protocol/bytes/numbers.js';
import { wrongArity } from '../../protocol/refusals/common.js';
import {
  INVALID_STREAM_ID,
  STREAM_ENTRY_TOO_LARGE,
  STREAM_ID_TOO_LOW,
  STREAM_ID_ZERO,
  STREAM_IDS_USED_UP,
} from '../../protocol/refusals/streams.js';
import { block, integer, key, keyArg, oneOf, text, word } from '../../protocol/spec.js';
import { type Call, EventClass } from '../command/call.js';
import { command, FAST_PATH } from '../command/command.js';
import { Sequence, type StreamId } from '../store/encodings/stream-id.js';
import { createStream, replyId, scratchOf, writeStream } from './shared.js';
import {
  finishTrimOptions,
  noTrimming,
  propagateExact,
  readTrimOption,
  Strategy,
  type TrimOptions,
  trimStream,
} from './trim.js';
import type { Stream } from './value.js';

const MAX_ENTRY_BYTES = 2 ** 30;
const STAR = 0x2a;

interface AppendRequest {
  /** False with NOMKSTREAM. */
  createsStream: boolean;
  /** Argument index of the ID. */
  idAt: number;
  /** Whether the ID is `*`. */
  isAuto: boolean;
  /** Null without MAXLEN or MINID. */
  trim: TrimOptions | null;
}

export const xadd = command(
  {
    name: 'xadd',
    group: 'stream',
    since: '5.0.0',
    arity: -5,
    flags: ['denyoom', 'fast', 'write'],
    tips: ['nondeterministic_output'],
    keys: [key(1, ['RW', 'update'])],
    args: [
      keyArg(),
      word('NOMKSTREAM', { since: '6.2.0', optional: true }),
      block(
        'trim',
        [
          oneOf('strategy', [word('MAXLEN'), word('MINID', { since: '6.2.0' })]),
          oneOf('operator', [word('=', { name: 'equal' }), word('~', { name: 'approximately' })], {
            optional: true,
          }),
          text('threshold'),
          integer('count', { token: 'LIMIT', since: '6.2.0', optional: true }),
        ],
        { optional: true },
      ),
      oneOf('id-selector', [word('*', { name: 'auto-id' }), text('id')]),
      block('data', [text('field'), text('value')], { multiple: true }),
    ],
    complexity: 'O(1), plus the cost of XTRIM if it trims.',
    changes: [
      { since: '7.0.0', form: { title: 'with an ID of the form <ms>-*', matches: [/-\*$/, 'id'] } },
    ],
    optionError: INVALID_STREAM_ID,
    summary: 'Appends an entry to a stream, creating the stream if necessary.',
  },
  (call) => {
    const { id } = scratchOf(call);
    const request = readRequest(call, id);
    const { idAt } = request;
    if (!request.isAuto && id.isZero && id.sequence !== Sequence.auto) throw STREAM_ID_ZERO;
    const found = writeStream(call, 1);
    if (found === null && !request.createsStream) return call.reply.nil();
    const last = found?.lastId;
    if (last?.isMax) throw STREAM_IDS_USED_UP;
    const isExact = !request.isAuto && id.sequence !== Sequence.auto;
    chooseId(call, last, id, request.isAuto);
    if (call.end(call.argc - 1) - call.start(idAt + 1) > MAX_ENTRY_BYTES) {
      throw STREAM_ENTRY_TOO_LARGE;
    }
    if (found !== null) appendEntry(call, found, id, idAt + 1);
    const stream = found ?? createWithEntry(call, id, idAt + 1);
    call.changed(1, EventClass.stream, 'xadd');
    replyId(call, id);
    const { effects } = call;
    if (request.trim !== null && trimStream(stream, request.trim) > 0 && effects.hasListeners) {
      effects.notify(call.db, EventClass.stream, 'xtrim', call.bytes(1));
    }
    if (!isExact || request.trim?.approximate) {
      propagateExact(call, stream, request.trim ?? NO_OPTIONS, isExact ? 0 : idAt);
    }
    if (found !== null) {
      call.keyspace.observer.streamChanged(call.db, call.buffer, call.start(1), call.end(1));
    }
  },
  FAST_PATH,
);

/** Reads the arguments up to the ID, and the ID into `id`. */
function readRequest(call: Call, id: StreamId): AppendRequest {
  let trim: TrimOptions | null = null;
  let createsStream = true;
  let i = 2;
  let isAuto = false;
  for (; i < call.argc; i++) {
    isAuto = call.length(i) === 1 && call.buffer[call.start(i)] === STAR;
    if (isAuto) break;
    if (call.is(i, 'nomkstream')) {
      createsStream = false;
      continue;
    }
    // Most requests have an ID here, and need no new options object.
    const options: TrimOptions = trim ?? noTrimmingUnlessDigit(call, i);
    const last = options === NO_OPTIONS ? 0 : readTrimOption(call, i, options);
    if (last === 0) {
      if (!id.parse(call.buffer, call.start(i), call.end(i))) throw INVALID_STREAM_ID;
      break;
    }
    trim = options;
    i = last;
  }
  if (trim !== null) finishTrimOptions(call, trim);
  const words = call.argc - i - 1;
  if (words < 2 || words % 2 !== 0) throw wrongArity('xadd');
  if (trim?.strategy === Strategy.none) trim = null;
  return { createsStream, idAt: i, isAuto, trim };
}

/** A shared object for requests without options. Nothing is written to it. */
const NO_OPTIONS = noTrimming();

function noTrimmingUnlessDigit(call: Call, i: number): TrimOptions {
  const first = (call.buffer[call.start(i)] as number) - 48;
  return first >= 0 && first <= 9 ? NO_OPTIONS : noTrimming();
}

/**
 * Completes the ID of the new entry. @throws {Refusal} STREAM_ID_TOO_LOW when it is not above `last`, the stream's last
 * ID.
 */
function chooseId(call: Call, last: StreamId | undefined, id: StreamId, isAuto: boolean): void {
  if (isAuto) {
    id.toMs(Math.max(call.clock.now(), call.db.streamIdFloors?.get(call.text(1)) ?? 0));
    if (last !== undefined && id.compare(last) <= 0) id.copy(last).increment();
    return;
  }
  if (id.sequence === Sequence.auto) {
    if (last?.hasSameMs(id)) {
      if (!id.copy(last).incrementSequence()) throw STREAM_ID_TOO_LOW;
      return;
    }
    // No entry has the ID 0-0.
    if (id.isZero) id.incrementSequence();
  }
  if (last !== undefined && id.compare(last) <= 0) throw STREAM_ID_TOO_LOW;
}

function createWithEntry(call: Call, id: StreamId, from: number): Stream {
  return createStream(call, 1, (stream) => appendEntry(call, stream, id, from));
}

function appendEntry(call: Call, stream: Stream, id: StreamId, from: number): void {
  const { settings } = call.keyspace;
  const { bytes, starts, ends } = call.request;
  // Valkey's counter would wrap around.
  if (call.effects.propagates && stream.entriesAdded === INT64_MAX)
    call.effects.propagatesResults = true;
  stream.append(
    id,
    { bytes, starts, ends, from, to: call.argc },
    { maxBytes: settings.streamNodeMaxBytes, maxEntries: settings.streamNodeMaxEntries },
  );
}
