/**
 * Bun's test runner replaces no function: it fakes time within the runtime, for `node:timers` and `performance.now` too.
 * Only the date of another context and the timeout of `Atomics.waitAsync` stay real.
 */
import { performance } from 'node:perf_hooks';
import { runInNewContext } from 'node:vm';

class BunFakes {
  /** The call must stand in the other context too: Bun compiles a call of any `Date.now` to the date of the caller's. */
  readonly realNow = runInNewContext('() => Date.now()') as () => number;
  private readonly originMs = this.realNow() - (this.hasTimers ? 0 : performance.now());
  private lastElapsedMs = 0;

  /** Whether `useFakeTimers` is on. */
  get hasTimers(): boolean {
    return 'clock' in globalThis.setTimeout;
  }

  /** Whether that is on, or `setSystemTime`. */
  get hasDate(): boolean {
    const [earliestMs, dateMs, latestMs] = [this.realNow(), Date.now(), this.realNow()];
    return this.hasTimers || dateMs < earliestMs || dateMs > latestMs;
  }

  /** As the real `performance.now`. */
  elapsedMs(): number {
    const elapsedMs = this.hasTimers ? this.realNow() - this.originMs : performance.now();
    this.lastElapsedMs = Math.max(this.lastElapsedMs, elapsedMs);
    return this.lastElapsedMs;
  }

  /** A timer in real time. Returns a function that cancels it. */
  startTimer(task: () => void, delayMs: number): () => void {
    const cell = new Int32Array(new SharedArrayBuffer(4));
    const { value } = Atomics.waitAsync(cell, 0, 0, Math.max(1, delayMs));
    let isWanted = true;
    void Promise.resolve(value).then(() => isWanted && task());
    return () => {
      isWanted = false;
      Atomics.notify(cell, 0);
    };
  }
}

/** Null in other runtimes. */
export const BUN_FAKES = process.versions.bun === undefined ? null : new BunFakes();
