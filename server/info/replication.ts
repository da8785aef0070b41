/** INFO replication: the server's role, its replicas and its backlog. */
import type { Replica } from '../../replication/replicas.js';
import type { Replication } from '../replication/replication.js';
import type { Server } from '../server.js';
import type { InfoSection } from './section.js';

/** What Valkey shows as the offset of a replica that needs all data. */
const NO_OFFSET = 1;

export const REPLICATION: InfoSection = {
  name: 'replication',
  title: 'Replication',
  shown: 'default',
  lines: (server) => {
    const { context, replication } = server;
    const { config, isReplica, peerClock } = context;
    const { ids, buffer, replicas } = replication;
    const { minReplicasMaxLag, minReplicasToWrite } = config.values;
    const isCounted = minReplicasToWrite > 0 && minReplicasMaxLag > 0;
    const good = isCounted
      ? `min_slaves_good_slaves:${replicas.goodCount(peerClock.elapsedMs())}\r\n`
      : '';
    return server.infoLines`role:${isReplica ? 'slave' : 'master'}\r
${isReplica ? primaryLines(server) : ''}connected_slaves:${replicas.all.length}\r
${good}${replicaLines(replication, peerClock.elapsedMs())}replicas_waiting_psync:${replication.psyncWaits.size}\r
master_failover_state:${server.failover.state}\r
master_replid:${ids.id}\r
master_replid2:${ids.secondId}\r
master_repl_offset:${replication.offset}\r
second_repl_offset:${ids.secondOffset < 0 ? -1 : ids.secondOffset + 1}\r
repl_backlog_active:${buffer === null ? 0 : 1}\r
repl_backlog_size:${config.values.replBacklogSize}\r
repl_backlog_first_byte_offset:${buffer === null ? 0 : buffer.first + 1}\r
repl_backlog_histlen:${buffer === null ? 0 : buffer.end - buffer.first}\r
`;
  },
};

/** What a replica says of its link to the primary. */
function primaryLines({
  context,
  fullSync,
  missingData,
  primaryLink,
  replication,
}: Server): string {
  const { downSinceMs, heardAtMs, state } = primaryLink.handshake;
  const { replicaAnnounced, replicaPriority, replicaReadOnly } = context.config.values;
  const secondsSince = (ms: number) => Math.floor((context.peerClock.elapsedMs() - ms) / 1000);
  const [host, port] = context.config.values.replicaof.split(' ');
  const isUp = state === 'connected';
  const hasPosition = primaryLink.position !== null;
  const { receivedBytes } = fullSync;
  const totalBytes = Math.max(0, fullSync.totalBytes);
  const percent = totalBytes === 0 ? 0 : (receivedBytes / totalBytes) * 100;
  const sync = `master_sync_total_bytes:${totalBytes}\r
master_sync_read_bytes:${receivedBytes}\r
master_sync_left_bytes:${totalBytes - receivedBytes}\r
master_sync_perc:${percent.toFixed(2)}\r
master_sync_last_io_seconds_ago:${secondsSince(heardAtMs)}\r
`;
  const down = `master_link_down_since_seconds:${downSinceMs < 0 ? -1 : secondsSince(downSinceMs)}\r\n`;
  const missing = missingData.reason === null ? '' : `replica_lacks_data:${missingData.reason}\r\n`;
  // Any Sentinel, also Valkey's, passes over a replica of priority 0.
  const priority = missingData.isUnfit ? 0 : replicaPriority;
  return `master_host:${host}\r
master_port:${port}\r
master_link_status:${isUp ? 'up' : 'down'}\r
master_last_io_seconds_ago:${isUp ? secondsSince(heardAtMs) : -1}\r
last_successful_sync_duration_ms:${primaryLink.lastFullSyncMs}\r
master_sync_in_progress:${state === 'sync' ? 1 : 0}\r
slave_read_repl_offset:${hasPosition ? replication.readOffset : NO_OFFSET}\r
slave_repl_offset:${hasPosition ? replication.offset : NO_OFFSET}\r
replicas_repl_buffer_size:${primaryLink.pendingBytes}\r
replicas_repl_buffer_peak:${primaryLink.peakPendingBytes}\r
${state === 'sync' ? sync : ''}${isUp ? '' : down}${missing}slave_priority:${priority}\r
slave_read_only:${replicaReadOnly ? 1 : 0}\r
replica_announced:${replicaAnnounced ? 1 : 0}\r
`;
}

function replicaLines(replication: Replication, nowMs: number): string {
  return replication.replicas.all
    .map((replica, i) => {
      const { address, port } = replication.addressOf(replica);
      const { ackOffset, heardAtMs, state } = replica;
      const lag = state === 'online' ? Math.floor((nowMs - heardAtMs) / 1000) : 0;
      return `slave${i}:ip=${address},port=${port},state=${state},offset=${ackOffset},lag=${lag},type=${typeOf(replica)}\r\n`;
    })
    .join('');
}

/** What a replica's connection is for: with two of them, one has the data and one the stream. */
function typeOf({ state, replconf }: Replica): string {
  if (replconf.isRdbChannel) return 'rdb-channel';
  return state === 'bg_transfer' ? 'main-channel' : 'replica';
}
