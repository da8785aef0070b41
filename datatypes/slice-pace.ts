/**
 * The length of the slices in which long work is done, one in each turn of the event loop.
 *
 * A request that arrives during a slice waits for its end, so slices are short. But when clients keep the server busy,
 * turns are long and few. So a slice is half as long as the time since the last one: the work gets a third of the time.
 */

const SHORTEST_SLICE_MS = 0.1;
const LONGEST_SLICE_MS = 1;

export class SlicePace {
  private lastEndMs = Number.POSITIVE_INFINITY;

  /** The length in ms of a slice that begins at `nowMs`, on the scale of `Clock.elapsedMs`. */
  sliceMs(nowMs: number): number {
    const wantedMs = (nowMs - this.lastEndMs) / 2;
    const ms = Math.min(LONGEST_SLICE_MS, Math.max(SHORTEST_SLICE_MS, wantedMs));
    this.lastEndMs = nowMs + ms;
    return ms;
  }
}
