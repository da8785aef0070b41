/**
 * Replies pending for sockets: those of one iteration of the event loop are written together at its end. Valkey:
 * handleClientsWithPendingWrites.
 *
 * A reply wakes the client's process, and one that is already awake reads the next reply without another wake-up. So it
 * is cheaper to run all requests before the first write. Replies stay in the shared writer's buffer; pushes stay in
 * their client's own buffer.
 */
import { copyBytes, fewBytes, NO_BYTES } from '../../protocol/bytes/byte-views.js';
import type { ReplyWriter } from '../../protocol/reply.js';
import type { ReplyKeeper } from '../../protocol/reply-buffer.js';
import type { Stats } from '../metrics/stats.js';
import type { Client } from './state/client.js';

/** With so many bytes waiting, everything is written before the next request runs. */
const FULL_BYTES = 48 * 1024;
/** Up to this size, a copy costs less than a second write. */
const MAX_JOINED_BYTES = 4000;

export interface OutboxListener {
  /** A write was partial: the client has pending output. */
  unsent(client: Client): void;
  /** Sending to a client failed. */
  failed(client: Client, error: unknown): void;
  /** The pushes of a client were sent. */
  pushed(client: Client): void;
}

export class Outbox implements ReplyKeeper {
  private readonly stats: Stats;
  private readonly listener: OutboxListener;
  /**
   * Replies that wait: of `clients[i]` there are `buffers[i]` from `starts[i]` to `ends[i]`, for `i` below `count`. The
   * arrays keep their length: an emptied one would allocate again in each iteration.
   */
  private readonly clients: (Client | null)[] = [null];
  private readonly buffers: Uint8Array[] = [];
  private readonly starts: number[] = [];
  private readonly ends: number[] = [];
  private count = 0;
  private waitingBytes = 0;
  /** Clients with something in their own buffer. */
  private readonly pushed = new Set<Client>();

  constructor(stats: Stats, listener: OutboxListener) {
    this.stats = stats;
    this.listener = listener;
  }

  /** Whether all that waits should be written now. */
  get isFull(): boolean {
    return this.waitingBytes >= FULL_BYTES;
  }

  /** Queues a client's replies without copying them. Returns false when they are not contiguous. */
  take(client: Client, replies: ReplyWriter): boolean {
    if (!replies.handOver(this)) return false;
    const earlier = client.output.outboxIndex;
    if (this.clients[earlier] === client && this.join(earlier)) return true;
    client.output.outboxIndex = this.count;
    this.clients[this.count++] = client;
    return true;
  }

  /**
   * Appends the replies just kept to those at `index`, if both are short. A request that unblocks another client splits
   * the replies of both, and a copy costs much less than a second write.
   */
  private join(index: number): boolean {
    const { buffers, starts, ends, count } = this;
    const length = this.lengthOf(index) + this.lengthOf(count);
    if (length > MAX_JOINED_BYTES) return false;
    const joined = fewBytes(length);
    this.copyTo(joined, 0, index);
    this.copyTo(joined, this.lengthOf(index), count);
    buffers[count] = NO_BYTES;
    buffers[index] = joined;
    starts[index] = 0;
    ends[index] = length;
    return true;
  }

  private lengthOf(i: number): number {
    return (this.ends[i] as number) - (this.starts[i] as number);
  }

  private copyTo(target: Uint8Array, at: number, i: number): void {
    const { buffers, starts, ends } = this;
    copyBytes(buffers[i] as Uint8Array, starts[i] as number, ends[i] as number, target, at);
  }

  keep(bytes: Uint8Array, start: number, end: number): void {
    const { count } = this;
    this.buffers[count] = bytes;
    this.starts[count] = start;
    this.ends[count] = end;
    this.waitingBytes += end - start;
  }

  /** There is something in the client's own buffer. */
  notePushes(client: Client): void {
    this.pushed.add(client);
  }

  /** Whether any client has something in its own buffer. */
  get holdsPushes(): boolean {
    return this.pushed.size > 0;
  }

  hasPushes(client: Client): boolean {
    return this.pushed.size > 0 && this.pushed.has(client);
  }

  /** Drops what waits for a client that is gone. */
  forget(client: Client): void {
    this.pushed.delete(client);
  }

  /** Writes all that waits: to each client its replies, then its pushes, which came later. */
  write(reply: ReplyWriter): void {
    if (this.count > 0) reply.markWritten(this.writeReplies());
    if (this.pushed.size > 0) this.writePushes();
  }

  /** @returns Whether the network still holds on to some of the bytes. */
  private writeReplies(): boolean {
    const { clients, buffers, starts, ends, stats, listener } = this;
    let isHeld = false;
    for (let i = 0; i < this.count; i++) {
      const client = clients[i];
      const bytes = buffers[i] as Uint8Array;
      clients[i] = null;
      buffers[i] = NO_BYTES;
      const transport = client?.transport;
      if (!transport || client.closed) continue;
      stats.writesProcessed++;
      try {
        if (transport.send(bytes, starts[i], ends[i])) continue;
        isHeld = true;
        listener.unsent(client);
      } catch (error) {
        isHeld = true;
        listener.failed(client, error);
      }
    }
    this.count = 0;
    this.waitingBytes = 0;
    return isHeld;
  }

  private writePushes(): void {
    const { stats, listener } = this;
    for (const client of this.pushed) {
      this.pushed.delete(client);
      const { transport } = client;
      if (client.closed || transport === null) continue;
      const { pushes } = client.output;
      const bytes = pushes.pendingBytes;
      if (bytes === 0) continue;
      client.stats.netOutputBytes += bytes;
      stats.netOutputBytes += bytes;
      stats.writesProcessed++;
      try {
        pushes.flush(transport);
        if (transport.unsentBytes > 0) listener.unsent(client);
      } catch (error) {
        listener.failed(client, error);
      }
      listener.pushed(client);
    }
  }
}
