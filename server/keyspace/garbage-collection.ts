/** Decides when unused pages return to the system. That takes a garbage collection, a pause of some milliseconds. */
import { getHeapStatistics } from 'node:v8';
import { MAX_DROPPED_BYTES, type PagePool } from '../../datatypes/store/page-pool.js';
import type { ServerContext } from '../context/context.js';

/** Pages are released once they have been unused for this long. */
const IDLE_MS = 5000;
/** The same, while the pages exceed `maxmemory`. */
const IDLE_AT_LIMIT_MS = 250;
/** The minimum amount of memory that is worth a collection, which also makes V8 discard some optimized code. */
const WORTHWHILE_BYTES = 64 * 1024 * 1024;
/** The same as a share of `maxmemory`, while the pages exceed it. */
const WORTHWHILE_SHARE = 0.02;
/** The lower bound of that share. A cache of mixed sizes has this much unused by chance, and soon needs it again. */
const MIN_WORTHWHILE_BYTES = 32 * 1024 * 1024;
/** A view may keep a page of up to this size alive. Dropping the views is costly: V8 then recompiles most commands. */
const MAX_PINNED_BYTES = 32 * 1024 * 1024;
/** V8 starts a collection when its buffers have grown by this much. */
const V8_BUFFER_BYTES = 64 * 1024 * 1024;

export class GarbageCollection {
  private readonly context: ServerContext;
  private readonly pool: PagePool;
  /** The least that V8's buffers have taken since `limitBuffers` last collected them. */
  private leastBufferBytes = Number.POSITIVE_INFINITY;

  constructor(context: ServerContext) {
    this.context = context;
    this.pool = context.arena.pool;
    const { cron } = context;
    cron.every('garbage', () => this.releaseIdle(), IDLE_MS);
    cron.every('resident memory', () => this.keepLimit(), IDLE_AT_LIMIT_MS);
    cron.every('buffers', () => this.limitBuffers());
  }

  /** Where memory is short, collects used buffers, such as those of a snapshot, before V8 would. */
  private limitBuffers(): void {
    const { pool } = this;
    if (2 * pool.reserveBytes >= V8_BUFFER_BYTES) return;
    const bytes = getHeapStatistics().external_memory;
    this.leastBufferBytes = Math.min(this.leastBufferBytes, bytes);
    if (bytes - this.leastBufferBytes < 2 * pool.reserveBytes) return;
    this.leastBufferBytes = Number.POSITIVE_INFINITY;
    this.collect();
  }

  private get isLimitReached(): boolean {
    const { arena, config } = this.context;
    const { maxmemory } = config.values;
    return maxmemory !== 0 && arena.reservedBytes + this.pool.idleBytes >= maxmemory;
  }

  private keepLimit(): void {
    const { isLimitReached, pool } = this;
    const { maxmemory } = this.context.config.values;
    const bytes = Math.max(maxmemory * WORTHWHILE_SHARE, MIN_WORTHWHILE_BYTES);
    pool.maxDroppedBytes = isLimitReached ? Math.min(bytes, MAX_DROPPED_BYTES) : MAX_DROPPED_BYTES;
    if (isLimitReached) this.release(Math.min(bytes, 2 * pool.reserveBytes));
  }

  private releaseIdle(): void {
    if (!this.isLimitReached) this.release(WORTHWHILE_BYTES);
  }

  private release(worthwhileBytes: number): void {
    const { pool } = this;
    pool.dropIdle(worthwhileBytes);
    if (pool.droppedBytes >= worthwhileBytes) this.collect();
  }

  private collect(): void {
    if (this.pool.largestDroppedBytes > MAX_PINNED_BYTES) this.context.keyspace.forgetViews();
    this.pool.collect();
  }

  /** Immediately releases all pages in which nothing is stored. */
  purge(): void {
    this.context.arena.trim();
    if (this.pool.droppedBytes > 0) this.collect();
  }

  /** Like `purge`, if there is much to release. At the limit, the pages will soon be needed again. */
  purgeMuch(): void {
    if (!this.isLimitReached && this.pool.idleBytes >= WORTHWHILE_BYTES) this.purge();
  }
}
