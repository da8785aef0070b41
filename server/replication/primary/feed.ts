/** Sends the replication stream to one replica, from its place in the log on, as fast as the network takes it. */
import type { Cursor, ReplicationBuffer } from '../../../replication/replication-buffer.js';
import { isBeyondLimit } from '../../clients/output-limits.js';
import type { Client } from '../../clients/state/client.js';
import type { OutputBufferLimit } from '../../config/parameters/composite.js';
import type { Stats } from '../../metrics/stats.js';

/** What the network does not take at once is copied in pieces of this size, so that the log may go on. */
const COPIED_BYTES = 64 * 1024;

export class Feed {
  readonly client: Client;
  private readonly buffer: ReplicationBuffer;
  private readonly stats: Stats;
  private readonly cursor: Cursor;
  /** Whether the network has not yet taken the last piece. */
  private isWaiting = false;
  /** Whether the replica is ready for the stream. Until then, the log only keeps it. */
  isReady = false;
  /** See `isBeyondLimit`. */
  softLimitSinceMs = 0;

  /** @param stats - Counts what is sent. */
  constructor(client: Client, buffer: ReplicationBuffer, offset: number, stats: Stats) {
    this.stats = stats;
    this.client = client;
    this.buffer = buffer;
    this.cursor = buffer.hold(offset);
  }

  /** Bytes of the stream that the replica was not sent. */
  get behindBytes(): number {
    return this.buffer.end - this.cursor.offset;
  }

  /** Whether too much waits. What fits in the backlog never is: else a replica could never continue. */
  exceedsLimit(limit: OutputBufferLimit, backlogBytes: number, dateMs: number): boolean {
    const { behindBytes } = this;
    return isBeyondLimit(limit, behindBytes > backlogBytes ? behindBytes : 0, this, dateMs);
  }

  /** Sends what is there. */
  send(): void {
    const { client, buffer, cursor } = this;
    const { transport } = client;
    if (!this.isReady || this.isWaiting || client.closed || transport === null) return;
    for (let piece = buffer.after(cursor); piece !== null; piece = buffer.after(cursor)) {
      const { bytes, start, end } = piece;
      const taken = transport.sendSome(bytes, start, end);
      cursor.offset += taken;
      client.stats.netOutputBytes += taken;
      this.stats.replicationOutputBytes += taken;
      if (taken === end - start) continue;
      this.sendCopy(bytes, start + taken, Math.min(start + taken + COPIED_BYTES, end));
      return;
    }
    buffer.dropOldBlocks();
  }

  /** Hands a copy to the connection, and goes on when it has been taken. */
  private sendCopy(bytes: Uint8Array, start: number, end: number): void {
    const { client, cursor } = this;
    cursor.offset += end - start;
    client.stats.netOutputBytes += end - start;
    this.stats.replicationOutputBytes += end - start;
    this.isWaiting = true;
    const done = () => {
      this.isWaiting = false;
      this.send();
    };
    client.transport?.sendAll([{ bytes: Uint8Array.from(bytes.subarray(start, end)), done }]);
  }

  /** The replica is gone. */
  end(): void {
    this.buffer.release(this.cursor);
  }
}
