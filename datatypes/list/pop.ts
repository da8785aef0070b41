/** Commands that pop elements: LPOP, LMPOP, BLPOP and their like. */
import {
  COUNT_NOT_POSITIVE,
  MUST_BE_POSITIVE,
  NUMKEYS_NOT_POSITIVE,
  SYNTAX_ERROR,
  wrongArity,
} from '../../protocol/refusals/common.js';
import { double, integer, key, keyArg, oneOf, word } from '../../protocol/spec.js';
import { BLOCKING_IN_SCRIPTS, blockForKeys } from '../command/blocking.js';
import type { Call } from '../command/call.js';
import { command, FAST_PATH } from '../command/command.js';
import { readPositive, readTimeout } from '../command/options.js';
import { NONE, type Ref } from '../store/arena.js';
import { Type } from '../store/entry.js';
import { End, elementsPopped, listsOf, replyElement, replyElements } from './value.js';

export const lpop = command(
  {
    name: 'lpop',
    group: 'list',
    since: '1.0.0',
    arity: -2,
    flags: ['fast', 'write'],
    keys: [key(1, ['RW', 'access', 'delete'])],
    args: [keyArg(), integer('count', { since: '6.2.0', optional: true })],
    complexity: 'O(N) for N popped elements.',
    changes: [{ since: '6.2.0', arity: 2 }],
    summary: 'Pops elements from the head of a list.',
  },
  (call) => pop(call, 'lpop', End.head),
  FAST_PATH,
);

export const rpop = command(
  {
    name: 'rpop',
    group: 'list',
    since: '1.0.0',
    arity: -2,
    flags: ['fast', 'write'],
    keys: [key(1, ['RW', 'access', 'delete'])],
    args: [keyArg(), integer('count', { since: '6.2.0', optional: true })],
    complexity: 'O(N) for N popped elements.',
    changes: [{ since: '6.2.0', arity: 2 }],
    summary: 'Pops elements from the tail of a list.',
  },
  (call) => pop(call, 'rpop', End.tail),
  FAST_PATH,
);

function pop(call: Call, name: string, end: End): void {
  if (call.argc > 3) throw wrongArity(name);
  if (call.argc === 3) return popSeveral(call, end);
  const ref = call.writeAs(1, Type.list);
  if (ref === NONE) return call.reply.nil();
  popOne(call, 1, ref, end);
}

/** Pops an element of the list in argument `i` and replies with it. */
function popOne(call: Call, i: number, ref: Ref, end: End): void {
  const lists = listsOf(call.keyspace);
  const cursor = lists.open(ref);
  cursor.moveToEnd(end === End.head);
  replyElement(call, cursor);
  cursor.close();
  const left = lists.removeEnd(call.db, ref, end);
  elementsPopped(call, i, left, end, 1);
}

function popSeveral(call: Call, end: End): void {
  const count = call.int(2, MUST_BE_POSITIVE);
  if (count < 0) throw MUST_BE_POSITIVE;
  const ref = call.writeAs(1, Type.list);
  if (ref === NONE) return call.reply.nilArray();
  if (count === 0) return call.reply.emptyArray();
  popUpTo(call, 1, ref, end, count);
}

/** Pops up to `most` elements of the list in argument `i` and replies with an array of them. Returns their number. */
function popUpTo(call: Call, i: number, ref: Ref, end: End, most: number): number {
  const lists = listsOf(call.keyspace);
  const length = lists.length(ref);
  const count = Math.min(most, length);
  const fromTail = end === End.tail;
  replyElements(call, ref, fromTail ? length - 1 : 0, count, fromTail);
  const left = lists.removeRange(call.db, ref, fromTail ? length - count : 0, count);
  elementsPopped(call, i, left, end, count);
  return count;
}

export const lmpop = command(
  {
    name: 'lmpop',
    group: 'list',
    since: '7.0.0',
    arity: -4,
    flags: ['movablekeys', 'write'],
    keys: [
      {
        flags: ['RW', 'access', 'delete'],
        begin: { index: 1 },
        find: { countAt: 0, first: 1, step: 1 },
      },
    ],
    args: [
      integer('numkeys'),
      keyArg('key', { multiple: true }),
      oneOf('where', [word('LEFT'), word('RIGHT')]),
      integer('count', { token: 'COUNT', optional: true }),
    ],
    complexity: 'O(K + N) for K keys and N popped elements.',
    summary: 'Pops elements from the first non-empty list.',
  },
  (call) => {
    const request = readMpop(call, 1);
    if (!popFirst(call, request)) call.reply.nilArray();
  },
  FAST_PATH,
);

export const blmpop = command(
  {
    name: 'blmpop',
    group: 'list',
    since: '7.0.0',
    arity: -5,
    flags: ['blocking', 'movablekeys', 'write'],
    keys: [
      {
        flags: ['RW', 'access', 'delete'],
        begin: { index: 2 },
        find: { countAt: 0, first: 1, step: 1 },
      },
    ],
    args: [
      double('timeout'),
      integer('numkeys'),
      keyArg('key', { multiple: true }),
      oneOf('where', [word('LEFT'), word('RIGHT')]),
      integer('count', { token: 'COUNT', optional: true }),
    ],
    complexity: 'O(K + N) for K keys and N popped elements.',
    summary: 'Like LMPOP, but blocks while all the lists are empty.',
  },
  (call) => {
    const request = readMpop(call, 2);
    const timeoutMs = readTimeout(call, 1);
    if (popFirst(call, request)) return;
    const { firstKeyAt, endKeysAt } = request;
    blockForKeys(call, { firstKeyAt, endKeysAt, type: Type.list, timeoutMs });
  },
);

/** The arguments of LMPOP. */
interface Mpop {
  /** The keys are the arguments [firstKeyAt, endKeysAt). */
  readonly firstKeyAt: number;
  readonly endKeysAt: number;
  readonly end: End;
  readonly count: number;
}

/** Reads `numkeys key... LEFT|RIGHT [COUNT count]` from argument `from` on. */
function readMpop(call: Call, from: number): Mpop {
  const keys = readPositive(call, from, NUMKEYS_NOT_POSITIVE);
  const endKeysAt = from + 1 + keys;
  if (endKeysAt >= call.argc) throw SYNTAX_ERROR;
  const end = readEnd(call, endKeysAt);
  let count = 1;
  if (call.argc > endKeysAt + 1) {
    const isCount = call.argc >= endKeysAt + 3 && call.is(endKeysAt + 1, 'count');
    if (!isCount) throw SYNTAX_ERROR;
    count = readPositive(call, endKeysAt + 2, COUNT_NOT_POSITIVE);
    if (call.argc > endKeysAt + 3) throw SYNTAX_ERROR;
  }
  return { firstKeyAt: from + 1, endKeysAt, end, count };
}

/** Reads argument `i`, LEFT or RIGHT. @throws {Refusal} SYNTAX_ERROR. */
export function readEnd(call: Call, i: number): End {
  if (call.is(i, 'left')) return End.head;
  if (call.is(i, 'right')) return End.tail;
  throw SYNTAX_ERROR;
}

/** Pops from the first list that exists, and replies. Returns false, without a reply, when none exists. */
function popFirst(call: Call, { firstKeyAt, endKeysAt, end, count }: Mpop): boolean {
  for (let i = firstKeyAt; i < endKeysAt; i++) {
    const ref = call.writeAs(i, Type.list);
    if (ref === NONE) continue;
    call.reply.array(2);
    call.reply.bulk(call.buffer, call.start(i), call.end(i));
    const popped = popUpTo(call, i, ref, end, count);
    if (call.effects.propagates) {
      call.effects.propagateAs([nameOf(end), call.bytes(i), String(popped)]);
    }
    return true;
  }
  return false;
}

const nameOf = (end: End) => (end === End.head ? 'LPOP' : 'RPOP');

export const blpop = command(
  {
    name: 'blpop',
    group: 'list',
    since: '2.0.0',
    arity: -3,
    flags: ['blocking', 'write'],
    keys: [key(1, ['RW', 'access', 'delete'], -2)],
    args: [keyArg('key', { multiple: true }), double('timeout')],
    complexity: 'O(K) for K keys.',
    changes: [BLOCKING_IN_SCRIPTS],
    summary: 'Pops the head of the first non-empty list. Blocks while all are empty.',
  },
  (call) => popOrWait(call, End.head),
);

export const brpop = command(
  {
    name: 'brpop',
    group: 'list',
    since: '2.0.0',
    arity: -3,
    flags: ['blocking', 'write'],
    keys: [key(1, ['RW', 'access', 'delete'], -2)],
    args: [keyArg('key', { multiple: true }), double('timeout')],
    complexity: 'O(K) for K keys.',
    changes: [BLOCKING_IN_SCRIPTS],
    summary: 'Pops the tail of the first non-empty list. Blocks while all are empty.',
  },
  (call) => popOrWait(call, End.tail),
);

function popOrWait(call: Call, end: End): void {
  const last = call.argc - 1;
  const timeoutMs = readTimeout(call, last);
  for (let i = 1; i < last; i++) {
    const ref = call.writeAs(i, Type.list);
    if (ref === NONE) continue;
    call.reply.array(2);
    call.reply.bulk(call.buffer, call.start(i), call.end(i));
    popOne(call, i, ref, end);
    if (call.effects.propagates) call.effects.propagateAs([nameOf(end), call.bytes(i)]);
    return;
  }
  blockForKeys(call, { firstKeyAt: 1, endKeysAt: last, type: Type.list, timeoutMs });
}
