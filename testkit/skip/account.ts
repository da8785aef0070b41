/** Counts what the clock `skip` has done for a test file, and says so in one line. */

/** Real waits are named once they add up to this. */
const NOTABLE_MS = 1000;
const MAX_CAUSES = 3;
/** A cause may have an address in it. */
const MAX_KEPT_CAUSES = 100;

export class Account {
  skippedMs = 0;
  /** A process that has seen no test has a line only if the clock has mattered. */
  hasTests = false;
  private readonly waitedMs = new Map<string, number>();

  /** A jump was possible but for this cause. */
  waited(cause: string, ms: number): void {
    const { waitedMs } = this;
    const name = waitedMs.has(cause) || waitedMs.size < MAX_KEPT_CAUSES ? cause : 'other work';
    waitedMs.set(name, (waitedMs.get(name) ?? 0) + ms);
  }

  /** Undefined if there is nothing to say. */
  line(file: string): string | undefined {
    const waits = [...this.waitedMs].sort(([, a], [, b]) => b - a);
    const totalMs = waits.reduce((sum, [, ms]) => sum + ms, 0);
    const skipped = `${file}: skipped ${duration(this.skippedMs)}`;
    if (totalMs <= NOTABLE_MS) return this.hasTests || this.skippedMs > 0 ? skipped : undefined;
    const causes = waits
      .slice(0, MAX_CAUSES)
      .filter(([, ms]) => ms >= totalMs / 20)
      .map(([cause, ms], _, all) => (all.length > 1 ? `${cause} (${duration(ms)})` : cause));
    return `${skipped}; waited ${duration(totalMs)} in real time for ${causes.join(', ') || 'many causes'}`;
  }
}

function duration(ms: number): string {
  const [size, unit] =
    ms < 120_000 ? [1000, 's'] : ms < 7_200_000 ? [60_000, 'min'] : [3_600_000, 'h'];
  return `${(ms / size).toFixed(1)} ${unit}`;
}
