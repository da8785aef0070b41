/**
 * Timeouts of blocked clients: a binary heap ordered by time, with one timer for all.
 *
 * Each item stores its index in the heap, so that it can be removed in O(log n) before its timeout.
 */
import { type HeapOrder, removeAt, rise } from '../../runtime/binary-heap.js';
import { elapsedWithSkips, MAX_TIMER_MS, type Timer } from '../../runtime/clock.js';
import type { ServerContext } from './context.js';

export interface Timeout {
  /** Whole ms on the scale of `elapsedWithSkips`, so that changing the system's date changes no timeout. */
  readonly dueAtMs: number;
  /** Index in the heap; -1 while the item is not in it. */
  heapAt: number;
}

const BY_TIME: HeapOrder<Timeout> = {
  precedes: (item, other) => item.dueAtMs < other.dueAtMs,
  placed(item, at) {
    item.heapAt = at;
  },
};

export class TimeoutTable<T extends Timeout> {
  private readonly context: ServerContext;
  private readonly onTimeout: (item: T) => void;
  private readonly heap: T[] = [];
  private timer: Timer | null = null;
  private timerAtMs = Number.POSITIVE_INFINITY;

  /** @param onTimeout - Called for each item that times out, after it was removed. */
  constructor(context: ServerContext, onTimeout: (item: T) => void) {
    this.context = context;
    this.onTimeout = onTimeout;
  }

  get size(): number {
    return this.heap.length;
  }

  /** The time now, on the scale of `dueAtMs`. */
  get nowMs(): number {
    return Math.floor(elapsedWithSkips(this.context.clock));
  }

  add(item: T): void {
    rise(this.heap, item, this.heap.length, BY_TIME);
    this.startTimer();
  }

  /** Removes an item, if it is in the table. */
  remove(item: T): void {
    if (item.heapAt !== -1) removeAt(this.heap, item.heapAt, BY_TIME);
    item.heapAt = -1;
  }

  stop(): void {
    this.timer?.cancel();
    this.timer = null;
  }

  /** Sets the timer for the first item. A timer that is too early, because its item was removed, is left as it is. */
  private startTimer(): void {
    const [first] = this.heap;
    if (first === undefined || first.dueAtMs >= this.timerAtMs) return;
    this.timer?.cancel();
    this.timerAtMs = first.dueAtMs;
    const delayMs = Math.max(0, first.dueAtMs - this.nowMs);
    this.timer = this.context.background.later(Math.min(delayMs, MAX_TIMER_MS), () =>
      this.expire(),
    );
  }

  /** Times out the items that are due, and sets the timer for the others. */
  expire(): void {
    this.stop();
    this.timerAtMs = Number.POSITIVE_INFINITY;
    const nowMs = this.nowMs;
    for (let [first] = this.heap; first && first.dueAtMs <= nowMs; [first] = this.heap) {
      this.remove(first);
      this.onTimeout(first);
    }
    this.startTimer();
  }
}
