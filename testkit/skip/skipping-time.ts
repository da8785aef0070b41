/**
 * The time of the clock `skip`. It passes like real time, except that it stands still while a server works, and jumps to the
 * next timer when nothing else is under way. See "Skipping waits" in docs/development/architecture.md.
 */

import { createHook } from 'node:async_hooks';
import type { Socket } from 'node:net';
import { relative } from 'node:path';
import type { Deadlines } from '../../runtime/clock.js';
import { nextIteration, queueMicrotask } from '../../runtime/event-loop.js';
import { isTestDouble } from '../../runtime/test-doubles.js';
import {
  AWAITED_TIMER,
  BACKGROUND_TIMER,
  elapsedNow,
  startTimer,
} from '../../runtime/true-timers.js';
import { Account } from './account.js';
import { AdoptedTimers } from './adopted-timers.js';
import { Dates, type Realm } from './dates.js';
import { DOUBT_MS } from './exchange.js';
import { OutsideWork, type WorkingRealm } from './outside-work.js';
import { timerKind, waitsForVitest } from './runner-timers.js';
import type { NodeTimer } from './timer-queue.js';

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
  /** The path of the running test file, unless that is the program itself. */
  file(): string | undefined;
  /** Whether this process only starts the tests, as npm does. */
  isLauncher(): boolean;
  tell(text: string): void;
}

/** A message between two ends in this thread arrives within this many iterations of the event loop. */
const QUIET_ITERATIONS = 3;
/** A thread that stays busy for longer is not watched in each iteration. */
const MAX_BUSY_STEPS = 100;
/** Node counts whole milliseconds, so it runs timers that are this close in a row. */
const TOGETHER_MS = 0.9;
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
const KEEPS_ALIVE = /^(Timeout|TCP|UDP|Process|MessagePort)/;
const LONG_LIST = 100;
const BEFORE_LIMIT = 'a test that had no timer within its time limit';

/** The module itself, which fakes change. The engine's imports are copies. */
const timers = process.getBuiltinModule('node:timers');
const { setTimeout } = timers;

export class SkippingTime {
  readonly routines = new Set<Routine>();
  private readonly realm: Realm;
  private readonly options: SkipOptions;
  private readonly timers: AdoptedTimers;
  private readonly hook = createHook({
    init: (id, type, _, resource) => this.noteResource(id, type, resource),
    before: (id) => this.noteCallback(id),
    trackPromises: false,
  });
  private readonly outside: OutsideWork;
  private readonly dates: Dates;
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
  private busySteps = 0;
  private readonly tests = new Set<number>();
  private account = new Account();
  private file: string | undefined;
  /** What has prevented the last jump, and the real time at which that was first and last seen. */
  private obstacle:
    | { readonly cause: string; readonly sinceMs: number; readonly seenMs: number }
    | undefined;
  private jumps = 0;
  private timersAtJump = 0;
  private lastTimerMs = elapsedNow();
  /** Cancels the next step of the loop in `step`; null while that runs in each iteration. */
  private cancelStep: (() => void) | null = () => {};
  private isClosed = false;

  constructor(realm: Realm & WorkingRealm, options: SkipOptions) {
    this.realm = realm;
    this.options = options;
    this.outside = new OutsideWork(options.open, realm);
    this.timers = new AdoptedTimers(this);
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
      options.haveTestsEnded,
    );
    this.hook.enable();
  }

  /** Gives the timers that are left to Node. */
  close(): void {
    if (this.isClosed) return;
    this.isClosed = true;
    this.hook.disable();
    this.cancelStep?.();
    this.dates.restore();
    this.outside.close();
    this.timers.close();
    this.endFile();
  }

  /** Says what was done since the last call. */
  endFile(): void {
    const line = this.account.line(
      relative('', this.file ?? process.argv[1] ?? '') || 'this process',
    );
    const isWanted = this.account.hasTests || !this.options.isLauncher();
    this.account = new Account();
    if (line !== undefined && isWanted) this.options.tell(line);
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
      this.isOutsideBusy = this.outside.underWay() !== undefined;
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
    const timer = resource as NodeTimer;
    const [mark] = timer._timerArgs ?? [];
    if (mark === BACKGROUND_TIMER || !this.timers.announced(timer)) return;
    const isPaused = this.pausedAtMs !== null;
    this.pausedAtMs ??= elapsedNow();
    const kind = mark === AWAITED_TIMER ? 'wait' : timerKind(timer);
    if (!isPaused) this.resume();
    if (kind === 'limit') this.beginTest();
    if (kind !== 'plumbing')
      this.timers.adopt(timer, kind === 'limit' ? this.timers.limits : this.timers.waits);
  }

  private noteCallback(id: number): void {
    this.callbacks++;
    this.outside.ended(id);
    if (this.tests.delete(id)) this.beginTest();
  }

  /** A test, a hook or a poll begins. */
  private beginTest(): void {
    const file = this.options.file();
    if (file !== (this.file ?? file)) this.endFile();
    this.file = file;
    this.account.hasTests = true;
    this.obstacle = undefined;
    this.jumps = 0;
  }

  /** Runs what is due, or else jumps once the thread is quiet. This loop keeps the process alive only for a few iterations. */
  private readonly step = (): void => {
    if (this.isClosed) return;
    this.quiet = this.callbacks <= this.expectedCallbacks ? this.quiet + 1 : 0;
    this.busySteps = this.quiet === 0 ? this.busySteps + 1 : 0;
    if (this.runDue()) this.quiet = -1;
    else if (this.busySteps > MAX_BUSY_STEPS) return this.stepAfter(1);
    if (this.quiet < QUIET_ITERATIONS || this.jump()) return this.stepSoon();
    const { limits, waits } = this.timers;
    const dueMs = Math.min(
      waits.firstMs,
      limits.firstMs,
      ...this.routines.values().map(({ atMs }) => atMs),
    );
    if (dueMs === Number.POSITIVE_INFINITY) this.cancelStep = () => {};
    else this.stepAfter(Math.min(POLL_MS, dueMs - this.elapsedMs()));
  };

  private stepAfter(ms: number): void {
    // The next steps find out whether the thread is still busy.
    this.busySteps = Math.max(0, this.busySteps - 2 * QUIET_ITERATIONS);
    this.cancelStep = startTimer(() => this.wake(), Math.max(1, ms), false);
  }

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
    const due = this.timers.takeUntil(nowMs);
    for (const pending of due) nextIteration(() => this.timers.run(pending));
    if (due.length > 0) this.lastTimerMs = nowMs;
    return routines.length + due.length > 0;
  }

  /** @returns False if the time has to pass by itself. */
  private jump(): boolean {
    const { obstacle } = this;
    this.obstacle = undefined;
    if (obstacle !== undefined) this.account.waited(obstacle.cause, elapsedNow() - obstacle.seenMs);
    if (!this.mayJump()) return false;
    const { limits, waits } = this.timers;
    const nowMs = this.elapsedMs();
    const deadlines = [...new Set([...this.routines].flatMap(({ clock }) => [...clock.deadlines]))];
    const deadlineMs = Math.min(...deadlines.map((one) => one.nextMs())) - this.originMs;
    const goalMs = Math.min(waits.firstMs, deadlineMs);
    const hasPeers = this.routines.values().some(({ clock }) => clock.isShared);
    const isExact = nowMs - this.lastTimerMs < EXACT_MS;
    // A test that waits for nothing of ours gains nothing from the routines of a lone server.
    const awaitsPeers = isExact && hasPeers;
    if (!Number.isFinite(goalMs) && !awaitsPeers) return false;
    const isBeyondLimit = goalMs > limits.firstMs && !awaitsPeers;
    const cause = this.otherObstacle() ?? (isBeyondLimit ? BEFORE_LIMIT : undefined);
    if (cause !== undefined) {
      const seenMs = elapsedNow();
      const sinceMs = obstacle?.cause === cause ? obstacle.sinceMs : seenMs;
      // The test may wait for an event that we cannot see. Only if none comes does a timer beyond its limit lead there.
      if (cause !== BEFORE_LIMIT || seenMs - sinceMs < DOUBT_MS || !waits.findAwaited()) {
        this.obstacle = { cause, sinceMs, seenMs };
        return false;
      }
    }
    const steps = hasPeers ? ROUTINE_STEPS.withPeers : ROUTINE_STEPS.alone;
    const stepMs = Math.max(
      ROUTINE_STEP_MS,
      Number.isFinite(goalMs) ? (goalMs - this.lastTimerMs) / steps : 0,
    );
    const stops = this.routines
      .values()
      .map(({ atMs, clock }) =>
        isExact && clock.isShared ? atMs : Math.max(atMs, nowMs + stepMs),
      );
    const toMs = Math.min(goalMs, limits.firstMs, ...(cause === BEFORE_LIMIT ? [] : stops));
    const isTimer = toMs === waits.firstMs;
    const endMs = isTimer ? Math.min(waits.lastUntil(toMs + TOGETHER_MS), limits.firstMs) : toMs;
    const skippedMs = Math.max(0, endMs - nowMs);
    this.aheadMs += skippedMs;
    this.account.skippedMs += skippedMs;
    // Only new timers can keep a test going for ever.
    const hasNewTimers = this.timers.count > this.timersAtJump;
    this.timersAtJump = this.timers.count;
    if (isTimer && hasNewTimers && ++this.jumps > MAX_JUMPS)
      this.options.tell(
        `time has jumped ${MAX_JUMPS} times in one test, which may hang. It passes in real time until the next test`,
      );
    for (const one of deadlines)
      if (one.nextMs() - this.originMs <= toMs) nextIteration(() => one.runDue());
    return true;
  }

  private otherObstacle(): string | undefined {
    if (this.jumps > MAX_JUMPS) return 'a test that may hang';
    const hasFakes =
      [this.realm.setTimeout, timers.setTimeout].some(isTestDouble) ||
      timers.setTimeout !== setTimeout;
    return hasFakes || !this.dates.areInForce ? 'a test with fake timers' : this.outside.underWay();
  }

  /** Whether the running test wants jumps, and the process would live to see a later time. */
  private mayJump(): boolean {
    const { realm } = this;
    const { limits, waits } = this.timers;
    if (!this.options.mayJump()) return false;
    if ('__vitest_worker__' in realm)
      return !waitsForVitest(realm, Number.isFinite(limits.firstMs));
    if (waits.isAwaited || limits.isAwaited) return true;
    // This list has an entry for each timer, so a search spares the next calls.
    const listed = process.getActiveResourcesInfo();
    if (listed.length > LONG_LIST) waits.findAwaited();
    return listed.some((name) => KEEPS_ALIVE.test(name));
  }
}

/** A thread has one set of timers. In jest, the realm of a test file takes them over from that of the runner. */
let running: SkippingTime | undefined;

export function startSkipping(realm: object, options: SkipOptions): SkippingTime {
  running?.close();
  running = new SkippingTime(realm as Realm & WorkingRealm, options);
  return running;
}
