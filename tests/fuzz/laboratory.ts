/** Runs trials in a worker thread, and detects when the thread ends, hangs or loops. */
import { once } from 'node:events';
import { setInterval } from 'node:timers/promises';
import { Worker } from 'node:worker_threads';
import { cpuTimeMs } from './cpu-time.js';
import type { Step } from './step.js';

/** A request to the worker thread: about the trial of a seed, or about the given steps. */
export interface Question {
  readonly wants: 'steps' | 'failure';
  readonly seed: number;
  readonly steps?: readonly Step[];
}

/** The promise that is broken when the thread ends or does not answer. It takes long to detect that. */
export const STAYS_ALIVE = 'The server neither ends its process nor hangs';
/** The limit for the JavaScript heap of the thread. */
const HEAP_MB = 96;
/** The interval at which the thread is checked. */
const CHECK_INTERVAL_MS = 500;
/** A hundred times the CPU time of a usual trial. Unlike elapsed time, it does not depend on other processes. */
const MAX_CPU_MS = 30_000;
/** After this number of successive checks without any work, the trial hangs. */
const MAX_IDLE_CHECKS = 120;
const IDLE_CPU_MS = 5;

export class Laboratory {
  private worker: Worker | null = null;

  stepsOf(seed: number): Promise<readonly Step[]> {
    return this.ask({ wants: 'steps', seed });
  }

  /** Runs the trial of a seed. Resolves to the broken promise and, below it, the details; null if none is broken. */
  failureOfSeed(seed: number): Promise<string | null> {
    return this.failure({ wants: 'failure', seed });
  }

  failureOf(steps: readonly Step[]): Promise<string | null> {
    return this.failure({ wants: 'failure', seed: 0, steps });
  }

  async close(): Promise<void> {
    await this.worker?.terminate();
    this.worker = null;
  }

  private failure(question: Question): Promise<string | null> {
    return this.ask<string | null>(question).catch((error: Error) => {
      return `${STAYS_ALIVE}\n${error.stack}`;
    });
  }

  /** @throws {Error} When the thread ends, or does not answer. */
  private async ask<Answer>(question: Question): Promise<Answer> {
    this.worker ??= new Worker(new URL('./worker.js', import.meta.url), {
      resourceLimits: { maxOldGenerationSizeMb: HEAP_MB },
    });
    const { worker } = this;
    const isOver = new AbortController();
    const { signal } = isOver;
    const end = once(worker, 'exit', { signal }).then(([code]) => {
      throw new Error(`The thread ended with ${code}`);
    });
    try {
      worker.postMessage(question);
      const answer = once(worker, 'message', { signal });
      const [first] = await Promise.race([answer, end, watchWork(signal)]);
      return first;
    } catch (error) {
      await this.close();
      throw error;
    } finally {
      isOver.abort();
    }
  }
}

/** Rejects when the process uses too much CPU time from now on, or none at all. */
async function watchWork(signal: AbortSignal): Promise<never> {
  const startMs = cpuTimeMs();
  let lastMs = 0;
  let idleChecks = 0;
  for await (const _ of setInterval(CHECK_INTERVAL_MS, null, { signal })) {
    const cpuMs = cpuTimeMs() - startMs;
    idleChecks = cpuMs - lastMs < IDLE_CPU_MS ? idleChecks + 1 : 0;
    lastMs = cpuMs;
    if (cpuMs > MAX_CPU_MS) throw new Error('The trial does not end');
    if (idleChecks > MAX_IDLE_CHECKS) throw new Error('The trial hangs');
  }
  throw new Error('The clock has stopped');
}
