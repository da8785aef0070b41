/**
 * The `maxmemory` limit: keys are evicted before a command runs, and commands that need memory are refused when
 * eviction does not free enough. The same check refuses commands when the system itself has no memory left.
 */

import { EventClass } from '../../datatypes/command/call.js';
import { GUARANTEED_BYTES } from '../../datatypes/store/arena-memory.js';
import { ARENA_FULL, NO_MEMORY, OUT_OF_MEMORY } from '../../protocol/refusals/common.js';
import type { Refusal } from '../../protocol/refusals/refusal.js';
import type { Request } from '../../protocol/request.js';
import { containerLimit } from '../../runtime/cgroup.js';
import { NO_PAUSE, type Timer } from '../../runtime/clock.js';
import type { Replies } from '../clients/replies.js';
import type { Client } from '../clients/state/client.js';
import type { Demands } from '../command-table/demands.js';
import type { ServerContext } from '../context/context.js';
import { Eviction } from './eviction.js';
import { evictionTimeLimitMs, OverLimitClock } from './eviction-time.js';
import type { MemoryUsage } from './memory-usage.js';

/** The arena's pages may exceed `maxmemory` by this share of it before they count as fragmented. */
const TOLERATED_GAP_SHARE = 0.06;
/** At so many times the tolerated gaps, each command that writes first has some of the fragmentation removed. */
const INTOLERABLE_FRAGMENTATION = 4 / 3;
/** A request of this length may need more memory than the arena reserves for any command. */
const LONG_REQUEST_BYTES = 256 * 1024;
/** A cache keeps page numbers free for this much, which a script or a short request may store. */
const SPARE_BYTES = 64 * 1024 * 1024;
/** Pause before asking the system for memory again: each attempt costs a full garbage collection. */
const RETRY_PERIOD_MS = 100;
/** Estimated memory of an element made from an argument, apart from its bytes. */
const BYTES_PER_ARGUMENT = 100;
/** Keys evicted between two looks at the clock, unless there are listeners: their work for one key is unknown. */
const KEYS_PER_LOOK = 16;
/** Up to this share of `maxmemory`, eviction may fall behind the writes to keep its time limit. */
const TOLERATED_SHARE = 0.01;
/** A step towards freeing a large value counts as this much progress, so that no command waits for all steps. */
const STEP_BYTES = 8 * 1024;
/** How long a write waits for deleted data to be freed, if the policy would otherwise reject it. */
const RECLAIM_MS = 20;

function lengthsOf({ argc, starts, ends }: Request): Int32Array {
  return ends.subarray(0, argc).map((end, i) => end - (starts[i] as number));
}

function bytesNeededBy({ argc, maxWireBytes }: Request): number {
  return maxWireBytes + argc * BYTES_PER_ARGUMENT;
}

export interface MaxmemoryParts {
  readonly memoryUsage: MemoryUsage;
  readonly replies: Replies;
  /** Made later than this. It works before writes while the arena's pages take intolerably more than the limit. */
  readonly defragmentation: { work(requestBytes: number): void };
  /** Made later than this. */
  readonly modules: { reportKeyChanges(): void };
  /** Made later than this. Its limit may be a share of `maxmemory`. */
  readonly scripts: { limitCache(): void };
  /** Made later than this. */
  readonly cluster: { readonly cleaner: { releaseSome(): boolean } } | null;
}

export class Maxmemory {
  /** Measures how long the limit was exceeded. */
  readonly overLimit = new OverLimitClock();
  /** Whether the limit was exceeded at the last check, and no key could be evicted. */
  outOfMemory = false;
  /** Whether eviction is off: while loading, or on a replica, whose primary evicts for it. */
  suspended = false;
  /** Called after CONFIG SET has changed the limit. */
  onChange: (() => void) | undefined;

  private readonly context: ServerContext;
  private readonly parts: MaxmemoryParts;
  private readonly memoryUsage: MemoryUsage;
  private readonly replies: Replies;
  private readonly eviction: Eviction;
  /** When to ask the system for memory again. On the scale of `Clock.elapsedMs`. */
  private retryAtMs = 0;
  /** Set while eviction goes on in the background. */
  private timer: Timer | null = null;
  /** The excess that the last eviction left to the background. */
  private backlogBytes = 0;

  constructor(context: ServerContext, parts: MaxmemoryParts) {
    this.parts = parts;
    this.context = context;
    this.memoryUsage = parts.memoryUsage;
    this.replies = parts.replies;
    const { config, effects, keyspace, stats } = context;
    this.eviction = new Eviction(keyspace, config.values, (database, ref) => {
      stats.evictedKeys++;
      if (!effects.propagates && !effects.hasListeners) return;
      const key = keyspace.entries.key(ref);
      const command = config.values.lazyfreeLazyEviction ? 'UNLINK' : 'DEL';
      effects.propagateBefore(database, [command, key]);
      effects.changedByServer(database, key);
      effects.notify(database, EventClass.evicted, 'evicted', key);
    });
    config.onChange('maxmemory', () => this.limitChanged());
  }

  /** Whether the arena's pages far exceed the limit though the data in them does not. */
  get isFragmented(): boolean {
    return this.pagesExceed(1);
  }

  private pagesExceed(timesTheTolerated: number): boolean {
    const { arena, config } = this.context;
    const { maxmemory } = config.values;
    if (maxmemory === 0) return false;
    const shareBytes = maxmemory * TOLERATED_GAP_SHARE;
    const { excessBytes } = this;
    // While eviction is far behind, to empty pages would move keys that are about to go.
    if (this.timer !== null && excessBytes > shareBytes * timesTheTolerated) return false;
    const toleratedBytes = Math.max(shareBytes, arena.unavoidableGapBytes) * timesTheTolerated;
    return excessBytes + arena.reservedBytes - arena.usedBytes > toleratedBytes;
  }

  /** How long the limit was exceeded in total. ms. */
  get exceededMs(): number {
    return this.overLimit.totalMs + this.exceededNowMs;
  }

  /** How long the limit has been exceeded without a break. ms; 0 when it is not exceeded. */
  get exceededNowMs(): number {
    return this.overLimit.currentMs(this.context.clock.elapsedMs());
  }

  /** CONFIG RESETSTAT. */
  resetStats(): void {
    this.overLimit.reset();
    this.context.keyspace.lazyFree.freedObjects = 0;
  }

  /** Evicts keys if the limit is exceeded. Returns the error if the command must still not run, otherwise null. */
  refuse(client: Client, demands: Demands, request: Request): Refusal | null {
    if (demands.isDenyOom && this.context.config.values.maxmemory !== 0)
      this.evictForPages(request);
    if (this.mustReserve(request) && !this.reserve(client, demands, request)) {
      return this.context.arena.hasPageNumbers(bytesNeededBy(request)) ? NO_MEMORY : ARENA_FULL;
    }
    if (this.context.config.values.maxmemory === 0 || this.isIgnored) return null;
    if (demands.isDenyOom && this.pagesExceed(INTOLERABLE_FRAGMENTATION))
      this.parts.defragmentation.work(request.maxWireBytes);
    // The primary has made its write already.
    if (this.evictToLimit(demands.isDenyOom) || !demands.isDenyOom || client.isPrimary) return null;
    return OUT_OF_MEMORY;
  }

  /** Whether `refuse` has nothing to do about the limit: no key to evict, no page to empty, no state to update. */
  hasRoomFor(demands: Demands): boolean {
    if (this.context.config.values.maxmemory === 0 || this.isIgnored) return true;
    if (this.outOfMemory || this.overLimit.isExceeded || this.isExceeded()) return false;
    if (!demands.isDenyOom) return true;
    return (
      this.context.arena.hasPageNumbers(SPARE_BYTES) && !this.pagesExceed(INTOLERABLE_FRAGMENTATION)
    );
  }

  private get mayEvict(): boolean {
    const { importMode, maxmemoryPolicy } = this.context.config.values;
    return maxmemoryPolicy !== 'noeviction' && !importMode && !this.isIgnored;
  }

  /** Large values can use up the arena's page numbers before `maxmemory` is reached. */
  private evictForPages(request: Request): void {
    const bytes = SPARE_BYTES + bytesNeededBy(request) * (GUARANTEED_BYTES / LONG_REQUEST_BYTES);
    while (!this.context.arena.hasPageNumbers(bytes) && this.mayEvict && !this.suspended) {
      if (!this.reclaimSome() && !this.eviction.evictOne()) return;
      this.parts.modules.reportKeyChanges();
    }
  }

  /** `replica-ignore-maxmemory`: a replica deletes keys when its primary does. */
  private get isIgnored(): boolean {
    return this.context.isReplica && this.context.config.values.replicaIgnoreMaxmemory;
  }

  private mustReserve(request: Request): boolean {
    const { arena } = this.context;
    return (
      arena.isOutOfMemory || arena.hasUnusedPages || request.maxWireBytes >= LONG_REQUEST_BYTES
    );
  }

  /** Reserves the memory that a command may need, so that it does not fail halfway. False when there is none. */
  private reserve(client: Client, demands: Demands, request: Request): boolean {
    const { arena, clock } = this.context;
    const { maxWireBytes } = request;
    if (demands.isDenyOom) {
      const nowMs = clock.elapsedMs();
      if (arena.isOutOfMemory && nowMs < this.retryAtMs) return false;
      this.retryAtMs = nowMs + RETRY_PERIOD_MS;
      if (!arena.ensureMemory(bytesNeededBy(request))) return false;
    }
    const runsNow = demands.isWrite && !client.transaction?.isOpen;
    return arena.prepareLongValues(
      runsNow && maxWireBytes > GUARANTEED_BYTES ? lengthsOf(request) : [],
    );
  }

  /** Whether the last check found the limit exceeded and no key to evict: scripts then cannot use more memory. */
  get isLimitReached(): boolean {
    return this.outOfMemory && this.context.config.values.maxmemory !== 0;
  }

  /**
   * Evicts keys until used memory is within the limit, or the time allowed by `maxmemory-eviction-tenacity` is over;
   * then eviction goes on in the background. Returns false when the limit is exceeded and no key can be evicted.
   *
   * @param needsMemory - Whether a command is rejected in that case.
   */
  private evictToLimit(needsMemory: boolean): boolean {
    let exceeded = this.isExceeded();
    if (exceeded && this.context.keyspace.giveUpMemos()) exceeded = this.isExceeded();
    if (exceeded && this.replies.hasPushesForSockets) {
      // Invalidation messages for evicted keys take memory: they must not cause further evictions.
      this.replies.flush();
      exceeded = this.isExceeded();
    }
    if (!exceeded) this.backlogBytes = 0;
    if (!exceeded && !this.overLimit.isExceeded) {
      this.outOfMemory = false;
      return true;
    }
    const succeeded = !exceeded || this.suspended || this.makeRoom(needsMemory);
    this.outOfMemory = !succeeded;
    this.overLimit.update(exceeded && this.isExceeded(), this.context.clock.elapsedMs());
    return succeeded;
  }

  /** Stops eviction for good. */
  stop(): void {
    this.timer?.cancel();
    this.timer = null;
    this.suspended = true;
  }

  private isExceeded(): boolean {
    return this.context.config.values.maxmemory !== 0 && this.excessBytes > 0;
  }

  /** By how much the memory that counts for eviction exceeds the limit. Negative while there is room. */
  private get excessBytes(): number {
    const { currentBytes, notCountedBytes } = this.memoryUsage;
    return currentBytes - notCountedBytes - this.context.config.values.maxmemory;
  }

  /** Returns false when the limit stays exceeded, because there is no key to evict or eviction is off. */
  private makeRoom(needsMemory: boolean): boolean {
    const { clock } = this.context;
    if (this.mayEvict) return this.evict();
    this.backlogBytes = 0;
    if (this.isIgnored) return true;
    if (!needsMemory) return false;
    const untilMs = clock.elapsedMs() + RECLAIM_MS;
    while (this.reclaimSome() && this.isExceeded() && clock.elapsedMs() < untilMs);
    return !this.isExceeded();
  }

  /**
   * Evicts keys while there is time. Returns false when there is no key to evict.
   *
   * Writes can be faster than that. So if a backlog is left and memory has grown again, the smaller of the two amounts
   * is freed however long it takes. The excess then stays bounded, and a single large write or a lowered limit still
   * delays nobody.
   */
  private evict(): boolean {
    const { clock, config, effects, latency } = this.context;
    const { maxmemory, maxmemoryEvictionTenacity } = config.values;
    const startMs = clock.elapsedMs();
    const untilMs = startMs + evictionTimeLimitMs(maxmemoryEvictionTenacity);
    let { excessBytes } = this;
    const growthBytes = excessBytes - this.backlogBytes;
    let toleratedBytes = Math.max(this.backlogBytes, growthBytes, maxmemory * TOLERATED_SHARE);
    let found = true;
    for (let steps = 1; excessBytes > 0; steps++) {
      const hasReclaimed = this.reclaimSome();
      found = hasReclaimed || this.eviction.evictOne();
      if (!found) break;
      // A module's data about the key, such as entries of a search index, must be freed before memory is measured.
      this.parts.modules.reportKeyChanges();
      const bytesBefore = excessBytes;
      excessBytes = this.excessBytes;
      if (hasReclaimed && excessBytes >= bytesBefore) toleratedBytes += STEP_BYTES;
      const mayPause =
        excessBytes <= toleratedBytes &&
        (hasReclaimed || effects.hasListeners || steps % KEYS_PER_LOOK === 0);
      if (mayPause && clock.elapsedMs() >= untilMs) break;
    }
    latency.note('eviction-cycle', clock.elapsedMs() - startMs);
    this.backlogBytes = found ? Math.max(0, excessBytes) : 0;
    if (this.backlogBytes > 0) this.continueSoon();
    return found;
  }

  /**
   * Takes a step towards freeing data that is already deleted, and returns false if there is none. Such data counts as
   * used, so no key may be evicted before it is gone.
   */
  private reclaimSome(): boolean {
    const { lazyFree, snapshot } = this.context.keyspace;
    if (lazyFree.pendingObjects === 0) {
      return snapshot?.releaseSome() === true || this.parts.cluster?.cleaner.releaseSome() === true;
    }
    lazyFree.slice(0, 1);
    return true;
  }

  private continueSoon(): void {
    this.timer ??= this.context.background.later(NO_PAUSE, () => {
      this.timer = null;
      this.evictToLimit(false);
    });
  }

  private limitChanged(): undefined {
    const { config, log } = this.context;
    const { maxmemory } = config.values;
    this.backlogBytes = 0;
    // A container can be resized while it runs.
    this.memoryUsage.containerLimitBytes = containerLimit();
    this.onChange?.();
    this.parts.scripts.limitCache();
    if (maxmemory === 0) return;
    const used = this.memoryUsage.usedBytes;
    if (maxmemory < used) {
      log.warning(
        `WARNING: the new maxmemory value set via CONFIG SET (${maxmemory}) is smaller than the current memory usage (${used}). This will result in key eviction and/or the inability to accept new write commands depending on the maxmemory-policy.`,
      );
    }
    this.continueSoon();
  }
}
