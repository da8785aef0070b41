/** Makes the tables of a decoded document, each when its contents are complete, and accounts for their memory. */
import type { Machine } from '../machine/machine.js';
import { Bytes } from '../machine/sizes.js';
import { MAX_ARRAY, Table } from '../machine/table.js';
import type { LuaValue } from '../machine/values.js';

/** The contents of the tables that are open in a document, the innermost last. */
export class TableMaker {
  /** Number of items. The contents of a table begin at the count that it is opened at. */
  count = 0;
  private readonly items: LuaValue[] = [undefined];
  private readonly machine: Machine;

  constructor(machine: Machine) {
    this.machine = machine;
  }

  /** Adds an element of a list, or a key or value of a map. A key must not be nil or NaN. */
  add(item: LuaValue): void {
    if (this.count === MAX_ARRAY) throw new RangeError('Cannot grow a table: it is too large');
    this.machine.allocate(Bytes.slot + Bytes.string);
    this.items[this.count++] = item;
  }

  /** Removes the items from `from` on, and returns their list. */
  list(from: number): Table {
    const { items, count } = this;
    // The array part has up to twice as many slots.
    this.machine.allocate(Bytes.table + 2 * (count - from) * Bytes.slot);
    let nil = from;
    while (nil < count && items[nil] !== undefined) nil++;
    const table = Table.grownTo(nil - from);
    for (let at = from; at < count; at++) table.setInteger(at - from + 1, items[at]);
    this.count = from;
    return table;
  }

  /** As `list`, for keys and values in turn. */
  map(from: number): Table {
    const { items, count } = this;
    this.machine.allocate(Bytes.table + ((count - from) >> 1) * Bytes.key);
    this.count = from;
    const model = this.machine.layouts.modelOf(items, from, count);
    if (model === null) {
      const table = new Table();
      for (let at = from; at < count; at += 2) table.set(items[at], items[at + 1]);
      return table;
    }
    const table = model.withSameKeys();
    const pairs = model.values;
    for (let node = 0; node < pairs.length; node++) {
      const pair = pairs[node];
      if (pair !== undefined) table.values[node] = items[from + 2 * (pair as number) + 1];
    }
    return table;
  }
}
