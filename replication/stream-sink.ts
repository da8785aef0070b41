/** Writes propagated requests into the replication stream, with SELECT where the database changes. */
import { Destination, type PropagationSink } from '../persistence/propagation.js';
import type { ReplicationBuffer } from './replication-buffer.js';

const UNKNOWN = -1;

export class StreamSink implements PropagationSink {
  readonly destination = Destination.replicas;
  private readonly buffer: ReplicationBuffer;
  private readonly onWritten: () => void;
  /** The database that the stream has selected. */
  private database = UNKNOWN;

  /** @param onWritten - Called after each request. */
  constructor(buffer: ReplicationBuffer, onWritten: () => void) {
    this.buffer = buffer;
    this.onWritten = onWritten;
  }

  /** The database that a new replica must select: 0 if the next request selects its own. */
  get selected(): number {
    return Math.max(0, this.database);
  }

  /** Forces a SELECT before the next request, because a new replica's stream begins here. */
  forgetDatabase(): void {
    this.database = UNKNOWN;
  }

  write(database: number, bytes: Uint8Array, start: number, end: number): void {
    if (database !== UNKNOWN && database !== this.database) {
      const index = `${database}`;
      const select = Buffer.from(`*2\r\n$6\r\nSELECT\r\n$${index.length}\r\n${index}\r\n`);
      this.buffer.append(select, 0, select.length);
      this.database = database;
    }
    this.buffer.append(bytes, start, end);
    this.onWritten();
  }
}
