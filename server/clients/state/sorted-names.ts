/**
 * Objects sorted by name, byte by byte: the prefixes of keys that clients track.
 *
 * They are kept in rows of limited length. A name is found by two binary searches, first over the rows' first names and
 * then in one row. Adding or removing a name moves only the others of its row. A full row is split in halves, unless
 * the new name comes after all of it: then a new row begins, as names often arrive in order.
 *
 * Cost: find O(log n); add and remove O(MAX_ROW), and sometimes a native move of n / MAX_ROW rows.
 */
import { compareBytes } from '../../../protocol/bytes/compare.js';

export interface Named {
  readonly name: Uint8Array;
}

const MAX_ROW = 256;

export class SortedNames<T extends Named> {
  size = 0;
  /** No row is empty. */
  private readonly rows: T[][] = [];
  /** The result of `seek`: a row, and an index in it, which can be the row's length. */
  private row = 0;
  private index = 0;

  find(bytes: Uint8Array, start: number, end: number): T | undefined {
    return this.seek(bytes, start, end) ? this.rows[this.row]?.[this.index] : undefined;
  }

  /** The object with the greatest name up to `name`. */
  lastUpTo(name: Uint8Array): T | undefined {
    if (this.seek(name, 0, name.length)) return this.rows[this.row]?.[this.index];
    // The row found starts at or below the name, unless the name comes before all others.
    return this.rows[this.row]?.[this.index - 1];
  }

  /** The object with the least name from `name` on. */
  firstFrom(name: Uint8Array): T | undefined {
    this.seek(name, 0, name.length);
    return this.rows[this.row]?.[this.index] ?? this.rows[this.row + 1]?.[0];
  }

  /** Adds an object whose name is new. */
  add(object: T): void {
    const { rows } = this;
    this.seek(object.name, 0, object.name.length);
    this.size++;
    const row = rows[this.row];
    if (row === undefined) rows.push([object]);
    else if (row.length < MAX_ROW) row.splice(this.index, 0, object);
    else if (this.index === MAX_ROW) rows.splice(this.row + 1, 0, [object]);
    else {
      row.splice(this.index, 0, object);
      rows.splice(this.row + 1, 0, row.splice(MAX_ROW >>> 1));
    }
  }

  /** Removes the object with this name, if there is one. */
  remove({ name }: Named): void {
    if (!this.seek(name, 0, name.length)) return;
    const row = this.rows[this.row] as T[];
    if (row.length === 1) this.rows.splice(this.row, 1);
    else row.splice(this.index, 1);
    this.size--;
  }

  /** The object with the greatest name. */
  get last(): T | undefined {
    return this.rows.at(-1)?.at(-1);
  }

  *[Symbol.iterator](): Generator<T, void> {
    for (const row of this.rows) yield* row;
  }

  /** Finds the least name from `bytes[start, end)` on. True when it is equal. */
  private seek(bytes: Uint8Array, start: number, end: number): boolean {
    const { rows } = this;
    let low = 0;
    let high = rows.length - 1;
    // The last row whose first name is not above the one sought, or else the first row.
    while (low < high) {
      const middle = (low + high + 1) >>> 1;
      if (compareTo(rows[middle]?.[0] as T, bytes, start, end) <= 0) low = middle;
      else high = middle - 1;
    }
    this.row = low;
    const row = rows[low];
    let from = 0;
    let to = row?.length ?? 0;
    while (from < to) {
      const middle = (from + to) >>> 1;
      const order = compareTo(row?.[middle] as T, bytes, start, end);
      if (order === 0) {
        this.index = middle;
        return true;
      }
      if (order < 0) from = middle + 1;
      else to = middle;
    }
    this.index = from;
    return false;
  }
}

function compareTo({ name }: Named, bytes: Uint8Array, start: number, end: number): number {
  return compareBytes(name, 0, name.length, bytes, start, end);
}
