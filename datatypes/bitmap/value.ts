/** Functions that the bitmap commands share: they read bit offsets, and make strings long enough to change in place. */

import { zeroBytes } from '../../protocol/bytes/native-copy.js';
import { BIT_OFFSET_OUT_OF_RANGE, STRING_TOO_LONG } from '../../protocol/refusals/strings.js';
import type { Call } from '../command/call.js';
import { NONE, type Ref } from '../store/arena.js';
import { Encoding, NEVER, Type, type ValueView } from '../store/entry.js';
import { MAX_STRING_BYTES } from '../string/value.js';

/** Argument `i` as a bit offset. @throws {Refusal} BIT_OFFSET_OUT_OF_RANGE, also beyond the longest string. */
export function readBitOffset(call: Call, i: number): number {
  const offset = call.int(i, BIT_OFFSET_OUT_OF_RANGE);
  checkBitOffset(call, offset);
  return offset;
}

/** @throws {Refusal} BIT_OFFSET_OUT_OF_RANGE when no string can have such a bit, or `offset` is NaN. */
export function checkBitOffset(call: Call, offset: number): void {
  // Written so that NaN is refused as well.
  if (!(offset >= 0 && offset < call.maxStringBytes * 8)) throw BIT_OFFSET_OUT_OF_RANGE;
}

/**
 * Makes the string of the key in argument 1 at least `length` bytes long, padded with zeros, and safe to change in
 * place.
 *
 * @param ref - The key's old entry, or NONE.
 * @throws {Refusal} STRING_TOO_LONG
 */
export function widenString(call: Call, ref: Ref, length: number): ValueView {
  const { db } = call;
  // `proto-max-bulk-len` limits only the offset: a BITFIELD integer may end a little after it.
  if (length > MAX_STRING_BYTES) throw STRING_TOO_LONG;
  if (ref === NONE) return newZeros(call, length);
  const oldLength = db.stringAt(ref).length;
  const value = db.stringAt(db.resizeString(ref, Math.max(length, oldLength)));
  if (length > oldLength) zeroBytes(value.bytes, value.start + oldLength, value.end);
  return value;
}

/** Sets the key in argument 1, which must not exist, to a string of zero bytes. */
function newZeros(call: Call, length: number): ValueView {
  const { db, keyspace, buffer } = call;
  const [start, end] = [call.start(1), call.end(1)];
  const access = keyspace.accessClock.initial();
  const ref = keyspace.entries.create(
    buffer,
    start,
    end,
    Type.string,
    Encoding.raw,
    NEVER,
    access,
    length,
  );
  const value = db.stringAt(ref);
  zeroBytes(value.bytes, value.start, value.end);
  db.putEntry(keyspace.keyHash(buffer, start, end), NONE, ref);
  return value;
}
