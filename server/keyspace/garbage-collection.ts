/** Has V8 collect garbage: only then does the system get back shared memory that the arena released. */
import { collectGarbage } from '../../datatypes/heap.js';
import type { ServerContext } from '../context/context.js';

/** How often the arena is asked for pages that nothing needs. */
const PERIOD_MS = 10_000;
/** How often the resident memory is compared with `maxmemory`. */
const LIMIT_PERIOD_MS = 250;
/** While the resident memory exceeds `maxmemory`, this share of it is worth a pause of some milliseconds. */
const WORTHWHILE_SHARE = 0.02;
/** Less released memory than this is not worth a pause of some milliseconds. */
const WORTHWHILE_BYTES = 64 * 1024 * 1024;

export class GarbageCollection {
  private readonly context: ServerContext;
  /** Bytes released since the last collection. */
  private releasedBytes = 0;

  constructor(context: ServerContext) {
    this.context = context;
    const { cron } = context;
    cron.every('garbage', () => this.releaseIdle(), PERIOD_MS);
    cron.every('resident memory', () => this.keepLimit(), LIMIT_PERIOD_MS);
  }

  /**
   * Whether the memory held exceeds `maxmemory`. Spare pages of ordinary memory are then kept: they will be needed, and
   * the C library would not give their memory back to the system, but take more for the next pages.
   */
  private get isLimitReached(): boolean {
    const { arena, config } = this.context;
    const { maxmemory } = config.values;
    return maxmemory !== 0 && arena.reservedBytes + arena.idleBytes >= maxmemory;
  }

  /** With `maxmemory`, the system gets unused memory back before it amounts to much. */
  private keepLimit(): void {
    const { arena, config } = this.context;
    const worthwhileBytes = config.values.maxmemory * WORTHWHILE_SHARE;
    if (!this.isLimitReached || arena.returnableBytes <= worthwhileBytes) return;
    arena.releaseReturnable();
    this.collect();
  }

  private releaseIdle(): void {
    if (!this.isLimitReached) this.released(this.context.arena.releaseIdle());
  }

  /** Gives back all pages in which nothing is stored, at once. Takes some milliseconds. */
  purge(): void {
    if (this.context.arena.trim() > 0) this.collect();
  }

  /** As `purge`, if there is enough to give back. Else the pages are kept for the next need. */
  purgeMuch(): void {
    if (this.isLimitReached) this.keepLimit();
    else if (this.context.arena.idleBytes >= WORTHWHILE_BYTES) this.purge();
  }

  private released(bytes: number): void {
    this.releasedBytes += bytes;
    if (this.releasedBytes >= WORTHWHILE_BYTES) this.collect();
  }

  collect(): void {
    this.releasedBytes = 0;
    collectGarbage();
  }
}
