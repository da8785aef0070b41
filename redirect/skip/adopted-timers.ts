/**
 * Takes timers over from Node. No timer function is replaced: an async hook sees each `Timeout`, so references that a library has
 * kept count too, and so do the timers within Node. Node keeps the object for `ref` and `clearTimeout`, but never runs it.
 */
import { AsyncResource } from 'node:async_hooks';
import timers from 'node:timers';
import { startTimer } from '../../runtime/true-timers.js';
import { ReplacedMethod } from '../replaced-method.js';
import { inOrder, type Pending, type Timeout, TimerQueue } from './timer-queue.js';

/** Node's longest delay. A timer with it only keeps the process alive. */
const NEVER_MS = 2 ** 31 - 1;
/** The delay that Node gets for an adopted timer. */
const ADOPTED_MS = NEVER_MS - 1;
/** A real timer is late, so four waits in a row end after one that is four times as long. Tests rely on that. As a share of the wait. */
const LATENESS = 0.01;
const MAX_LATE_MS = 2;

const { clearTimeout, setTimeout } = timers;

interface Adoption {
  pending: Pending | undefined;
  restart(): void;
}

interface TimerOwner {
  elapsedMs(): number;
  /** There is something new to wait for. */
  wake(): void;
}

export class AdoptedTimers {
  readonly waits = new TimerQueue();
  /** The time limits of a test runner. */
  readonly limits = new TimerQueue();
  private readonly owner: TimerOwner;
  private readonly adoptions = new WeakMap<object, Adoption>();
  private readonly refresh: ReplacedMethod;
  private readonly realRefresh: () => void;
  private count = 0;
  private isClosed = false;

  constructor(owner: TimerOwner) {
    const sample = setTimeout(() => {}, NEVER_MS);
    clearTimeout(sample);
    this.owner = owner;
    this.realRefresh = sample.refresh;
    this.refresh = new ReplacedMethod(
      Object.getPrototypeOf(sample),
      'refresh',
      (timer, args, original) => {
        Reflect.apply(original, timer, args);
        this.adoptions.get(timer as object)?.restart();
        return timer;
      },
    );
    this.refresh.install();
  }

  /** Gives the timers that are left to Node. */
  close(): void {
    this.isClosed = true;
    this.refresh.restore();
    for (const { atMs, run, timer } of this.takeUntil(Number.POSITIVE_INFINITY))
      startTimer(run, Math.max(1, atMs - this.owner.elapsedMs()), timer?.hasRef() ?? false);
  }

  /** Removes those that are due at this time, and returns them in order. */
  takeUntil(atMs: number): Pending[] {
    const [waits, limits] = [this.waits.takeUntil(atMs), this.limits.takeUntil(atMs)];
    return limits.length === 0 ? waits : [...waits, ...limits].sort(inOrder);
  }

  /**
   * Call it whenever Node announces a timer. It does so again when one is refreshed after it has run, and when a socket gives its
   * timer a new delay.
   *
   * @returns Whether the timer is yet to be adopted.
   */
  announced(timer: Timeout): boolean {
    if (timer._idleTimeout === ADOPTED_MS) return false;
    const { pending } = this.adoptions.get(timer) ?? {};
    if (pending !== undefined) pending.timer = null;
    this.adoptions.delete(timer);
    return timer._idleTimeout !== NEVER_MS;
  }

  adopt(timer: Timeout, queue: TimerQueue): void {
    const delayMs = Math.trunc(timer._idleTimeout);
    const lateMs = Math.min(MAX_LATE_MS, delayMs * LATENESS);
    const scope = new AsyncResource('valkey-ts');
    const run = (): void => {
      const { _onTimeout: task, _timerArgs: args } = timer;
      if (timer._destroyed) return;
      if (timer._repeat) adoption.restart();
      else {
        // Unlike a cleared timer, one that has run can be refreshed.
        clearTimeout(timer);
        Object.assign(timer, {
          _idleTimeout: this.isClosed ? delayMs : ADOPTED_MS,
          _onTimeout: task,
          _timerArgs: args,
        });
      }
      if (task) scope.runInAsyncScope(task, timer, ...(args ?? []));
    };
    const adoption: Adoption = {
      pending: undefined,
      restart: () => {
        if (adoption.pending !== undefined) adoption.pending.timer = null;
        if (this.isClosed) return void startTimer(run, delayMs, timer.hasRef());
        const atMs = this.owner.elapsedMs() + delayMs;
        adoption.pending = queue.add({ atMs, lateMs, order: this.count++, timer, run });
        this.owner.wake();
      },
    };
    timer._idleTimeout = ADOPTED_MS;
    // Node schedules a timer that it uses again before it announces it.
    if (timer._idleStart !== null) this.realRefresh.call(timer);
    this.adoptions.set(timer, adoption);
    adoption.restart();
  }
}
