/** Commands that find elements by value: LREM, LINSERT, LPOS. */

import { INT64_MIN } from '../../protocol/bytes/numbers.js';
import { COUNT_NEGATIVE, MAXLEN_NEGATIVE, RANK_ZERO } from '../../protocol/refusals/collections.js';
import { OUT_OF_LONG_RANGE, SYNTAX_ERROR } from '../../protocol/refusals/common.js';
import type { Refusal } from '../../protocol/refusals/refusal.js';
import { integer, key, keyArg, oneOf, text, word } from '../../protocol/spec.js';
import { type Call, EventClass } from '../command/call.js';
import { command } from '../command/command.js';
import { NONE, type Ref } from '../store/arena.js';
import { Type } from '../store/entry.js';
import { End, listsOf } from './value.js';

/** Argument `i` as an int64 other than INT64_MIN, whose negative is no int64. Rounded beyond 2^53. */
function readSigned(call: Call, i: number): number {
  const value = call.int(i);
  if (value === Number(INT64_MIN) && call.bigint(i) === INT64_MIN) throw OUT_OF_LONG_RANGE;
  return value;
}

export const lrem = command(
  {
    name: 'lrem',
    group: 'list',
    since: '1.0.0',
    arity: 4,
    flags: ['write'],
    keys: [key(1, ['RW', 'delete'])],
    args: [keyArg(), integer('count'), text('element')],
    complexity: 'O(N) for a list of N elements.',
    summary: 'Deletes occurrences of an element from a list.',
  },
  (call) => {
    const count = readSigned(call, 2);
    const lists = listsOf(call.keyspace);
    const ref = call.writeAs(1, Type.list);
    if (ref === NONE) return call.reply.integer(0);
    const most = count === 0 ? Number.POSITIVE_INFINITY : Math.abs(count);
    const end = count < 0 ? End.tail : End.head;
    const length = lists.length(ref);
    const { buffer, db } = call;
    const left = lists.removeEqual(db, ref, end, most, buffer, call.start(3), call.end(3));
    const removed = length - lists.length(left);
    if (removed > 0) {
      call.changed(1, EventClass.list, 'lrem', removed);
      if (lists.shrink(left) === 0) call.removeEmptied(1);
    }
    call.reply.integer(removed);
  },
  { takesFastPath: true },
);

export const linsert = command(
  {
    name: 'linsert',
    group: 'list',
    since: '2.2.0',
    arity: 5,
    flags: ['denyoom', 'write'],
    keys: [key(1, ['RW', 'insert'])],
    args: [
      keyArg(),
      oneOf('where', [word('BEFORE'), word('AFTER')]),
      text('pivot'),
      text('element'),
    ],
    complexity: 'O(N) for N elements before the pivot.',
    summary: 'Inserts an element next to the first occurrence of a pivot.',
  },
  (call) => {
    const after = call.is(2, 'after');
    if (!after && !call.is(2, 'before')) throw SYNTAX_ERROR;
    const ref = call.writeAs(1, Type.list);
    if (ref === NONE) return call.reply.integer(0);
    const lists = listsOf(call.keyspace);
    // Like Valkey, which converts the encoding before it looks for the element.
    lists.grow(ref, call.length(4), 1);
    if (!moveToElement(call, ref, 3)) return call.reply.integer(-1);
    const next = lists.insertAt(call.db, ref, after, call.buffer, call.start(4), call.end(4));
    call.changed(1, EventClass.list, 'linsert');
    call.reply.integer(lists.length(next));
  },
  { takesFastPath: true },
);

/** Moves the cursor to the first element equal to argument `i`. If there is none, closes it and returns false. */
function moveToElement(call: Call, ref: Ref, i: number): boolean {
  const cursor = listsOf(call.keyspace).open(ref);
  cursor.setTarget(call.buffer, call.start(i), call.end(i));
  if (cursor.moveTo(0) && cursor.findMatch(false, cursor.length) >= 0) return true;
  cursor.close();
  return false;
}

interface LposOptions {
  /** The first match to reply with, counted from 1; negative ranks count matches from the tail. */
  rank: number;
  /** Matches to reply with; 0: all; -1: one, not in an array. */
  count: number;
  /** Elements to compare at most; 0: all. */
  maxLength: number;
}

function readLposOptions(call: Call): LposOptions {
  const options = { rank: 1, count: -1, maxLength: 0 };
  for (let i = 3; i < call.argc; i += 2) {
    if (i + 1 === call.argc) throw SYNTAX_ERROR;
    if (call.is(i, 'rank')) {
      options.rank = readSigned(call, i + 1);
      if (options.rank === 0) throw RANK_ZERO;
    } else if (call.is(i, 'count')) {
      options.count = readNatural(call, i + 1, COUNT_NEGATIVE);
    } else if (call.is(i, 'maxlen')) {
      options.maxLength = readNatural(call, i + 1, MAXLEN_NEGATIVE);
    } else throw SYNTAX_ERROR;
  }
  return options;
}

function readNatural(call: Call, i: number, otherwise: Refusal): number {
  const value = call.int(i, otherwise);
  if (value < 0) throw otherwise;
  return value;
}

export const lpos = command(
  {
    name: 'lpos',
    group: 'list',
    since: '6.0.6',
    arity: -3,
    flags: ['readonly'],
    keys: [key(1, ['RO', 'access'])],
    args: [
      keyArg(),
      text('element'),
      integer('rank', { token: 'RANK', optional: true }),
      integer('num-matches', { token: 'COUNT', optional: true }),
      integer('len', { token: 'MAXLEN', optional: true }),
    ],
    complexity:
      'O(N) for N compared elements: the whole list, unless matches or MAXLEN end the search.',
    summary: 'Finds where an element occurs in a list.',
  },
  (call) => {
    const options = readLposOptions(call);
    const ref = call.readAs(1, Type.list);
    const { reply } = call;
    if (options.count === -1) {
      let found = -1;
      if (ref !== NONE)
        findIndexes(call, ref, options, (index) => {
          found = index;
        });
      if (found === -1) reply.nil();
      else reply.integer(found);
      return;
    }
    if (ref === NONE) return reply.emptyArray();
    const header = reply.defer();
    const found = findIndexes(call, ref, options, (index) => reply.integer(index));
    reply.resolveArray(header, found);
  },
  { takesFastPath: true },
);

/** Visits the indexes of the matches that `options` ask for. Returns their number. */
function findIndexes(
  call: Call,
  ref: Ref,
  { rank, count, maxLength }: LposOptions,
  visit: (index: number) => void,
): number {
  const cursor = listsOf(call.keyspace).open(ref);
  const { length } = cursor;
  cursor.setTarget(call.buffer, call.start(2), call.end(2));
  const back = rank < 0;
  const most = count === 0 ? length : Math.abs(count);
  const compared = maxLength === 0 ? length : Math.min(maxLength, length);
  let matches = 0;
  let found = 0;
  let at = cursor.moveTo(back ? length - 1 : 0);
  for (let i = 0; at && found < most; i++) {
    const passed = cursor.findMatch(back, compared - i);
    if (passed < 0) break;
    i += passed;
    if (++matches >= Math.abs(rank)) {
      visit(back ? length - 1 - i : i);
      found++;
    }
    at = cursor.step(back);
  }
  cursor.close();
  return found;
}
