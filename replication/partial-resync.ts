/** Decides between a partial and a full resync. Valkey: primaryTryPartialResynchronization. */

import type { ReplicationBuffer } from './replication-buffer.js';
import type { ReplicationIds, ReplicationPosition } from './replication-ids.js';

/** The part of the replication stream that a primary can serve. */
export interface ReplicationHistory {
  readonly ids: ReplicationIds;
  readonly buffer: Pick<ReplicationBuffer, 'end' | 'first' | 'has'> | null;
}

/**
 * Returns the log line that says why PSYNC needs a full resync, or null if the backlog covers it. The line counts bytes
 * from 1, as PSYNC does.
 */
export function whyFullResync(
  { ids, buffer }: ReplicationHistory,
  position: ReplicationPosition,
  name: string,
): string | null {
  const { id, offset } = position;
  if (id === '?') return `Full resync requested by replica ${name}`;
  if (!ids.includes(position)) {
    return `Partial resynchronization not accepted: ${whyIdMismatch(ids, position)}`;
  }
  const lack = `Unable to partial resync with replica ${name} for lack of backlog`;
  if (buffer === null) return `${lack} (Replica request was: ${id}:${offset + 1}).`;
  if (buffer.has(offset)) return null;
  return `${lack} (Replica request was ${id}:${offset + 1}, and I can only reply with the range [${buffer.first + 1}, ${buffer.end + 1}]).`;
}

function whyIdMismatch(ids: ReplicationIds, { id, offset }: ReplicationPosition): string {
  return id === ids.secondId
    ? `Requested offset for second ID was ${offset + 1}, but I can reply up to ${ids.secondOffset + 1}`
    : `Replication ID mismatch (Replica asked for '${id}', my replication IDs are '${ids.id}' and '${ids.secondId}')`;
}
