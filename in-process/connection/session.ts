/** Repeats on another server what a client has set up on its connection, so that it need not reconnect. */
import type { RequestArgument } from '../../protocol/request-writer.js';
import type { Client } from '../../server/clients/state/client.js';
import { ReplyMode } from '../../server/clients/state/options.js';
import { TOPIC_KINDS } from '../../server/clients/state/subscriptions.js';

type Words = readonly RequestArgument[];

const SUBSCRIBE = { channel: 'SUBSCRIBE', pattern: 'PSUBSCRIBE', shardChannel: 'SSUBSCRIBE' };

/**
 * The commands that give a new connection the state of this one.
 *
 * @param login - The user and the password of the client's last login.
 * @returns Null if that state depends on the old server: a transaction, a client-side cache, or unfinished requests.
 */
export function sessionOf(client: Client, login: Words | null): Words[] | null {
  const { db, input, options, resp, subscriptions, tracking, transaction } = client;
  const isUnfinished = client.paused || client.closing || input.end > 0;
  const isMuted = options.replyMode !== ReplyMode.on;
  if (isUnfinished || isMuted || tracking !== null || transaction?.isOpen) return null;
  const commands: Words[] = [];
  if (login !== null) commands.push(['AUTH', ...login]);
  if (resp === 3) commands.push(['HELLO', 3]);
  if (db.id !== 0) commands.push(['SELECT', db.id]);
  for (const kind of TOPIC_KINDS) {
    for (const { name } of subscriptions?.[kind].values() ?? [])
      commands.push([SUBSCRIBE[kind], name]);
  }
  if (client.isMonitor) commands.push(['MONITOR']);
  return commands;
}
