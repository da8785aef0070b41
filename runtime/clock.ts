import { performance } from 'node:perf_hooks';
import { runInNewContext } from 'node:vm';
import type * as Api from '../api/index.js';
import type { Timer } from '../api/index.js';
import { BUN_FAKES } from './bun-fakes.js';
import { A_DATE, A_DURATION, check } from './checks.js';
import { afterNextEvent, loopIterations, nextIteration } from './event-loop.js';
import { Quiet } from './quiet.js';
import { elapsedNow, startTimer } from './true-timers.js';

export type { Timer } from '../api/index.js';

/** Node's timers accept 31 bits of milliseconds. A longer wait needs several in sequence. */
export const MAX_TIMER_MS = 2 ** 31 - 1;

// The real date, even when a test runner has replaced `Date.now` by a fake.
const systemNow =
  BUN_FAKES?.realNow ??
  (isNativeDateNow(Date.now) ? Date.now : (runInNewContext('Date.now') as () => number));
const { timeOrigin } = performance;
/** How often SystemClock compares its date with the system's, which an administrator may change. In ms. */
const DATE_CHECK_MS = 100;
/** Smaller differences are rounding errors: `Date.now` returns whole milliseconds. */
const DATE_SLACK_MS = 2;
/** To read both clocks takes microseconds, unless the system interrupts the process. */
const MAX_READING_MS = 0.5;

export interface Clock extends Api.Clock {
  /**
   * Whether a key set with `PX 10` has expired after 10 ms. By default it has expired after 11 ms, as in Valkey.
   */
  readonly expiresOnTime?: boolean;
  /** Whether time only advances under a test's control, and never while a command runs. */
  readonly isMovedByHand?: boolean;
  /** Whether the clock is shared by servers that communicate with each other. */
  isShared?: boolean;
  /** The minimum period of recurring timers while a test advances the time. */
  readonly minPeriodMs?: number;
  /** See `steadyNow`. */
  readonly steadyMs?: number;
  /** How far CLOCK ADVANCE has moved the date. `elapsedMs` does not include it. */
  readonly skippedMs?: number;
  /** The same, including what CLOCK RESET has undone. */
  readonly everSkippedMs?: number;
  /** How far `elapsedMs` has jumped when a test removed fake timers that were in the past. */
  readonly returnedMs?: number;
  /** A manual clock stops at each of their dates. */
  readonly deadlines?: Set<Deadlines> | undefined;
  /** A manual clock tells them by how many ms a test is about to move it. */
  readonly moveListeners?: Set<(ms: number) => void>;
  /** The clock `skip` stands still while a server works. From now on, this piece of work takes its time. */
  countWork?(): void;
  /** Runs `task` just before a test advances the time. Clocks that follow real time never run it. */
  beforeMove?(task: () => void): Timer;
}

/** Work that is due at dates which can change at any time, such as the expiry of keys. */
export interface Deadlines {
  /** The next date, in ms since 1970; Infinity without one. */
  nextMs(): number;
  /** Does the work of that date. @returns Whether a client may react to it. */
  runDue(): boolean;
}

/** A delay that only lets the event loop look for input. */
export const NO_PAUSE = -1;
/** A delay until the event loop has handled some input, or for a millisecond at most. */
export const UNTIL_INPUT = -2;

/** Runs `task` in the next iteration of the event loop, or earlier if a test is about to advance the time. */
export function runSoon(clock: Clock, task: () => void): void {
  let isDone = false;
  const once = () => {
    if (isDone) return;
    isDone = true;
    beforeMove?.cancel();
    task();
  };
  const beforeMove = clock.beforeMove?.(once);
  nextIteration(once);
}

/** Keys whose expire time is before this have expired. In ms since 1970. */
export function expiredBefore(clock: Clock): number {
  return clock.expiresOnTime ? clock.now() + 1 : clock.now();
}

/** `elapsedMs` with the skipped time: for the timeouts that clients ask for. */
export function elapsedWithSkips(clock: Clock): number {
  return clock.elapsedMs() + (clock.everSkippedMs ?? 0);
}

/** `elapsedWithSkips` in whole ms, and as cheap to read as `now`: for idle times, ages and periods. */
export function steadyNow(clock: Clock): number {
  return clock.steadyMs ?? Math.floor(clock.elapsedMs());
}

/** Whether `now` is the real `Date.now` and not a fake of a test runner. */
export function isNativeDateNow(now: () => number): boolean {
  return /^function now\(\)\s*\{\s*\[native code\]/.test(Function.prototype.toString.call(now));
}

/** Resolves after `ms`. */
export function sleep(clock: Clock, ms: number): Promise<void> {
  return new Promise((resolve) => {
    clock.after(ms, resolve);
  });
}

/** Real time. The date is computed from `elapsedMs`: reading two system clocks per refresh takes twice as long. */
export class SystemClock implements Clock {
  skippedMs = 0;
  everSkippedMs = 0;
  steadyMs = 0;
  /** Difference between the date and `elapsedMs`. */
  private offsetMs = timeOrigin;
  private nowMs = 0;
  private checkAtMs = 0;
  private readonly keepsAlive: boolean;
  private readonly date: () => number;

  /**
   * @param keepsAlive - Whether a timer of `every` keeps the process alive.
   * @param date - Returns the system's date in ms since 1970.
   */
  constructor({ keepsAlive = true, date = systemNow } = {}) {
    this.keepsAlive = keepsAlive;
    this.date = date;
    this.refresh();
  }

  now(): number {
    return this.nowMs;
  }

  refresh(): number {
    const elapsedMs = elapsedNow();
    if (elapsedMs >= this.checkAtMs) this.followDate(elapsedMs);
    this.nowMs = Math.floor(this.offsetMs + elapsedMs);
    this.steadyMs = Math.floor(timeOrigin + this.everSkippedMs + elapsedMs);
    return elapsedMs;
  }

  /** Moves the date relative to the system's, from the next `refresh` on. */
  skip(ms: number): void {
    this.skippedMs += ms;
    this.everSkippedMs += Math.max(0, ms);
    this.offsetMs += ms;
  }

  /** Adopts the system's date if it was changed. */
  private followDate(elapsedMs: number): void {
    const offsetMs = this.date() + this.skippedMs - elapsedMs;
    // A pause of the process between the two readings would pass for a change of the date: the next refresh tries again.
    if (elapsedNow() - elapsedMs >= MAX_READING_MS) return;
    this.checkAtMs = elapsedMs + DATE_CHECK_MS;
    if (Math.abs(offsetMs - this.offsetMs) >= DATE_SLACK_MS) this.offsetMs = offsetMs;
  }

  nowMicros(): number {
    return Math.floor((this.offsetMs + elapsedNow()) * 1000);
  }

  elapsedMs(): number {
    return elapsedNow();
  }

  after(delayMs: number, task: () => void): Timer {
    if (delayMs !== NO_PAUSE && delayMs !== UNTIL_INPUT) {
      return { cancel: startTimer(task, delayMs, true) };
    }
    let isWanted = true;
    const cancel = () => {
      isWanted = false;
      cancelTimer?.();
    };
    const once = () => {
      if (!isWanted) return;
      cancel();
      task();
    };
    const cancelTimer = delayMs === UNTIL_INPUT ? startTimer(once, 1, true) : null;
    (delayMs === UNTIL_INPUT ? afterNextEvent : nextIteration)(once);
    return { cancel };
  }

  every(periodMs: () => number, task: () => void): Timer {
    const recur = (delayMs: number, run: () => void) => ({
      cancel: startTimer(run, delayMs, this.keepsAlive),
    });
    return new Recurring(recur, periodMs, task);
  }
}

/** A timer that starts again after each run. */
class Recurring implements Timer {
  private timer: Timer;

  constructor(after: Clock['after'], periodMs: () => number, task: () => void) {
    const run = () => {
      this.timer = after(periodMs(), run);
      task();
    };
    this.timer = after(periodMs(), run);
  }

  cancel(): void {
    this.timer.cancel();
  }
}

/** Runs of one recurring timer per `advance`. To advance by a day would otherwise run the cron 864,000 times. */
const MAX_RUNS = 1000;

/** Iterations of the event loop in which servers of one process have answered each other. */
const MAX_BUSY_ITERATIONS = 12;

interface PendingTimer {
  /** In terms of `elapsedMs`. */
  readonly dueAtMs: number;
  /** Timers due at the same time run in the order in which they were set. */
  readonly order: number;
  readonly recurs: boolean;
  readonly task: () => void;
}

export class ManualClock implements Clock {
  readonly isMovedByHand = true;
  isShared = false;
  readonly deadlines = new Set<Deadlines>();
  readonly moveListeners = new Set<(ms: number) => void>();
  private readonly timers = new Set<PendingTimer>();
  private timersSet = 0;
  minPeriodMs = 0;
  /** Calls of `refresh`. Servers call it for each request, so a changed count means that clients are active. */
  private refreshes = 0;
  private readonly quiet = new Quiet(() => this.refreshes, elapsedNow);
  private readonly startMs: number;
  /** The result of `elapsedMs`. Never goes back, although the date may. */
  private passedMs = 0;
  /** Difference between the date and `passedMs`. Not 0 at the start, so that tests notice when the two are confused. */
  private offsetMs: number;
  /** Resolves when all calls of `advance` and `set` so far are done: they run one after the other. */
  private lastMove: Promise<void> = Promise.resolve();

  constructor(startMs = 1_700_000_000_000) {
    this.startMs = startMs;
    this.offsetMs = startMs;
  }

  now(): number {
    // Recurring timers may be due at a fraction of a millisecond.
    return Math.floor(this.passedMs + this.offsetMs);
  }

  get steadyMs(): number {
    return Math.floor(this.passedMs + this.startMs);
  }

  refresh(): number {
    this.refreshes++;
    return this.elapsedMs();
  }

  nowMicros(): number {
    return Math.floor((this.passedMs + this.offsetMs) * 1000);
  }

  elapsedMs(): number {
    return this.passedMs;
  }

  after(delayMs: number, task: () => void): Timer {
    return this.add(delayMs, task, false);
  }

  every(periodMs: () => number, task: () => void): Timer {
    const period = () => Math.max(periodMs(), this.minPeriodMs);
    return new Recurring((delayMs, run) => this.add(delayMs, run, true), period, task);
  }

  beforeMove(task: () => void): Timer {
    return this.add(0, task, false);
  }

  private add(delayMs: number, task: () => void, recurs: boolean): Timer {
    const dueAtMs = this.passedMs + Math.max(0, delayMs);
    const timer = { dueAtMs, order: this.timersSet++, recurs, task };
    this.timers.add(timer);
    return { cancel: () => this.timers.delete(timer) };
  }

  advance(ms: number): Promise<void> {
    check('advance the clock', 'ms', A_DURATION, ms);
    return this.afterOthers(() => this.move(ms));
  }

  /** As `advance`, but clients that never pause hardly hold it up: for waits such as that of a failover. */
  advanceUnderLoad(ms: number): Promise<void> {
    return this.afterOthers(() => this.move(ms, MAX_BUSY_ITERATIONS));
  }

  set(date: Date | number): Promise<void> {
    check('set the clock', 'the date', A_DATE, date);
    const atMs = Number(date);
    return this.afterOthers(async () => {
      const ms = atMs - this.offsetMs - this.passedMs;
      if (ms >= 0) return this.move(ms);
      await this.quiet.reached();
      for (const listener of this.moveListeners) listener(ms);
      this.offsetMs += ms;
    });
  }

  reset(): void {
    this.resetTo(this.startMs);
  }

  /** Sets the date, in ms since 1970, without running timers. */
  resetTo(dateMs: number): void {
    this.offsetMs = dateMs - this.passedMs;
  }

  private afterOthers(move: () => Promise<void>): Promise<void> {
    const moved = this.lastMove.then(move);
    this.lastMove = moved.catch(() => {});
    return moved;
  }

  private async move(ms: number, maxIterations?: number): Promise<void> {
    await this.quiet.reached(maxIterations);
    if (maxIterations === undefined) for (const listener of this.moveListeners) listener(ms);
    const untilMs = this.passedMs + ms;
    this.minPeriodMs = ms / MAX_RUNS;
    // A client that never pauses sets new timers without end, for its replicas: it is not waited for twice at one time.
    let busyAtMs = -1;
    try {
      for (;;) {
        const timer = this.nextDue(untilMs);
        const deadline = this.nextDeadline(timer?.dueAtMs ?? untilMs);
        if (deadline !== undefined) {
          this.passedMs = Math.max(this.passedMs, deadline.nextMs() - this.offsetMs);
          if (
            deadline.runDue() &&
            busyAtMs !== this.passedMs &&
            !(await this.quiet.reached(maxIterations))
          )
            busyAtMs = this.passedMs;
          continue;
        }
        if (timer === undefined) break;
        this.timers.delete(timer);
        this.passedMs = Math.max(this.passedMs, timer.dueAtMs);
        timer.task();
        if (busyAtMs === this.passedMs) continue;
        // Clients that got a reply from the timer's task, e.g. of a BLPOP that timed out, react before time goes on.
        if (!timer.recurs) {
          if (!(await this.quiet.reached(maxIterations))) busyAtMs = this.passedMs;
        }
        // Other servers on this clock need a round too: a recurring task's messages leave at the end of one, and then
        // set a timer.
        else if (this.isShared) await loopIterations(1);
      }
      this.passedMs = untilMs;
    } finally {
      this.minPeriodMs = 0;
    }
    await this.quiet.reached(maxIterations);
  }

  private nextDeadline(untilMs: number): Deadlines | undefined {
    let [next, nextMs]: [Deadlines | undefined, number] = [undefined, Infinity];
    for (const one of this.deadlines) {
      const atMs = one.nextMs();
      if (atMs < nextMs) [next, nextMs] = [one, atMs];
    }
    return nextMs - this.offsetMs <= untilMs ? next : undefined;
  }

  private nextDue(untilMs: number): PendingTimer | undefined {
    let next: PendingTimer | undefined;
    for (const timer of this.timers) {
      if (timer.dueAtMs > untilMs) continue;
      const isSooner =
        !next ||
        timer.dueAtMs < next.dueAtMs ||
        (timer.dueAtMs === next.dueAtMs && timer.order < next.order);
      if (isSooner) next = timer;
    }
    return next;
  }
}
