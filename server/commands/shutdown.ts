/** SHUTDOWN: ends the server, or cancels a shutdown in progress. */
import { command } from '../../datatypes/command/command.js';
import { SYNTAX_ERROR } from '../../protocol/refusals/common.js';
import {
  NO_SHUTDOWN_IN_PROGRESS,
  SHUTDOWN_FAILED,
  SHUTDOWN_FAILOVER_NEEDS_CLUSTER,
} from '../../protocol/refusals/server.js';
import { block, oneOf, word } from '../../protocol/spec.js';
import type { Client } from '../clients/state/client.js';
import { SHUTDOWN_OPTIONS, type ShutdownOption } from '../config/parameters/composite.js';
import type { Server, ServerCall } from '../server.js';

function isOption(text: string): text is ShutdownOption {
  const options: readonly string[] = SHUTDOWN_OPTIONS;
  return options.includes(text);
}

/** Reads the options; null for ABORT. @throws {Refusal} SYNTAX_ERROR. */
function readOptions(call: ServerCall): ReadonlySet<ShutdownOption> | null {
  const options = new Set<ShutdownOption>();
  for (let i = 1; i < call.argc; i++) {
    const option = call.word(i);
    if (option === 'abort' && call.argc === 2) return null;
    if (!isOption(option)) throw SYNTAX_ERROR;
    options.add(option);
  }
  if (options.has('save') && options.has('nosave')) throw SYNTAX_ERROR;
  return options;
}

/** Returns the task for a failed shutdown. A successful one closes the connection without a reply. */
function replyFailure(server: Server, client: Client): () => void {
  return () => {
    client.blocked = false;
    server.replies.error(client, SHUTDOWN_FAILED);
    server.replies.flush();
    client.transport?.resumeRequests();
  };
}

export const shutdown = command(
  {
    name: 'shutdown',
    group: 'server',
    since: '1.0.0',
    arity: -1,
    flags: ['admin', 'allow_busy', 'loading', 'no_multi', 'noscript', 'stale'],
    acl: ['dangerous'],
    args: [
      oneOf(
        'abort-selector',
        [
          block('save-selector-block', [
            oneOf('save-selector', [word('NOSAVE'), word('SAVE')], { optional: true }),
            word('NOW', { since: '7.0.0', optional: true }),
            word('FORCE', { since: '7.0.0', optional: true }),
            word('SAFE', { since: '9.0.0', optional: true }),
            word('FAILOVER', { since: '9.0.0', optional: true }),
          ]),
          word('ABORT', { since: '7.0.0' }),
        ],
        { optional: true },
      ),
    ],
    complexity: 'O(1), plus the cost of SAVE if it saves.',
    summary: 'Stops the server, first saving a snapshot if configured or requested.',
  },
  (call: ServerCall) => {
    const { server, client } = call;
    const options = readOptions(call);
    if (options === null) {
      if (!server.context.shutdown.abort()) throw NO_SHUTDOWN_IN_PROGRESS;
      call.reply.ok();
      return;
    }
    const { busy } = server.context;
    if (busy !== null && !options.has('nosave')) throw busy;
    if (options.has('failover') && !server.context.config.values.clusterEnabled) {
      throw SHUTDOWN_FAILOVER_NEEDS_CLUSTER;
    }
    client.blocked = true;
    const origin = ` (user request from '${server.clients.identify(client)}')`;
    server.context.shutdown.begin(options, origin, replyFailure(server, client));
  },
);
