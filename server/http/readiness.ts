/** Whether a server should be sent clients. */
import type { Server } from '../server.js';

/**
 * Returns why it should not, or null.
 *
 * A lost primary or a failed cluster is no reason: all nodes would leave service together, and a restart that waits for
 * each node in turn would never end.
 */
export function whyNotReady({ context, primaryLink, replicaLimits }: Server): string | null {
  if (context.shutdown.inProgress || context.dataset.phase === 'stopping') return 'shutting down';
  if (context.dataset.isLoading) return 'LOADING: the dataset is being loaded';
  if (context.busy !== null) return 'BUSY: a script has exceeded busy-reply-threshold';
  if (replicaLimits.isStale) return 'MASTERDOWN: the link to the primary is down';
  if (!context.isReplica || primaryLink.isUp || primaryLink.handshake.downSinceMs >= 0) return null;
  // A replica that has loaded its position from its own files, or a former primary, has the data of its replication ID.
  return primaryLink.position?.offset ? null : 'the first sync with the primary is not complete';
}
