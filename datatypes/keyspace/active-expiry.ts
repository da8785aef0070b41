/**
 * Active expiry: deletes expired keys that no client looks up.
 *
 * Each cycle scans the table of keys with an expire time in batches. The scan follows the order of the hashes, so each
 * batch is a random sample. If more than 10 % of a batch had expired (less with a higher `active-expire-effort`), the
 * next batch follows. Otherwise the database is left until the next cycle. So few expired keys remain in memory, and a
 * database with few of them costs little.
 *
 * A cycle may use 25 % of the CPU time (up to 43 % with more effort), in slices between which clients are served.
 */
import type { Clock, Timer } from '../../runtime/clock.js';
import type { Ref } from '../store/arena.js';
import type { Database } from './database.js';
import { OnExpiry } from './expired-keys.js';
import type { Keyspace } from './keyspace.js';
import { SHORT_SLICE_MS, SLICE_MS, scheduleSlice } from './slices.js';

/** Limits a slice when the clock is a ManualClock, which stands still. */
const SLICE_KEYS = 2000;
/** Weight of the latest cycle in the moving average `stalePercent`. */
const ESTIMATE_WEIGHT = 0.05;

export class ActiveExpiry {
  /** Turned off by DEBUG SET-ACTIVE-EXPIRE 0. */
  enabled = true;
  /** True while keys must not be deleted, e.g. while CLIENT PAUSE blocks writes. */
  suspended = false;
  /** Estimated percentage of expired keys among the keys with an expire time. */
  stalePercent = 0;
  /** Number of cycles that ran out of time. */
  timeCapReached = 0;
  /** Total time spent, in ms. */
  spentMs = 0;
  private readonly keyspace: Keyspace;
  private readonly clock: Clock;
  /** Setting `active-expire-effort`, 1 to 10: more effort spends more time and leaves fewer expired keys. */
  private readonly effort: () => number;
  /** The database that is being scanned, and the scan cursor of each database. */
  private databaseIndex = 0;
  private readonly cursors: number[];
  private timer: Timer | null = null;

  /** State of the current cycle. */
  private databasesLeft = 0;
  private budgetMs = 0;
  private leastSliceMs = SLICE_MS;
  private sampled = 0;
  private expired = 0;

  /** Expired entries of the current batch, and their hashes. Deleted after the scan, not during it. */
  private readonly expiredRefs: Ref[] = [];
  private readonly expiredHashes: number[] = [];
  private batchSize = 0;
  private database: Database;
  private readonly visit = (ref: Ref, hash: number): void => {
    this.batchSize++;
    if (!this.database.hasExpired(ref) || this.keyspace.isHidden(ref)) return;
    this.expiredRefs.push(ref);
    this.expiredHashes.push(hash);
  };

  constructor(keyspace: Keyspace, effort: () => number) {
    this.keyspace = keyspace;
    this.clock = keyspace.clock;
    this.effort = effort;
    this.cursors = keyspace.databases.map(() => 0);
    this.database = keyspace.databases[0] as Database;
  }

  /** Begins a cycle. Called `hz` times per second. @param hasRequests - Whether clients would wait for its slices. */
  startCycle(hz: number, hasRequests = false): void {
    if (this.timer !== null) this.endCycle(true);
    if (!this.mayRun) return;
    this.budgetMs = this.timeShare * (1000 / hz);
    this.databasesLeft = this.keyspace.databases.length;
    this.sampled = 0;
    this.expired = 0;
    this.leastSliceMs = hasRequests && !this.clock.isMovedByHand ? SHORT_SLICE_MS : SLICE_MS;
    this.slice(this.leastSliceMs);
  }

  /** The fraction of the time that expiry may use. */
  get timeShare(): number {
    return (25 + 2 * (this.effort() - 1)) / 100;
  }

  resetStats(): void {
    this.stalePercent = 0;
    this.timeCapReached = 0;
  }

  /** Ends active expiry for good. */
  stop(): void {
    this.enabled = false;
    this.timer?.cancel();
    this.timer = null;
  }

  get mayRun(): boolean {
    return this.enabled && !this.suspended && this.keyspace.onExpiry === OnExpiry.remove;
  }

  private slice(durationMs: number): void {
    this.timer = null;
    if (!this.mayRun) return this.endCycle(false);
    const startMs = this.clock.elapsedMs();
    const done = this.scanUntil(
      startMs + Math.min(durationMs, this.budgetMs),
      (SLICE_KEYS * durationMs) / SLICE_MS,
    );
    const spentMs = this.clock.elapsedMs() - startMs;
    this.spentMs += spentMs;
    this.keyspace.observer.expiryCycleRan(spentMs);
    this.budgetMs -= spentMs;
    if (done || this.budgetMs <= 0) return this.endCycle(!done);
    const next = (ms: number): void => this.slice(ms);
    this.timer = scheduleSlice(this.keyspace, this.timeShare, next, this.leastSliceMs);
  }

  private endCycle(outOfTime: boolean): void {
    this.timer?.cancel();
    this.timer = null;
    if (outOfTime) this.timeCapReached++;
    const percent = this.sampled === 0 ? 0 : (this.expired / this.sampled) * 100;
    this.stalePercent = percent * ESTIMATE_WEIGHT + this.stalePercent * (1 - ESTIMATE_WEIGHT);
  }

  /** Continues the cycle until `untilMs`. Returns whether all databases are done. */
  private scanUntil(untilMs: number, maxKeys: number): boolean {
    const effort = this.effort() - 1;
    const batch = 20 + 5 * effort;
    const acceptablePercent = 10 - effort;
    for (let keys = 0; this.databasesLeft > 0;) {
      const finished = this.expireBatch(batch, acceptablePercent, untilMs);
      keys += this.batchSize;
      if (finished) {
        this.databaseIndex = (this.databaseIndex + 1) % this.keyspace.databases.length;
        this.databasesLeft--;
        if (this.batchSize === 0) continue;
      }
      if (keys >= maxKeys || this.clock.elapsedMs() >= untilMs) break;
    }
    return this.databasesLeft === 0;
  }

  /** Deletes the expired keys of one batch. Returns whether the database is done for this cycle. */
  private expireBatch(batch: number, acceptablePercent: number, untilMs: number): boolean {
    this.batchSize = 0;
    this.database = this.keyspace.databases[this.databaseIndex] as Database;
    const { database, databaseIndex, expiredRefs, expiredHashes } = this;
    if (database.expires.size === 0) return true;
    const cursor = this.cursors[databaseIndex] as number;
    this.cursors[databaseIndex] = database.expires.scan(cursor, batch, this.visit);
    const found = expiredRefs.length;
    let done = 0;
    while (done < found && (done === 0 || this.clock.elapsedMs() < untilMs)) {
      const hash = expiredHashes[done] as number;
      const ref = expiredRefs[done++] as Ref;
      // An observer may have deleted it.
      if (!database.expires.has(hash, ref) || !database.hasExpired(ref)) continue;
      database.expire(hash, ref, true);
      this.keyspace.observer.catchUp?.();
    }
    expiredRefs.length = 0;
    expiredHashes.length = 0;
    this.sampled += this.batchSize;
    this.expired += found;
    if (done === found)
      return this.batchSize > 0 && found * 100 <= acceptablePercent * this.batchSize;
    this.cursors[databaseIndex] = cursor;
    return false;
  }
}
