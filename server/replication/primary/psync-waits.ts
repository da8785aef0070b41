/**
 * Dual-channel sync, on the primary: holds the stream from the offset of a replica's RDB, until its main channel sends
 * PSYNC. Valkey: addRdbReplicaToPsyncWait.
 *
 * After the RDB channel has closed, the replica has a grace period for that.
 */
import type { ServerContext } from '../../context/context.js';
import type { Feed } from './feed.js';

export class PsyncWaits {
  /** How long a replica may take to send PSYNC after its RDB channel has closed. */
  graceSeconds = 5;
  private readonly context: ServerContext;
  /** The feed that holds the stream for each replica, by the client ID of its RDB channel. */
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

  /** The RDB transfer to this replica begins. @param isFirst - Whether the backlog is still empty. */
  add(feed: Feed, name: string, isFirst: boolean): void {
    const { client } = feed;
    this.byClient.set(client.id, feed);
    const backlog = isFirst ? 'no repl-backlog to track' : 'tracking repl-backlog tail';
    this.debug(`Add rdb replica ${name} to waiting psync, with cid ${client.id}, ${backlog}`);
    if (isFirst) this.debug(`Attach replica rdb client ${client.id} to repl buf block`);
  }

  /** The replica has sent PSYNC, or never will: releases its hold on the buffer. */
  end(client: number): void {
    this.byClient.get(client)?.end();
    this.byClient.delete(client);
  }

  /** The RDB channel has closed: starts the grace period. */
  connectionEnded(client: number): void {
    if (!this.has(client)) return;
    const { log, peerClock } = this.context;
    const seconds = this.graceSeconds;
    peerClock.after(seconds * 1000, () => {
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
