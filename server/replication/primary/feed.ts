/**
 * Sends the replication stream to one replica, from its cursor in the shared buffer, as fast as the socket takes it.
 */
import type { Cursor, ReplicationBuffer } from '../../../replication/replication-buffer.js';
import { exceedsOutputLimit } from '../../clients/output-limits.js';
import type { Client } from '../../clients/state/client.js';
import type { OutputBufferLimit } from '../../config/parameters/composite.js';
import type { Stats } from '../../metrics/stats.js';

/** What the socket does not take at once is copied in pieces of this size, as blocks of the buffer are reused. */
const COPIED_BYTES = 64 * 1024;

export class Feed {
  readonly client: Client;
  private readonly buffer: ReplicationBuffer;
  private readonly stats: Stats;
  private readonly cursor: Cursor;
  /** Whether the network has not yet taken the last piece. */
  private isWaiting = false;
  /** Whether the replica is ready for the stream. Until then, the buffer only keeps it. */
  isReady = false;
  /** See `exceedsOutputLimit`. */
  softLimitSinceMs = 0;

  /** @param stats - Counts what is sent. */
  constructor(client: Client, buffer: ReplicationBuffer, offset: number, stats: Stats) {
    this.stats = stats;
    this.client = client;
    this.buffer = buffer;
    this.cursor = buffer.hold(offset);
  }

  /** Bytes of the stream not yet sent to the replica. */
  get behindBytes(): number {
    return this.buffer.end - this.cursor.offset;
  }

  /**
   * Whether the replica exceeds its output limit. Lag within the backlog is exempt, or a partial resync would be cut
   * off.
   */
  exceedsLimit(limit: OutputBufferLimit, backlogBytes: number, dateMs: number): boolean {
    const { behindBytes } = this;
    return exceedsOutputLimit(limit, behindBytes > backlogBytes ? behindBytes : 0, this, dateMs);
  }

  /** Writes until the replica has caught up or the socket is full. */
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

  /** Queues a copy on the connection, and resumes when it is written. */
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
