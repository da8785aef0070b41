/** INFO clients: connections, blocked clients and pauses. */
import { INT64_MAX } from '../../protocol/bytes/numbers.js';
import type { PausePurpose } from '../clients/pause.js';
import type { InfoSection } from './section.js';

const PAUSE_REASONS: Readonly<Record<PausePurpose, string>> = {
  client: 'client_pause',
  shutdown: 'shutdown_in_progress',
  failover: 'failover_in_progress',
  migrate: 'migrate_in_progress',
  lookup: 'dns_lookup_in_progress',
  slots: 'slot_migration_in_progress',
  snapshot: 'snapshot_in_progress',
};

export const CLIENTS: InfoSection = {
  name: 'clients',
  title: 'Clients',
  shown: 'default',
  lines(server) {
    const { blockedClients, clientCron, pause, watchedKeys } = server;
    const { clock, shutdown } = server.context;
    const nowMs = clock.elapsedMs();
    const { longest } = pause;
    const otherNodes = (server.cluster?.state.nodes.size ?? 1) - 1;
    const remainingMs = longest?.remainingMs ?? 0;
    const untilEndOfTime = INT64_MAX - BigInt(clock.now());
    return server.infoLines`connected_clients:${server.clients.size - server.replication.replicas.all.length}\r
connected_priority_clients:${server.clients.priority.count}\r
cluster_connections:${2 * otherNodes}\r
maxclients:${server.context.config.values.maxclients}\r
client_recent_max_input_buffer:${clientCron.inputPeak.at(nowMs)}\r
client_recent_max_output_buffer:${clientCron.outputPeak.at(nowMs)}\r
blocked_clients:${blockedClients.count + pause.held.size + server.snapshotWait.held.size + shutdown.clientCount}\r
tracking_clients:${server.tracking.clientCount}\r
pubsub_clients:${server.pubsub.clientCount}\r
watching_clients:${watchedKeys.clientCount}\r
clients_in_timeout_table:${blockedClients.timedCount}\r
total_watched_keys:${watchedKeys.keyCount}\r
total_blocking_keys:${blockedClients.keyCount}\r
total_blocking_keys_on_nokey:${blockedClients.unblockOnNoKeyCount}\r
paused_reason:${longest === null ? 'none' : PAUSE_REASONS[longest.purpose]}\r
paused_actions:${pause.scope ?? 'none'}\r
paused_timeout_milliseconds:${remainingMs === Infinity ? untilEndOfTime : remainingMs}\r
`;
  },
};
