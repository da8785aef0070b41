/**
 * How much of the event loop clients must leave to a snapshot, or to a stream that lags.
 *
 * An urgency of 0 asks for nothing, and 1 for the usual share. It rises as the buffer of the receiver fills, but only
 * while that helps: a receiver that has stopped reading gains nothing from slower clients. A disk-based sync cannot
 * detect that until it sends the file, so continued writes raise its urgency even for a stalled replica.
 */

/** Clients keep a twentieth of the time, however full a buffer is. */
const MAX_URGENCY = 40;
/** With an urgency of 1, the time for turns between two looks at the disk and the replicas. */
export const ROUND_USEC = 2000;

/** @param fullness - The share of its output limit that a receiver has used up. */
export function urgencyAt(fullness: number): number {
  // The second half of the buffer is for the time in which the replica loads the snapshot.
  return Math.min(MAX_URGENCY, Math.max(0, 1 - 2 * fullness) ** -3);
}

/** A buffer is filling while its fullness changes by this much within this time. */
const FILL_STEP = 0.001;
const FILL_MS = 1000;

/** Watches whether a receiver's buffer is filling. If it is not, the receiver can wait, however full the buffer is. */
export class Filling {
  private fullness = -0;
  private changedAtMs = Number.NEGATIVE_INFINITY;

  urgency(fullness: number, nowMs: number): number {
    if (Math.abs(fullness - this.fullness) >= FILL_STEP) {
      this.fullness = fullness;
      this.changedAtMs = nowMs;
    }
    return nowMs - this.changedAtMs < FILL_MS ? urgencyAt(fullness) : 1;
  }
}

/** Watches whether a transfer advances. */
export class Pace {
  private progress = Number.NaN;
  /** `Stats.turnsUsec` when the progress last changed. */
  private advancedAtUsec = -0;

  /**
   * Lowers an urgency while the transfer stands still, so that a round takes at least half as long as clients have been
   * served since it last advanced. A stalled receiver then costs them almost nothing, and one that resumes is soon noticed.
   *
   * @param progress - A number that changes whenever the transfer advances.
   * @param turnsUsec - `Stats.turnsUsec`.
   */
  limit(urgency: number, progress: number, turnsUsec: number): number {
    // CONFIG RESETSTAT lowers the sum.
    if (progress !== this.progress || turnsUsec < this.advancedAtUsec) {
      this.progress = progress;
      this.advancedAtUsec = turnsUsec;
    }
    return Math.min(urgency, (2 * ROUND_USEC) / (turnsUsec - this.advancedAtUsec));
  }
}
