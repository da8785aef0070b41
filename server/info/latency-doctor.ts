/** LATENCY DOCTOR: describes the events of the latency monitor, and gives advice. */
import type { ConfigValues } from '../config/parameters/table.js';
import type { LatencyEvent } from '../metrics/latency.js';

const DISABLED =
  'The latency monitor is off. CONFIG SET latency-monitor-threshold <ms> turns it on.\n';
const NO_SPIKES =
  'No latency spike has been seen since this server started, or since LATENCY RESET: all is well.\n';

/** Advice for events whose names begin with the given word. */
const ADVICE: readonly (readonly [event: string, advice: string])[] = [
  ['command', 'Look at the slow log (SLOWLOG GET) for the commands that took long.'],
  ['fast-command', 'A command that is fast by itself was held up: the machine may be overloaded.'],
  ['command', 'Deleting large values takes time: use UNLINK, or split them.'],
  ['aof', 'Writing the append-only file is slow: use a faster disk, or appendfsync everysec.'],
  ['expire-cycle', 'Many keys expire at the same moment: spread their expiry times.'],
  ['eviction', 'Keys are evicted often: raise maxmemory, or set lazyfree-lazy-eviction.'],
  ['rdb', 'Saving the data set is slow: use a faster disk, or save less often.'],
];

/** The report, as text of several lines. */
export function latencyReport(
  events: ReadonlyMap<string, LatencyEvent>,
  values: ConfigValues,
): string {
  if (events.size === 0) return values.latencyMonitorThreshold === 0 ? DISABLED : NO_SPIKES;
  let text = 'These events have exceeded latency-monitor-threshold:\n\n';
  let number = 1;
  for (const [name, event] of events) text += `${number++}. ${describe(name, event)}\n`;
  text += '\nWhat may help:\n\n';
  for (const advice of adviceFor([...events.keys()], values)) text += `- ${advice}\n`;
  return text;
}

function describe(name: string, event: LatencyEvent): string {
  const samples = event.samples.toArray();
  const count = samples.length;
  const mean = samples.reduce((sum, { ms }) => sum + ms, 0) / count;
  const deviation = samples.reduce((sum, { ms }) => sum + Math.abs(ms - mean), 0) / count;
  const spanSeconds = (samples[count - 1]?.atSeconds ?? 0) - (samples[0]?.atSeconds ?? 0);
  const period = count > 1 ? spanSeconds / (count - 1) : 1;
  return (
    `${name}: ${count} spikes of ${Math.floor(mean)} ms on average ` +
    `(+/- ${Math.floor(deviation)} ms), one every ${period.toFixed(2)} s. ` +
    `The longest took ${event.worstMs} ms.`
  );
}

function adviceFor(names: readonly string[], values: ConfigValues): string[] {
  const advice: string[] = [];
  const thresholdUsec = values.latencyMonitorThreshold * 1000;
  const logged = values.commandlogExecutionSlowerThan;
  if (names.includes('command') && (logged < 0 || logged > thresholdUsec)) {
    advice.push(
      `The slow log leaves out spikes that count here: CONFIG SET slowlog-log-slower-than ${thresholdUsec}.`,
    );
  }
  for (const [event, text] of ADVICE) {
    if (names.some((name) => name.startsWith(event))) advice.push(text);
  }
  if (advice.length === 0) advice.push('Look at what else this machine does at those times.');
  return advice;
}
