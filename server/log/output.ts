/**
 * Writes the lines of the log. Writing never blocks the server, nor stops it on errors.
 *
 * Lines that cannot be written stay in a buffer and are retried, e.g. when the disk is full or nobody reads the pipe.
 * When the buffer is full, further lines are lost. Once the buffer is written, the log tells how many were lost.
 */

import { closeSync, constants, openSync, writeSync } from 'node:fs';
import { copied, ownText } from '../../protocol/bytes/byte-views.js';
import { blockThread } from '../../runtime/event-loop.js';
import { codeOf } from '../../runtime/thrown.js';
import { startTimer } from '../../runtime/true-timers.js';
import type { LogSink } from './log.js';

/** Size of the buffer. A crash report with 10,000 clients fits. */
const MAX_BUFFERED_BYTES = 4 * 1024 * 1024;
/** Time until a retry: doubled after each failure, up to the second number. */
const FIRST_RETRY_MS = 10;
const LAST_RETRY_MS = 1000;
/** How long `flush` waits for a slow reader, and how often it retries. */
const MAX_FLUSH_MS = 1000;
const FLUSH_STEP_MS = 5;

/** Writes without blocking; returns how many bytes were written. @throws {Error} The system's error, if none were. */
export type WriteNow = (bytes: Uint8Array) => number;

export class LogOutput implements LogSink {
  /** Called with the number of lost messages, once those before them are written. */
  onLost: (messages: number) => void = () => {};
  private readonly writeNow: WriteNow;
  private buffered: Buffer[] = [];
  private bufferedBytes = 0;
  private lost = 0;
  private retryMs = FIRST_RETRY_MS;
  /** Set when `flush` has waited in vain, so that several calls at exit do not add up. */
  private isStalled = false;

  constructor(writeNow: WriteNow) {
    this.writeNow = writeNow;
  }

  write(line: string | Uint8Array): void {
    if (this.lost > 0 || this.bufferedBytes >= MAX_BUFFERED_BYTES) {
      this.lost++;
      return;
    }
    const bytes = typeof line === 'string' ? ownText(line) : copied(line);
    this.buffered.push(bytes);
    this.bufferedBytes += bytes.length;
    // If there are other lines in the buffer, a timer for the next retry is already running.
    if (this.buffered.length === 1) this.writeOrRetry();
  }

  /** Writes the buffer before the process ends. Blocks for up to a second if the reader is slow. */
  flush(): void {
    for (let waitedMs = this.isStalled ? MAX_FLUSH_MS : 0; ; waitedMs += FLUSH_STEP_MS) {
      this.isStalled = codeOf(this.writeBuffer()) === 'EAGAIN' || this.isWriting();
      if (!this.isStalled || waitedMs >= MAX_FLUSH_MS) return;
      blockThread(FLUSH_STEP_MS);
    }
  }

  /** Whether bytes that `writeNow` has accepted are still on their way. */
  protected isWriting(): boolean {
    return false;
  }

  /** Puts bytes that `writeNow` has accepted back at the front of the buffer. */
  protected writeAgain(bytes: Buffer): void {
    if (bytes.length === 0) return;
    this.buffered.unshift(bytes);
    this.bufferedBytes += bytes.length;
    if (this.buffered.length === 1) this.writeOrRetry();
  }

  private writeOrRetry(): void {
    if (this.writeBuffer() === null) return;
    startTimer(() => this.writeOrRetry(), this.retryMs, false);
    this.retryMs = Math.min(this.retryMs * 2, LAST_RETRY_MS);
  }

  /** Writes the buffer. Returns the error that stopped it, or null when the buffer is empty. */
  private writeBuffer(): unknown {
    while (this.bufferedBytes > 0) {
      const bytes = Buffer.concat(this.buffered);
      this.buffered = [bytes];
      try {
        const rest = bytes.subarray(this.writeNow(bytes));
        this.buffered = rest.length > 0 ? [rest] : [];
        this.bufferedBytes = rest.length;
        this.retryMs = FIRST_RETRY_MS;
      } catch (error) {
        return error;
      }
    }
    const { lost } = this;
    this.lost = 0;
    if (lost > 0) this.onLost(lost);
    return null;
  }
}

/** Appends to a log file. It is opened for each write, so that it can be rotated: after a move it is created again. */
export function logFile(path: string): LogOutput {
  return new LogOutput((bytes) => {
    const descriptor = openLogFile(path);
    try {
      return writeSync(descriptor, bytes);
    } finally {
      closeSync(descriptor);
    }
  });
}

/** Opens a log file for appending. @throws {Error} With code `ENXIO` for a named pipe that nobody reads. */
export function openLogFile(path: string): number {
  const { O_WRONLY, O_APPEND, O_CREAT, O_NONBLOCK } = constants;
  return openSync(path, O_WRONLY | O_APPEND | O_CREAT | O_NONBLOCK, 0o666);
}
