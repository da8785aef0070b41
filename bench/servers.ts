/** Starts the two compared servers as child processes, without save points. */

import { type ChildProcess, spawn } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { freePort } from '../tests/helpers/ports.js';
import { findReference, type Reference } from '../tests/helpers/reference.js';
import { connect } from '../tests/helpers/wire.js';

const MAIN = fileURLToPath(new URL('../bundle/main.js', import.meta.url));
const TURN_WATCH = new URL('turn-watch.js', import.meta.url).href;

/** Linux counts the CPU time of processes in hundredths of a second. */
const MICROSECONDS_PER_TICK = 10_000;

/** An idle server uses less CPU time than this in each interval. */
const IDLE_MICROS = 25_000;
const IDLE_INTERVAL_MS = 500;
const MAX_IDLE_WAIT_MS = 30_000;

/** A program that is compared, and how to start it. */
export interface Contestant {
  readonly name: string;
  readonly command: readonly [program: string, ...args: string[]];
  /** Whether `turn-watch.ts` measures the rounds of its event loop. */
  readonly isWatched?: boolean;
}

/** The programs of Valkey. Throws when they are not installed. */
export function reference(): Reference {
  const found = findReference();
  if (found) return found;
  throw new Error(
    'Cannot compare: valkey-server must be on PATH, or in the bin folder of $VALKEY_REFERENCE: it is in neither',
  );
}

/** Our server, then Valkey. @param hasMemos - Off by default, because a benchmark repeats its reads far more than programs do. */
export function contestants(hasMemos = false): readonly [Contestant, Contestant] {
  const memos = hasMemos ? [] : ['--reply-memos-max-size', '0'];
  return [
    { name: 'valkey-ts', command: [process.execPath, MAIN, ...memos] },
    { name: 'Valkey', command: [reference().server] },
  ];
}

/** Our server with `turn-watch.ts`, then Valkey. */
export function watchedContestants(): readonly [Contestant, Contestant] {
  const [ours, real] = contestants();
  const [program, ...args] = ours.command;
  const command = [program, '--import', TURN_WATCH, ...args] as const;
  return [{ name: ours.name, command, isWatched: true }, real];
}

/** A running server, with measurements of its process. */
export class MeasuredServer {
  readonly name: string;
  readonly port: number;
  private readonly child: ChildProcess;

  private constructor(name: string, port: number, child: ChildProcess) {
    this.name = name;
    this.port = port;
    this.child = child;
  }

  /** Starts a server. Resolves when it accepts connections. @param more - Returns further arguments for it. */
  static async start(
    { name, command }: Contestant,
    more: (port: number) => readonly string[] = () => [],
  ): Promise<MeasuredServer> {
    const [program, ...args] = command;
    const port = await freePort();
    const settings = ['--port', `${port}`, '--bind', '127.0.0.1', '--save', '', '--dir', tmpdir()];
    const child = spawn(program, [...args, ...settings, ...more(port)], {
      stdio: ['ignore', 'pipe', 'inherit', 'ipc'],
    });
    await new Promise<void>((resolve, reject) => {
      child.once('error', reject);
      child.once('exit', (code) =>
        reject(new Error(`Cannot start ${name}: it ended with ${code}`)),
      );
      let log = '';
      child.stdout?.setEncoding('utf8').on('data', (text: string) => {
        log += text;
        if (log.includes('Ready to accept connections')) resolve();
      });
    });
    return new MeasuredServer(name, port, child);
  }

  /** Waits for the work that follows startup, such as the start of the log's thread. */
  async untilIdle(): Promise<void> {
    for (let waitedMs = 0; waitedMs < MAX_IDLE_WAIT_MS; waitedMs += IDLE_INTERVAL_MS) {
      const before = this.cpuMicros();
      await sleep(IDLE_INTERVAL_MS);
      if (this.cpuMicros() - before < IDLE_MICROS) return;
    }
    throw new Error(`Cannot measure ${this.name}: it is still busy after ${MAX_IDLE_WAIT_MS} ms`);
  }

  /** The longest round of the event loop since the last call, in ms. Only for a watched server. */
  longestTurnMs(): Promise<number> {
    return new Promise((resolve) => {
      this.child.once('message', (longestMs) => resolve(Number(longestMs)));
      this.child.send('longest');
    });
  }

  /** The CPU time used so far by all threads, in microseconds. */
  cpuMicros(): number {
    return this.microsIn(`/proc/${this.child.pid}/stat`);
  }

  /** As `cpuMicros`, but not rounded to hundredths of a second, and without threads that have ended. */
  exactCpuMicros(): number {
    const threads = readdirSync(`/proc/${this.child.pid}/task`);
    return threads.reduce((sum, thread) => sum + this.exactThreadMicros(thread), 0);
  }

  /** As `exactCpuMicros`, of one thread. The default is the one that runs commands. */
  exactThreadMicros(thread = `${this.child.pid}`): number {
    const file = `/proc/${this.child.pid}/task/${thread}/schedstat`;
    return Number.parseInt(readFileSync(file, 'latin1'), 10) / 1000;
  }

  /** As `cpuMicros`, of the thread that runs commands. */
  mainThreadMicros(): number {
    return this.microsIn(`/proc/${this.child.pid}/task/${this.child.pid}/stat`);
  }

  private microsIn(file: string): number {
    const stat = readFileSync(file, 'latin1');
    // The name of the program may contain spaces. After it, utime and stime are the 12th and 13th fields.
    const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
    return (Number(fields[11]) + Number(fields[12])) * MICROSECONDS_PER_TICK;
  }

  /** The resident memory of the process, in bytes. */
  residentBytes(): number {
    return this.bytesInStatus('VmRSS');
  }

  /** The most that `residentBytes` has been. */
  peakResidentBytes(): number {
    return this.bytesInStatus('VmHWM');
  }

  private bytesInStatus(field: string): number {
    const status = readFileSync(`/proc/${this.child.pid}/status`, 'latin1');
    return Number(new RegExp(`${field}:\\s+(\\d+)`).exec(status)?.[1]) * 1024;
  }

  /** A number in INFO; null if the field is missing. */
  async info(section: string, field: string): Promise<number | null> {
    const wire = await connect(this.port);
    const reply = `${await wire.send(['INFO', section])}`;
    wire.close();
    const found = new RegExp(`^${field}:(\\d+)`, 'm').exec(reply);
    return found ? Number(found[1]) : null;
  }

  get isRunning(): boolean {
    return this.child.exitCode === null && this.child.signalCode === null;
  }

  /** Kills the process. */
  stop(): Promise<void> {
    return new Promise((resolve) => {
      this.child.once('exit', () => resolve());
      this.child.kill('SIGKILL');
    });
  }
}

/**
 * Starts both servers, runs `work` with them, and stops them, also after an error.
 *
 * @param settings - Returns further arguments for a server. Called once for each server.
 */
export async function withBoth<T>(
  work: (ours: MeasuredServer, real: MeasuredServer) => Promise<T>,
  settings: (port: number) => readonly string[] = () => [],
  [first, second] = contestants(),
): Promise<T> {
  const ours = await MeasuredServer.start(first, settings);
  try {
    const real = await MeasuredServer.start(second, settings);
    try {
      return await work(ours, real);
    } finally {
      await real.stop();
    }
  } finally {
    await ours.stop();
  }
}
