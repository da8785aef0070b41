/** MULTI, EXEC, DISCARD, WATCH and UNWATCH. */
import { command, FAST_PATH } from '../../datatypes/command/command.js';
import {
  DISCARD_WITHOUT_MULTI,
  EXEC_WITHOUT_MULTI,
  TRANSACTION_ABORTED,
} from '../../protocol/refusals/commands.js';
import { key, keyArg } from '../../protocol/spec.js';
import { Transaction } from '../clients/state/transaction.js';
import type { ServerCall } from '../server.js';
import { CONDITION_ARGUMENTS, conditionKeys, conditionsHold } from './exec-conditions.js';

const multi = command(
  {
    name: 'multi',
    group: 'transactions',
    since: '1.2.0',
    arity: 1,
    flags: ['allow_busy', 'fast', 'loading', 'no_multi', 'noscript', 'stale'],
    complexity: 'O(1)',
    summary: 'Begins a transaction. Subsequent commands are queued until EXEC.',
  },
  ({ client, reply, request, server }: ServerCall) => {
    client.transaction ??= new Transaction(server.context);
    client.transaction.open(request);
    reply.ok();
  },
  FAST_PATH,
);

const exec = command(
  {
    name: 'exec',
    group: 'transactions',
    since: '1.2.0',
    arity: -1,
    flags: ['loading', 'movablekeys', 'no_mandatory_keys', 'noscript', 'stale'],
    keys: [{ flags: ['RO', 'access'], begin: 'unknown', find: 'unknown' }],
    args: [CONDITION_ARGUMENTS],
    complexity: 'The total cost of the queued commands.',
    changes: [{ since: '9.2.0', arity: 1 }],
    summary: 'Runs the queued commands atomically, if all conditions are met.',
  },
  (call: ServerCall) => {
    const { client, reply, server } = call;
    const { transaction } = client;
    if (!transaction?.isOpen) throw EXEC_WITHOUT_MULTI;
    const { isAborted, queue } = transaction;
    const watchedKeyChanged =
      transaction.watchedKeyChanged || server.watchedKeys.hasExpiredSince(client);
    server.watchedKeys.endTransaction(client);
    if (isAborted) throw TRANSACTION_ABORTED;
    if (watchedKeyChanged || (call.argc > 1 && !conditionsHold(call))) return reply.nilArray();
    reply.array(queue.length);
    server.executor.runQueue(call, queue);
    // The queued requests have been propagated; EXEC itself is not.
    call.effects.propagateNothing();
  },
  { runsInMulti: true, findKeys: conditionKeys },
);

const discard = command(
  {
    name: 'discard',
    group: 'transactions',
    since: '2.0.0',
    arity: 1,
    flags: ['allow_busy', 'fast', 'loading', 'noscript', 'stale'],
    complexity: 'O(N) for a queue of N commands.',
    summary: 'Aborts the transaction without running the queued commands.',
  },
  ({ client, reply, server }: ServerCall) => {
    if (!client.transaction?.isOpen) throw DISCARD_WITHOUT_MULTI;
    server.watchedKeys.endTransaction(client);
    reply.ok();
  },
  { runsInMulti: true },
);

const watch = command(
  {
    name: 'watch',
    group: 'transactions',
    since: '2.2.0',
    arity: -2,
    flags: ['allow_busy', 'fast', 'loading', 'no_multi', 'noscript', 'stale'],
    keys: [key(1, ['RO'], -1)],
    args: [keyArg('key', { multiple: true })],
    complexity: 'O(N) for N keys.',
    summary: 'Makes the next transaction fail if any of the keys changes before EXEC.',
  },
  (call: ServerCall) => {
    call.retainNames(call.argc - 1);
    for (let i = 1; i < call.argc; i++) {
      call.server.watchedKeys.watch(call.client, call.buffer, call.start(i), call.end(i));
    }
    call.reply.ok();
  },
);

const unwatch = command(
  {
    name: 'unwatch',
    group: 'transactions',
    since: '2.2.0',
    arity: 1,
    flags: ['allow_busy', 'fast', 'loading', 'noscript', 'stale'],
    complexity: 'O(1)',
    summary: 'Stops watching all keys.',
  },
  ({ client, reply, server }: ServerCall) => {
    server.watchedKeys.unwatchAll(client);
    if (client.transaction !== null) client.transaction.watchedKeyChanged = false;
    reply.ok();
  },
);

export const TRANSACTION_COMMANDS = [multi, exec, discard, watch, unwatch];
