/** INFO persistence: loading, saves and the append-only file. */

import { toFixed } from '../../protocol/bytes/doubles.js';
import type { Server } from '../server.js';
import { type InfoSection, joined } from './section.js';

export const PERSISTENCE: InfoSection = {
  name: 'persistence',
  title: 'Persistence',
  shown: 'default',
  lines: joined(
    saving,
    snapshots,
    appendOnlyFile,
    (server) => (server.aof.state === 'off' ? '' : appendOnlySizes(server)),
    (server) => (server.context.dataset.isLoading ? loadingProgress(server) : ''),
  ),
};

function saving({ infoLines, aof, context, rdbSave, slotMigrations }: Server): string {
  const snapshot = rdbSave.snapshot ?? aof.rewrite.snapshot ?? slotMigrations?.snapshot;
  // Valkey counts copied memory pages; here it is values that a snapshot saved just before they changed.
  const copyOnWriteBytes = snapshot?.copyOnWriteBytes ?? 0;
  return infoLines`loading:${context.dataset.isLoading ? 1 : 0}\r
async_loading:${context.dataset.isAsyncLoading ? 1 : 0}\r
current_cow_peak:${copyOnWriteBytes}\r
current_cow_size:${copyOnWriteBytes}\r
current_cow_size_age:0\r
current_fork_perc:${toFixed(snapshot?.percent ?? 0, 2)}\r
current_save_keys_processed:${snapshot?.keysDone ?? 0}\r
current_save_keys_total:${snapshot?.keysTotal ?? 0}\r
`;
}

function snapshots(server: Server): string {
  const { loading, rdbSave } = server;
  // No snapshot forks. Like `total_forks`, this is what a Valkey with the same settings reports.
  const kind = server.context.config.values.forklessPolicy === 'require-fork' ? 'fork' : 'forkless';
  return server.infoLines`rdb_changes_since_last_save:${server.context.effects.dirty}\r
rdb_bgsave_in_progress:${rdbSave.inProgress ? 1 : 0}\r
rdb_current_bgsave_type:${rdbSave.inProgress ? kind : 'none'}\r
rdb_last_bgsave_type:${rdbSave.lastSeconds < 0 ? 'none' : kind}\r
rdb_last_save_time:${Math.floor(rdbSave.lastSavedAtMs / 1000)}\r
rdb_last_bgsave_status:${rdbSave.lastSucceeded ? 'ok' : 'err'}\r
rdb_last_bgsave_time_sec:${rdbSave.lastSeconds}\r
rdb_current_bgsave_time_sec:${rdbSave.currentSeconds}\r
rdb_saves:${rdbSave.saveCount}\r
rdb_last_cow_size:${rdbSave.lastCopyOnWriteBytes}\r
rdb_last_load_keys_expired:${loading.keysExpired}\r
rdb_last_load_keys_loaded:${loading.keysLoaded}\r
`;
}

function loadingProgress({ loading }: Server): string {
  return `loading_start_time:${Math.floor(loading.startedAtMs / 1000)}\r
loading_total_bytes:${loading.totalBytes}\r
loading_rdb_used_mem:${loading.rdbUsedMemory}\r
loading_loaded_bytes:${loading.loadedBytes}\r
loading_loaded_perc:${toFixed(loading.percent, 2)}\r
loading_eta_seconds:${loading.secondsLeft}\r
`;
}

function appendOnlyFile({ infoLines, aof, slotMigrations }: Server): string {
  const { rewrite, state } = aof;
  const isComplete = aof.diskError === null && !aof.lacksChanges;
  return infoLines`aof_enabled:${state === 'off' ? 0 : 1}\r
aof_rewrite_in_progress:${rewrite.inProgress ? 1 : 0}\r
aof_rewrite_scheduled:${rewrite.isScheduled ? 1 : 0}\r
aof_last_rewrite_time_sec:${rewrite.lastSeconds}\r
aof_current_rewrite_time_sec:${rewrite.currentSeconds}\r
aof_last_bgrewrite_status:${rewrite.lastSucceeded ? 'ok' : 'err'}\r
aof_rewrites:${rewrite.count}\r
aof_rewrites_consecutive_failures:${rewrite.delay.failuresInARow}\r
aof_last_write_status:${isComplete ? 'ok' : 'err'}\r
aof_last_cow_size:${rewrite.lastCopyOnWriteBytes}\r
module_fork_in_progress:0\r
module_fork_last_cow_size:0\r
slot_migration_fork_in_progress:${slotMigrations?.snapshot ? 1 : 0}\r
`;
}

/** The fields that INFO has only while the append-only file is on. */
function appendOnlySizes({ aof }: Server): string {
  const { rewrite, state, writer } = aof;
  return `aof_current_size:${aof.totalBytes}\r
aof_base_size:${aof.baseBytes}\r
aof_pending_rewrite:${state === 'waiting' && rewrite.isScheduled ? 1 : 0}\r
aof_buffer_length:${writer.bufferedBytes}\r
aof_pending_bio_fsync:${writer.pendingSyncs}\r
aof_delayed_fsync:${writer.delayedSyncs}\r
`;
}
