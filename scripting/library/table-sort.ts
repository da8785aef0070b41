/**
 * `table.sort`: quicksort with the median of three, as in Lua 5.1.
 *
 * Scripts can observe the order of equal elements, and the calls of a comparator that counts them or is inconsistent,
 * so all steps are the same as in 5.1. The algorithm is a generator. It yields when a comparison has to wait:
 * for the interpreter, or for the end of a pause.
 *
 * Source: R. Sedgewick, "Implementing Quicksort Programs", 1978.
 */

import { checkFunction, checkTable, fail, isNoneOrNil, writable } from '../auxiliary/arguments.js';
import { callBack } from '../auxiliary/callbacks.js';
import { compareError, findMetamethod } from '../machine/operators.js';
import type { Table } from '../machine/table.js';
import { PENDING, type Thread } from '../machine/thread.js';
import { isTrue, type LuaValue, type NativeBody } from '../machine/values.js';

/** Results of `compare`. With `pending`, the sort must yield, and is resumed with the result. */
const Less = { no: 0, yes: 1, pending: 2 } as const;

type Steps = Generator<undefined, void, boolean>;

class Sorting {
  private readonly table: Table;
  private readonly comparator: LuaValue;
  private readonly steps: Steps;
  private readonly thread: Thread;
  private readonly compared: NativeBody = () => this.run(this.takeResult());

  constructor(thread: Thread, table: Table, comparator: LuaValue) {
    this.thread = thread;
    this.table = table;
    this.comparator = comparator;
    this.steps = this.sort(table.border());
  }

  /** Sorts until the end, or until a comparison is pending. */
  run(less: boolean): number {
    return this.steps.next(less).done ? 0 : PENDING;
  }

  /** Computes `x < y`. @returns A `Less`. */
  private compare(x: LuaValue, y: LuaValue): number {
    const { thread, comparator } = this;
    if (comparator !== undefined) return this.call(comparator, x, y);
    const plain =
      (typeof x === 'number' && typeof y === 'number') ||
      (typeof x === 'string' && typeof y === 'string');
    if (!plain) return this.call(this.handlerOf(x, y), x, y);
    const less = (x as number) < (y as number);
    if (--thread.machine.budget >= 0) return less ? Less.yes : Less.no;
    this.pause(less);
    return Less.pending;
  }

  private pause(less: boolean): void {
    this.thread.pauseThen(() => this.run(less));
  }

  private handlerOf(x: LuaValue, y: LuaValue): LuaValue {
    const { machine } = this.thread;
    const handler = findMetamethod(machine, x, '__lt');
    if (handler !== undefined && findMetamethod(machine, y, '__lt') === handler) return handler;
    throw compareError(this.thread, x, y);
  }

  private call(callee: LuaValue, x: LuaValue, y: LuaValue): number {
    const { thread } = this;
    const func = thread.top;
    thread.push(callee);
    thread.push(x);
    thread.push(y);
    if (!callBack(thread, func, this.compared)) return Less.pending;
    return this.takeResult() ? Less.yes : Less.no;
  }

  private takeResult(): boolean {
    const { thread } = this;
    const less = isTrue(thread.result(0));
    thread.top = thread.frame.callee;
    return less;
  }

  private set(i: number, value: LuaValue, j: number, other: LuaValue): void {
    writable(this.thread, this.table);
    this.table.setInteger(i, value);
    this.table.setInteger(j, other);
  }

  /** Sorts the elements 1 to `count`. Yields for each comparison that is pending. */
  private *sort(count: number): Steps {
    const { table } = this;
    // Ranges to be sorted, as pairs of bounds, the next one last. Of two parts, the smaller one is sorted first.
    const ranges = [1, count];
    while (ranges.length > 0) {
      const high = ranges.pop() ?? 0;
      const low = ranges.pop() ?? 0;
      if (low >= high) continue;
      const first = table.get(low);
      const last = table.get(high);
      let less = this.compare(last, first);
      if (less === Less.pending ? yield : less === Less.yes) this.set(low, last, high, first);
      if (high - low === 1) continue;
      const middle = Math.floor((low + high) / 2);
      const centre = table.get(middle);
      const lowest = table.get(low);
      less = this.compare(centre, lowest);
      if (less === Less.pending ? yield : less === Less.yes) this.set(middle, lowest, low, centre);
      else {
        const highest = table.get(high);
        less = this.compare(highest, centre);
        if (less === Less.pending ? yield : less === Less.yes)
          this.set(middle, highest, high, centre);
      }
      if (high - low === 2) continue;
      const pivot = table.get(middle);
      this.set(middle, table.get(high - 1), high - 1, pivot);
      let i = low;
      let j = high - 1;
      for (;;) {
        for (;;) {
          less = this.compare(table.get(++i), pivot);
          if (!(less === Less.pending ? yield : less === Less.yes)) break;
          if (i > high) throw this.disorder();
        }
        for (;;) {
          less = this.compare(pivot, table.get(--j));
          if (!(less === Less.pending ? yield : less === Less.yes)) break;
          if (j < low) throw this.disorder();
        }
        if (j < i) break;
        this.set(i, table.get(j), j, table.get(i));
      }
      this.set(high - 1, table.get(i), i, table.get(high - 1));
      if (i - low < high - i) ranges.push(i + 1, high, low, i - 1);
      else ranges.push(low, i - 1, i + 1, high);
    }
  }

  private disorder(): ReturnType<typeof fail> {
    return fail(this.thread, 'invalid order function for sorting');
  }
}

export const sort: NativeBody = (thread) => {
  const table = checkTable(thread, 1);
  const comparator = isNoneOrNil(thread, 2) ? undefined : checkFunction(thread, 2);
  return new Sorting(thread, table, comparator).run(false);
};
