/** APPEND, GETRANGE, SETRANGE and STRLEN. */

import { copyBytes } from '../../protocol/bytes/byte-views.js';
import { zeroBytes } from '../../protocol/bytes/native-copy.js';
import { OFFSET_OUT_OF_RANGE } from '../../protocol/refusals/strings.js';
import { integer, key, keyArg, text } from '../../protocol/spec.js';
import { type Call, EventClass } from '../command/call.js';
import { command, FAST_PATH } from '../command/command.js';
import { isReversed } from '../command/options.js';
import { NONE } from '../store/arena.js';
import { NEVER } from '../store/entry.js';
import { asString, checkStringLength } from './value.js';

const EMPTY = new Uint8Array(0);

/** Copies argument `i` to `target` from offset `at` on. */
function copyArgument(call: Call, i: number, target: Uint8Array, at: number): void {
  copyBytes(call.buffer, call.start(i), call.end(i), target, at);
}

export const append = command(
  {
    name: 'append',
    group: 'string',
    since: '2.0.0',
    arity: 3,
    flags: ['write', 'denyoom', 'fast'],
    keys: [key(1, ['RW', 'insert'])],
    args: [keyArg(), text('value')],
    complexity: 'O(N) for N appended bytes, amortized over many calls.',
    summary: 'Appends to a string, creating it if necessary.',
  },
  (call) => {
    const { db, buffer } = call;
    const ref = asString(call, call.write(1));
    let length = call.length(2);
    if (ref === NONE) {
      db.setString(
        buffer,
        call.start(1),
        call.end(1),
        buffer,
        call.start(2),
        call.end(2),
        NEVER,
        !call.isFromScript,
      );
    } else {
      const oldLength = db.stringAt(ref).length;
      length += oldLength;
      checkStringLength(call, length);
      const value = db.stringAt(db.resizeString(ref, length));
      copyArgument(call, 2, value.bytes, value.start + oldLength);
    }
    call.changed(1, EventClass.string, 'append');
    call.reply.integer(length);
  },
  FAST_PATH,
);

export const setrange = command(
  {
    name: 'setrange',
    group: 'string',
    since: '2.2.0',
    arity: 4,
    flags: ['write', 'denyoom'],
    keys: [key(1, ['RW', 'update'])],
    args: [keyArg(), integer('offset'), text('value')],
    complexity: 'O(N) for N bytes that are written or filled with zeros.',
    summary: 'Writes into a string at an offset, padding it with zero bytes if necessary.',
  },
  (call) => {
    const { db } = call;
    const offset = call.int(2);
    if (offset < 0) throw OFFSET_OUT_OF_RANGE;
    let ref = asString(call, call.write(1));
    const oldLength = ref === NONE ? 0 : db.stringAt(ref).length;
    if (call.length(3) === 0) return call.reply.integer(oldLength);
    const length = Math.max(oldLength, offset + call.length(3));
    checkStringLength(call, offset + call.length(3));
    if (ref === NONE) {
      db.setString(call.buffer, call.start(1), call.end(1), EMPTY, 0, 0, NEVER);
      ref = db.peek(call.buffer, call.start(1), call.end(1));
    }
    const value = db.stringAt(db.resizeString(ref, length));
    if (offset > oldLength) {
      zeroBytes(value.bytes, value.start + oldLength, value.start + offset);
    }
    copyArgument(call, 3, value.bytes, value.start + offset);
    call.changed(1, EventClass.string, 'setrange');
    call.reply.integer(length);
  },
  FAST_PATH,
);

/** Replies with the bytes from offset argument 2 to argument 3, both included. Negative offsets count from the end. */
function replyRange(call: Call): void {
  let first = call.int(2);
  let last = call.int(3);
  const ref = asString(call, call.read(1));
  if (ref === NONE) return call.reply.bulk(EMPTY);
  const { block, bytes, start, length } = call.db.stringAt(ref);
  // Both offsets may end up at 0, as for `-1 -5` in a string of one byte: `-5` still precedes `-1`, so nothing is left.
  const reversed = first < 0 && last < 0 && isReversed(call, 2, first, last);
  if (first < 0) first = Math.max(0, first + length);
  if (last < 0) last = Math.max(0, last + length);
  last = Math.min(last, length - 1);
  if (reversed || first > last) return call.reply.bulk(EMPTY);
  call.reply.bulkFrom(block, bytes, start + first, start + last + 1);
}

const RANGE_COMPLEXITY = 'O(N) for N bytes in the reply.';

export const getrange = command(
  {
    name: 'getrange',
    group: 'string',
    since: '2.4.0',
    arity: 4,
    flags: ['readonly'],
    keys: [key(1, ['RO', 'access'])],
    args: [keyArg(), integer('start'), integer('end')],
    complexity: RANGE_COMPLEXITY,
    summary: 'Returns a byte range of a string.',
  },
  replyRange,
  FAST_PATH,
);

export const substr = command(
  {
    name: 'substr',
    group: 'string',
    since: '1.0.0',
    arity: 4,
    flags: ['readonly'],
    keys: [key(1, ['RO', 'access'])],
    args: [keyArg(), integer('start'), integer('end')],
    complexity: RANGE_COMPLEXITY,
    summary: 'Returns a byte range of a string. This is the old name of GETRANGE.',
  },
  replyRange,
  FAST_PATH,
);

export const strlen = command(
  {
    name: 'strlen',
    group: 'string',
    since: '2.2.0',
    arity: 2,
    flags: ['readonly', 'fast'],
    keys: [key(1, ['RO'])],
    args: [keyArg()],
    complexity: 'O(1)',
    summary: "Returns a string's length in bytes.",
  },
  (call) => {
    const ref = asString(call, call.read(1));
    call.reply.integer(ref === NONE ? 0 : call.db.stringAt(ref).length);
  },
  FAST_PATH,
);
