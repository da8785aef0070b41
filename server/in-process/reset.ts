/** Resets a server to its initial state, for the next test: faster than starting a new one. */

import type { Clock } from '../../datatypes/clock.js';
import { ManualClock } from '../../datatypes/clock.js';
import { type Requirements, TRUE_OR_FALSE } from '../../protocol/checks.js';
import type { Role } from '../acl/role.js';
import type { User } from '../acl/user.js';
import type { Client } from '../clients/state/client.js';
import type { Settings } from '../config/config.js';
import type { Server } from '../server.js';
import type { InternalClient } from './internal-client.js';
import { load } from './load.js';
import type { PlainData } from './plain-values.js';

/** @internal */
export interface InitialState {
  readonly seed: number | undefined;
  readonly data: PlainData;
  readonly settings: Settings;
  readonly users: readonly User[];
  readonly roles: readonly Role[];
}

export interface ResetOptions {
  /**
   * Whether to close connections. By default they stay open and keep their protocol version, name, database and
   * subscriptions, while transactions, watched keys and blocked commands end.
   */
  readonly closeClients?: boolean;
}

/** @internal */
export const RESET_OPTIONS: Requirements<ResetOptions> = { closeClients: TRUE_OR_FALSE };

/** Commands that clear everything but the data. Those that the server does not have are skipped. */
const CLEARING_COMMANDS = [
  ['script|flush', 'SCRIPT', 'FLUSH', 'SYNC'],
  ['acl|log', 'ACL', 'LOG', 'RESET'],
  ['commandlog|reset', 'COMMANDLOG', 'RESET', 'slow'],
  ['commandlog|reset', 'COMMANDLOG', 'RESET', 'large-request'],
  ['commandlog|reset', 'COMMANDLOG', 'RESET', 'large-reply'],
  ['latency|reset', 'LATENCY', 'RESET'],
] as const;

/** Deletes all keys and functions. A Sentinel has neither. @internal */
export function flush(client: InternalClient): void {
  if (client.hasCommand('flushall')) client.run('FLUSHALL', 'SYNC');
  if (client.hasCommand('function|flush')) client.run('FUNCTION', 'FLUSH', 'SYNC');
}

/** @internal */
export function reset(
  server: Server,
  internalClient: InternalClient,
  initial: InitialState,
  options: ResetOptions = {},
): void {
  server.pause.end('client');
  for (const client of [...server.clients.values()]) {
    if (options.closeClients) server.clients.closeNow(client);
    else resetClient(server, internalClient, client);
  }
  // A replica of a cluster keeps its role: its primary sends it the flush.
  const { isReplica } = server.context;
  server.context.config.restore(initial.settings);
  server.accounts.replaceAll({
    roles: initial.roles,
    users: initial.users.map((user) => user.copy()),
  });
  for (const { state } of server.modules.loaded) state.peer?.reset();
  if (!isReplica) internalClient.unchecked(() => flush(internalClient));
  for (const [name, ...request] of CLEARING_COMMANDS) {
    if (internalClient.hasCommand(name)) internalClient.run(...request);
  }
  server.context.keyspace.lazyFree.drain();
  resetTime(server.context.clock);
  if (initial.seed !== undefined) server.context.random.reseed(initial.seed);
  load(internalClient, initial.data);
  server.resetStats();
  server.hotKeys.reset();
  server.context.effects.dirty = 0;
}

function resetClient(server: Server, internalClient: InternalClient, client: Client): void {
  server.watchedKeys.endTransaction(client);
  if (client.waiting !== null) internalClient.run('CLIENT', 'UNBLOCK', client.id);
}

function resetTime(clock: Clock): void {
  if (clock instanceof ManualClock) clock.reset();
}
