/** CLIENT PAUSE, UNPAUSE and UNBLOCK. */
import { command } from '../../../datatypes/command/command.js';
import { INT64_MAX } from '../../../protocol/bytes/numbers.js';
import { BAD_PAUSE_MODE, BAD_UNBLOCK_REASON } from '../../../protocol/refusals/clients.js';
import {
  TIMEOUT_NEGATIVE,
  TIMEOUT_NOT_AN_INTEGER,
  TIMEOUT_OUT_OF_RANGE,
} from '../../../protocol/refusals/common.js';
import { integer, oneOf, word } from '../../../protocol/spec.js';
import type { PauseScope } from '../../clients/pause.js';
import type { ServerCall } from '../../server.js';

export const clientPause = command(
  {
    name: 'client|pause',
    group: 'connection',
    since: '3.0.0',
    arity: -3,
    flags: ['admin', 'loading', 'noscript', 'stale'],
    acl: ['dangerous'],
    args: [
      integer('timeout'),
      oneOf('mode', [word('WRITE'), word('ALL')], { since: '6.2.0', optional: true }),
    ],
    complexity: 'O(1)',
    changes: [{ since: '6.2.0', arity: 3 }],
    summary: 'Pauses all commands, or only writes, for a number of milliseconds.',
    history: [['6.2.0', 'Can let requests that do not write pass.']],
  },
  (call: ServerCall) => {
    const scope = readScope(call);
    const durationMs = readDurationMs(call);
    call.server.pause.begin('client', scope, durationMs);
    call.reply.ok();
  },
);

/** Reads which requests to hold back. Arguments after argument 3 are ignored, as in Valkey. */
function readScope(call: ServerCall): PauseScope {
  if (call.argc === 3 || call.is(3, 'all')) return 'all';
  if (call.is(3, 'write')) return 'write';
  throw BAD_PAUSE_MODE;
}

/** Reads the length of the pause. */
function readDurationMs(call: ServerCall): number {
  const timeoutMs = call.bigint(2, TIMEOUT_NOT_AN_INTEGER);
  if (timeoutMs < 0n) throw TIMEOUT_NEGATIVE;
  if (timeoutMs > INT64_MAX - BigInt(call.clock.now())) throw TIMEOUT_OUT_OF_RANGE;
  return Number(timeoutMs);
}

export const clientUnpause = command(
  {
    name: 'client|unpause',
    group: 'connection',
    since: '6.2.0',
    arity: 2,
    flags: ['admin', 'loading', 'noscript', 'stale'],
    acl: ['dangerous'],
    complexity: 'O(N) for N paused clients.',
    summary: 'Ends a CLIENT PAUSE and runs the postponed commands.',
  },
  (call: ServerCall) => {
    call.server.pause.end('client');
    call.reply.ok();
  },
);

export const clientUnblock = command(
  {
    name: 'client|unblock',
    group: 'connection',
    since: '5.0.0',
    arity: -3,
    flags: ['admin', 'loading', 'noscript', 'stale'],
    acl: ['dangerous'],
    args: [
      integer('client-id'),
      oneOf('unblock-type', [word('TIMEOUT'), word('ERROR')], { optional: true }),
    ],
    complexity: 'O(1)',
    summary: 'Wakes a client that is blocked in a command such as BLPOP.',
  },
  (call: ServerCall) => {
    // Valkey ignores the reason if more arguments follow it.
    if (call.argc === 4 && !call.is(3, 'timeout') && !call.is(3, 'error')) {
      throw BAD_UNBLOCK_REASON;
    }
    const id = call.bigint(2);
    const client = call.server.clients.get(Number(id));
    const withError = call.argc === 4 && call.is(3, 'error');
    const done = client !== undefined && call.server.blockedClients.unblock(client, withError);
    call.reply.integer(done ? 1 : 0);
  },
);
