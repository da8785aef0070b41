/** Metrics of commands: calls, latency, and the command log. */
import { type InfoFields, infoRecords } from '../../../protocol/info-fields.js';
import { LOG_KINDS } from '../../metrics/command-log.js';
import { BUCKET_BOUNDS_USEC, type LatencyBucket } from '../../metrics/latency-histogram.js';
import type { Server } from '../../server.js';
import type { Families, Family } from './families.js';

export function addCommands(metrics: Families, { commands }: Server, info: InfoFields): void {
  const calls = metrics.counter('commands_total', 'Calls of a command');
  const seconds = metrics.counter('commands_duration_seconds_total', 'Time spent in a command');
  const failed = metrics.counter('commands_failed_calls_total', 'Calls that ended in an error');
  const rejected = metrics.counter('commands_rejected_calls_total', 'Calls that were refused');
  const summary = metrics.of('redis_latency_percentiles_usec', 'summary', 'INFO latencystats');
  const histogram = metrics.of('redis_commands_latencies_usec', 'histogram', 'LATENCY HISTOGRAM');
  const percentiles = new Map(infoRecords(info, /^latency_percentiles_usec_(.+)$/));
  const latencies = new Map(commands.allWithSubcommands.map((one) => [one.fullName, one.latency]));
  for (const [cmd, stats] of infoRecords(info, /^cmdstat_(.+)$/)) {
    calls.add(stats.calls, { cmd });
    seconds.add(Number(stats.usec) / 1e6, { cmd });
    failed.add(stats.failed_calls, { cmd });
    rejected.add(stats.rejected_calls, { cmd });
    const latency = latencies.get(cmd);
    if (!latency) continue;
    addBuckets(histogram, cmd, latency.buckets());
    histogram.add(stats.usec, { cmd }, '_sum');
    if (!percentiles.has(cmd)) continue;
    for (const [name, usec] of Object.entries(percentiles.get(cmd) ?? {})) {
      if (usec !== undefined) summary.add(usec, { cmd, quantile: name.slice(1) });
    }
    summary.add(stats.usec, { cmd }, '_sum');
    summary.add(stats.calls, { cmd }, '_count');
  }
}

/** Empty buckets are added too: a sum over commands is right only if all have the same bounds. */
function addBuckets(histogram: Family, cmd: string, buckets: readonly LatencyBucket[]): void {
  for (const le of BUCKET_BOUNDS_USEC) {
    histogram.add(buckets.findLast(({ usec }) => usec <= le)?.count ?? 0, { cmd, le }, '_bucket');
  }
  const total = buckets.at(-1)?.count ?? 0;
  histogram.add(total, { cmd, le: '+Inf' }, '_bucket');
  histogram.add(total, { cmd }, '_count');
}

const LOG_SETTINGS = [
  'commandlog-execution-slower-than',
  'commandlog-large-reply-max-len',
  'commandlog-large-request-max-len',
  'commandlog-reply-larger-than',
  'commandlog-request-larger-than',
  'commandlog-slow-execution-max-len',
] as const;

export function addCommandLog(metrics: Families, { commandLog, context }: Server): void {
  for (const name of LOG_SETTINGS) {
    metrics.gauge(name.replaceAll('-', '_'), `CONFIG ${name}`).add(context.config.text(name));
  }
  for (const kind of LOG_KINDS) {
    metrics
      .gauge(`commandlog_${kind.replace('-', '_')}_length`, `COMMANDLOG LEN ${kind}`)
      .add(commandLog.length(kind));
  }
  const [last] = commandLog.latest('slow', 1);
  metrics.gauge('slowlog_length', 'SLOWLOG LEN').add(commandLog.length('slow'));
  metrics.gauge('slowlog_last_id', 'The ID of the last slow call').add(last?.id ?? 0);
  metrics
    .gauge('last_slow_execution_duration_seconds', 'The duration of the last slow call')
    .add((last?.amount ?? 0) / 1e6);
}

export function addLatencySpikes(metrics: Families, { context }: Server): void {
  const time = metrics.gauge('latency_spike_last', 'When the last spike was, in Unix time');
  const duration = metrics.gauge('latency_spike_duration_seconds', 'How long the last spike was');
  for (const [name, { samples }] of context.latency.events) {
    const last = samples.peekBack();
    if (last === undefined) continue;
    time.add(last.atSeconds, { event_name: name });
    duration.add(last.ms / 1000, { event_name: name });
  }
}
