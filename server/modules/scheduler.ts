/**
 * Runs a module's work in steps between the requests of clients.
 *
 * The tasks take turns, one slice in each iteration of the event loop: however many there are, other clients wait for
 * one slice. No timer is involved, so they also end on a clock that stands still.
 */
import Denque from 'denque';
import type { Pause, Steps, Wait } from '../../api/module.js';
import type { TimeLimit } from '../../modules/built-in.js';
import { internalErrorOf, isTooLongForText } from '../../protocol/misuse.js';
import { HEAP_FULL } from '../../protocol/refusals/common.js';
import type { Refusal } from '../../protocol/refusals/refusal.js';
import { type Clock, MAX_TIMER_MS, type Timer } from '../../runtime/clock.js';
import { loopIterations, nextIteration } from '../../runtime/event-loop.js';
import { startTimer } from '../../runtime/true-timers.js';
import type { ServerContext } from '../context/context.js';
import { ownRefusal } from './declaration.js';

/** Other clients wait at most about this long for a module's work in steps. */
export const SLICE_MS = 0.5;

/** The servers of a test share a thread. If one has held it for long, what it has sent arrives within so many iterations. */
const GRACE_ITERATIONS = 32;

/** A step may gather about this much of the data on the heap without reserving it. */
const STEP_BYTES = 128 * 1024;

/** Whoever waits for work. */
export interface Waiter<Result> {
  /** Once this is false, the work is given up. */
  isWaiting(): boolean;
  succeeded(result: Result): void;
  failed(refusal: Refusal): void;
}

interface Task {
  readonly steps: Steps<unknown>;
  readonly waiter: Waiter<unknown>;
  readonly timer: Timer | null;
}

/**
 * Runs `work` in the background after `delayMs`. On a clock that a test moves, it runs after `realMs` of real time at
 * the latest: the test may be waiting for the reply, and so never move it.
 */
export function afterEitherTime(
  { background, clock }: ServerContext,
  delayMs: number,
  work: () => void,
  realMs = delayMs,
  timers: Pick<Clock, 'after'> = clock,
): Timer {
  let isOver = false;
  const cancel = () => {
    isOver = true;
    timer.cancel();
    cancelReal?.();
  };
  const once = () => {
    if (isOver) return;
    cancel();
    work();
  };
  const timer = background.later(Math.min(delayMs, MAX_TIMER_MS), once, timers);
  const afterRealTime = () =>
    void loopIterations(GRACE_ITERATIONS).then(() => background.run(once));
  const cancelReal = clock.isMovedByHand
    ? startTimer(afterRealTime, Math.min(realMs, MAX_TIMER_MS), true)
    : undefined;
  return { cancel };
}

export class Scheduler {
  /** Steps that continue when the heap is full, so they must not accumulate data on it. */
  readonly heapExempt = new WeakSet<Steps<unknown>>();
  private readonly context: ServerContext;
  private readonly name: string;
  private readonly tasks = new Set<Task>();
  /** Tasks that do not sleep. */
  private readonly ready = new Denque<Task>();
  private isDue = false;

  /** @param name - Of the module. */
  constructor(context: ServerContext, name: string) {
    this.context = context;
    this.name = name;
  }

  get hasTasks(): boolean {
    return this.tasks.size > 0;
  }

  /** Runs all steps now. @throws What they throw, and `timedOut`. */
  runAtOnce<Result>(steps: Steps<Result>, limit?: TimeLimit): Result {
    const last = this.slice(steps, limit?.timeoutMs || Number.POSITIVE_INFINITY);
    if (last.done) return last.value;
    steps.return(undefined as Result);
    if (last.value === undefined && limit !== undefined) throw limit.timedOut;
    throw new Error('Cannot sleep: the command must not block');
  }

  /** Runs steps for `ms`, or until they end or want to sleep. @throws What they throw. */
  slice<Result>(steps: Steps<Result>, ms = SLICE_MS): IteratorResult<Pause, Result> {
    const { clock, keyspace } = this.context;
    const isExempt = this.heapExempt.has(steps);
    for (const untilMs = clock.elapsedMs() + ms; ;) {
      const mayRun = isExempt || keyspace.heap.mayReserve(STEP_BYTES);
      const step = mayRun ? steps.next() : steps.throw(HEAP_FULL);
      if (step.done || step.value !== undefined || clock.elapsedMs() >= untilMs) return step;
    }
  }

  /** Runs steps later. @param wait - What they have yielded last. */
  add<Result>(steps: Steps<Result>, waiter: Waiter<Result>, wait?: Wait, limit?: TimeLimit): void {
    const timer = limit?.timeoutMs
      ? afterEitherTime(this.context, limit.timeoutMs, () => this.fail(task, limit.timedOut))
      : null;
    const task: Task = { steps, waiter, timer };
    this.tasks.add(task);
    this.pause(task, wait);
  }

  /** Gives up all tasks. Their waiters hear nothing. */
  close(): void {
    for (const task of this.tasks) this.remove(task);
  }

  private pause(task: Task, wait: Wait | undefined): void {
    let isAsleep = true;
    const wake = () => {
      if (!isAsleep || !this.tasks.has(task)) return;
      isAsleep = false;
      this.ready.push(task);
      this.runSoon();
    };
    if (wait === undefined) wake();
    else this.attempt(task, () => wait(wake));
  }

  private runSoon(): void {
    if (this.isDue) return;
    this.isDue = true;
    nextIteration(() => this.context.background.run(() => this.runReady()));
  }

  private runReady(): void {
    const { busy, clock } = this.context;
    const untilMs = clock.elapsedMs() + SLICE_MS;
    // A slow script is suspended: its changes must not be seen in part.
    for (let left = busy === null ? this.ready.length : 0; left > 0; left--) {
      const ms = untilMs - clock.elapsedMs();
      if (ms <= 0) break;
      const task = this.ready.shift() as Task;
      if (this.tasks.has(task)) this.attempt(task, () => this.run(task, ms));
    }
    this.isDue = false;
    if (this.tasks.size === 0) this.ready.clear();
    else if (this.ready.length > 0) this.runSoon();
  }

  private run(task: Task, ms: number): void {
    if (!task.waiter.isWaiting()) return this.remove(task);
    // Commands have run since its last slice, so the guard has lost count of what it has gathered.
    if (!this.heapExempt.has(task.steps) && !this.context.keyspace.heap.hasRoom(0))
      return this.fail(task, HEAP_FULL);
    const last = this.slice(task.steps, ms);
    if (!last.done) return this.pause(task, last.value ?? undefined);
    this.remove(task);
    task.waiter.succeeded(last.value);
  }

  private attempt(task: Task, work: () => void): void {
    try {
      work();
    } catch (thrown) {
      const refused = ownRefusal(thrown);
      if (refused === null && !isTooLongForText(thrown))
        this.context.unexpected(`in module '${this.name}'`, thrown);
      this.fail(task, refused ?? internalErrorOf(thrown));
    }
  }

  private fail(task: Task, refusal: Refusal): void {
    this.remove(task);
    task.waiter.failed(refusal);
  }

  /** Runs the `finally` blocks of unfinished steps. */
  private remove(task: Task): void {
    this.tasks.delete(task);
    task.timer?.cancel();
    this.context.attempt(`in module '${this.name}'`, () => task.steps.return(undefined));
  }
}
