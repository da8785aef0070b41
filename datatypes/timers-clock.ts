/**
 * A clock that follows the fake timers of a test runner (jest, vitest, Bun, sinon or `node:test`), and real time without them.
 *
 * `Date.now` and `setTimeout` are looked up at each use, so a test may install and remove fakes at any time. Timeouts
 * that clients wait for, e.g. of BLPOP or CLIENT PAUSE, are timers of the test runner. The server's recurring tasks run
 * in real time: as fake timers they would keep `runAllTimers` from ending, and `getTimerCount` would count them.
 *
 * A test runner drops its timers when a test removes the fakes, and may change the date without running any. So while
 * there are timeouts, a check in real time runs those that are overdue and sets again those that were lost.
 */
import { runInThisContext } from 'node:vm';
import { BUN_FAKES } from './bun-fakes.js';
import { type Clock, isNativeDateNow, SystemClock, type Timer } from './clock.js';

/** The object in which `Date` and the timer functions are looked up. */
export interface TimerGlobals {
  readonly Date: { now(): number };
  setTimeout(task: () => void, delayMs: number): unknown;
  clearTimeout(timer: unknown): void;
}

/** How often lost and overdue timeouts are looked for, in real time. */
const CHECK_PERIOD_MS = 10;
/** A timeout keeps the process alive for at least this long, so that the test can remove its fakes. */
const MIN_KEEP_ALIVE_MS = 1000;

interface Timeout {
  /** In terms of `elapsedMs`. */
  readonly dueAtMs: number;
  readonly task: () => void;
  /** The `setTimeout`, real or fake, that it was set with. */
  setTimeout: TimerGlobals['setTimeout'];
  clear: () => void;
}

export class TimersClock implements Clock {
  readonly expiresOnTime = true;
  private globals: TimerGlobals;
  private readonly system = new SystemClock({ keepsAlive: false });
  /** Each with a real timer that keeps the process alive. */
  private readonly timeouts = new Map<Timeout, Timer>();
  private checks: Timer | null = null;
  /** The last `Date.now` that was found, and whether it is a fake. */
  private dateNow: (() => number) | null = null;
  private isFake = false;
  private isFakedByBun = false;
  private nowMs: number;
  private passedMs = 0;
  /** While `runAsOf` runs a task: how far the fake date is ahead of the task's date. */
  private aheadMs = 0;
  /** Difference between `passedMs` and the fake date, or the `elapsedMs` of the system. */
  private offsetMs = 0;

  /** @param globals - By default the global object of the realm in which this module was loaded. */
  constructor(globals: TimerGlobals = globalThis as unknown as TimerGlobals) {
    this.globals = globals;
    this.nowMs = globals.Date.now();
    this.refresh();
  }

  get isMovedByHand(): boolean {
    return this.isFake;
  }

  now(): number {
    return this.nowMs;
  }

  refresh(): number {
    this.followDate();
    if (this.isFake) {
      this.nowMs = this.fakeMs;
      return this.pass(this.nowMs);
    }
    const systemMs = this.system.refresh();
    this.nowMs = this.system.now();
    return this.pass(systemMs);
  }

  nowMicros(): number {
    return this.isFake ? this.fakeMs * 1000 : this.system.nowMicros();
  }

  /** Advances with the date, but does not decrease when the date is set back. */
  elapsedMs(): number {
    return this.pass(this.isFake ? this.fakeMs : this.system.elapsedMs());
  }

  /** A delay of 0 ms only waits for the next iteration of the event loop, so it always uses a real timer. */
  after(delayMs: number, task: () => void): Timer {
    if (delayMs <= 0) return this.system.after(delayMs, task);
    const { setTimeout } = this.globals;
    const dueAtMs = this.elapsedMs() + delayMs;
    const timeout: Timeout = { dueAtMs, task, setTimeout, clear: () => {} };
    this.set(timeout, Math.max(0, delayMs - this.aheadMs));
    // A fake timer does not keep the process alive, so a real one does, for as long as the timeout would last.
    const keepAlive = this.system.after(Math.max(MIN_KEEP_ALIVE_MS, delayMs), () => {});
    this.timeouts.set(timeout, keepAlive);
    this.checks ??= this.every(
      () => CHECK_PERIOD_MS,
      () => this.checkTimeouts(),
    );
    return { cancel: () => this.delete(timeout) };
  }

  every(periodMs: () => number, task: () => void): Timer {
    return this.system.every(periodMs, task);
  }

  /** After a test file, jest deletes the properties of its globals, and warns when code still reads them. @internal */
  leaveGlobals(): void {
    this.globals = runInThisContext('globalThis');
  }

  beforeMove(task: () => void): Timer {
    this.followDate();
    if (!this.isFake) return { cancel() {} };
    const dateMs = this.fakeMs;
    return { cancel: this.startTimer(() => this.runAsOf(dateMs, task), 0) };
  }

  /** Returns a function that cancels the timer. */
  private startTimer(task: () => void, delayMs: number): () => void {
    const { clearTimeout } = this.globals;
    let hasRun = false;
    const timer = this.globals.setTimeout(() => {
      hasRun = true;
      task();
    }, delayMs);
    return () => {
      // If a timer is cleared while its task runs, the fake timers of `node:test` remove the next timer instead.
      if (!hasRun) clearTimeout(timer);
    };
  }

  /** Runs `task` with this date. `node:test` changes the date to the new one before it runs the first timer. */
  private runAsOf(dateMs: number, task: () => void): void {
    this.aheadMs = this.fakeMs - dateMs;
    task();
    this.aheadMs = 0;
  }

  /** The date, when it is a fake. */
  private get fakeMs(): number {
    return Math.floor(this.globals.Date.now()) - this.aheadMs;
  }

  /** Notices when a test has installed or removed fakes, and keeps `elapsedMs` continuous across the change. */
  private followDate(): void {
    const { now } = this.globals.Date;
    const isFakedByBun = BUN_FAKES?.hasDate === true;
    if (now === this.dateNow && isFakedByBun === this.isFakedByBun) return;
    this.dateNow = now;
    this.isFakedByBun = isFakedByBun;
    this.isFake = isFakedByBun || !isNativeDateNow(now);
    const dateMs = this.globals.Date.now();
    // In whole milliseconds like the fake date. With a fraction, a timer could be due 1 ms after its fake timer runs.
    this.passedMs = Math.ceil(this.passedMs + Math.max(0, dateMs - this.nowMs));
    this.offsetMs = this.passedMs - (this.isFake ? dateMs : this.system.elapsedMs());
  }

  /** Updates `passedMs` from the fake date, or the `elapsedMs` of the system. */
  private pass(sourceMs: number): number {
    const passedMs = this.offsetMs + sourceMs;
    if (passedMs >= this.passedMs) this.passedMs = passedMs;
    else this.offsetMs = this.passedMs - sourceMs;
    return this.passedMs;
  }

  private set(timeout: Timeout, delayMs: number): void {
    timeout.setTimeout = this.globals.setTimeout;
    timeout.clear = this.startTimer(() => this.run(timeout), delayMs);
  }

  private run(timeout: Timeout): void {
    this.delete(timeout);
    // A fake date may stand still while the fake timers run.
    this.pass(Math.max(timeout.dueAtMs, this.elapsedMs()) - this.offsetMs);
    timeout.task();
  }

  private delete(timeout: Timeout): void {
    timeout.clear();
    this.timeouts.get(timeout)?.cancel();
    this.timeouts.delete(timeout);
    if (this.timeouts.size > 0) return;
    this.checks?.cancel();
    this.checks = null;
  }

  /** Runs overdue timeouts, and sets those again whose `setTimeout` was replaced since. */
  private checkTimeouts(): void {
    const elapsedMs = this.refresh();
    const { setTimeout } = this.globals;
    for (const timeout of [...this.timeouts.keys()].sort((a, b) => a.dueAtMs - b.dueAtMs)) {
      if (timeout.dueAtMs <= elapsedMs) this.run(timeout);
      else if (timeout.setTimeout !== setTimeout) {
        timeout.clear();
        this.set(timeout, timeout.dueAtMs - elapsedMs);
      }
    }
  }
}
