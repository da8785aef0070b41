/**
 * The time of the clock `skip`. It passes like real time, except that it stands still while a server works, and jumps to the
 * next timer when nothing else is under way. See "Skipping waits" in docs/development/architecture.md.
 *
 * No timer function is replaced. An async hook sees each `Timeout` before Node schedules it, so references that a library has
 * kept count too, and so do the timers within Node. Node keeps the object for `ref` and `clearTimeout`, but never runs it.
 */
import { AsyncResource, createHook } from 'node:async_hooks';
import type { Socket } from 'node:net';
import timers from 'node:timers';
import type { Deadlines } from '../../runtime/clock.js';
import { nextIteration, queueMicrotask } from '../../runtime/event-loop.js';
import { isTestDouble } from '../../runtime/test-doubles.js';
import {
  AWAITED_TIMER,
  BACKGROUND_TIMER,
  elapsedNow,
  startTimer,
} from '../../runtime/true-timers.js';
import { ReplacedMethod } from '../replaced-method.js';
import { Dates, type Realm } from './dates.js';
import { OutsideWork } from './outside-work.js';
import { isRunnerReading, runnerTimerKind, waitsForVitest } from './runner-timers.js';
import { type Pending, TimerQueue } from './timer-queue.js';

/** Node's object. */
interface Timeout extends NodeJS.Timeout {
  _idleTimeout: number;
  _onTimeout: (...args: unknown[]) => void;
  readonly _timerArgs: readonly unknown[] | undefined;
  readonly _repeat: number | null;
  readonly _destroyed: boolean;
}

/** A recurring task of a server, which a long jump need not run at each period. */
export interface Routine {
  atMs: number;
  /** If that is shared, its servers exchange heartbeats. */
  readonly clock: { readonly isShared: boolean; readonly deadlines: ReadonlySet<Deadlines> };
  run(): void;
}

interface SkipOptions {
  /** Whether the running test wants jumps. */
  mayJump(): boolean;
  haveTestsEnded(): boolean;
  /** The sockets that are connected already. */
  readonly open: readonly Socket[];
  tell(text: string): void;
}

/** Node's longest delay. A timer with it only keeps the process alive. */
const NEVER_MS = 2 ** 31 - 1;
/** A message between two ends in this thread arrives within this many iterations of the event loop. */
const QUIET_ITERATIONS = 3;
/** Node counts whole milliseconds, so it runs timers that are this close in a row. */
const TOGETHER_MS = 0.9;
/** A real timer is late, so four waits in a row end after one that is four times as long. Tests rely on that. As a share of the wait. */
const LATENESS = 0.01;
const MAX_LATE_MS = 2;
/** How often to look whether other work has ended. */
const POLL_MS = 2;
/** A server that works for longer, as in an endless script, needs time to pass. */
const MAX_PAUSE_MS = 1000;
/** Routines run at least this often within a jump, or at least this many times. Expiries and blocked clients do not need them. */
const ROUTINE_STEP_MS = 1000;
const ROUTINE_STEPS = { withPeers: 200, alone: 20 };
/** For this long after a timer, servers with peers miss no heartbeat. That covers a failover and its retry. */
const EXACT_MS = 600_000;
/** For one test. Then it is taken to hang. */
const MAX_JUMPS = 100_000;
/** Without one of these, the process may be about to exit, and must not reach a timer that it would not wait for. */
const KEEPS_ALIVE = /^(Timeout|TCP)/;

const { clearTimeout, setTimeout } = timers;

export class SkippingTime {
  readonly routines = new Set<Routine>();
  private readonly realm: Realm;
  private readonly options: SkipOptions;
  private readonly queue = new TimerQueue();
  private readonly restarts = new WeakMap<object, () => void>();
  private readonly hook = createHook({
    init: (id, type, _, resource) => this.noteResource(id, type, resource),
    before: (id) => this.noteCallback(id),
    trackPromises: false,
  });
  private readonly outside: OutsideWork;
  private readonly dates: Dates;
  private readonly refresh: ReplacedMethod;
  private readonly originMs = Date.now() - elapsedNow();
  private aheadMs = 0;
  /** The real time since which a server works; null if none does. */
  private pausedAtMs: number | null = null;
  /** Whether other work was under way at the last look, and for how long servers have worked since. */
  private isOutsideBusy = false;
  private uncheckedMs = 0;
  /** Counts all callbacks of the event loop. */
  private callbacks = 0;
  /** Their count if only `step` has run since the last step; and for how many steps in a row that was so. */
  private expectedCallbacks = 0;
  private quiet = 0;
  private readonly tests = new Set<number>();
  private limits: Timeout[] = [];
  private jumps = 0;
  private lastTimerMs = elapsedNow();
  /** Cancels the next step of the loop in `step`; null while that runs in each iteration. */
  private cancelStep: (() => void) | null = () => {};
  private isClosed = false;

  constructor(realm: Realm, options: SkipOptions) {
    const sample = setTimeout(() => {}, NEVER_MS);
    clearTimeout(sample);
    this.realm = realm;
    this.options = options;
    this.outside = new OutsideWork(options.open, realm);
    // The test may be about to wait in a loop for the time to pass.
    const read =
      <T>(value: () => T) =>
      (): T => {
        this.resume();
        return value();
      };
    this.dates = new Dates(
      realm,
      read(() => Math.floor(this.dateMs())),
      read(() => this.aheadMs),
      () => options.haveTestsEnded() && isRunnerReading(),
    );
    this.refresh = new ReplacedMethod(
      Object.getPrototypeOf(sample),
      'refresh',
      (timer, args, original) => {
        Reflect.apply(original, timer, args);
        this.restarts.get(timer as object)?.();
        return timer;
      },
    );
    this.refresh.install();
    this.hook.enable();
  }

  /** Gives the timers that are left to Node. */
  close(): void {
    if (this.isClosed) return;
    this.isClosed = true;
    this.hook.disable();
    this.cancelStep?.();
    for (const part of [this.refresh, this.dates]) part.restore();
    this.outside.close();
    for (const { atMs, run, timer } of this.queue.takeUntil(Number.POSITIVE_INFINITY))
      startTimer(run, Math.max(1, atMs - this.elapsedMs()), timer?.hasRef() ?? false);
  }

  /** Whether this is the `Date.now` that shows this time. */
  isOwn(now: unknown): boolean {
    return now === this.dates.now;
  }

  elapsedMs(): number {
    const realMs = elapsedNow();
    if (this.pausedAtMs === null) return realMs + this.aheadMs;
    return Math.max(this.pausedAtMs, realMs - MAX_PAUSE_MS) + this.aheadMs;
  }

  dateMs(): number {
    return this.originMs + this.elapsedMs();
  }

  /** A server begins to work. That lasts until its callback has returned. */
  pause(): void {
    if (this.pausedAtMs !== null) return;
    this.pausedAtMs = elapsedNow();
    queueMicrotask(() => this.resume());
  }

  resume(): void {
    if (this.pausedAtMs === null) return;
    const lostMs = Math.min(elapsedNow() - this.pausedAtMs, MAX_PAUSE_MS);
    this.pausedAtMs = null;
    this.uncheckedMs += lostMs;
    if (this.uncheckedMs >= 1) {
      this.uncheckedMs = 0;
      this.isOutsideBusy = this.outside.isUnderWay(process.getActiveResourcesInfo());
    }
    // A child or another service does not stand still, and its work must not seem to take less time than it has.
    if (!this.isOutsideBusy) this.aheadMs -= lostMs;
  }

  /** Call it when there is something new to wait for. */
  wake(): void {
    if (this.cancelStep === null || this.isClosed) return;
    this.cancelStep();
    this.cancelStep = null;
    this.quiet = 0;
    this.stepSoon();
  }

  private noteResource(id: number, type: string, resource: object): void {
    if (type === 'Test') this.tests.add(id);
    if (type !== 'Timeout') return this.outside.began(id, type, resource);
    const timer = resource as Timeout;
    // Node announces a timer again when it is refreshed after it has run.
    const [mark] = timer._timerArgs ?? [];
    if (timer._idleTimeout === NEVER_MS || mark === BACKGROUND_TIMER) return;
    const isPaused = this.pausedAtMs !== null;
    this.pausedAtMs ??= elapsedNow();
    const kind = mark === AWAITED_TIMER ? undefined : runnerTimerKind(timer._idleTimeout);
    if (!isPaused) this.resume();
    if (kind === undefined) return this.adopt(timer);
    if (kind !== 'limit') return;
    this.limits = [...this.limits.filter(({ _destroyed }) => !_destroyed), timer];
    this.jumps = 0;
  }

  private noteCallback(id: number): void {
    this.callbacks++;
    this.outside.calledBack(id);
    if (this.tests.delete(id)) this.jumps = 0;
  }

  private adopt(timer: Timeout): void {
    const delayMs = Math.trunc(timer._idleTimeout);
    const scope = new AsyncResource('valkey-ts');
    let pending: Pending | undefined;
    const run = (): void => {
      const { _onTimeout: task, _timerArgs: args } = timer;
      if (timer._destroyed) return;
      if (timer._repeat) restart();
      else {
        // Unlike a cleared timer, one that has run can be refreshed.
        clearTimeout(timer);
        Object.assign(timer, {
          _idleTimeout: this.isClosed ? delayMs : NEVER_MS,
          _onTimeout: task,
          _timerArgs: args,
        });
      }
      scope.runInAsyncScope(task, timer, ...(args ?? []));
    };
    const restart = (): void => {
      if (pending !== undefined) pending.timer = null;
      if (this.isClosed) return void startTimer(run, delayMs, timer.hasRef());
      const lateMs = Math.min(MAX_LATE_MS, delayMs * LATENESS);
      pending = this.queue.add(this.elapsedMs() + delayMs, lateMs, timer, run);
      this.wake();
    };
    timer._idleTimeout = NEVER_MS;
    this.restarts.set(timer, restart);
    restart();
  }

  /** Runs what is due, or else jumps once the thread is quiet. This loop keeps the process alive only for a few iterations. */
  private readonly step = (): void => {
    if (this.isClosed) return;
    this.quiet = this.callbacks <= this.expectedCallbacks ? this.quiet + 1 : 0;
    if (this.runDue()) this.quiet = -1;
    if (this.quiet < QUIET_ITERATIONS || this.jump()) return this.stepSoon();
    const dueMs = Math.min(this.queue.firstMs, ...this.routines.values().map(({ atMs }) => atMs));
    if (dueMs === Number.POSITIVE_INFINITY) this.cancelStep = () => {};
    else
      this.cancelStep = startTimer(
        () => this.wake(),
        Math.max(1, Math.min(POLL_MS, dueMs - this.elapsedMs())),
        false,
      );
  };

  private stepSoon(): void {
    this.expectedCallbacks = this.callbacks + 1;
    nextIteration(this.step);
  }

  /** Each gets a callback of its own, so that microtasks run between them. @returns Whether anything is due. */
  private runDue(): boolean {
    const nowMs = this.elapsedMs();
    const routines = [...this.routines].filter(({ atMs }) => atMs <= nowMs);
    for (const routine of routines)
      nextIteration(() => this.routines.has(routine) && routine.run());
    const due = this.queue.takeUntil(nowMs);
    for (const pending of due) nextIteration(() => pending.timer && pending.run());
    if (due.length > 0) this.lastTimerMs = nowMs;
    return routines.length + due.length > 0;
  }

  /** @returns False if the time has to pass by itself. */
  private jump(): boolean {
    if (this.jumps > MAX_JUMPS || !this.onlyWaits()) return false;
    const nowMs = this.elapsedMs();
    const deadlines = [...new Set([...this.routines].flatMap(({ clock }) => [...clock.deadlines]))];
    const deadlineMs = Math.min(...deadlines.map((one) => one.nextMs())) - this.originMs;
    const goalMs = Math.min(this.queue.firstMs, deadlineMs);
    const hasPeers = this.routines.values().some(({ clock }) => clock.isShared);
    const steps = hasPeers ? ROUTINE_STEPS.withPeers : ROUTINE_STEPS.alone;
    const stepMs = Math.max(
      ROUTINE_STEP_MS,
      Number.isFinite(goalMs) ? (goalMs - this.lastTimerMs) / steps : 0,
    );
    const isExact = nowMs - this.lastTimerMs < EXACT_MS;
    const stops = this.routines
      .values()
      .map(({ atMs, clock }) =>
        isExact && clock.isShared ? atMs : Math.max(atMs, nowMs + stepMs),
      );
    const toMs = Math.min(goalMs, ...stops);
    // A test that waits for nothing of ours gains nothing from the routines of a lone server.
    if (!Number.isFinite(goalMs) && !(isExact && hasPeers)) return false;
    const isTimer = toMs === this.queue.firstMs;
    const endMs = isTimer ? this.queue.lastUntil(toMs + TOGETHER_MS) : toMs;
    this.aheadMs += Math.max(0, endMs - nowMs);
    if (isTimer && ++this.jumps > MAX_JUMPS)
      this.options.tell(
        `time has jumped ${MAX_JUMPS} times in one test, which may hang. It passes in real time until the next test`,
      );
    for (const one of deadlines)
      if (one.nextMs() - this.originMs <= toMs) nextIteration(() => one.runDue());
    return true;
  }

  private onlyWaits(): boolean {
    const { dates, options, realm } = this;
    const hasFakes =
      [realm.setTimeout, timers.setTimeout].some(isTestDouble) || timers.setTimeout !== setTimeout;
    if (!dates.areInForce || hasFakes || !options.mayJump()) return false;
    const listed = process.getActiveResourcesInfo();
    const hasLimit = this.limits.some(({ _destroyed }) => !_destroyed);
    if (!hasLimit && !listed.some((name) => KEEPS_ALIVE.test(name))) return false;
    return !this.outside.isUnderWay(listed) && !waitsForVitest(realm, hasLimit);
  }
}

/** A thread has one set of timers. In jest, the realm of a test file takes them over from that of the runner. */
let running: SkippingTime | undefined;

export function startSkipping(realm: object, options: SkipOptions): SkippingTime {
  running?.close();
  running = new SkippingTime(realm as Realm, options);
  return running;
}
