/** Functions that the stream commands share: they find the stream, read IDs and reply with entries. */
import { scratchBytes } from '../../protocol/bytes/byte-views.js';
import { WRONG_TYPE } from '../../protocol/refusals/common.js';
import {
  INVALID_RANGE_END,
  INVALID_RANGE_START,
  INVALID_STREAM_ID,
} from '../../protocol/refusals/streams.js';
import type { Change } from '../../protocol/versions.js';
import type { Call } from '../command/call.js';
import { NONE, type Ref } from '../store/arena.js';
import { filled } from '../store/collection.js';
import { MAX_ID, type StreamId } from '../store/encodings/stream-id.js';
import type { StreamNode } from '../store/encodings/stream-node.js';
import { Encoding, Type } from '../store/entry.js';
import { type Stream, type StreamScratch, StreamScratchHolder } from './value.js';

/** The scratch objects of the keyspace. */
export function scratchOf(call: Call): StreamScratch {
  return call.keyspace.singleton(StreamScratchHolder).of(call.keyspace);
}

/**
 * The stream of an entry; null for NONE.
 *
 * @param which - Which of the keyspace's objects is to show the stream. It is valid until it shows another one.
 * @throws {Refusal} WRONG_TYPE.
 */
export function streamOf(call: Call, ref: Ref, which = 0): Stream | null {
  if (ref === NONE) return null;
  const { entries } = call.keyspace;
  if (entries.type(ref) !== Type.stream) throw WRONG_TYPE;
  return scratchOf(call).stream(which).open(entries.value(ref));
}

/** The stream of the key in argument `i`, for reading. @throws {Refusal} WRONG_TYPE. */
export function readStream(call: Call, i: number): Stream | null {
  return streamOf(call, call.read(i));
}

/** As `readStream`, for a command that reads entries but changes groups. */
export function readStreamToChange(call: Call, i: number): Stream | null {
  return streamOf(call, call.readToChange(i));
}

/** As `readStream`, for a command that writes. */
export function writeStream(call: Call, i: number): Stream | null {
  return streamOf(call, call.write(i));
}

/** Sets the key in argument `i`, which must not exist, to a new stream with the contents that `fill` gives it. */
export function createStream(call: Call, i: number, fill: (stream: Stream) => void): Stream {
  return filled(scratchOf(call).stream(0).create(), (stream) => {
    fill(stream);
    const start = call.start(i);
    const end = call.end(i);
    call.db.addCollection(call.buffer, start, end, Type.stream, Encoding.stream, stream.head);
  });
}

/** Reads argument `i` as an ID. @throws {Refusal} INVALID_STREAM_ID. */
export function readId(call: Call, i: number, into: StreamId): StreamId {
  if (!into.parseStrict(call.buffer, call.start(i), call.end(i))) throw INVALID_STREAM_ID;
  return into;
}

const PARENTHESIS = 0x28;

/** Reads argument `i` as the start of a range; `(` excludes the ID itself. @throws {Refusal} */
export function readStart(call: Call, i: number, into: StreamId): StreamId {
  if (readBound(call, i, into, false) && !into.increment()) throw INVALID_RANGE_START;
  return into;
}

/** Reads argument `i` as the end of a range; `(` excludes the ID itself. @throws {Refusal} */
export function readEnd(call: Call, i: number, into: StreamId): StreamId {
  if (readBound(call, i, into, true) && !into.decrement()) throw INVALID_RANGE_END;
  return into;
}

/** Reads one bound of a range. Returns whether the range excludes the bound itself. */
function readBound(call: Call, i: number, into: StreamId, isEnd: boolean): boolean {
  const { buffer } = call;
  const start = call.start(i);
  const end = call.end(i);
  const exclusive = end - start > 1 && buffer[start] === PARENTHESIS;
  const found = exclusive
    ? into.parseStrict(buffer, start + 1, end, isEnd)
    : into.parseBound(buffer, start, end, isEnd);
  if (!found) throw INVALID_STREAM_ID;
  return exclusive;
}

/** Room for an ID as text. */
const idText = scratchBytes(MAX_ID);

/** Replies with an ID as a bulk string. */
export function replyId(call: Call, id: StreamId): void {
  call.reply.bulk(idText, 0, id.writeText(idText, 0));
}

/**
 * Replies with the entry at which `node` is: its ID, and an array of its fields and values.
 *
 * @param more - How many elements the caller adds.
 */
export function replyEntry(call: Call, node: StreamNode, more = 0): void {
  const { reply } = call;
  reply.array(2 + more);
  replyId(call, node.id);
  reply.array(node.fieldCount * 2);
  node.startFields();
  while (node.nextField()) node.replyWithField(reply);
}

export const EXCLUSIVE_RANGES: Change = {
  since: '6.2.0',
  form: {
    title: 'with an exclusive range',
    matches: [/^\(/, 'start', 'end'],
    error: INVALID_STREAM_ID,
  },
};
