/**
 * A clock that follows the fake timers of a test runner (jest, vitest, Bun, sinon or `node:test`), and real time without them.
 *
 * `Date.now` and `setTimeout` are looked up at each use, so a test may install and remove fakes at any time. Timeouts
 * that clients wait for, e.g. of BLPOP or CLIENT PAUSE, are timers of the test runner. The server's recurring tasks run
 * in real time: as fake timers they would keep `runAllTimers` from ending, and `getTimerCount` would count them.
 *
 * A test runner drops its timers when a test removes the fakes, and may change the date without running any. So while
 * there are timeouts, a check in real time runs those that are overdue and sets again those that were lost.
 *
 * A mock may also be broken, such as a `Date.now` that returns undefined after `jest.resetAllMocks()`. Real time applies
 * for as long as it is.
 */
import { runInThisContext } from 'node:vm';
import type { TimerGlobals } from '../api/index.js';
import { BUN_FAKES } from './bun-fakes.js';
import { type Clock, type Deadlines, isNativeDateNow, SystemClock, type Timer } from './clock.js';
import { AWAITED_TIMER } from './true-timers.js';

/** How often lost and overdue timeouts are looked for, in real time. */
const CHECK_PERIOD_MS = 10;
/** A timeout keeps the process alive for at least this long, so that the test can remove its fakes. */
const MIN_KEEP_ALIVE_MS = 1000;
/** The latest date that `Date` can represent. */
const MAX_DATE_MS = 8.64e15;
/** A jump of the date counts as about a year at most. Many longer ones would use up the precision of `elapsedMs`. */
const MAX_JUMP_MS = 2 ** 35;

interface Timeout {
  /** In terms of `elapsedMs`. */
  readonly dueAtMs: number;
  readonly task: () => void;
  /** The `setTimeout`, real or fake, that it was set with. */
  setTimeout: TimerGlobals['setTimeout'];
  clear: () => void;
}

/** The time that applies without fakes. The clock `skip` has its own. */
export interface BaseClock extends Clock {
  /** Whether this `Date.now` shows that time. */
  isOwnDate?(now: unknown): boolean;
}

export class TimersClock implements Clock {
  readonly expiresOnTime = true;
  steadyMs = 0;
  returnedMs = 0;
  private globals: TimerGlobals;
  private readonly real = new SystemClock({ keepsAlive: false });
  private readonly system: BaseClock;
  /** Each with a real timer that keeps the process alive. */
  private readonly timeouts = new Map<Timeout, Timer>();
  private checks: Timer | null = null;
  /** The last `Date.now` that was found, and whether it is a fake. */
  private dateNow: unknown = null;
  private isNativeNow = false;
  /** The fake date when it was last read; null while the date is real. */
  private fakeDateMs: number | null = null;
  private nowMs: number;
  private passedMs = 0;
  /** While `runAsOf` runs a task: how far the fake date is ahead of the task's date. */
  private aheadMs = 0;
  /** Difference between `passedMs` and the fake date, or the `elapsedMs` of the system. */
  private offsetMs = 0;

  constructor(globals: TimerGlobals = globalThis as unknown as TimerGlobals, base?: BaseClock) {
    this.system = base ?? this.real;
    this.globals = globals;
    this.nowMs = this.readFakeDate() ?? this.system.now();
    this.offsetMs = -this.system.elapsedMs();
    this.refresh();
  }

  get isMovedByHand(): boolean {
    return this.fakeDateMs !== null;
  }

  /** Fake timers jump without a stop at each. */
  get deadlines(): Set<Deadlines> | undefined {
    return this.isMovedByHand ? undefined : this.system.deadlines;
  }

  get isShared(): boolean {
    return this.system.isShared ?? false;
  }

  set isShared(isShared: boolean) {
    this.system.isShared = isShared;
  }

  countWork(): void {
    this.system.countWork?.();
  }

  now(): number {
    return this.nowMs;
  }

  refresh(): number {
    const fakeMs = this.followDate();
    const elapsedMs = this.pass(fakeMs ?? this.system.refresh());
    this.nowMs = fakeMs ?? this.system.now();
    this.steadyMs = Math.floor(elapsedMs);
    return elapsedMs;
  }

  nowMicros(): number {
    const { fakeMs } = this;
    return fakeMs === null ? this.system.nowMicros() : fakeMs * 1000;
  }

  elapsedMs(): number {
    return this.pass(this.fakeMs ?? this.system.elapsedMs());
  }

  after(delayMs: number, task: () => void): Timer {
    if (delayMs <= 0) return this.system.after(delayMs, task);
    const { setTimeout } = this.globals;
    const dueAtMs = this.elapsedMs() + delayMs;
    const timeout: Timeout = { dueAtMs, task, setTimeout, clear: () => {} };
    this.set(timeout, Math.max(0, delayMs - this.aheadMs));
    // A fake timer does not keep the process alive, so a real one does, for as long as the timeout would last.
    const keepAlive = this.system.after(Math.max(MIN_KEEP_ALIVE_MS, delayMs), () => {});
    this.timeouts.set(timeout, keepAlive);
    this.checks ??= this.real.every(
      () => CHECK_PERIOD_MS,
      () => this.checkTimeouts(),
    );
    return { cancel: () => this.delete(timeout) };
  }

  every(periodMs: () => number, task: () => void): Timer {
    return this.system.every(periodMs, task);
  }

  /** After a test file, jest deletes the properties of its globals, and warns when code still reads them. */
  leaveGlobals(): void {
    this.globals = runInThisContext('globalThis');
  }

  beforeMove(task: () => void): Timer {
    const dateMs = this.followDate();
    if (dateMs === null) return { cancel() {} };
    return { cancel: this.startTimer(() => this.runAsOf(dateMs, task), 0) };
  }

  /** Returns a function that cancels the timer. If a mock never runs the task, `checkTimeouts` or `runSoon` does. */
  private startTimer(task: () => void, delayMs: number): () => void {
    const { globals } = this;
    const { clearTimeout } = globals;
    // A mock may call the task immediately, which would be in the middle of a command.
    let isPending = false;
    const run = () => {
      if (!isPending) return;
      isPending = false;
      task();
    };
    const marks = this.system === this.real ? [] : [AWAITED_TIMER];
    const timer = unlessBroken(() =>
      Reflect.apply(globals.setTimeout, globals, [run, delayMs, ...marks]),
    );
    isPending = true;
    return () => {
      // Asked to clear a timer that has run, or that a reset has dropped, the fakes of `node:test` remove another one.
      if (isPending && !('priorityQueuePosition' in Object(timer)))
        unlessBroken(() => clearTimeout(timer));
      isPending = false;
    };
  }

  /** Runs `task` with this date. `node:test` changes the date to the new one before it runs the first timer. */
  private runAsOf(dateMs: number, task: () => void): void {
    this.aheadMs = (this.followDate() ?? dateMs) - dateMs;
    try {
      task();
    } finally {
      this.aheadMs = 0;
    }
  }

  /** As `followDate`, but only `refresh` looks for newly installed fakes. */
  private get fakeMs(): number | null {
    return this.fakeDateMs === null ? null : this.followDate();
  }

  /** Null if the date is real, or its mock is broken. */
  private readFakeDate(): number | null {
    const now: unknown = this.globals.Date?.now;
    if (now !== this.dateNow) {
      this.dateNow = now;
      this.isNativeNow =
        typeof now === 'function' &&
        (this.system.isOwnDate?.(now) || isNativeDateNow(now as () => number));
    }
    if (this.isNativeNow && !BUN_FAKES?.hasDate) return null;
    const dateMs = unlessBroken(() => Math.floor(Number(this.globals.Date.now() ?? Number.NaN)));
    return dateMs !== undefined && Math.abs(dateMs) <= MAX_DATE_MS ? dateMs : null;
  }

  /**
   * Notices when a test has installed or removed fakes, and keeps `elapsedMs` continuous across the change.
   *
   * @returns The fake date; null while the date is real.
   */
  private followDate(): number | null {
    const { fakeDateMs: beforeMs, system } = this;
    const fakeMs = this.readFakeDate();
    this.fakeDateMs = fakeMs;
    if ((fakeMs === null) !== (beforeMs === null)) {
      const systemMs = system.refresh();
      const dateJumpMs = (fakeMs ?? system.now()) - (beforeMs ?? this.nowMs);
      const jumpMs = Math.min(Math.max(0, dateJumpMs), MAX_JUMP_MS);
      if (fakeMs === null) this.returnedMs += jumpMs;
      // In whole milliseconds like the fake date. With a fraction, a timer could be due 1 ms after its fake timer runs.
      this.passedMs = Math.ceil(this.passedMs + jumpMs);
      this.offsetMs = this.passedMs - (fakeMs ?? systemMs);
    }
    return fakeMs === null ? null : fakeMs - this.aheadMs;
  }

  /** Updates `passedMs` from the fake date, or the `elapsedMs` of the system. */
  private pass(sourceMs: number): number {
    const passedMs = this.offsetMs + sourceMs;
    this.passedMs = Math.min(Math.max(passedMs, this.passedMs), this.passedMs + MAX_JUMP_MS);
    if (passedMs !== this.passedMs) this.offsetMs = this.passedMs - sourceMs;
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

/** Calls a function that a test may have mocked. Returns undefined if it throws. */
function unlessBroken<T>(call: () => T): T | undefined {
  try {
    return call();
  } catch {
    return undefined;
  }
}
