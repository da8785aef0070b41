/** The pending timers of the clock `skip`, as a binary heap. Those of one time keep the order in which they were set. */
import { type HeapOrder, removeAt, rise } from '../../runtime/binary-heap.js';

/** Node's object. */
export interface NodeTimer extends NodeJS.Timeout {
  _idleTimeout: number;
  /** Null until Node has scheduled it. */
  readonly _idleStart: number | null;
  _onTimeout: (...args: unknown[]) => void;
  _timerArgs: readonly unknown[] | undefined;
  readonly _repeat: number | null;
  readonly _destroyed: boolean;
}

export interface Pending {
  readonly atMs: number;
  /** How far a jump to it goes beyond that time. */
  readonly lateMs: number;
  readonly order: number;
  /** Null once it has been set anew. */
  timer: NodeTimer | null;
}

const isLive = ({ timer }: Pending): boolean => timer?._destroyed === false;
const isAwaited = (one: Pending): boolean => isLive(one) && one.timer?.hasRef() === true;
export const inOrder = (a: Pending, b: Pending): number => a.atMs - b.atMs || a.order - b.order;
const BY_TIME: HeapOrder<Pending> = { precedes: (item, other) => inOrder(item, other) < 0 };

export class TimerQueue {
  private heap: Pending[] = [];
  /** The latest timer that kept the process alive at the last search. */
  private lastAwaited: Pending | undefined;
  /** Nothing tells of a cleared timer, so those are removed when the heap has this size. */
  private maxSize = 0;

  /** Infinity without a timer. */
  get firstMs(): number {
    while (this.heap[0] !== undefined && !isLive(this.heap[0])) this.take();
    return this.heap[0]?.atMs ?? Number.POSITIVE_INFINITY;
  }

  /** Whether a timer is known to keep the process alive. This takes constant time. */
  get isAwaited(): boolean {
    const { heap, lastAwaited } = this;
    return [heap[0], lastAwaited].some((one) => one !== undefined && isAwaited(one));
  }

  /** Whether any timer keeps the process alive. It remembers the last one for `isAwaited`. */
  findAwaited(): boolean {
    if (this.isAwaited) return true;
    this.lastAwaited = this.heap
      .filter(isAwaited)
      .reduce<Pending | undefined>(
        (last, one) => (last && last.atMs > one.atMs ? last : one),
        undefined,
      );
    return this.lastAwaited !== undefined;
  }

  add(pending: Pending): void {
    if (this.heap.length >= this.maxSize) {
      this.heap = this.heap.filter(isLive).sort(inOrder);
      this.maxSize = 2 * this.heap.length + 100;
    }
    rise(this.heap, pending, this.heap.length, BY_TIME);
  }

  /** Where a jump ends that reaches all timers due by `limitMs`. */
  lastUntil(limitMs: number, at = 0): number {
    const one = this.heap[at];
    if (one === undefined || one.atMs > limitMs) return Number.NEGATIVE_INFINITY;
    return Math.max(
      one.atMs + one.lateMs,
      this.lastUntil(limitMs, 2 * at + 1),
      this.lastUntil(limitMs, 2 * at + 2),
    );
  }

  /** Removes those that are due at this time, and returns them in order. */
  takeUntil(atMs: number): Pending[] {
    const due: Pending[] = [];
    while (this.firstMs <= atMs && this.heap.length > 0) due.push(this.take());
    return due;
  }

  private take(): Pending {
    const first = this.heap[0] as Pending;
    if (first === this.lastAwaited) this.lastAwaited = undefined;
    removeAt(this.heap, 0, BY_TIME);
    return first;
  }
}
