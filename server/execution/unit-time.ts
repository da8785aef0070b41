/**
 * The reply of TIME.
 *
 * Within a script or transaction it is frozen at their start. Once a script is busy, so that other clients are served,
 * it advances again: otherwise a script that polls TIME would never end. For expiry, time stays frozen throughout.
 */
import type { ServerContext } from '../context/context.js';

export class UnitTime {
  private readonly context: ServerContext;
  private readonly workedMs: () => number;
  /** How many units run, one within the other: a transaction, and a script in it. */
  private depth = 0;
  /** When the outermost began, on the scale of `Clock.elapsedMs`. */
  private startMs = NaN;
  /** The date at which the outermost command began; 0 until a command asks. */
  private startMicros = 0;

  /** @param workedMs - How long the running script has worked while the clock stood still, as it may in a test. */
  constructor(context: ServerContext, workedMs: () => number) {
    this.context = context;
    this.workedMs = workedMs;
  }

  /** A script or transaction begins. @param atMs - On the scale of `Clock.elapsedMs`. */
  begin(atMs: number): void {
    if (this.depth++ > 0) return;
    this.startMs = atMs;
    this.startMicros = 0;
  }

  end(): void {
    this.depth--;
  }

  /** In microseconds since 1970. */
  get micros(): number {
    const { busy, clock } = this.context;
    if (busy !== null) return clock.nowMicros() + this.workedMs() * 1000;
    if (this.depth === 0) return clock.nowMicros();
    if (this.startMicros === 0) {
      const sinceMs = clock.elapsedMs() - this.startMs;
      this.startMicros = clock.nowMicros() - Math.round(sinceMs * 1000);
    }
    return this.startMicros;
  }
}
