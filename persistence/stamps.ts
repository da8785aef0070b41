/**
 * Hands out the stamps by which a snapshot tells the entries that it has written from those that it still owes.
 *
 * An entry has five bits for its stamp, so the numbers are reused. A snapshot would skip an entry that has its number
 * from an earlier one. This class therefore knows every number that some entry may still have, and never hands out one
 * of those.
 */
import type { Keyspace } from '../datatypes/keyspace/keyspace.js';
import { STAMPS } from '../datatypes/store/entry.js';
import { invariant } from '../protocol/invariant.js';

export class Stamps {
  /** The stamps that entries may have. */
  private readonly inUse = new Set([0]);

  /** Returns a stamp that no entry has, and gives it to all entries made from now on. */
  take(keyspace: Keyspace): number {
    if (this.inUse.size === STAMPS) this.restamp(keyspace);
    let stamp = 0;
    while (this.inUse.has(stamp)) stamp++;
    invariant(stamp < STAMPS, 'a stamp fits into an entry');
    this.inUse.add(stamp);
    keyspace.entries.newStamp = stamp;
    return stamp;
  }

  /** Every entry has this stamp: its snapshot has visited all keys. The other numbers are free again. */
  covered(stamp: number): void {
    this.inUse.clear();
    this.inUse.add(stamp);
  }

  /** Visits all keys at once. That takes 31 snapshots in a row that were aborted, or covered only some slots. */
  private restamp({ databases, entries }: Keyspace): void {
    for (const { keys } of databases) {
      keys.forEach((ref) => {
        entries.setStamp(ref, 0);
      });
    }
    this.covered(0);
  }
}
