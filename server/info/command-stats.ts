/** INFO commandstats, errorstats and latencystats. */
import { toFixed } from '../../protocol/bytes/doubles.js';
import type { InfoSection } from './section.js';

export const COMMAND_STATS: InfoSection = {
  name: 'commandstats',
  title: 'Commandstats',
  shown: 'all',
  lines(server) {
    let lines = '';
    for (const entry of server.commands.allWithSubcommands) {
      const { fullName, calls, rejectedCalls, failedCalls } = entry;
      if (calls + rejectedCalls + failedCalls === 0) continue;
      // Calls that were measured together have fractions of microseconds.
      const usec = Math.floor(entry.usec);
      const perCall = toFixed(calls === 0 ? 0 : usec / calls, 2);
      lines +=
        `cmdstat_${fullName}:calls=${calls},usec=${usec},usec_per_call=${perCall},` +
        `rejected_calls=${rejectedCalls},failed_calls=${failedCalls}\r\n`;
    }
    return lines;
  },
};

export const ERROR_STATS: InfoSection = {
  name: 'errorstats',
  title: 'Errorstats',
  shown: 'default',
  lines({ context: { stats } }) {
    const codes = [...stats.errorsByCode].sort(([a], [b]) => (a < b ? -1 : 1));
    return codes
      .map(([code, count]) => `errorstat_${code.replace(/[#:\r\n]/g, '_')}:count=${count}\r\n`)
      .join('');
  },
};

export const LATENCY_STATS: InfoSection = {
  name: 'latencystats',
  title: 'Latencystats',
  shown: 'all',
  lines(server) {
    const { latencyTracking, latencyTrackingInfoPercentiles: percentiles } =
      server.context.config.values;
    if (!latencyTracking) return '';
    let lines = '';
    for (const { fullName, latency } of server.commands.allWithSubcommands) {
      if (latency === null) continue;
      const values = latency.percentilesUsec(percentiles);
      const texts = percentiles.map(
        (percentile, i) => `p${percentile}=${toFixed(values[i] as number, 3)}`,
      );
      lines += `latency_percentiles_usec_${fullName}:${texts.join(',')}\r\n`;
    }
    return lines;
  },
};
