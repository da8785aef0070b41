/**
 * Push messages: what clients are sent without having asked for it, such as messages of a channel.
 *
 * A message that a client's own command brings about comes after the command's reply; a transaction counts as one
 * command. CLIENT REPLY does not hold messages back.
 */
import { GrowingBytes } from '../../protocol/bytes/growing-bytes.js';
import type { PushMessage } from '../../protocol/push.js';
import type { Clients } from '../clients/clients.js';
import type { Replies } from '../clients/replies.js';
import type { Client } from '../clients/state/client.js';

export class PushQueue {
  private readonly clients: Clients;
  private readonly replies: Replies;
  /** Messages for clients whose command still runs. A transaction may bring about millions. */
  private readonly deferred = new Map<Client, GrowingBytes>();

  constructor(clients: Clients, replies: Replies) {
    this.clients = clients;
    this.replies = replies;
  }

  /** Whether messages wait for the end of a command. */
  get isWaiting(): boolean {
    return this.deferred.size > 0;
  }

  send(client: Client, message: PushMessage): void {
    if (client.closing || client.closed) return;
    const bytes = message.encoded(client.resp);
    this.clients.tracer?.pushed(client, bytes);
    if (client === this.clients.executing) {
      const deferred = this.deferred.get(client) ?? new GrowingBytes(bytes.length);
      this.deferred.set(client, deferred);
      deferred.copy(bytes, 0, bytes.length);
      return;
    }
    const output = this.replies.outputOf(client);
    this.clients.tracer?.writesPushes(client, bytes.length);
    output.shared(bytes);
    if (output.pendingBytes > this.clients.replyBuffers.roomFor(client)) {
      this.replies.limits.check(client);
    }
  }

  /** Sends what waited for the end of the client's command. */
  release(client: Client): void {
    const deferred = this.deferred.get(client);
    if (deferred === undefined) return;
    this.deferred.delete(client);
    this.clients.tracer?.writesPushes(client, deferred.used);
    this.replies.outputOf(client).shared(deferred.bytes.subarray(0, deferred.used));
  }
}
