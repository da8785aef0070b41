/** Delays automatic rewrites of the append-only file after repeated failures. The delay doubles each time. */
import type { ServerContext } from '../context/context.js';

/** The number of consecutive failures after which automatic rewrites are delayed. */
const FAILURES_BEFORE_DELAY = 3;
const MAX_DELAY_MINUTES = 60;
const MINUTE_MS = 60_000;

export class AofRewriteDelay {
  failuresInARow = 0;

  private readonly context: ServerContext;
  /** End of the current delay on the scale of `steadyNow`, and its length. Both are 0 without a delay. */
  private untilMs = 0;
  private minutes = 0;

  constructor(context: ServerContext) {
    this.context = context;
  }

  succeeded(): void {
    this.failuresInARow = 0;
    this.minutes = 0;
    this.untilMs = 0;
  }

  /** Whether an automatic rewrite must wait. Starts a new delay when one is due. */
  isActive(): boolean {
    if (this.failuresInARow < FAILURES_BEFORE_DELAY) {
      this.minutes = 0;
      return false;
    }
    const nowMs = this.context.steadyMs;
    if (this.minutes !== 0 && nowMs < this.untilMs) return true;
    if (this.minutes !== 0 && this.untilMs !== 0) {
      this.untilMs = 0;
      return false;
    }
    this.minutes = Math.min(MAX_DELAY_MINUTES, Math.max(1, this.minutes * 2));
    this.untilMs = nowMs + this.minutes * MINUTE_MS;
    this.context.log.warning(
      `Background AOF rewrite has repeatedly failed and triggered the limit, will retry in ${this.minutes} minutes`,
    );
    return true;
  }
}
