/**
 * Replicas that get all data over a second connection (`dual-channel-replication-enabled`): the log keeps the stream
 * for them, until they ask for it over their first connection.
 *
 * When the second connection has ended, they have some seconds left for that.
 */
import type { ServerContext } from '../../context/context.js';
import type { Feed } from './feed.js';

export class PsyncWaits {
  /** How long a replica may take to ask for the stream after its second connection has ended. */
  graceSeconds = 5;
  private readonly context: ServerContext;
  /** Where the stream goes on for each replica, by the ID of its second connection's client. */
  private readonly byClient = new Map<number, Feed>();

  constructor(context: ServerContext) {
    this.context = context;
  }

  get size(): number {
    return this.byClient.size;
  }

  get feeds(): readonly Feed[] {
    return [...this.byClient.values()];
  }

  has(client: number): boolean {
    return this.byClient.has(client);
  }

  /** The replica of this name is about to get all data. @param isFirst - Whether the log is still empty. */
  add(feed: Feed, name: string, isFirst: boolean): void {
    const { client } = feed;
    this.byClient.set(client.id, feed);
    const backlog = isFirst ? 'no repl-backlog to track' : 'tracking repl-backlog tail';
    this.debug(`Add rdb replica ${name} to waiting psync, with cid ${client.id}, ${backlog}`);
    if (isFirst) this.debug(`Attach replica rdb client ${client.id} to repl buf block`);
  }

  /** The replica has asked for the stream, or never will: the log need not keep it here any more. */
  end(client: number): void {
    this.byClient.get(client)?.end();
    this.byClient.delete(client);
  }

  /** The second connection has ended. */
  connectionEnded(client: number): void {
    if (!this.has(client)) return;
    const { clock, log } = this.context;
    const seconds = this.graceSeconds;
    clock.after(seconds * 1000, () => {
      if (!this.has(client)) return;
      log.notice(
        `Dual channel replication: Replica main channel failed to establish PSYNC within the grace period (${seconds} seconds). Freeing RDB client ${client}.`,
      );
      this.end(client);
    });
  }

  private debug(text: string): void {
    this.context.log.debug(`Dual channel replication: ${text}`);
  }
}
