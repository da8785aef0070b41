/**
 * Standard output and standard error of a process that serves clients, and so must not wait for their readers.
 *
 * Other processes may share the descriptors, so their mode is never changed. A pipe or terminal is opened a second time, which
 * gives it a mode of its own. A thread writes to those that cannot be: sockets, another user's, and all of them without /proc.
 */
import { constants, fstatSync, openSync, writeSync } from 'node:fs';
import { LogOutput } from './output.js';
import { WriterThread } from './writer-thread.js';

export type StreamName = 'stdout' | 'stderr';

const NAMES = ['stdout', 'stderr'] as const;

/** A stream keeps its output, so that all who write to it share one buffer and one order. */
type StandardStream = NodeJS.WriteStream & { logOutput?: LogOutput };

/** @param start - Gets the thread, if the stream needs one. */
export function standardOutput(
  name: StreamName,
  // Standard error is rarely written.
  start = (thread: WriterThread): void => (name === 'stdout' ? thread.start() : undefined),
): LogOutput {
  const stream: StandardStream = process[name];
  if (stream.logOutput === undefined) {
    const output = open(name, start);
    output.onLost = (count) => output.write(`${count} messages could not be written.\n`);
    stream.logOutput = output;
  }
  return stream.logOutput;
}

/** Call it before the first line of a server. @returns The function to call when it serves. */
export function postponeLogThread(): () => void {
  let resume = (): void => {};
  standardOutput('stdout', (thread) => {
    resume = thread.postpone();
  });
  return resume;
}

/**
 * Sends all writes to `process.stdout` and `process.stderr` through `standardOutput`, such as a module's or Node's own.
 *
 * @returns A function that undoes it.
 */
export function bufferStandardStreams(): () => void {
  for (const name of NAMES) {
    process[name].write = (chunk: string | Uint8Array, ...rest: unknown[]) => {
      const encoding = typeof rest[0] === 'string' ? (rest[0] as BufferEncoding) : 'utf8';
      standardOutput(name).write(typeof chunk === 'string' ? Buffer.from(chunk, encoding) : chunk);
      const done = rest.at(-1);
      if (typeof done === 'function') process.nextTick(done);
      return true;
    };
  }
  return () => {
    for (const stream of NAMES.map((name): StandardStream => process[name])) {
      stream.logOutput?.flush();
      Reflect.deleteProperty(stream, 'write');
    }
  };
}

function open(name: StreamName, start: (thread: WriterThread) => void): LogOutput {
  const shared = name === 'stdout' ? 1 : 2;
  const own = mayBlock(shared, process[name]) ? reopened(shared) : shared;
  if (own === null) {
    const thread = new WriterThread(shared);
    const output = new ThreadOutput(thread);
    start(thread);
    return output;
  }
  const output = new LogOutput((bytes) => writeSync(own, bytes));
  process.on('exit', () => output.flush());
  return output;
}

function mayBlock(descriptor: number, { isTTY }: StandardStream): boolean {
  // Windows can neither reopen a pipe, nor interrupt a thread's write.
  if (process.platform === 'win32') return false;
  const stats = fstatSync(descriptor);
  return stats.isFIFO() || stats.isSocket() || isTTY;
}

function reopened(descriptor: number): number | null {
  const { O_WRONLY, O_NONBLOCK, O_NOCTTY } = constants;
  try {
    return openSync(`/proc/self/fd/${descriptor}`, O_WRONLY | O_NONBLOCK | O_NOCTTY);
  } catch {
    return null;
  }
}

class ThreadOutput extends LogOutput {
  private readonly thread: WriterThread;
  private isExiting = false;

  constructor(thread: WriterThread) {
    super((bytes) => thread.write(bytes));
    this.thread = thread;
    thread.onUnavailable = (reason, unwritten) => {
      this.writeAgain(unwritten);
      const warning = `A stalled reader of the log can block the server, which has no thread for it: ${reason}`;
      process.emitWarning(warning);
    };
    process.on('exit', this.atExit);
  }

  override write(line: string | Uint8Array): void {
    super.write(line);
    if (this.isExiting) this.finish();
  }

  override flush(): void {
    this.thread.awaitStartup();
    super.flush();
  }

  protected override isWriting(): boolean {
    return this.thread.isBusy;
  }

  private readonly atExit = (code: number): void => {
    this.isExiting = true;
    const listeners = process.listeners('exit');
    this.finish(() => {
      for (const later of listeners.slice(listeners.indexOf(this.atExit) + 1)) later(code);
    });
  };

  /** @param beforeKill - Runs if the process cannot exit in the usual way. */
  private finish(beforeKill = () => {}): void {
    this.flush();
    if (this.thread.interrupt()) return;
    beforeKill();
    process.kill(process.pid, 'SIGKILL');
  }
}
