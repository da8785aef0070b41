/** Functions that the string commands share: type checks, replies and setting a key to an argument. */
import { equalBytes } from '../../protocol/bytes/compare.js';
import { WRONG_TYPE } from '../../protocol/refusals/common.js';
import { STRING_TOO_LONG } from '../../protocol/refusals/strings.js';
import { type Call, EventClass } from '../command/call.js';
import type { ExpireTime } from '../command/expire-time.js';
import { NONE, type Ref } from '../store/arena.js';
import { Type } from '../store/entry.js';

/** Returns `ref` if it is a string or NONE. @throws {Refusal} WRONG_TYPE for an entry of another type. */
export function asString(call: Call, ref: Ref): Ref {
  if (ref !== NONE && call.keyspace.entries.type(ref) !== Type.string) throw WRONG_TYPE;
  return ref;
}

/** Whether the string in `ref` has the same bytes as argument `i`. */
export function equalsArgument(call: Call, ref: Ref, i: number): boolean {
  const { bytes, start, end } = call.db.stringAt(ref);
  return equalBytes(bytes, start, end, call.buffer, call.start(i), call.end(i));
}

/** Replies with the string, or with nil for NONE. */
export function replyString(call: Call, ref: Ref): void {
  if (ref === NONE) return call.reply.nil();
  const value = call.db.stringAt(ref);
  call.reply.bulkFrom(value.block, value.bytes, value.start, value.end);
}

/** The longest string whatever the settings say, in bytes: lengths are stored as int32. */
export const MAX_STRING_BYTES = 2 ** 31 - 1;

/** @throws {Refusal} STRING_TOO_LONG when `bytes` exceeds `proto-max-bulk-len` or MAX_STRING_BYTES. */
export function checkStringLength(call: Call, bytes: number): void {
  if (bytes > call.maxStringBytes || bytes > MAX_STRING_BYTES) throw STRING_TOO_LONG;
}

/** Sets the key in argument `keyAt` to argument `valueAt`, and sends the keyspace event `set`. */
export function setArgument(
  call: Call,
  keyAt: number,
  valueAt: number,
  expireAtMs: ExpireTime,
): void {
  const { buffer } = call;
  call.db.setString(
    buffer,
    call.start(keyAt),
    call.end(keyAt),
    buffer,
    call.start(valueAt),
    call.end(valueAt),
    Number(expireAtMs),
    !call.isFromScript,
  );
  if (typeof expireAtMs === 'bigint') {
    const ref = call.db.peek(buffer, call.start(keyAt), call.end(keyAt));
    call.keyspace.entries.setExactExpireAtMs(ref, expireAtMs);
  }
  call.changed(keyAt, EventClass.string, 'set');
}
