/** Keeps the first items of an order, of any number that are offered: a binary heap with the last one on top. */
import { type HeapOrder, rise, sink } from '../../../runtime/binary-heap.js';
import { Cost, type CpuSteps, type WorkBudget } from './work-budget.js';

export class TopK<Item> {
  private readonly items: Item[] = [];
  private readonly limit: number;
  private readonly order: HeapOrder<Item>;

  constructor(limit: number, compare: (a: Item, b: Item) => number) {
    this.limit = limit;
    this.order = { precedes: (item, other) => compare(item, other) > 0 };
  }

  /** The item that a new one must precede in order to be kept. Undefined while there is room. */
  get last(): Item | undefined {
    return this.items.length < this.limit ? undefined : this.items[0];
  }

  offer(item: Item): void {
    const { items, order } = this;
    if (items.length < this.limit) rise(items, item, items.length, order);
    else if (items.length > 0 && order.precedes(items[0] as Item, item))
      sink(items, item, 0, order);
  }

  /** The items in order. Nothing may be offered afterwards. */
  *sorted(budget: WorkBudget): CpuSteps<Item[]> {
    const { items } = this;
    for (let end = items.length - 1; end > 0; end--) {
      const item = items[end] as Item;
      items[end] = items[0] as Item;
      sink(items, item, 0, this.order, end);
      if (budget.shouldYield(Cost.document)) yield;
    }
    return items;
  }
}
