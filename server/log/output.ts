/**
 * Writes the lines of the log to a file or to standard output. Writing never blocks the server, nor stops it on errors.
 *
 * Lines that cannot be written stay in a buffer and are retried, e.g. when the disk is full or nobody reads the pipe.
 * When the buffer is full, further lines are lost. Once the buffer is written, the log tells how many were lost.
 */
import { closeSync, constants, fstatSync, openSync, writeSync } from 'node:fs';
import { Socket } from 'node:net';
import { blockThread } from '../../datatypes/event-loop.js';
import { startTimer } from '../../datatypes/true-timers.js';
import { codeOf } from '../../protocol/thrown.js';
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

  constructor(writeNow: WriteNow) {
    this.writeNow = writeNow;
  }

  write(line: string): void {
    if (this.lost > 0 || this.bufferedBytes >= MAX_BUFFERED_BYTES) {
      this.lost++;
      return;
    }
    const bytes = Buffer.from(line);
    this.buffered.push(bytes);
    this.bufferedBytes += bytes.length;
    // If there are other lines in the buffer, a timer for the next retry is already running.
    if (this.buffered.length === 1) this.writeOrRetry();
  }

  /** Writes the buffer before the process ends. Blocks for up to a second if the reader is slow. */
  flush(): void {
    for (let waitedMs = 0; waitedMs < MAX_FLUSH_MS; waitedMs += FLUSH_STEP_MS) {
      if (codeOf(this.writeBuffer()) !== 'EAGAIN') return;
      blockThread(FLUSH_STEP_MS);
    }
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

/** Writes to standard output, or with 2 to standard error. */
export function standardOutput(descriptor: 1 | 2 = 1): LogOutput {
  return new LogOutput(nonBlockingWriter(descriptor));
}

/** It uses a new file description, because other processes that share the pipe or terminal must not become non-blocking too. */
function nonBlockingWriter(shared: number): WriteNow {
  const { O_WRONLY, O_NONBLOCK, O_NOCTTY } = constants;
  try {
    // Windows would look for /proc on the current drive. A file does not block, and would be reopened at its beginning.
    const isUsable = process.platform === 'win32' || fstatSync(shared).isFile();
    const own = isUsable
      ? shared
      : openSync(`/proc/self/fd/${shared}`, O_WRONLY | O_NONBLOCK | O_NOCTTY);
    return (bytes) => writeSync(own, bytes);
  } catch {
    return switchingWriter(shared);
  }
}

/** A socket cannot be reopened, nor can a pipe outside Linux. It is made non-blocking only during each write. */
function switchingWriter(fd: number): WriteNow {
  let handle: { setBlocking?(isBlocking: boolean): void } | undefined;
  try {
    handle = Reflect.get(new Socket({ fd, readable: false }), '_handle');
  } catch {
    // Neither a socket nor a pipe.
  }
  handle?.setBlocking?.(true);
  return (bytes) => {
    handle?.setBlocking?.(false);
    try {
      return writeSync(fd, bytes);
    } finally {
      handle?.setBlocking?.(true);
    }
  };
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
