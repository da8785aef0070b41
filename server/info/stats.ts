/** INFO stats: counters since the start or the last CONFIG RESETSTAT; and INFO debug. */

import { toFixed } from '../../protocol/bytes/doubles.js';
import type { Server } from '../server.js';
import { type InfoSection, joined } from './section.js';

export const STATS: InfoSection = {
  name: 'stats',
  title: 'Stats',
  shown: 'default',
  lines: joined(traffic, keys, features, replies, events),
};

/** `repl-throttling-enabled` has no effect, so these are the values of a Valkey that has never throttled. */
export const THROTTLING: InfoSection = {
  name: 'throttling',
  title: 'Throttling',
  shown: 'all',
  lines: () => `total_throttled_commands:0\r
repl_throttle_rate:-1.00\r
repl_throttle_activation_events:0\r
repl_throttle_below_guardrail_secs:0\r
repl_throttle_total_commands:0\r
`,
};

export const DEBUG: InfoSection = {
  name: 'debug',
  title: 'Debug',
  shown: 'never',
  lines: ({ context: { stats } }) => `eventloop_duration_aof_sum:0\r
eventloop_duration_cron_sum:${Math.floor(stats.cronUsec)}\r
eventloop_duration_max:${Math.floor(stats.longestTurnUsec)}\r
eventloop_cmd_per_cycle_max:${stats.mostCommandsInTurn}\r
eventloop_priority_duration_max:0\r
eventloop_priority_cmd_per_cycle_max:0\r
io_threaded_reads_pending:0\r
io_threaded_writes_pending:0\r
`,
};

function traffic({ infoLines, rates, replication, context: { stats } }: Server): string {
  return infoLines`total_connections_received:${stats.connectionsReceived}\r
total_commands_processed:${stats.commandsProcessed}\r
instantaneous_ops_per_sec:${rates.commandsPerSecond}\r
total_net_input_bytes:${stats.allInputBytes}\r
total_net_output_bytes:${stats.allOutputBytes}\r
total_net_repl_input_bytes:${stats.replicationInputBytes}\r
total_net_repl_output_bytes:${stats.replicationOutputBytes}\r
total_net_cluster_slot_import_bytes:${stats.slotImportBytes}\r
total_net_cluster_slot_export_bytes:${stats.slotExportBytes}\r
instantaneous_input_kbps:${toFixed(rates.inputKilobytesPerSecond, 2)}\r
instantaneous_output_kbps:${toFixed(rates.outputKilobytesPerSecond, 2)}\r
instantaneous_input_repl_kbps:${toFixed(rates.replicationInputKilobytesPerSecond, 2)}\r
instantaneous_output_repl_kbps:${toFixed(rates.replicationOutputKilobytesPerSecond, 2)}\r
rejected_connections:${stats.rejectedConnections}\r
rejected_priority_connections:${stats.rejectedPriorityConnections}\r
sync_full:${replication.syncs.full}\r
sync_partial_ok:${replication.syncs.partial}\r
sync_partial_err:${replication.syncs.refused}\r
`;
}

function keys({ infoLines, maxmemory, scripts, context: { stats, keyspace } }: Server): string {
  return infoLines`expired_keys:${keyspace.stats.expired}\r
expired_fields:${keyspace.stats.expiredFields}\r
expired_stale_perc:${toFixed(keyspace.activeExpiry.stalePercent, 2)}\r
expired_keys_with_volatile_items_stale_perc:0.00\r
expired_time_cap_reached_count:${keyspace.activeExpiry.timeCapReached}\r
expire_cycle_cpu_milliseconds:${Math.floor(keyspace.activeExpiry.spentMs)}\r
evicted_keys:${stats.evictedKeys}\r
evicted_clients:${stats.evictedClients}\r
evicted_scripts:${scripts.cache.evicted}\r
total_eviction_exceeded_time:${Math.floor(maxmemory.exceededMs)}\r
current_eviction_exceeded_time:${Math.floor(maxmemory.exceededNowMs)}\r
keyspace_hits:${keyspace.stats.hits}\r
keyspace_misses:${keyspace.stats.misses}\r
reply_memo_hits:${keyspace.stats.memoHits}\r
`;
}

function features({
  infoLines,
  defragmentation,
  migrations,
  writableReplicaExpiry,
  pubsub,
  tracking,
  context: { arena, stats },
}: Server): string {
  return infoLines`pubsub_channels:${pubsub.count('channel')}\r
pubsub_patterns:${pubsub.count('pattern')}\r
pubsubshard_channels:${pubsub.count('shardChannel')}\r
latest_fork_usec:0\r
total_forks:${stats.snapshots}\r
migrate_cached_sockets:${migrations.links.size}\r
slave_expires_tracked_keys:${writableReplicaExpiry.keys.size}\r
active_defrag_hits:${arena.relocations.moved}\r
active_defrag_misses:${arena.relocations.held}\r
active_defrag_key_hits:${defragmentation.keyHits}\r
active_defrag_key_misses:${defragmentation.keyMisses}\r
total_active_defrag_time:${Math.floor(defragmentation.totalMs)}\r
current_active_defrag_time:${Math.floor(defragmentation.currentMs)}\r
tracking_total_keys:${tracking.table.keyCount}\r
tracking_total_items:${tracking.table.items}\r
tracking_total_prefixes:${tracking.broadcast.prefixCount}\r
`;
}

function replies({
  infoLines,
  clients: { replyBuffers },
  ioThreads,
  context: { stats },
}: Server): string {
  return infoLines`unexpected_error_replies:${stats.unexpectedErrors + stats.errorRepliesToPeers}\r
inexact_replayed_writes:${stats.inexactWrites}\r
total_error_replies:${stats.errorReplies}\r
dump_payload_sanitizations:0\r
total_reads_processed:${stats.readsProcessed}\r
total_writes_processed:${stats.writesProcessed}\r
io_threaded_reads_processed:${ioThreads?.stats.reads ?? 0}\r
io_threaded_writes_processed:${ioThreads?.stats.writes ?? 0}\r
io_threaded_freed_objects:0\r
io_threaded_accept_processed:${ioThreads?.stats.handshakes ?? 0}\r
io_threaded_poll_processed:0\r
io_threaded_total_prefetch_batches:0\r
io_threaded_total_prefetch_entries:0\r
client_query_buffer_limit_disconnections:${stats.queryBufferLimitDisconnections}\r
client_output_buffer_limit_disconnections:${stats.outputBufferLimitDisconnections}\r
reply_buffer_shrinks:${replyBuffers.shrinks}\r
reply_buffer_expands:${replyBuffers.expands}\r
`;
}

function events({ infoLines, rates, context: { stats } }: Server): string {
  return infoLines`eventloop_cycles:${stats.turns}\r
eventloop_duration_sum:${Math.floor(stats.turnsUsec)}\r
eventloop_duration_cmd_sum:${Math.floor(stats.commandsUsec)}\r
instantaneous_eventloop_cycles_per_sec:${rates.turnsPerSecond}\r
instantaneous_eventloop_duration_usec:${rates.usecPerTurn}\r
eventloop_priority_cycles:0\r
eventloop_priority_duration_sum:0\r
eventloop_priority_duration_cmd_sum:0\r
acl_access_denied_auth:${stats.denials.auth}\r
acl_access_denied_cmd:${stats.denials.command}\r
acl_access_denied_key:${stats.denials.key}\r
acl_access_denied_channel:${stats.denials.channel}\r
acl_access_denied_tls_cert:${stats.denials['tls-cert']}\r
acl_access_denied_db:${stats.denials.database}\r
`;
}
