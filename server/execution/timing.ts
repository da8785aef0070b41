/**
 * How long commands take.
 *
 * Looking at the clock costs as much as a good part of a GET. So short commands, whose work is bounded by their
 * complexity and by the size of request and reply, are timed together, up to 16 in one turn: each gets an equal part.
 * A turn with only one short command is timed every 16th time, and otherwise taken to be as long as the last time.
 * When a setting asks for the time of single calls (`isExact`), each is timed by itself.
 */
import type { Request } from '../../protocol/request.js';
import type { CommandEntry } from '../command-table/table.js';
import type { ServerContext } from '../context/context.js';

/** The most short commands that are timed together. */
const MAX_UNTIMED = 16;
/** The size of request and reply up to which a command counts as short. */
export const SHORT_REQUEST_BYTES = 4096;
const SHORT_REPLY_BYTES = 16 * 1024;
/** No short command takes this long. µs. */
const NEVER_TAKEN_USEC = 1000;

/** Settings that may ask for the time of single calls. */
const CALL_THRESHOLDS = [
  'latency-monitor-threshold',
  'commandlog-execution-slower-than',
  'commandlog-request-larger-than',
  'commandlog-reply-larger-than',
] as const;

export class Timing {
  /** Whether a setting asks for the time of single short calls. */
  isExact = false;
  /**
   * When the clock was last looked at, on the scale of `Clock.elapsedMs`: the next command of the turn starts there.
   */
  lastLookMs = 0;

  private readonly context: ServerContext;
  /** When the turn began, and how many commands had run before it. */
  private turnStartMs = 0;
  private countBefore = 0;
  /** Short commands that ran since the last look. */
  private readonly untimed: (CommandEntry | null)[] = new Array(MAX_UNTIMED).fill(null);
  private untimedCount = 0;
  /** Turns of a single short command since one was timed. */
  private guesses = 0;

  constructor(context: ServerContext) {
    this.context = context;
    context.config.onChange(CALL_THRESHOLDS, () => this.thresholdsChanged());
    this.thresholdsChanged();
  }

  /** Whether a call belongs to the short ones, as far as can be said before it runs. */
  isShort(entry: CommandEntry, request: Request): boolean {
    return entry.isConstantTime && !this.isExact && request.mostWireBytes < SHORT_REQUEST_BYTES;
  }

  /** @param atMs - On the scale of `Clock.elapsedMs`. */
  beginTurn(atMs: number): void {
    this.lastLookMs = atMs;
    this.turnStartMs = atMs;
    this.countBefore = this.context.stats.commandsProcessed;
  }

  endTurn(): void {
    const { stats } = this.context;
    if (this.untimedCount === 1 && this.lastLookMs === this.turnStartMs) this.endSingle();
    else this.distribute();
    const usec = (this.lastLookMs - this.turnStartMs) * 1000;
    stats.countTurn(usec, stats.commandsProcessed - this.countBefore);
  }

  /** A short command ended: it is timed with others. */
  add(entry: CommandEntry, replyBytes: number): void {
    this.untimed[this.untimedCount++] = entry;
    if (replyBytes > SHORT_REPLY_BYTES || this.untimedCount === MAX_UNTIMED) this.distribute();
  }

  /** Times the short commands that ran since the last look. */
  distribute(): void {
    const count = this.untimedCount;
    if (count === 0) return;
    const nowMs = this.context.clock.elapsedMs();
    this.attribute(((nowMs - this.lastLookMs) * 1000) / count, nowMs);
  }

  /** Looks at the clock: what comes next starts now. */
  look(): void {
    if (this.untimedCount > 0) this.distribute();
    else this.lastLookMs = this.context.clock.elapsedMs();
  }

  /** Ends a turn of a single short command. */
  private endSingle(): void {
    const { usualUsec } = this.untimed[0] as CommandEntry;
    if (usualUsec < 0 || ++this.guesses === MAX_UNTIMED) {
      this.guesses = 0;
      this.distribute();
    } else this.attribute(usualUsec, this.turnStartMs + usualUsec / 1000);
  }

  /** Adds `usec` to each of the commands that are not timed yet. */
  private attribute(usec: number, nowMs: number): void {
    const { config, stats } = this.context;
    const count = this.untimedCount;
    this.lastLookMs = nowMs;
    this.untimedCount = 0;
    stats.commandsUsec += usec * count;
    const whole = Math.floor(usec);
    const { latencyTracking } = config.values;
    for (let i = 0; i < count; i++) {
      const entry = this.untimed[i] as CommandEntry;
      entry.usec += usec;
      entry.usualUsec = usec;
      if (latencyTracking) entry.recordLatency(whole);
    }
  }

  /** Also to be called when `cluster-slot-stats-enabled` has changed. */
  thresholdsChanged(): undefined {
    const { values } = this.context.config;
    const isReachable = (threshold: number, most: number) => threshold >= 0 && threshold < most;
    this.isExact =
      (values.clusterEnabled && values.clusterSlotStatsEnabled) ||
      values.latencyMonitorThreshold > 0 ||
      isReachable(values.commandlogExecutionSlowerThan, NEVER_TAKEN_USEC) ||
      isReachable(values.commandlogRequestLargerThan, SHORT_REQUEST_BYTES) ||
      isReachable(values.commandlogReplyLargerThan, SHORT_REPLY_BYTES);
  }
}
