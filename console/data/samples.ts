/** Turns the counters of INFO and LATENCY HISTOGRAM into rates and percentiles: both are differences of samples. */
import { type InfoFields, infoRecords } from '../../protocol/info-fields.js';
import { fieldsOf, listOf, pairsOf, type Reply } from './replies.js';

/** The console's own polling. On a quiet server it would be all that the charts show. */
const POLLING = ['info', 'latency|histogram'];
const SPAN_MS = 300_000;
/** The table of commands covers this many intervals. */
const WINDOW = 10;

/** Samples further apart than this have a gap between them: the server hung, or the page was hidden. */
const MAX_INTERVAL_MS = 5000;

/** Calls by the upper bound of their duration, in µs. */
type Histogram = Map<number, number>;

interface CommandCounts {
  readonly calls: number;
  readonly usec: number;
  readonly errors: number;
  readonly histogram: Histogram;
}

interface Sample {
  readonly atMs: number;
  readonly info: InfoFields;
  readonly commands: ReadonlyMap<string, CommandCounts>;
}

/** The figures of one interval. NaN where there is nothing to measure. */
export interface Point {
  readonly atMs: number;
  readonly requests: number;
  readonly hitRatio: number;
  readonly p50: number;
  readonly p99: number;
  readonly memory: number;
  readonly clients: number;
  readonly input: number;
  readonly output: number;
}

export interface CommandRow {
  readonly name: string;
  readonly rate: number;
  readonly share: number;
  readonly p99: number;
  /** Since the start, or CONFIG RESETSTAT. */
  readonly calls: number;
  readonly errors: number;
}

export class Samples {
  points: readonly Point[] = [];
  private recent: Sample[] = [];
  private hasMissed = false;

  get info(): InfoFields | null {
    return this.recent.at(-1)?.info ?? null;
  }

  /** The time of `info`. */
  get atMs(): number | undefined {
    return this.recent.at(-1)?.atMs;
  }

  /** @param histograms - The reply of LATENCY HISTOGRAM, which may be an error. */
  add(atMs: number, info: InfoFields, histograms: Reply | undefined): void {
    const sample = { atMs, info, commands: commandsOf(info, histograms) };
    const before = this.recent.at(-1);
    const calls = ({ info }: Sample) => Number(info.get('total_commands_processed'));
    // After a restart or CONFIG RESETSTAT, differences would be negative.
    const isContinued =
      before?.info.get('run_id') === info.get('run_id') && before && calls(before) <= calls(sample);
    this.recent = [...(isContinued ? this.recent.slice(-WINDOW) : []), sample];
    const isMeasured = isContinued && !this.hasMissed && atMs - before.atMs <= MAX_INTERVAL_MS;
    if (before !== undefined) this.plot(isMeasured ? pointOf(before, sample) : gapAt(atMs));
    this.hasMissed = false;
  }

  /** The server has given no sample. */
  miss(atMs: number): void {
    this.hasMissed = true;
    if (this.points.length > 0) this.plot(gapAt(atMs));
  }

  private plot(point: Point): void {
    this.points = [...this.points.filter(({ atMs }) => point.atMs - atMs <= SPAN_MS), point];
  }

  /** Commands by their share of the time in the last intervals. */
  get commands(): CommandRow[] {
    const [first, last] = [this.recent[0], this.recent.at(-1)];
    if (first === undefined || last === undefined) return [];
    const changes = changesOf(first, last);
    const allUsec = sum([...changes.values()].map(({ usec }) => usec));
    const rows = [...changes].map(([name, { calls, histogram, usec }]) => ({
      name,
      rate: (calls * 1000) / (last.atMs - first.atMs),
      share: usec / allUsec || 0,
      p99: percentile([histogram], 0.99),
      calls: last.commands.get(name)?.calls ?? 0,
      errors: last.commands.get(name)?.errors ?? 0,
    }));
    return rows.sort((a, b) => b.share - a.share || b.calls - a.calls);
  }
}

const MEASURES = ['requests', 'hitRatio', 'p50', 'p99', 'memory', 'clients', 'input', 'output'];

const gapAt = (atMs: number) =>
  ({ ...Object.fromEntries(MEASURES.map((name) => [name, Number.NaN])), atMs }) as Point;

const sum = (values: readonly number[]) => values.reduce((all, value) => all + value, 0);

function commandsOf(info: InfoFields, histograms: Reply | undefined) {
  const byName = fieldsOf(histograms);
  const commands = new Map<string, CommandCounts>();
  for (const [name, stats] of infoRecords(info, /^cmdstat_(.+)$/)) {
    if (POLLING.includes(name)) continue;
    // The counts of the reply are cumulative.
    const buckets = pairsOf(listOf(fieldsOf(byName[name]).histogram_usec).map(Number));
    commands.set(name, {
      calls: Number(stats.calls),
      usec: Number(stats.usec),
      errors: Number(stats.failed_calls) + Number(stats.rejected_calls),
      histogram: new Map(buckets.map(([usec, all], i) => [usec, all - (buckets[i - 1]?.[1] ?? 0)])),
    });
  }
  return commands;
}

function changesOf(before: Sample, after: Sample): Map<string, Omit<CommandCounts, 'errors'>> {
  return new Map(
    [...after.commands].map(([name, { calls, histogram, usec }]) => {
      const old = before.commands.get(name);
      const added = [...histogram].map(
        ([at, n]) => [at, n - (old?.histogram.get(at) ?? 0)] as const,
      );
      const change = { calls: calls - (old?.calls ?? 0), usec: usec - (old?.usec ?? 0) };
      return [name, { ...change, histogram: new Map(added) }];
    }),
  );
}

/** The upper bound of the bucket that holds this share of the calls. */
function percentile(histograms: readonly Histogram[], share: number): number {
  const buckets = histograms.flatMap((one) => [...one]).sort(([a], [b]) => a - b);
  let left = share * sum(buckets.map(([, calls]) => calls));
  for (const [usec, calls] of left > 0 ? buckets : []) {
    left -= calls;
    if (left <= 0) return usec;
  }
  return Number.NaN;
}

function pointOf(before: Sample, after: Sample): Point {
  const seconds = (after.atMs - before.atMs) / 1000;
  const now = (field: string) => Number(after.info.get(field));
  const added = (field: string) => now(field) - Number(before.info.get(field));
  const changes = [...changesOf(before, after).values()];
  const histograms = changes.map(({ histogram }) => histogram);
  const hasCommandStats = after.info.has('used_memory');
  const calls = hasCommandStats
    ? sum(changes.map((one) => one.calls))
    : added('total_commands_processed');
  return {
    atMs: after.atMs,
    requests: calls / seconds,
    hitRatio: added('keyspace_hits') / (added('keyspace_hits') + added('keyspace_misses')),
    p50: percentile(histograms, 0.5),
    p99: percentile(histograms, 0.99),
    memory: now('used_memory'),
    clients: now('connected_clients'),
    input: added('total_net_input_bytes') / seconds,
    output: added('total_net_output_bytes') / seconds,
  };
}
