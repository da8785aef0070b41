/**
 * How long commands take.
 *
 * Reading the clock costs a tenth of a pipelined GET. So *short* calls, those of a command with `hasBoundedTime` and a
 * small request, are timed in batches of up to 16, and each gets an equal share. A short call is still timed by itself,
 * and so can reach the command log, whenever it may have been slow:
 *
 * - it has arrived alone, as all calls of a client that does not pipeline;
 * - its reply is large, or it has allocated or freed much memory;
 * - an earlier batch took as long as `commandlog-execution-slower-than`, for a cause that the above did not show;
 * - a setting asks for the time of every call (`isExact`).
 *
 * Between the calls of a script lies the script's own work, so they form no batches: each is timed by itself.
 */
import type { Arena } from '../../datatypes/store/arena.js';
import type { Request } from '../../protocol/request.js';
import type { CommandEntry } from '../command-table/table.js';
import type { ServerContext } from '../context/context.js';

const MAX_BATCH = 16;
/** The sizes up to which a call counts as short: of its request, its reply, and the change of memory in its batch. */
export const SHORT_REQUEST_BYTES = 4096;
const SHORT_REPLY_BYTES = 16 * 1024;
const SHORT_MEMORY_BYTES = 256 * 1024;
/** No short call takes this long. µs. */
const MAX_SHORT_USEC = 1000;
/** How many calls are timed by themselves after a slow batch. */
const SINGLES_AFTER_SLOW_BATCH = 4096;

/** Settings that may ask for the time of single calls. */
const CALL_THRESHOLDS = [
  'latency-monitor-threshold',
  'commandlog-execution-slower-than',
  'commandlog-request-larger-than',
  'commandlog-reply-larger-than',
] as const;

/** After a turn of this length, the clock is refreshed, so that the turn does not count as its client's idle time. */
const LONG_TURN_USEC = 100_000;

export class Timing {
  /** Whether a setting asks for the time of every call. */
  isExact = false;
  /** When the clock was last read, on the scale of `Clock.elapsedMs`: the next command of the turn starts there. */
  lastReadMs = 0;

  private readonly context: ServerContext;
  private readonly arena: Arena;
  /** When the turn began, and how many commands had run before it. */
  private turnStartMs = 0;
  private countBefore = 0;
  /** The short calls since the clock was last read. */
  private readonly batch: (CommandEntry | null)[] = new Array(MAX_BATCH).fill(null);
  private batchSize = 0;
  /** `Arena.usedBytes` when the clock was last read. */
  private usedBytes = 0;
  /** How many of the next short calls are timed by themselves. */
  private singlesLeft = 0;
  /** Whether the turn began during a slow script, for which the clock stands still. */
  private wasBusy = false;

  constructor(context: ServerContext) {
    this.context = context;
    this.arena = context.arena;
    context.config.onChange(CALL_THRESHOLDS, () => this.thresholdsChanged());
    this.thresholdsChanged();
  }

  /** Whether a call is short, as far as can be said before it runs. */
  isShort(entry: CommandEntry, request: Request): boolean {
    return entry.hasBoundedTime && !this.isExact && request.maxWireBytes < SHORT_REQUEST_BYTES;
  }

  /** @param atMs - On the scale of `Clock.elapsedMs`. */
  beginTurn(atMs: number): void {
    this.restartAt(atMs);
    this.turnStartMs = atMs;
    this.wasBusy = this.context.busy !== null;
    this.countBefore = this.context.stats.commandsProcessed;
    if (this.singlesLeft === 0) this.singlesLeft = 1;
  }

  /** The turn has several requests, so its first one can be in a batch too. */
  notePipeline(): void {
    if (this.singlesLeft === 1) this.singlesLeft = 0;
  }

  endTurn(): void {
    const { stats } = this.context;
    this.endBatch();
    const usec = (this.lastReadMs - this.turnStartMs) * 1000;
    if (usec > LONG_TURN_USEC || this.wasBusy) this.context.refreshClock();
    stats.countTurn(usec, stats.commandsProcessed - this.countBefore);
  }

  /** Adds a short call that has ended to the batch. Returns false if the caller must time it by `measure` instead. */
  addToBatch(entry: CommandEntry, replyBytes: number): boolean {
    if (this.singlesLeft > 0) {
      this.singlesLeft--;
      return false;
    }
    if (this.wasHeavy(replyBytes)) return false;
    this.batch[this.batchSize++] = entry;
    if (this.batchSize === MAX_BATCH) this.endBatch();
    return true;
  }

  private wasHeavy(replyBytes: number): boolean {
    const change = Math.abs(this.arena.usedBytes - this.usedBytes);
    return replyBytes > SHORT_REPLY_BYTES || change > SHORT_MEMORY_BYTES;
  }

  /**
   * Times a short call that has just ended. The calls of the open batch get their usual time, and this one the rest.
   *
   * @returns Its duration in µs.
   */
  measure(entry: CommandEntry, replyBytes: number): number {
    const nowMs = this.context.clock.elapsedMs();
    const { batchSize } = this;
    let usec = (nowMs - this.lastReadMs) * 1000;
    const share = usec / (batchSize + 1);
    for (let i = 0; i < batchSize; i++) {
      const earlier = this.batch[i] as CommandEntry;
      const own = Math.min(Math.max(earlier.usualUsec, 0), share);
      this.credit(earlier, own);
      usec -= own;
    }
    if (!this.wasHeavy(replyBytes) && usec < MAX_SHORT_USEC) entry.usualUsec = usec;
    entry.usec += usec;
    this.context.stats.commandsUsec += usec;
    this.restartAt(nowMs);
    return Math.floor(usec);
  }

  /** Whether a call with a short request may belong in the command log. Lower thresholds set `isExact`. */
  mayReachThreshold(usec: number, replyBytes: number): boolean {
    return usec >= MAX_SHORT_USEC || replyBytes > SHORT_REPLY_BYTES;
  }

  /** Divides the time since the clock was last read among the calls of the batch. */
  endBatch(): void {
    const { batchSize } = this;
    if (batchSize === 0) return;
    const { clock, config } = this.context;
    const nowMs = clock.elapsedMs();
    const usec = (nowMs - this.lastReadMs) * 1000;
    const share = usec / batchSize;
    for (let i = 0; i < batchSize; i++) {
      const entry = this.batch[i] as CommandEntry;
      if (usec < MAX_SHORT_USEC) entry.usualUsec = share;
      this.credit(entry, share);
    }
    const threshold = config.values.commandlogExecutionSlowerThan;
    if (usec >= threshold && threshold >= 0) this.singlesLeft = SINGLES_AFTER_SLOW_BATCH;
    this.restartAt(nowMs);
  }

  /** Ends the batch, if there is one: what comes next starts now. */
  readClock(): void {
    if (this.batchSize > 0) this.endBatch();
    else this.restartAt(this.context.clock.elapsedMs());
  }

  private restartAt(nowMs: number): void {
    this.lastReadMs = nowMs;
    this.batchSize = 0;
    this.usedBytes = this.arena.usedBytes;
  }

  private credit(entry: CommandEntry, usec: number): void {
    const { config, stats } = this.context;
    entry.usec += usec;
    stats.commandsUsec += usec;
    if (config.values.latencyTracking) entry.recordLatency(Math.floor(usec));
  }

  /** Also to be called when `cluster-slot-stats-enabled` has changed. */
  thresholdsChanged(): undefined {
    const { values } = this.context.config;
    const isReachable = (threshold: number, max: number) => threshold >= 0 && threshold <= max;
    this.isExact =
      (values.clusterEnabled && values.clusterSlotStatsEnabled) ||
      values.latencyMonitorThreshold > 0 ||
      isReachable(values.commandlogExecutionSlowerThan, MAX_SHORT_USEC - 1) ||
      isReachable(values.commandlogRequestLargerThan, SHORT_REQUEST_BYTES - 1) ||
      isReachable(values.commandlogReplyLargerThan, SHORT_REPLY_BYTES);
  }
}
