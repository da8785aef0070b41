/** The skipping time, as a server's `TimersClock` sees it while a test has no fakes. */
import { type Deadlines, SystemClock, type Timer } from '../../runtime/clock.js';
import type { BaseClock } from '../../runtime/timers-clock.js';
import type { Routine, SkippingTime } from './skipping-time.js';

export class ServerTime implements BaseClock {
  readonly deadlines = new Set<Deadlines>();
  isShared = false;
  private readonly time: SkippingTime;
  /** Its timers are skipped like all others. */
  private readonly system = new SystemClock();
  private nowMs = 0;

  constructor(time: SkippingTime) {
    this.time = time;
    this.refresh();
  }

  isOwnDate(now: unknown): boolean {
    return this.time.isOwn(now);
  }

  now(): number {
    return this.nowMs;
  }

  refresh(): number {
    this.time.pause();
    this.nowMs = Math.floor(this.time.dateMs());
    return this.time.elapsedMs();
  }

  countWork(): void {
    this.time.resume();
  }

  nowMicros(): number {
    return Math.floor(this.time.dateMs() * 1000);
  }

  elapsedMs(): number {
    return this.time.elapsedMs();
  }

  after(delayMs: number, task: () => void): Timer {
    return this.system.after(delayMs, task);
  }

  every(periodMs: () => number, task: () => void): Timer {
    const { time } = this;
    const routine: Routine = {
      atMs: time.elapsedMs() + periodMs(),
      clock: this,
      run() {
        routine.atMs = time.elapsedMs() + Math.max(1, periodMs());
        task();
      },
    };
    time.routines.add(routine);
    time.wake();
    return { cancel: () => time.routines.delete(routine) };
  }
}
