/** Whether a replica can continue in the replication stream, or needs all data. */
import type { History, HistoryPlace } from './replication-ids.js';
import type { StreamLog } from './replication-buffer.js';

/** What a server has of the stream. */
export interface KeptStream {
  readonly history: History;
  readonly log: Pick<StreamLog, 'end' | 'first'> | null;
}

/**
 * Why the stream has not all that a replica at this place lacks, for the log; null if it has. As in PSYNC, bytes count
 * from 1 there.
 */
export function whyNotContinue(
  { history, log }: KeptStream,
  place: HistoryPlace,
  name: string,
): string | null {
  const { id, offset } = place;
  if (id === '?') return `Full resync requested by replica ${name}`;
  if (!history.includes(place)) {
    return `Partial resynchronization not accepted: ${whyOtherHistory(history, place)}`;
  }
  const lack = `Unable to partial resync with replica ${name} for lack of backlog`;
  if (log === null) return `${lack} (Replica request was: ${id}:${offset + 1}).`;
  if (offset >= log.first && offset <= log.end) return null;
  return `${lack} (Replica request was ${id}:${offset + 1}, and I can only reply with the range [${log.first + 1}, ${log.end + 1}]).`;
}

function whyOtherHistory(history: History, { id, offset }: HistoryPlace): string {
  return id === history.secondId
    ? `Requested offset for second ID was ${offset + 1}, but I can reply up to ${history.secondEnd + 1}`
    : `Replication ID mismatch (Replica asked for '${id}', my replication IDs are '${history.id}' and '${history.secondId}')`;
}
