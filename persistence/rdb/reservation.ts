/**
 * Grows the tables of a database ahead of the keys that an RDB file announces, so that they need not move later.
 *
 * The keys that have been read so far are the sample: a table gets no room for the share of them that has expired.
 */
import type { Database } from '../../datatypes/keyspace/database.js';
import { Dict } from '../../datatypes/store/dict.js';

const MIN_SAMPLE = 100;
const SPLITS_PER_STEP = 32;

export class Reservation {
  /** The number of the announced keys that have been read, whether or not they were added. */
  keysRead = 0;
  private readonly tables: Dict[];
  private readonly announced: number;
  private readonly expected = new Map<Dict, number>();
  private readonly splits = this.grow();

  constructor({ keys, expires }: Database, announced: number) {
    // In a cluster, the number of keys in each slot is unknown.
    this.tables = keys.size > 0 ? [] : keys instanceof Dict ? [keys, expires] : [expires];
    this.announced = announced;
  }

  /** Takes a short step. Returns false if there is no more to do now. */
  step(): boolean {
    if (this.keysRead < MIN_SAMPLE) return false;
    for (let i = 0; i < SPLITS_PER_STEP; i++) if (this.splits.next().done) return false;
    return true;
  }

  /** Called after the last key. Servers write keys in hash order, so their files do not have a misleading sample. */
  end(): void {
    for (const [table, expected] of this.expected) {
      if (table.size < expected / 4) table.shrinkSparseSegments();
    }
  }

  private *grow(): Generator<void> {
    for (const table of this.tables) {
      // One less, so that a single live key in the sample reserves nothing.
      const expected = (this.announced * (table.size - 1)) / this.keysRead;
      this.expected.set(table, expected);
      yield* table.growFor(expected);
    }
  }
}
