/**
 * Writes the log of a server's startup through Node's thread pool, which costs far less than starting a `WriterThread`.
 *
 * The pool reports to the event loop. So each write waits for the next iteration: a process that exits before it leaves
 * its lines to the thread, and has no write under way whose end it cannot see.
 */
import { write } from 'node:fs';
import { nextIteration } from '../../datatypes/event-loop.js';
import { startTimer } from '../../datatypes/true-timers.js';

const RETRY_MS = 10;

export class PoolWriter {
  /** Whether bytes have been taken and not reported as written. */
  isWriting = false;
  private isScheduled = false;
  private readonly descriptor: number;
  private readonly take: () => Uint8Array | null;

  /** @param take - Hands over the next bytes; null if there are none. */
  constructor(descriptor: number, take: () => Uint8Array | null) {
    this.descriptor = descriptor;
    this.take = take;
  }

  /** Takes and writes bytes until there are no more. */
  wake(): void {
    if (this.isScheduled || this.isWriting) return;
    this.isScheduled = true;
    nextIteration(() => {
      this.isScheduled = false;
      this.writeNow();
    });
  }

  /** As `wake`, for a process that is not about to exit. */
  writeNow(): void {
    if (!this.isWriting) this.writeAll(this.take());
  }

  private writeAll(bytes: Uint8Array | null): void {
    this.isWriting = bytes !== null;
    if (bytes === null) return;
    write(this.descriptor, bytes, (error, written) => {
      if (error?.code === 'EAGAIN') startTimer(() => this.writeAll(bytes), RETRY_MS, false);
      else if (error === null && written < bytes.length) this.writeAll(bytes.subarray(written));
      // After another error, the socket has no reader.
      else this.writeAll(this.take());
    });
  }
}
