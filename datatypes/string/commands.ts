/** The plain string commands, and the list of all. */

import { SYNTAX_ERROR, WRONG_TYPE, wrongArity } from '../../protocol/refusals/common.js';
import {
  block,
  integer,
  type KeyFlag,
  key,
  keyArg,
  oneOf,
  text,
  unixTime,
  word,
} from '../../protocol/spec.js';
import type { RequestArguments } from '../command/arguments.js';
import { type Call, EventClass } from '../command/call.js';
import { type Command, command, FAST_PATH } from '../command/command.js';
import { forEachKey } from '../command/each-key.js';
import { NONE } from '../store/arena.js';
import { NEVER, Type } from '../store/entry.js';
import { decr, decrby, incr, incrby, incrbyfloat } from './increment.js';
import { increx } from './increx.js';
import { lcs } from './lcs.js';
import { append, getrange, setrange, strlen, substr } from './range.js';
import { asString, equalsArgument, replyString, setArgument } from './value.js';
import { getex, getset, msetex, psetex, setex, setnx, setWithOptions } from './with-expiry.js';

const get = command(
  {
    name: 'get',
    group: 'string',
    since: '1.0.0',
    arity: 2,
    flags: ['readonly', 'fast'],
    keys: [key(1, ['RO', 'access'])],
    args: [keyArg()],
    complexity: 'O(1)',
    summary: 'Returns the string stored at a key.',
  },
  (call) => {
    const ref = call.read(1);
    if (ref === NONE) return call.reply.nil();
    if (call.keyspace.entries.type(ref) !== Type.string) throw WRONG_TYPE;
    const value = call.db.stringAt(ref);
    call.reply.bulkFrom(value.block, value.bytes, value.start, value.end);
  },
  FAST_PATH,
);

export const set = command(
  {
    name: 'set',
    group: 'string',
    since: '1.0.0',
    arity: -3,
    flags: ['write', 'denyoom'],
    keys: [key(1, ['RW', 'access', 'update', 'variable_flags'])],
    args: [
      keyArg(),
      text('value'),
      oneOf(
        'condition',
        [
          word('NX', { since: '2.6.12' }),
          word('XX', { since: '2.6.12' }),
          text('comparison-value', { token: 'IFEQ', since: '8.1.0', redisSince: '8.4.0' }),
          text('comparison-not-equal', { token: 'IFNE', since: '9.2.0', redisSince: '8.4.0' }),
        ],
        { optional: true },
      ),
      word('GET', { since: '6.2.0', optional: true }),
      oneOf(
        'expiration',
        [
          integer('seconds', { token: 'EX', since: '2.6.12' }),
          integer('milliseconds', { token: 'PX', since: '2.6.12' }),
          unixTime('unix-time-seconds', { token: 'EXAT', since: '6.2.0' }),
          unixTime('unix-time-milliseconds', { token: 'PXAT', since: '6.2.0' }),
          word('KEEPTTL', { since: '6.0.0' }),
        ],
        { optional: true },
      ),
    ],
    complexity: 'O(1)',
    changes: [{ since: '7.0.0', form: { title: 'with both NX and GET', has: ['nx', 'get'] } }],
    summary: 'Stores a string at a key, with an optional condition and TTL.',
  },
  (call) => {
    if (call.argc > 3) return setWithOptions(call);
    setArgument(call, 1, 2, NEVER);
    call.reply.ok();
  },
  {
    ...FAST_PATH,
    findKeys: (call) => [{ index: 1, flags: hasGet(call) ? GET_AND_SET : SET_ONLY }],
  },
);

const GET_AND_SET: readonly KeyFlag[] = ['RW', 'access', 'update'];
const SET_ONLY: readonly KeyFlag[] = ['OW', 'update'];

/** Whether a SET has the option GET, and so also reads its key: the key's flags depend on it. */
function hasGet(call: RequestArguments): boolean {
  for (let i = 3; i < call.argc; i++) if (call.is(i, 'get')) return true;
  return false;
}

const mget = command(
  {
    name: 'mget',
    group: 'string',
    since: '1.0.0',
    arity: -2,
    flags: ['readonly', 'fast'],
    tips: ['request_policy:multi_shard'],
    keys: [key(1, ['RO', 'access'], -1)],
    args: [keyArg('key', { multiple: true })],
    complexity: 'O(N) for N keys.',
    summary: 'Reads several strings. Returns nil for a key that is missing or has another type.',
  },
  (call) => {
    call.reply.array(call.argc - 1);
    forEachKey(call, 1, replyIfString);
  },
  FAST_PATH,
);

function replyIfString(call: Call, i: number): void {
  const ref = call.read(i);
  replyString(call, ref !== NONE && call.keyspace.entries.type(ref) === Type.string ? ref : NONE);
}

function setPair(call: Call, i: number): void {
  setArgument(call, i, i + 1, NEVER);
}

/** @throws {Refusal} wrongArity when a key has no value. */
function requirePairs(call: Call, name: string): void {
  if (call.argc % 2 === 0) throw wrongArity(name);
}

const mset = command(
  {
    name: 'mset',
    group: 'string',
    since: '1.0.1',
    arity: -3,
    flags: ['write', 'denyoom'],
    tips: ['request_policy:multi_shard', 'response_policy:all_succeeded'],
    keys: [key(1, ['OW', 'update'], -1, 2)],
    args: [block('data', [keyArg(), text('value')], { multiple: true })],
    complexity: 'O(N) for N keys.',
    summary: 'Stores strings at several keys.',
  },
  (call) => {
    requirePairs(call, 'mset');
    forEachKey(call, 2, setPair);
    call.reply.ok();
  },
  FAST_PATH,
);

const msetnx = command(
  {
    name: 'msetnx',
    group: 'string',
    since: '1.0.1',
    arity: -3,
    flags: ['write', 'denyoom'],
    keys: [key(1, ['OW', 'insert'], -1, 2)],
    args: [block('data', [keyArg(), text('value')], { multiple: true })],
    complexity: 'O(N) for N keys.',
    summary: 'Sets several keys, but only if none of them exists.',
  },
  (call) => {
    requirePairs(call, 'msetnx');
    for (let i = 1; i < call.argc; i += 2) {
      if (call.write(i) !== NONE) return call.reply.integer(0);
    }
    forEachKey(call, 2, setPair);
    call.reply.integer(1);
  },
  FAST_PATH,
);

/** Deletes the key in argument 1, which must exist. AOF and replicas get a DEL. */
export function deleteKey(call: Call): void {
  call.db.delete(call.buffer, call.start(1), call.end(1));
  call.changed(1, EventClass.generic, 'del');
  if (call.effects.propagates) call.effects.propagateAs(['DEL', call.bytes(1)]);
}

const getdel = command(
  {
    name: 'getdel',
    group: 'string',
    since: '6.2.0',
    arity: 2,
    flags: ['write', 'fast'],
    keys: [key(1, ['RW', 'access', 'delete'])],
    args: [keyArg()],
    complexity: 'O(1)',
    summary: 'Returns the string stored at a key, then deletes the key.',
  },
  (call) => {
    const ref = asString(call, call.read(1));
    replyString(call, ref);
    if (ref !== NONE) deleteKey(call);
  },
  FAST_PATH,
);

const delifeq = command(
  {
    name: 'delifeq',
    group: 'string',
    since: '9.0.0',
    arity: 3,
    flags: ['write', 'fast'],
    keys: [key(1, ['RM', 'delete'])],
    args: [keyArg(), text('value')],
    complexity: 'O(1)',
    summary: 'Deletes a key if its value equals the given string.',
  },
  (call) => deleteIf(call, 2, true),
  FAST_PATH,
);

export const delex = command(
  {
    name: 'delex',
    group: 'string',
    since: '9.2.0',
    redisSince: '8.4.0',
    arity: 4,
    flags: ['write', 'fast'],
    keys: [key(1, ['RM', 'delete'])],
    args: [
      keyArg(),
      oneOf('condition', [
        text('ifeq-value', { token: 'IFEQ', displayText: 'value' }),
        text('ifne-value', { token: 'IFNE', displayText: 'value' }),
      ]),
    ],
    complexity: 'O(1)',
    summary: 'Deletes a key, optionally only if its value equals or differs from a given string.',
  },
  (call) => {
    if (!call.is(2, 'ifeq') && !call.is(2, 'ifne')) throw SYNTAX_ERROR;
    deleteIf(call, 3, call.is(2, 'ifeq'));
  },
  FAST_PATH,
);

/** Deletes the key if it holds a string that equals argument `i`, or one that does not. */
function deleteIf(call: Call, i: number, isEqual: boolean): void {
  const ref = asString(call, call.write(1));
  if (ref === NONE || equalsArgument(call, ref, i) !== isEqual) return call.reply.integer(0);
  deleteKey(call);
  call.reply.integer(1);
}

export const STRING_COMMANDS: readonly Command[] = [
  append,
  decr,
  decrby,
  delex,
  delifeq,
  get,
  getdel,
  getex,
  getrange,
  getset,
  incr,
  incrby,
  incrbyfloat,
  increx,
  lcs,
  mget,
  mset,
  msetex,
  msetnx,
  psetex,
  set,
  setex,
  setnx,
  setrange,
  strlen,
  substr,
];
