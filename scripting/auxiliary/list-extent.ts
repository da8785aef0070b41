/** Decides which tables are encoded as lists. */
import type { Table } from '../machine/table.js';

/** The largest index of an encoded list. */
const MAX_INDEX = 2 ** 31 - 1;

export interface ListExtent {
  /** 0 for an empty table. */
  readonly largestIndex: number;
  /** Number of elements: less than `largestIndex` if some are missing. */
  readonly count: number;
}

/** The extent of a table whose keys are all positive integers; null for any other table. */
export function listExtent({ array, keys, values }: Table): ListExtent | null {
  let count = 0;
  let largestIndex = 0;
  for (let i = 1; i < array.length; i++) {
    if (array[i] === undefined) continue;
    count++;
    largestIndex = i;
  }
  for (let node = 0; node < keys.length; node++) {
    if (values[node] === undefined) continue;
    const key = keys[node];
    if (typeof key !== 'number' || !Number.isInteger(key)) return null;
    if (key < 1 || key > MAX_INDEX) return null;
    count++;
    if (key > largestIndex) largestIndex = key;
  }
  return { largestIndex, count };
}
