/** Commands for whole databases: DBSIZE, FLUSHDB, FLUSHALL, SWAPDB. */
import { DB_OUT_OF_RANGE, SYNTAX_ERROR } from '../../protocol/refusals/common.js';
import {
  INVALID_FIRST_DB,
  INVALID_SECOND_DB,
  SWAPDB_IN_CLUSTER,
} from '../../protocol/refusals/keys.js';
import type { Refusal } from '../../protocol/refusals/refusal.js';
import { integer, oneOf, word } from '../../protocol/spec.js';
import type { Call, Effects } from '../command/call.js';
import { command, FAST_PATH } from '../command/command.js';
import { readInt32 } from '../command/options.js';
import type { Database } from '../keyspace/database.js';
import { countVisibleKeys } from '../keyspace/slot-keys.js';

export const dbsize = command(
  {
    name: 'dbsize',
    group: 'server',
    since: '1.0.0',
    arity: 1,
    flags: ['fast', 'readonly'],
    acl: ['keyspace'],
    tips: ['request_policy:all_shards', 'response_policy:agg_sum'],
    complexity: 'O(1)',
    summary: 'Counts the keys in the selected database.',
  },
  (call) => call.reply.integer(countVisibleKeys(call.db)),
  FAST_PATH,
);

export const flushdb = command(
  {
    name: 'flushdb',
    group: 'server',
    since: '1.0.0',
    arity: -1,
    flags: ['write'],
    acl: ['dangerous', 'keyspace'],
    tips: ['request_policy:all_shards', 'response_policy:all_succeeded'],
    args: [
      oneOf('flush-type', [word('ASYNC', { since: '4.0.0' }), word('SYNC', { since: '6.2.0' })], {
        optional: true,
      }),
    ],
    complexity: 'O(N) for a database of N keys.',
    summary: 'Deletes every key in the selected database.',
  },
  (call) => flush(call, [call.db]),
);

export const flushall = command(
  {
    name: 'flushall',
    group: 'server',
    since: '1.0.0',
    arity: -1,
    flags: ['write'],
    acl: ['dangerous', 'keyspace'],
    tips: ['request_policy:all_shards', 'response_policy:all_succeeded'],
    args: [
      oneOf('flush-type', [word('ASYNC', { since: '4.0.0' }), word('SYNC', { since: '6.2.0' })], {
        optional: true,
      }),
    ],
    complexity: 'O(N) for N keys in all databases.',
    summary: 'Deletes every key in every database.',
  },
  (call) => {
    flush(call, call.keyspace.databases);
    call.keyspace.observer.flushedAll();
  },
  { databases: 'all' },
);

function flush(call: Call, databases: readonly Database[]): void {
  const isAsync = readFlushMode(call);
  emptyDatabases(call.effects, databases, isAsync);
  // Propagated even when there was nothing to delete.
  if (call.effects.propagates) call.effects.propagateAs(call.wordsAfter([], 0));
  call.reply.ok();
}

/** Deletes all keys, and reports it. @param isAsync - Whether to free the memory in the background. */
export function emptyDatabases(
  effects: Effects,
  databases: readonly Database[],
  isAsync: boolean,
): void {
  const keys = databases.reduce((sum, database) => sum + database.keys.size, 0);
  effects.flushed(databases, keys);
  for (const database of databases) {
    if (isAsync) database.clearLater();
    else database.clear();
  }
}

/** Reads `[SYNC|ASYNC]`. Returns whether to free the memory in the background. */
function readFlushMode(call: Call): boolean {
  if (call.argc === 1) return call.keyspace.settings.lazyfreeLazyUserFlush;
  if (call.argc === 2 && call.is(1, 'sync')) return false;
  if (call.argc === 2 && call.is(1, 'async')) return true;
  throw SYNTAX_ERROR;
}

export const swapdb = command(
  {
    name: 'swapdb',
    group: 'server',
    since: '4.0.0',
    arity: 3,
    flags: ['fast', 'write'],
    acl: ['dangerous', 'keyspace'],
    args: [integer('index1'), integer('index2')],
    complexity: 'O(N) for N keys of the two databases that clients watch or wait for.',
    summary: 'Exchanges the contents of two databases.',
  },
  (call) => {
    if (call.keyspace.settings.clusterEnabled) throw SWAPDB_IN_CLUSTER;
    const one = readIndex(call, 1, INVALID_FIRST_DB);
    const other = readIndex(call, 2, INVALID_SECOND_DB);
    const first = call.keyspace.use(one);
    const second = call.keyspace.use(other);
    if (first === undefined || second === undefined) throw DB_OUT_OF_RANGE;
    if (first !== second) first.swapWith(second);
    call.effects.swapped(first, second);
    call.reply.ok();
  },
  { databases: () => [1, 2] },
);

function readIndex(call: Call, i: number, otherwise: Refusal): number {
  return readInt32(call, i, otherwise, otherwise);
}
