/**
 * The metrics of a server, with the names, types and labels of redis_exporter 1.88.
 *
 * They are read from the text of INFO, so the two cannot disagree. No command runs: a scrape changes no statistics, and
 * is answered while the server loads or a script is busy.
 */
import { type InfoFields, infoFields, infoRecords } from '../../../protocol/info-fields.js';
import { infoText } from '../../info/text.js';
import type { Server } from '../../server.js';
import { whyNotReady } from '../readiness.js';
import { addCommandLog, addCommands, addLatencySpikes } from './commands.js';
import { Families, type Family } from './families.js';
import { COUNTERS, GAUGES } from './fields.js';
import { addSentinel } from './sentinel.js';

export function collectMetrics(server: Server): Family[] {
  const metrics = new Families();
  const info = infoFields(infoText(server, ['all']));
  addInstance(metrics, server, info);
  addFields(metrics, server, info);
  addKeyspace(metrics, server, info);
  if (server.sentinel !== null) addSentinel(metrics, server.sentinel.sentinel, info);
  else {
    addReplication(metrics, info);
    addSettings(metrics, server);
    addCommands(metrics, server, info);
    addCommandLog(metrics, server);
    addLatencySpikes(metrics, server);
    addModules(metrics, server);
    metrics
      .of('valkey_ts_container_memory_limit_bytes', 'gauge', 'INFO container_memory_limit')
      .add(server.memoryUsage.containerLimitBytes);
    metrics
      .of('valkey_ts_hottest_key_qps', 'gauge', 'Requests per second of the first key of HOTKEYS')
      .add(server.hotKeys.hottest()[0]?.qps ?? 0);
  }
  return metrics.all;
}

const INSTANCE_LABELS = [
  'master_replid',
  'maxmemory_policy',
  'os',
  'process_id',
  'redis_build_id',
  'redis_version',
  'role',
  'run_id',
  'tcp_port',
  'valkey_release_stage',
  'valkey_version',
];

function addInstance(metrics: Families, server: Server, info: InfoFields): void {
  metrics.gauge('up', 'Always 1: alert on the metric up of Prometheus instead').add(1);
  metrics.of('valkey_ts_ready', 'gauge', 'Whether /readyz is 200').add(!whyNotReady(server));
  metrics.gauge('instance_info', 'The version, role and identity of the server').add(1, {
    ...Object.fromEntries(INSTANCE_LABELS.map((name) => [name, info.get(name)])),
    redis_mode: info.get('server_mode') ?? info.get('redis_mode'),
  });
  const nowSeconds = Math.floor(server.context.clock.now() / 1000);
  metrics
    .gauge('start_time_seconds', 'When the server started, in Unix time')
    .add(nowSeconds - Number(info.get('uptime_in_seconds')));
}

/** The numbers that stand for words among the values of INFO. */
const STATES: Readonly<Record<string, number>> = { ok: 1, err: 0, fail: 0 };

function addFields(metrics: Families, server: Server, info: InfoFields): void {
  const add = (type: 'gauge' | 'counter', entry: string) => {
    const [field = '', name = field] = entry.split(':');
    const value = info.get(field);
    if (value !== undefined) metrics[type](name, `INFO ${field}`).add(STATES[value] ?? value);
  };
  for (const entry of GAUGES) add('gauge', entry);
  for (const entry of COUNTERS) add('counter', entry);
  for (const [field, value] of info) {
    if (/^cluster_stats_messages_.+_(sent|received)$/.test(field)) {
      add('gauge', `${field}:${field.replaceAll('-', '_')}`);
    }
    const thread = /^used_active_time_io_thread_(\d+)$/.exec(field)?.[1];
    if (thread === undefined) continue;
    metrics
      .counter('active_time_io_thread_seconds_total', 'Time that an I/O thread has worked')
      .add(value, { thread });
  }
  metrics
    .gauge('latest_fork_seconds', 'INFO latest_fork_usec')
    .add(Number(info.get('latest_fork_usec')) / 1e6);
  for (const [err, count] of server.context.stats.errorsByLabel) {
    metrics.counter('errors_total', 'Error replies, by code').add(count, { err });
  }
}

function addKeyspace(metrics: Families, server: Server, info: InfoFields): void {
  const keys = metrics.gauge('db_keys', 'Keys in a database');
  const expiring = metrics.gauge('db_keys_expiring', 'Keys with a time to live');
  const meanTtl = metrics.gauge('db_avg_ttl_seconds', 'Their estimated mean time to live');
  const count = server.cluster === null ? server.context.config.values.databases : 1;
  for (let i = 0; i < count; i++) {
    keys.add(0, { db: `db${i}` });
    expiring.add(0, { db: `db${i}` });
  }
  for (const [db, counts] of infoRecords(info, /^(db\d+)$/)) {
    keys.add(counts.keys, { db });
    expiring.add(counts.expires, { db });
    meanTtl.add(Number(counts.avg_ttl) / 1000, { db });
  }
}

function addReplication(metrics: Families, info: InfoFields): void {
  for (const [, { ip, lag, offset, port, state }] of infoRecords(info, /^slave(\d+)$/)) {
    const replica = { slave_ip: ip, slave_port: port, slave_state: state };
    metrics.gauge('connected_slave_lag_seconds', 'Time since its last ACK').add(lag, replica);
    metrics.gauge('connected_slave_offset_bytes', 'The offset in that ACK').add(offset, replica);
  }
  if (!info.has('master_host')) return;
  const primary = { master_host: info.get('master_host'), master_port: info.get('master_port') };
  for (const name of [
    'master_last_io_seconds_ago',
    'master_sync_in_progress',
    'slave_repl_offset',
  ]) {
    metrics.gauge(name, `INFO ${name}`).add(info.get(name), primary);
  }
  metrics
    .gauge('master_link_up', 'Whether the link to the primary is up')
    .add(info.get('master_link_status') === 'up', primary);
  metrics
    .gauge('slave_info', 'The primary of this replica')
    .add(1, { ...primary, read_only: info.get('slave_read_only') });
}

function addModules(metrics: Families, { modules }: Server): void {
  for (const { help, labels, name, value } of modules.loaded.flatMap(
    ({ state }) => state.metrics?.() ?? [],
  )) {
    metrics.gauge(name, help).add(value, labels);
  }
}

const SETTINGS = ['io-threads', 'maxclients', 'maxmemory', 'repl-backlog-size'] as const;

function addSettings(metrics: Families, { context: { config } }: Server): void {
  for (const name of SETTINGS) {
    metrics.gauge(`config_${name.replaceAll('-', '_')}`, `CONFIG ${name}`).add(config.text(name));
  }
  const help = 'CONFIG client-output-buffer-limit';
  const bytes = metrics.gauge('config_client_output_buffer_limit_bytes', help);
  const seconds = metrics.gauge('config_client_output_buffer_limit_overcome_seconds', help);
  for (const [kind, limits] of Object.entries(config.values.clientOutputBufferLimit)) {
    const name = kind === 'replica' ? 'slave' : kind;
    bytes.add(limits.hardBytes, { class: name, limit: 'hard' });
    bytes.add(limits.softBytes, { class: name, limit: 'soft' });
    seconds.add(limits.softSeconds, { class: name, limit: 'soft' });
  }
}
