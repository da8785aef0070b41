/**
 * Expires keys and hash fields in the order of their times, when a test moves the clock. The cycles of active expiry sample
 * keys in the order of their hashes, which suits only time that passes by itself.
 *
 * The queue is built when a jump first needs it, and the keyspace then keeps it current. It is dropped when most of its items
 * are outdated, so a server whose clock stays still pays nothing.
 */

import type { ActiveFieldExpiry } from '../../datatypes/hash/active-expiry.js';
import type { Database } from '../../datatypes/keyspace/database.js';
import { type DueKey, ExpiryQueue } from '../../datatypes/keyspace/expiry-queue.js';
import type { Ref } from '../../datatypes/store/arena.js';
import { NEVER } from '../../datatypes/store/entry.js';
import { type Deadlines, expiredBefore } from '../../runtime/clock.js';
import type { ServerContext } from '../context/context.js';

const SPARE_ITEMS = 1000;
/** The keys of one instant that expire in one unit of background work. */
const BATCH_KEYS = 1000;

export class OrderedExpiry implements Deadlines {
  private readonly context: ServerContext;
  private readonly fields: ActiveFieldExpiry;
  private readonly hasListeners: () => boolean;
  private queue: ExpiryQueue | null = null;
  private maxItems = 0;

  /** @param hasListeners - Whether a client or a replica could react to an expiry. */
  constructor(context: ServerContext, fields: ActiveFieldExpiry, hasListeners: () => boolean) {
    this.context = context;
    this.fields = fields;
    this.hasListeners = hasListeners;
  }

  nextMs(): number {
    const { busy, dataset, keyspace } = this.context;
    if (busy !== null || !dataset.isSettled || !keyspace.activeExpiry.mayRun) return Infinity;
    // A key still exists in the last millisecond of its TTL.
    return this.current().earliestMs + 1;
  }

  runDue(): boolean {
    const queue = this.current();
    const { earliestMs } = queue;
    const due: DueKey[] = [];
    while (queue.earliestMs === earliestMs && due.length < BATCH_KEYS) due.push(queue.take());
    const { stats } = this.context.keyspace;
    const before = stats.expired + stats.expiredFields;
    // A test may have frozen the server, which defers this.
    this.context.background.run(() => due.forEach(this.expire));
    return stats.expired + stats.expiredFields > before && this.hasListeners();
  }

  /** Deletes all that has expired, unless active expiry is off. */
  expireAll(): void {
    const { clock, keyspace } = this.context;
    if (!keyspace.activeExpiry.mayRun) return;
    while (this.current().earliestMs < expiredBefore(clock)) this.expire(this.current().take());
    if (!clock.isMovedByHand) this.drop();
  }

  private readonly expire = ({ atMs, database: id, hash }: DueKey): void => {
    const { clock, keyspace } = this.context;
    const database = keyspace.databases[id] as Database;
    const limitMs = Math.min(atMs + 1, expiredBefore(clock));
    if (!keyspace.activeExpiry.mayRun) return this.drop();
    for (const ref of refsAt(database.expires, hash)) {
      if (keyspace.entries.expireAtMs(ref) < limitMs && !keyspace.isHidden(ref))
        database.expire(hash, ref, true);
    }
    for (const ref of refsAt(database.keysWithVolatileFields, hash)) {
      if (!keyspace.isHidden(ref)) this.fields.expireBefore(database, ref, limitMs);
    }
    keyspace.observer.catchUp?.();
  };

  private current(): ExpiryQueue {
    if (this.queue !== null) return this.queue;
    const { keyspace } = this.context;
    const queue = new ExpiryQueue();
    this.queue = queue;
    this.maxItems = Infinity;
    for (const database of keyspace.databases) {
      for (const table of [database.expires, database.keysWithVolatileFields])
        table.scan(0, Infinity, (ref) => this.changed(database, ref));
    }
    this.maxItems = 2 * queue.size + SPARE_ITEMS;
    keyspace.expiryWatcher = this;
    return queue;
  }

  /** The key, or one of its fields, may have a new time. */
  changed(database: Database, ref: Ref): void {
    const { queue } = this;
    const { entries } = this.context.keyspace;
    if (queue === null) return;
    const hash = database.hashOf(ref);
    if (entries.expireAtMs(ref) !== NEVER) queue.add(entries.expireAtMs(ref), database.id, hash);
    if (entries.hasVolatileFields(ref)) queue.add(this.fields.earliestMs(ref), database.id, hash);
    if (queue.size > this.maxItems) this.drop();
  }

  drop(): void {
    this.queue = null;
    this.context.keyspace.expiryWatcher = null;
  }
}

/** An observer may change the table when one of them expires, so the caller must not keep them longer. */
function refsAt(table: Database['expires'], hash: number): Ref[] {
  const refs: Ref[] = [];
  if (table.size > 0) table.scan(hash, 1, (ref, found) => found === hash && refs.push(ref));
  return refs;
}
