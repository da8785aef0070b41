/** The time by which the cluster's logic measures durations. */
import type { ServerContext } from '../context/context.js';

/**
 * Follows the `PeerClock`. When a test moves the time by a day, ticks are rare, and only a tick's time passes between two of
 * them. Otherwise each node would take itself or the others for stalled.
 */
export class LogicTime {
  private readonly context: ServerContext;
  private readonly tickMs: number;
  /** The logic takes 0 for never. */
  private passedMs = 1;
  /** `elapsedMs` and `minPeriodMs` of the clock when it was last looked at. */
  private seenMs = 0;
  private seenPeriodMs = 0;

  constructor(context: ServerContext, tickMs: number) {
    this.context = context;
    this.tickMs = tickMs;
  }

  get nowMs(): number {
    const elapsedMs = this.context.peerClock.elapsedMs();
    const { minPeriodMs = 0 } = this.context.clock;
    const periodMs = Math.max(this.tickMs, minPeriodMs, this.seenPeriodMs);
    this.passedMs += ((elapsedMs - this.seenMs) * this.tickMs) / periodMs;
    this.seenMs = elapsedMs;
    this.seenPeriodMs = minPeriodMs;
    return this.passedMs;
  }
}
