/**
 * Takes timers over from Node. No timer function is replaced: an async hook sees each `Timeout`, so references that a library has
 * kept count too, and so do the timers within Node. Node keeps the object for `ref` and `clearTimeout`, but never runs it.
 */
import { AsyncResource } from 'node:async_hooks';
import timers from 'node:timers';
import { ReplacedMethod } from '../../redirect/replaced-method.js';
import { startTimer } from '../../runtime/true-timers.js';
import { inOrder, type NodeTimer, type Pending, TimerQueue } from './timer-queue.js';

/** Node's longest delay. A timer with it only keeps the process alive. */
const NEVER_MS = 2 ** 31 - 1;
/** The delay that Node gets for an adopted timer. */
const ADOPTED_MS = NEVER_MS - 1;
/** A real timer is late, so four waits in a row end after one that is four times as long. Tests rely on that. As a share of the wait. */
const LATENESS = 0.01;
const MAX_LATE_MS = 2;

const { clearTimeout, setTimeout } = timers;

/** A property is much cheaper than a WeakMap, and some clients set a timer for each command. */
const ADOPTION = Symbol('valkey-ts');

interface Adoption {
  readonly delayMs: number;
  readonly queue: TimerQueue;
  readonly scope: AsyncResource;
  pending: Pending | undefined;
}

type AdoptedTimer = NodeTimer & { [ADOPTION]?: Adoption | undefined };

interface TimerOwner {
  elapsedMs(): number;
  /** There is something new to wait for. */
  wake(): void;
}

export class AdoptedTimers {
  readonly waits = new TimerQueue();
  /** The time limits of a test runner. */
  readonly limits = new TimerQueue();
  /** How often a timer has been set. */
  count = 0;
  private readonly owner: TimerOwner;
  private readonly refresh: ReplacedMethod;
  private readonly realRefresh: () => void;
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
        this.restart(timer as NodeTimer);
        return timer;
      },
    );
    this.refresh.install();
  }

  /** Gives the timers that are left to Node. */
  close(): void {
    this.isClosed = true;
    this.refresh.restore();
    for (const pending of this.takeUntil(Number.POSITIVE_INFINITY)) this.leaveToNode(pending);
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
  announced(timer: AdoptedTimer): boolean {
    if (timer._idleTimeout === ADOPTED_MS) return false;
    const { pending } = timer[ADOPTION] ?? {};
    if (pending !== undefined) {
      pending.timer = null;
      timer[ADOPTION] = undefined;
    }
    return timer._idleTimeout !== NEVER_MS;
  }

  adopt(timer: AdoptedTimer, queue: TimerQueue): void {
    const delayMs = Math.trunc(timer._idleTimeout);
    timer[ADOPTION] = { delayMs, queue, scope: new AsyncResource('valkey-ts'), pending: undefined };
    timer._idleTimeout = ADOPTED_MS;
    // Node schedules a timer that it uses again before it announces it.
    if (timer._idleStart !== null) this.realRefresh.call(timer);
    this.restart(timer);
  }

  /** Runs a timer that is due, unless it has been cleared or set anew. */
  run({ timer }: Pending): void {
    if (timer === null || timer._destroyed) return;
    const { delayMs, scope } = (timer as AdoptedTimer)[ADOPTION] as Adoption;
    const { _onTimeout: task, _timerArgs: args } = timer;
    if (timer._repeat) this.restart(timer);
    else {
      // Unlike a cleared timer, one that has run can be refreshed.
      clearTimeout(timer);
      timer._idleTimeout = this.isClosed ? delayMs : ADOPTED_MS;
      timer._onTimeout = task;
      timer._timerArgs = args;
    }
    if (task) scope.runInAsyncScope(task, timer, ...(args ?? []));
  }

  private restart(timer: AdoptedTimer): void {
    const adoption = timer[ADOPTION];
    if (adoption === undefined) return;
    const { delayMs, pending, queue } = adoption;
    if (pending !== undefined) pending.timer = null;
    const atMs = this.owner.elapsedMs() + delayMs;
    const lateMs = Math.min(MAX_LATE_MS, delayMs * LATENESS);
    adoption.pending = { atMs, lateMs, order: this.count++, timer };
    if (this.isClosed) return this.leaveToNode(adoption.pending);
    queue.add(adoption.pending);
    this.owner.wake();
  }

  private leaveToNode(pending: Pending): void {
    const delayMs = Math.max(1, pending.atMs - this.owner.elapsedMs());
    startTimer(() => this.run(pending), delayMs, pending.timer?.hasRef() ?? false);
  }
}
