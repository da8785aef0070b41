/** Rates such as `instantaneous_ops_per_sec` in INFO: the mean of the last 16 samples, which the cron takes. */
import type { Stats } from './stats.js';

const SAMPLES = 16;

class Rate {
  private readonly samples = new Float64Array(SAMPLES);
  private next = 0;
  private last: number | null = null;
  /** Computed at each sample, because INFO reads it more often. */
  mean = 0;

  /**
   * Adds a sample: the growth of the counter since the last one, divided by `divisor`.
   *
   * @param divisor - The time since the last sample, or the growth of another counter.
   */
  sample(value: number, divisor: number): void {
    const growth = this.last === null || value < this.last ? 0 : value - this.last;
    this.last = value;
    this.samples[this.next] = divisor > 0 ? growth / divisor : 0;
    this.next = (this.next + 1) % SAMPLES;
    this.mean = this.samples.reduce((sum, one) => sum + one, 0) / SAMPLES;
  }

  reset(): void {
    this.samples.fill(0);
    this.mean = 0;
    this.last = null;
  }
}

export class Rates {
  /** How often `sample` is to be called. */
  static readonly PERIOD_MS = 100;

  private readonly commands = new Rate();
  private readonly inputBytes = new Rate();
  private readonly outputBytes = new Rate();
  private readonly replicationInputBytes = new Rate();
  private readonly replicationOutputBytes = new Rate();
  private readonly turns = new Rate();
  private readonly turnUsec = new Rate();
  private sampledAtMs = Number.NaN;
  private sampledTurns = 0;

  /** Samples each counter. @param nowMs - Monotonic time, with fraction. */
  sample(stats: Stats, nowMs: number): void {
    const seconds = Number.isNaN(this.sampledAtMs) ? 0 : (nowMs - this.sampledAtMs) / 1000;
    this.sampledAtMs = nowMs;
    this.commands.sample(stats.commandsProcessed, seconds);
    this.inputBytes.sample(stats.allInputBytes, seconds);
    this.outputBytes.sample(stats.allOutputBytes, seconds);
    this.replicationInputBytes.sample(stats.replicationInputBytes, seconds);
    this.replicationOutputBytes.sample(stats.replicationOutputBytes, seconds);
    this.turns.sample(stats.turns, seconds);
    this.turnUsec.sample(stats.turnsUsec, stats.turns - this.sampledTurns);
    this.sampledTurns = stats.turns;
  }

  get commandsPerSecond(): number {
    return Math.floor(this.commands.mean);
  }

  get inputKilobytesPerSecond(): number {
    return this.inputBytes.mean / 1024;
  }

  get outputKilobytesPerSecond(): number {
    return this.outputBytes.mean / 1024;
  }

  get replicationInputKilobytesPerSecond(): number {
    return this.replicationInputBytes.mean / 1024;
  }

  get replicationOutputKilobytesPerSecond(): number {
    return this.replicationOutputBytes.mean / 1024;
  }

  get turnsPerSecond(): number {
    return Math.floor(this.turns.mean);
  }

  get usecPerTurn(): number {
    return Math.floor(this.turnUsec.mean);
  }

  reset(): void {
    for (const rate of [this.commands, this.inputBytes, this.outputBytes]) rate.reset();
    this.turns.reset();
    this.turnUsec.reset();
    this.sampledAtMs = Number.NaN;
    this.sampledTurns = 0;
  }
}
