/**
 * Programs that a Sentinel runs when something happens: `notification-script` and `client-reconfig-script`.
 *
 * A few run at a time, the oldest first. One that ends with code 1, or by a signal, is tried again later.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { constants } from 'node:os';
import type { Periods } from '../../replication/sentinel/state.js';
import { inputPath } from '../config/file-path.js';
import type { ServerContext } from '../context/context.js';

const MAX_WAITING = 256;
const MAX_RUNNING = 16;
const MAX_TRIES = 10;
/** A script ends with this code to be tried again. */
const TRY_AGAIN = 1;
/** The code of a program that cannot be started. */
const NOT_STARTED = 2;

export interface SentinelScript {
  /** The path and the arguments, as byte strings. */
  readonly words: readonly string[];
  tries: number;
  /** When it was started, or is to be started again; 0 for at once. */
  atMs: number;
  /** Null while it does not run. */
  process: ChildProcess | null;
}

export interface ScriptEvents {
  event(level: 'debug' | 'warning', type: string, message: string): void;
}

export class SentinelScripts {
  readonly queue: SentinelScript[] = [];
  private readonly context: ServerContext;
  private readonly periods: Periods;
  private readonly events: ScriptEvents;

  constructor(context: ServerContext, periods: Periods, events: ScriptEvents) {
    this.context = context;
    this.periods = periods;
    this.events = events;
  }

  get running(): readonly SentinelScript[] {
    return this.queue.filter(({ process }) => process !== null);
  }

  add(words: readonly string[]): void {
    this.queue.push({ words, tries: 0, atMs: 0, process: null });
    if (this.queue.length <= MAX_WAITING) return;
    const oldest = this.queue.findIndex(({ process }) => process === null);
    this.queue.splice(oldest, 1);
  }

  /** Starts what is due, and ends what takes too long. */
  tick(nowMs: number): void {
    let running = this.running.length;
    for (const script of this.queue) {
      if (script.process !== null) this.endIfLate(script, nowMs);
      else if (running < MAX_RUNNING && script.atMs <= nowMs) {
        this.start(script, nowMs);
        running++;
      }
    }
  }

  private endIfLate({ atMs, process, words }: SentinelScript, nowMs: number): void {
    if (process === null || process.killed) return;
    if (nowMs - atMs <= this.periods['script-max-runtime']) return;
    this.events.event('warning', '-script-timeout', `${words[0]} ${process.pid}`);
    process.kill('SIGKILL');
  }

  private start(script: SentinelScript, nowMs: number): void {
    const { background, config } = this.context;
    const [path = '', ...args] = script.words;
    const process = spawn(
      inputPath(config, path),
      args.map((word) => Buffer.from(word, 'latin1').toString()),
      { cwd: inputPath(config, '.'), stdio: ['ignore', 'inherit', 'inherit'] },
    );
    script.process = process;
    script.atMs = nowMs;
    script.tries++;
    process.once('error', () => {
      if (process.pid !== undefined) return;
      background.run(() => this.ended(script, NOT_STARTED, null));
    });
    process.once('exit', (code, signal) =>
      background.run(() => this.ended(script, code ?? 0, signal)),
    );
    this.events.event('debug', '+script-child', String(process.pid));
  }

  private ended(script: SentinelScript, code: number, signalName: NodeJS.Signals | null): void {
    const { tries, words } = script;
    const signal = signalName === null ? 0 : constants.signals[signalName];
    this.events.event('debug', '-script-child', `${script.process?.pid} ${code} ${signal}`);
    script.process = null;
    if ((signal !== 0 || code === TRY_AGAIN) && tries < MAX_TRIES) {
      script.atMs += this.periods['script-retry-delay'] * 2 ** (tries - 1);
      return;
    }
    if (signal !== 0 || code !== 0) {
      this.events.event('warning', '-script-error', `${words[0]} ${signal} ${code}`);
    }
    this.queue.splice(this.queue.indexOf(script), 1);
  }
}
