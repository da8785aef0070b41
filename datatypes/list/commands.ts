/** The plain list commands: LPUSH, LRANGE, LTRIM and their like. */

import { INDEX_OUT_OF_RANGE } from '../../protocol/refusals/collections.js';
import { NO_SUCH_KEY } from '../../protocol/refusals/common.js';
import { type CommandSpec, integer, key, keyArg, text } from '../../protocol/spec.js';
import { type Call, EventClass } from '../command/call.js';
import { type Command, command, FAST_PATH } from '../command/command.js';
import { memoized } from '../command/memoized.js';
import { NONE } from '../store/arena.js';
import { Type } from '../store/entry.js';
import { blmove, brpoplpush, lmove, rpoplpush } from './move.js';
import { blmpop, blpop, brpop, lmpop, lpop, rpop } from './pop.js';
import { linsert, lpos, lrem } from './search.js';
import { End, listsOf, replyElement, replyElements } from './value.js';

const PUSH_SPEC = {
  group: 'list',
  arity: -3,
  flags: ['denyoom', 'fast', 'write'],
  keys: [key(1, ['RW', 'insert'])],
  args: [keyArg(), text('element', { multiple: true })],
  complexity: 'O(N) for N elements.',
} satisfies Partial<CommandSpec>;

const lpush = command(
  {
    ...PUSH_SPEC,
    name: 'lpush',
    since: '1.0.0',
    summary: 'Pushes elements onto the head of a list, creating it if necessary.',
  },
  (call) => push(call, End.head, true),
  FAST_PATH,
);

const rpush = command(
  {
    ...PUSH_SPEC,
    name: 'rpush',
    since: '1.0.0',
    summary: 'Pushes elements onto the tail of a list, creating it if necessary.',
  },
  (call) => push(call, End.tail, true),
  FAST_PATH,
);

const lpushx = command(
  {
    ...PUSH_SPEC,
    name: 'lpushx',
    since: '2.2.0',
    summary: 'Pushes elements onto the head of an existing list.',
  },
  (call) => push(call, End.head, false),
  FAST_PATH,
);

const rpushx = command(
  {
    ...PUSH_SPEC,
    name: 'rpushx',
    since: '2.2.0',
    summary: 'Pushes elements onto the tail of an existing list.',
  },
  (call) => push(call, End.tail, false),
  FAST_PATH,
);

/** Adds the arguments from 2 on at one end. @param creates - Whether a missing key becomes a list. */
function push(call: Call, end: End, creates: boolean): void {
  const lists = listsOf(call.keyspace);
  const ref = call.writeAs(1, Type.list);
  if (ref === NONE && !creates) return call.reply.integer(0);
  const length = lists.push(call, 1, ref, end, 2);
  call.changed(1, EventClass.list, end === End.head ? 'lpush' : 'rpush', call.argc - 2);
  call.reply.integer(length);
}

const llen = command(
  {
    name: 'llen',
    group: 'list',
    since: '1.0.0',
    arity: 2,
    flags: ['fast', 'readonly'],
    keys: [key(1, ['RO'])],
    args: [keyArg()],
    complexity: 'O(1)',
    summary: 'Counts the elements of a list.',
  },
  (call) => {
    const ref = call.readAs(1, Type.list);
    call.reply.integer(ref === NONE ? 0 : listsOf(call.keyspace).length(ref));
  },
  FAST_PATH,
);

const lindex = command(
  {
    name: 'lindex',
    group: 'list',
    since: '1.0.0',
    arity: 3,
    flags: ['readonly'],
    keys: [key(1, ['RO', 'access'])],
    args: [keyArg(), integer('index')],
    complexity: 'O(1) at either end of the list, and at most O(N) for a list of N elements.',
    summary: 'Returns the list element at an index.',
  },
  (call) => {
    // Like Valkey, which does not validate the index when the key is missing.
    const ref = call.readAs(1, Type.list);
    if (ref === NONE) return call.reply.nil();
    const index = call.int(2);
    const cursor = listsOf(call.keyspace).open(ref);
    if (cursor.moveTo(index < 0 ? index + cursor.length : index)) replyElement(call, cursor);
    else call.reply.nil();
    cursor.close();
  },
  FAST_PATH,
);

const lrange = command(
  {
    name: 'lrange',
    group: 'list',
    since: '1.0.0',
    arity: 4,
    flags: ['readonly'],
    keys: [key(1, ['RO', 'access'])],
    args: [keyArg(), integer('start'), integer('stop')],
    complexity: 'O(M) for M elements in the reply, after finding the first as LINDEX does.',
    summary: 'Returns the list elements in an index range.',
  },
  memoized((call) => {
    const from = call.int(2);
    const to = call.int(3);
    const ref = call.readAs(1, Type.list);
    if (ref === NONE) return call.reply.emptyArray();
    const { first, count } = rangeOf(from, to, listsOf(call.keyspace).length(ref));
    if (count === 0) return call.reply.emptyArray();
    replyElements(call, ref, first, count, false);
  }),
  FAST_PATH,
);

/** The elements from index `from` up to and including `to` of `length`. Negative indexes count from the end. */
function rangeOf(from: number, to: number, length: number): { first: number; count: number } {
  const first = Math.max(from < 0 ? from + length : from, 0);
  const last = Math.min(to < 0 ? to + length : to, length - 1);
  return { first, count: Math.max(last - first + 1, 0) };
}

const lset = command(
  {
    name: 'lset',
    group: 'list',
    since: '1.0.0',
    arity: 4,
    flags: ['denyoom', 'write'],
    keys: [key(1, ['RW', 'update'])],
    args: [keyArg(), integer('index'), text('element')],
    complexity: 'O(1) at either end of the list, and at most O(N) for a list of N elements.',
    summary: 'Replaces the list element at an index.',
  },
  (call) => {
    const lists = listsOf(call.keyspace);
    const ref = call.writeAs(1, Type.list);
    if (ref === NONE) throw NO_SUCH_KEY;
    const index = readSetIndex(call);
    // Like Valkey, which converts the encoding before it checks the index.
    lists.grow(ref, call.length(3), 1);
    const { buffer, db } = call;
    const next = lists.replace(db, ref, index, buffer, call.start(3), call.end(3));
    if (next === NONE) throw INDEX_OUT_OF_RANGE;
    lists.shrink(next);
    call.changed(1, EventClass.list, 'lset');
    call.reply.ok();
  },
  FAST_PATH,
);

/**
 * The index of LSET. Valkey up to 9.1.2 takes the lowest 32 bits of a larger one, and propagates the request as it came:
 * from a primary or an AOF, it has that meaning.
 */
function readSetIndex(call: Call): number {
  const index = call.int(2);
  if (index === (index | 0) || !call.mustObey) return index;
  return Number(BigInt.asIntN(32, call.bigint(2)));
}

const ltrim = command(
  {
    name: 'ltrim',
    group: 'list',
    since: '1.0.0',
    arity: 4,
    flags: ['write'],
    keys: [key(1, ['RW', 'delete'])],
    args: [keyArg(), integer('start'), integer('stop')],
    complexity: 'O(N) for N removed elements.',
    summary: 'Trims a list to an index range.',
  },
  (call) => {
    const from = call.int(2);
    const to = call.int(3);
    const lists = listsOf(call.keyspace);
    let ref = call.writeAs(1, Type.list);
    if (ref === NONE) return call.reply.ok();
    const length = lists.length(ref);
    const { first, count } = rangeOf(from, to, length);
    if (count > 0) {
      ref = lists.removeRange(call.db, ref, first + count, length - first - count);
      ref = lists.removeRange(call.db, ref, 0, first);
    }
    if (count === length) call.countAndNotify(1, EventClass.list, 'ltrim', 0);
    else call.changed(1, EventClass.list, 'ltrim', length - count);
    if (count === 0) call.removeEmptied(1);
    else lists.shrink(ref);
    call.reply.ok();
  },
  FAST_PATH,
);

export const LIST_COMMANDS: readonly Command[] = [
  ...[lpush, rpush, lpushx, rpushx, lpop, rpop, llen, lindex, lrange, lset, ltrim],
  ...[lrem, linsert, lpos, lmove, rpoplpush, lmpop],
  ...[blpop, brpop, blmove, brpoplpush, blmpop],
];
