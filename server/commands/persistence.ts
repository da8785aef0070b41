/** SAVE, BGSAVE, LASTSAVE and BGREWRITEAOF. */
import { type Command, command } from '../../datatypes/command/command.js';
import { SYNTAX_ERROR } from '../../protocol/refusals/common.js';
import {
  BARE_ERROR,
  CANCEL_WITH_OPTIONS,
  DATASET_DROPPED,
  NO_SAVE_IN_PROGRESS,
  RDB_FILE_TAKEN,
  REWRITE_FAILED,
  REWRITE_IN_PROGRESS,
  SAVE_BLOCKED,
  SAVE_IN_PROGRESS,
} from '../../protocol/refusals/persistence.js';
import { oneOf, word } from '../../protocol/spec.js';
import type { Server, ServerCall } from '../server.js';

function requireRdbFile({ context, rdbSave }: Server): void {
  rdbSave.ownership.awaitHandover();
  const obstacle = rdbSave.ownership.obstacle();
  if (obstacle === undefined) return;
  context.log.warning(`Cannot save the DB: ${obstacle}`);
  throw RDB_FILE_TAKEN;
}

const save = command(
  {
    name: 'save',
    group: 'server',
    since: '1.0.0',
    arity: 1,
    flags: ['admin', 'no_async_loading', 'no_multi', 'noscript'],
    acl: ['dangerous'],
    complexity: 'O(N) for N keys in all databases.',
    summary: 'Writes an RDB snapshot, blocking all clients until it is complete.',
  },
  ({ server, reply }: ServerCall) => {
    if (server.rdbSave.inProgress) throw SAVE_IN_PROGRESS;
    if (server.context.dataset.isDropped) throw DATASET_DROPPED;
    requireRdbFile(server);
    if (!server.rdbSave.save()) throw BARE_ERROR;
    reply.ok();
  },
);

const bgsave = command(
  {
    name: 'bgsave',
    group: 'server',
    since: '1.0.0',
    arity: -1,
    flags: ['admin', 'no_async_loading', 'noscript'],
    acl: ['dangerous'],
    args: [
      oneOf(
        'operation',
        [word('SCHEDULE', { since: '3.2.2' }), word('CANCEL', { since: '8.1.0' })],
        { optional: true },
      ),
    ],
    complexity: 'O(1)',
    summary: 'Writes an RDB snapshot in the background.',
  },
  (call: ServerCall) => {
    const { server, reply } = call;
    if (call.argc === 2 && call.is(1, 'cancel')) return cancel(call);
    if (call.argc > 2 && !call.isValkey92) throw SYNTAX_ERROR;
    for (let i = 1; i < call.argc; i++) {
      if (!call.is(i, 'schedule')) throw call.is(i, 'cancel') ? CANCEL_WITH_OPTIONS : SYNTAX_ERROR;
    }
    const maySchedule = call.argc > 1;
    if (server.rdbSave.inProgress) throw SAVE_IN_PROGRESS;
    if (server.context.dataset.isDropped) throw DATASET_DROPPED;
    requireRdbFile(server);
    // A snapshot must not contain half a transaction: the save waits for its end.
    const inTransaction = server.context.effects.isMidTransaction;
    if (server.context.dataset.maySnapshot) {
      server.rdbSave.start();
      reply.simple('Background saving started');
      return;
    }
    if (!inTransaction && !maySchedule) throw SAVE_BLOCKED;
    server.rdbSave.isScheduled = true;
    reply.simple('Background saving scheduled');
  },
);

function cancel({ server, reply }: ServerCall): void {
  const cancelled = server.rdbSave.cancel();
  if (cancelled === null) throw NO_SAVE_IN_PROGRESS;
  const job = cancelled === 'running' ? 'Background saving' : 'Scheduled background saving';
  reply.simple(`${job} cancelled`);
}

const lastsave = command(
  {
    name: 'lastsave',
    group: 'server',
    since: '1.0.0',
    arity: 1,
    flags: ['fast', 'loading', 'stale'],
    acl: ['admin', 'dangerous'],
    tips: ['nondeterministic_output'],
    complexity: 'O(1)',
    summary: 'Returns when the last snapshot was saved, as a Unix timestamp in seconds.',
  },
  (call: ServerCall) => call.reply.integer(Math.floor(call.server.rdbSave.lastSavedAtMs / 1000)),
);

const bgrewriteaof = command(
  {
    name: 'bgrewriteaof',
    group: 'server',
    since: '1.0.0',
    arity: 1,
    flags: ['admin', 'no_async_loading', 'noscript'],
    acl: ['dangerous'],
    complexity: 'O(1)',
    summary: 'Compacts the append-only file by rewriting it in the background.',
  },
  ({ server, reply }: ServerCall) => {
    const { rewrite } = server.aof;
    if (rewrite.inProgress) throw REWRITE_IN_PROGRESS;
    if (server.context.dataset.isDropped) throw DATASET_DROPPED;
    if (!server.context.dataset.maySnapshot) {
      rewrite.isScheduled = true;
      server.context.log.notice('Background append only file rewriting scheduled.');
      reply.simple('Background append only file rewriting scheduled');
      return;
    }
    if (!rewrite.start()) throw REWRITE_FAILED;
    reply.simple('Background append only file rewriting started');
  },
);

export const PERSISTENCE_COMMANDS: readonly Command[] = [save, bgsave, lastsave, bgrewriteaof];
