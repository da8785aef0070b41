/** Commands that pop members: ZPOPMIN, ZPOPMAX, ZMPOP and their blocking forms. */
import {
  COUNT_NOT_POSITIVE,
  MUST_BE_POSITIVE,
  NUMKEYS_NOT_POSITIVE,
  SYNTAX_ERROR,
} from '../../protocol/refusals/common.js';
import { double, integer, key, keyArg, oneOf, word } from '../../protocol/spec.js';
import { BLOCKING_IN_SCRIPTS, blockForKeys } from '../command/blocking.js';
import { type Call, EventClass } from '../command/call.js';
import { type Command, command, FAST_PATH } from '../command/command.js';
import { readPositive, readTimeout } from '../command/options.js';
import { NONE, type Ref } from '../store/arena.js';
import { Type } from '../store/entry.js';
import { replyScored } from './reply.js';
import type { SortedSet } from './sorted-set.js';
import { openSortedSet, writeBack } from './value.js';

type End = 'min' | 'max';

/** The argument index of the first key in [first, last) that exists; 0 when none does. @throws {Refusal} WRONG_TYPE */
function firstExisting(call: Call, first: number, last: number): number {
  for (let i = first; i < last; i++) if (call.writeAs(i, Type.zset) !== NONE) return i;
  return 0;
}

/**
 * Removes `count` members from an end of the set in argument `i`, and replies with each and its score.
 *
 * @param set - That of entry `ref`.
 * @param inPairs - Whether each member and its score are an array.
 */
function pop(
  call: Call,
  i: number,
  ref: Ref,
  set: SortedSet,
  end: End,
  count: number,
  inPairs: boolean,
): void {
  const { reply } = call;
  const isMax = end === 'max';
  set.walk(0, count, isMax, (bytes, from, to, score, block) => {
    if (inPairs) reply.array(2);
    replyScored(reply, bytes, from, to, score, block);
  });
  set.removeRange(isMax ? set.size - count : 0, count);
  writeBack(call.db, ref, set);
  const { size } = set;
  call.changed(i, EventClass.zset, isMax ? 'zpopmax' : 'zpopmin', count);
  if (size === 0) call.removeEmptied(i);
}

const zpopmin = command(
  {
    name: 'zpopmin',
    group: 'sorted_set',
    since: '5.0.0',
    arity: -2,
    flags: ['fast', 'write'],
    keys: [key(1, ['RW', 'access', 'delete'])],
    args: [keyArg(), integer('count', { optional: true })],
    complexity: 'O(M log N) to pop M of N members.',
    summary: 'Removes the members with the lowest scores and returns them.',
  },
  (call) => popSome(call, 'min'),
  FAST_PATH,
);

const zpopmax = command(
  {
    name: 'zpopmax',
    group: 'sorted_set',
    since: '5.0.0',
    arity: -2,
    flags: ['fast', 'write'],
    keys: [key(1, ['RW', 'access', 'delete'])],
    args: [keyArg(), integer('count', { optional: true })],
    complexity: 'O(M log N) to pop M of N members.',
    summary: 'Removes the members with the highest scores and returns them.',
  },
  (call) => popSome(call, 'max'),
  FAST_PATH,
);

function popSome(call: Call, end: End): void {
  const { reply } = call;
  if (call.argc > 3) throw SYNTAX_ERROR;
  const counted = call.argc === 3;
  const wanted = counted ? readCount(call, 2) : 1;
  const ref = call.writeAs(1, Type.zset);
  if (ref === NONE || wanted === 0) return reply.emptyArray();
  const set = openSortedSet(call.keyspace, ref);
  const count = Math.min(wanted, set.size);
  const inPairs = counted && reply.resp === 3;
  reply.array(inPairs ? count : count * 2);
  pop(call, 1, ref, set, end, count, inPairs);
}

/** Argument `i` as a count. @throws {Refusal} MUST_BE_POSITIVE when it is negative. */
function readCount(call: Call, i: number): number {
  const count = call.int(i, MUST_BE_POSITIVE);
  if (count < 0) throw MUST_BE_POSITIVE;
  return count;
}

interface MultiPop {
  /** The keys are the arguments [firstKeyAt, endKeysAt). */
  readonly firstKeyAt: number;
  readonly endKeysAt: number;
  readonly end: End;
  readonly count: number;
}

/** Reads `numkeys key [key ...] MIN|MAX [COUNT count]` from argument `at` on. */
function readMultiPop(call: Call, at: number): MultiPop {
  const keys = readPositive(call, at, NUMKEYS_NOT_POSITIVE);
  const endKeysAt = at + 1 + keys;
  if (endKeysAt >= call.argc) throw SYNTAX_ERROR;
  const end = call.is(endKeysAt, 'min') ? 'min' : 'max';
  if (end === 'max' && !call.is(endKeysAt, 'max')) throw SYNTAX_ERROR;
  let count = 0;
  for (let i = endKeysAt + 1; i < call.argc; i += 2) {
    if (count !== 0 || !call.is(i, 'count') || i + 1 === call.argc) throw SYNTAX_ERROR;
    count = readPositive(call, i + 1, COUNT_NOT_POSITIVE);
  }
  return { firstKeyAt: at + 1, endKeysAt, end, count: count || 1 };
}

/** Pops from the first key that exists, and replies. Returns false, without a reply, when none exists. */
function popFirst(call: Call, request: MultiPop): boolean {
  const { firstKeyAt, endKeysAt, end, count: wanted } = request;
  const { reply, effects } = call;
  const i = firstExisting(call, firstKeyAt, endKeysAt);
  if (i === 0) return false;
  const ref = call.writeAs(i, Type.zset);
  const set = openSortedSet(call.keyspace, ref);
  const count = Math.min(wanted, set.size);
  reply.array(2);
  reply.bulk(call.buffer, call.start(i), call.end(i));
  reply.array(count);
  pop(call, i, ref, set, end, count, true);
  if (effects.propagates) {
    effects.propagateAs([`ZPOP${end.toUpperCase()}`, call.bytes(i), String(count)]);
  }
  return true;
}

const zmpop = command(
  {
    name: 'zmpop',
    group: 'sorted_set',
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
      oneOf('where', [word('MIN'), word('MAX')]),
      integer('count', { token: 'COUNT', optional: true }),
    ],
    complexity: 'O(K + M log N) for K keys, to pop M of N members.',
    summary: 'Pops members from the first non-empty sorted set.',
  },
  (call) => {
    if (!popFirst(call, readMultiPop(call, 1))) call.reply.nilArray();
  },
  FAST_PATH,
);

const bzmpop = command(
  {
    name: 'bzmpop',
    group: 'sorted_set',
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
      oneOf('where', [word('MIN'), word('MAX')]),
      integer('count', { token: 'COUNT', optional: true }),
    ],
    complexity: 'O(K + M log N) for K keys, to pop M of N members.',
    summary: 'Like ZMPOP, but blocks while all the sorted sets are empty.',
  },
  (call) => {
    const request = readMultiPop(call, 2);
    const timeoutMs = readTimeout(call, 1);
    if (popFirst(call, request)) return;
    const { firstKeyAt, endKeysAt } = request;
    blockForKeys(call, { firstKeyAt, endKeysAt, type: Type.zset, timeoutMs });
  },
);

const bzpopmin = command(
  {
    name: 'bzpopmin',
    group: 'sorted_set',
    since: '5.0.0',
    arity: -3,
    flags: ['blocking', 'fast', 'write'],
    keys: [key(1, ['RW', 'access', 'delete'], -2)],
    args: [keyArg('key', { multiple: true }), double('timeout')],
    complexity: 'O(log N) for a set of N members.',
    changes: [BLOCKING_IN_SCRIPTS],
    summary: 'Pops the member with the lowest score. Blocks while all the sets are empty.',
  },
  (call) => popOneOrWait(call, 'min'),
);

const bzpopmax = command(
  {
    name: 'bzpopmax',
    group: 'sorted_set',
    since: '5.0.0',
    arity: -3,
    flags: ['blocking', 'fast', 'write'],
    keys: [key(1, ['RW', 'access', 'delete'], -2)],
    args: [keyArg('key', { multiple: true }), double('timeout')],
    complexity: 'O(log N) for a set of N members.',
    changes: [BLOCKING_IN_SCRIPTS],
    summary: 'Pops the member with the highest score. Blocks while all the sets are empty.',
  },
  (call) => popOneOrWait(call, 'max'),
);

function popOneOrWait(call: Call, end: End): void {
  const { reply, effects } = call;
  const endKeysAt = call.argc - 1;
  const timeoutMs = readTimeout(call, endKeysAt);
  const i = firstExisting(call, 1, endKeysAt);
  if (i === 0) return blockForKeys(call, { firstKeyAt: 1, endKeysAt, type: Type.zset, timeoutMs });
  const ref = call.writeAs(i, Type.zset);
  reply.array(3);
  reply.bulk(call.buffer, call.start(i), call.end(i));
  pop(call, i, ref, openSortedSet(call.keyspace, ref), end, 1, false);
  if (effects.propagates) effects.propagateAs([`ZPOP${end.toUpperCase()}`, call.bytes(i)]);
}

export const ZSET_POP_COMMANDS: readonly Command[] = [
  zpopmin,
  zpopmax,
  zmpop,
  bzpopmin,
  bzpopmax,
  bzmpop,
];
