/** Records each command that has ended: its latency, and an entry in the command log if it was slow or large. */
import { untilZero } from '../../protocol/bytes/bytes.js';
import type { ClientCall } from '../clients/call.js';
import type { SlotStats } from '../cluster/slot-stats.js';
import { secretArguments } from '../command-table/redaction.js';
import type { CommandEntry } from '../command-table/table.js';
import type { ServerContext } from '../context/context.js';
import type { CommandLog } from '../metrics/command-log.js';

export class Accounting {
  /** Null unless `cluster-slot-stats-enabled` is set, in a cluster. */
  slotStats: SlotStats | null = null;

  private readonly context: ServerContext;
  private readonly commandLog: CommandLog;

  constructor(context: ServerContext, commandLog: CommandLog) {
    this.context = context;
    this.commandLog = commandLog;
  }

  /** A command ended that took `usec` microseconds and wrote `replyBytes`. */
  record(call: ClientCall, entry: CommandEntry, usec: number, replyBytes: number): void {
    const { config, latency } = this.context;
    const { latencyTracking, latencyMonitorThreshold } = config.values;
    if (latencyTracking) entry.recordLatency(usec);
    if (latencyMonitorThreshold > 0 && usec >= latencyMonitorThreshold * 1000) {
      latency.note(entry.isFast ? 'fast-command' : 'command', usec / 1000);
    }
    this.slotStats?.record(call, entry, usec, replyBytes);
    if (!entry.isLogged) return;
    const requestBytes = this.loggedRequestBytes(call);
    if (this.commandLog.shouldLog(usec, requestBytes, replyBytes)) {
      this.log(call, entry, usec, replyBytes);
    }
  }

  /** The size of a request that may be large enough for the command log; 0 when it is not. */
  private loggedRequestBytes({ isFromScript, originalRequest }: ClientCall): number {
    // The requests of scripts came over no connection.
    if (isFromScript) return 0;
    const threshold = this.context.config.values.commandlogRequestLargerThan;
    return threshold < 0 || originalRequest.maxWireBytes < threshold
      ? 0
      : originalRequest.wireBytes;
  }

  private log(call: ClientCall, entry: CommandEntry, usec: number, replyBytes: number): void {
    const { originalRequest, client } = call;
    const logged = {
      request: originalRequest,
      redacted: secretArguments(entry, originalRequest),
      address: client.origin.transport?.remoteAddress ?? '',
      clientName: untilZero(client.origin.identity.name),
      atMs: this.context.clock.now(),
    };
    this.commandLog.add(logged, usec, this.loggedRequestBytes(call), replyBytes);
  }
}
