/**
 * Passes the command's output on, and keeps its end for the report. A terminal is left to the command. So is a file that can be
 * read back, because a program that exits early loses what a pipe has not taken yet.
 *
 * The command writes to a named pipe where one can be made. Node's own pipes are sockets, on which `> /dev/stderr` fails.
 */
import { type ChildProcess, type StdioOptions, spawn, spawnSync } from 'node:child_process';
import { closeSync, constants, fstatSync, openSync } from 'node:fs';
import { Socket } from 'node:net';
import { join } from 'node:path';
import type { Readable } from 'node:stream';
import { isatty } from 'node:tty';
import { SystemClock, sleep } from '../../../datatypes/clock.js';
import { loopIterations } from '../../../datatypes/event-loop.js';
import { type StreamName, standardOutput } from '../../log/standard-output.js';
import { OutputTail } from './output-tail.js';

const DESCRIPTORS = { stdout: 1, stderr: 2 } as const;
/** More than a pipe holds. What comes after it was written by a descendant, after the command's exit. */
const MAX_FINAL_BYTES = 2 * 1024 * 1024;
/** Windows reads a pipe on a thread, so an idle iteration of the event loop does not show that it is empty. */
const QUIET_MS = 20;
const MAX_POLL_MS = 20;

export class OutputRelay {
  readonly stdio: StdioOptions;
  private readonly tail = new OutputTail();
  private readonly files: OutputFile[] = [];
  private readonly streams: readonly RelayedStream[];

  /** @param run - The directory for the pipes. */
  constructor(run: string) {
    const open = (name: StreamName) => {
      if (isatty(DESCRIPTORS[name])) return undefined;
      const file = reopenFile(name);
      if (file === null) return new RelayedStream(name, run, this.tail);
      this.files.push(file);
      return undefined;
    };
    const stdout = open('stdout');
    // After `2>&1`, only a single pipe keeps the order of the two streams.
    const stderr = stdout?.target !== 'pipe' && haveOneDestination() ? stdout : open('stderr');
    this.stdio = ['inherit', stdout?.target ?? 'inherit', stderr?.target ?? 'inherit'];
    this.streams = [...new Set([stdout, stderr])].flatMap((one) => one ?? []);
  }

  start(child: ChildProcess): void {
    for (const stream of this.streams) stream.start(child);
  }

  /** Call it after a signal that asks the run to end. */
  interrupt(): void {
    for (const stream of this.streams) stream.isSignaled = true;
  }

  /** Call it when the command has exited. Waits for a slow reader, as the command would have, but not after a signal. */
  async finish(): Promise<void> {
    await Promise.all(this.streams.map((stream) => stream.finish()));
  }

  /** Call it once, after `finish`. */
  readTail(): OutputTail {
    try {
      const files = this.files.filter(({ reader, start }) => fstatSync(reader).size > start);
      const count = files.length + this.streams.filter(({ readBytes }) => readBytes > 0).length;
      for (const { name, reader, start } of files) this.tail.addFile(name, reader, start, count);
    } catch (error) {
      this.tail.add('', Buffer.from(`valkey-ts: cannot read the output: ${error}\n`));
    }
    return this.tail;
  }
}

class RelayedStream {
  isSignaled = false;
  readBytes = 0;
  private readonly name: StreamName;
  private readonly tail: OutputTail;
  private readonly clock = new SystemClock();
  private readonly pipe: NamedPipe | null;
  private source: Readable | null = null;
  private isFinishing = false;

  constructor(name: StreamName, run: string, tail: OutputTail) {
    this.name = name;
    this.tail = tail;
    this.pipe = openNamedPipe(join(run, name));
  }

  get target(): number | 'pipe' {
    return this.pipe?.writer ?? 'pipe';
  }

  start(child: ChildProcess): void {
    const { name, pipe } = this;
    if (pipe !== null) closeSync(pipe.writer);
    const source = pipe ? new Socket({ fd: pipe.reader, writable: false }) : child[name];
    this.source = source;
    source?.on('error', () => this.close());
    source?.on('data', (chunk: Buffer) => {
      this.readBytes += chunk.length;
      this.tail.add(name, chunk);
      if (standardOutput(name).relay(chunk) === 'written' || this.isFinishing) return;
      source.pause();
      void this.drain().then(() => source.resume());
    });
  }

  async finish(): Promise<void> {
    const { name, pipe, source } = this;
    if (!source) return;
    this.isFinishing = true;
    source.resume();
    const limit = this.readBytes + MAX_FINAL_BYTES;
    const deadlineMs = this.clock.elapsedMs() + 10 * QUIET_MS;
    for (let before = -1; source.readable && before < this.readBytes && this.readBytes < limit; ) {
      before = this.readBytes;
      await loopIterations(2);
      if (this.clock.elapsedMs() > deadlineMs) break;
      if (pipe === null && before === this.readBytes) await sleep(this.clock, QUIET_MS);
    }
    const hasWriter = source.readable;
    source.destroy();
    if (this.readBytes > 0) await this.drain();
    // Without a reader, a descendant that outlives the run would be killed by its next write.
    if (hasWriter && pipe?.spareReader !== undefined)
      spawn('cat', { stdio: [pipe.spareReader, DESCRIPTORS[name], 'ignore'], detached: true })
        .on('error', () => {})
        .unref();
  }

  private async drain(): Promise<void> {
    for (let attempt = 0; !(this.isSignaled && this.isFinishing); attempt++) {
      const state = standardOutput(this.name).relay();
      if (state === 'failed') this.close();
      if (state !== 'waiting') return;
      await sleep(this.clock, Math.min(1 + attempt, MAX_POLL_MS));
    }
  }

  /** The command's next write fails, as it would have without the relay. */
  private close(): void {
    this.source?.destroy();
    if (this.pipe?.spareReader === undefined) return;
    closeSync(this.pipe.spareReader);
    this.pipe.spareReader = undefined;
  }
}

interface OutputFile {
  readonly name: StreamName;
  readonly reader: number;
  /** Its size before the command. */
  readonly start: number;
}

/** Null unless the stream is a readable file, on a system with /proc. */
function reopenFile(name: StreamName): OutputFile | null {
  try {
    const stats = fstatSync(DESCRIPTORS[name]);
    if (!stats.isFile()) return null;
    return { name, reader: openSync(`/proc/self/fd/${DESCRIPTORS[name]}`, 'r'), start: stats.size };
  } catch {
    return null;
  }
}

interface NamedPipe {
  readonly reader: number;
  /** Stays open when the stream closes `reader`. */
  spareReader: number | undefined;
  readonly writer: number;
}

/** Null without `mkfifo`, and in runtimes that cannot make a socket from a descriptor. */
function openNamedPipe(path: string): NamedPipe | null {
  if (process.platform === 'win32' || process.versions.bun || process.versions.deno) return null;
  if (spawnSync('mkfifo', [path], { stdio: 'ignore' }).status !== 0) return null;
  const openReader = () => openSync(path, constants.O_RDONLY | constants.O_NONBLOCK);
  return { reader: openReader(), spareReader: openReader(), writer: openSync(path, 'w') };
}

function haveOneDestination(): boolean {
  const [stdout, stderr] = [fstatSync(1, { bigint: true }), fstatSync(2, { bigint: true })];
  return stdout.ino !== 0n && stdout.ino === stderr.ino && stdout.dev === stderr.dev;
}
