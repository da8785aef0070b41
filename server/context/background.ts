/** Runs work that a timer begins, between the requests of clients: active expiry, the cron, the end of a rewrite. */
import type { Clock, Timer } from '../../datatypes/clock.js';
import type { ServerEffects } from './effects.js';

/** What background work needs of the server's context. */
export interface BackgroundContext {
  readonly clock: Clock;
  readonly effects: ServerEffects;
  refreshClock(): number;
  attempt(where: string, work: () => void): void;
}

export class Background {
  /** Whether background work runs now. */
  isRunning = false;
  /** Called when work of `later` is due: sends the replies that would otherwise wait for it. */
  onDue: () => void = () => {};
  /** Called after all such work: sends replies, and lets clients go on that it unblocked. */
  onDone: () => void = () => {};
  /** Keeps work for later while a test holds the server; false when the work is to run now. */
  defers: (work: () => void) => boolean = () => false;

  private readonly context: BackgroundContext;

  constructor(context: BackgroundContext) {
    this.context = context;
  }

  /** Runs `work` now. An error in it is logged and counted. */
  run(work: () => void): void {
    if (this.defers(work)) return;
    const { context } = this;
    context.refreshClock();
    this.isRunning = true;
    context.attempt('in the background', work);
    context.effects.endBackgroundUnit();
    this.isRunning = false;
    context.attempt('after work in the background', this.onDone);
  }

  /** Runs `work` in `delayMs` milliseconds. */
  later(delayMs: number, work: () => void): Timer {
    return this.context.clock.after(delayMs, () => {
      this.onDue();
      this.run(work);
    });
  }
}
