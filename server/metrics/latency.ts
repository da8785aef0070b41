/**
 * The latency monitor (LATENCY LATEST, HISTORY): durations at or above `latency-monitor-threshold`, by event.
 *
 * Work that may take long is reported with `note`. An event keeps its last 160 samples, at most one per second.
 */
import Denque from 'denque';
import type { ConfigValues } from '../config/parameters/table.js';

const MAX_SAMPLES = 160;

export interface LatencySample {
  readonly atSeconds: number;
  /** The longest duration in that second. */
  readonly ms: number;
}

/** The samples of one event, such as `command` or `expire-cycle`. */
export class LatencyEvent {
  readonly samples = new Denque<LatencySample>();
  /** The longest duration since the last reset. */
  worstMs = 0;
  sumMs = 0;
  count = 0;

  add(atSeconds: number, ms: number): void {
    const { samples } = this;
    if (ms > this.worstMs) this.worstMs = ms;
    this.sumMs += ms;
    this.count++;
    const last = samples.peekBack();
    if (last?.atSeconds === atSeconds) {
      if (ms <= last.ms) return;
      samples.pop();
    }
    samples.push({ atSeconds, ms });
    if (samples.length > MAX_SAMPLES) samples.shift();
  }
}

export class LatencyMonitor {
  readonly events = new Map<string, LatencyEvent>();
  private readonly values: ConfigValues;
  private readonly now: () => number;

  /** @param now - Returns the time in ms since 1970. */
  constructor(values: ConfigValues, now: () => number) {
    this.values = values;
    this.now = now;
  }

  /** Adds a sample to an event, if `ms` reaches the threshold. */
  note(event: string, ms: number): void {
    const threshold = this.values.latencyMonitorThreshold;
    if (threshold === 0 || ms < threshold) return;
    const found = this.events.getOrInsertComputed(event, newEvent);
    found.add(Math.floor(this.now() / 1000), Math.floor(ms));
  }

  /** Deletes one event, or all. Returns how many were deleted. */
  reset(event?: string): number {
    if (event !== undefined) return this.events.delete(event) ? 1 : 0;
    const { size } = this.events;
    this.events.clear();
    return size;
  }
}

const newEvent = () => new LatencyEvent();
