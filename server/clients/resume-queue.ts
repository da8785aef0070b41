/** Unblocked clients with pending requests, which run in this order between turns. Valkey: processUnblockedClients. */

import Denque from 'denque';
import type { Lifecycle } from '../context/lifecycle.js';
import type { Client } from './state/client.js';

export class ResumeQueue {
  private readonly lifecycle: Lifecycle;
  private readonly clients = new Denque<Client>();

  constructor(lifecycle: Lifecycle) {
    this.lifecycle = lifecycle;
  }

  get isEmpty(): boolean {
    return this.clients.length === 0;
  }

  add(clients: readonly Client[]): void {
    for (const client of clients) this.clients.push(client);
    this.lifecycle.clientsUnblocked();
  }

  /** Removes and returns the next client. */
  next(): Client | undefined {
    return this.clients.shift();
  }
}
