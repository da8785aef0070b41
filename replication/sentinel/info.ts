/** What a Sentinel learns from the INFO of primaries and replicas, and what follows from it. */
import { promotionSeen } from './failover.js';
import { looksHealthy } from './health.js';
import { forceHellos } from './hellos.js';
import {
  type MonitoredReplica,
  type MonitoredServer,
  Primary,
  type ReportedRole,
} from './instances.js';
import { addReplica } from './membership.js';
import { sendReplicaof } from './server-commands.js';
import type { SentinelState } from './state.js';

/**
 * A replica that reports the role of primary is converted only after this many `publish-period`: a hello may yet bring
 * news of its promotion.
 */
const CONVERT_DELAY_PERIODS = 4;

type Fields = ReadonlyMap<string, string>;

/** Takes in the reply to INFO. */
export function receiveInfo(
  state: SentinelState,
  server: Primary | MonitoredReplica,
  info: string,
): void {
  const lines = info.split('\r\n').filter((line) => line.includes(':'));
  const fields: Fields = new Map(
    lines.map((line) => [line.slice(0, line.indexOf(':')), line.slice(line.indexOf(':') + 1)]),
  );
  server.info = info;
  server.infoAtMs = state.nowMs;
  updateRunId(state, server, fields.get('run_id') ?? '');
  server.linkDownMs = Number(fields.get('master_link_down_since_seconds') ?? 0) * 1000;
  updateFailoverState(state, server, fields.get('master_failover_state'));
  if (server instanceof Primary) discoverReplicas(state, server);
  const role = fields.get('role');
  if (role !== 'master' && role !== 'slave') return;
  if (role === 'slave' && !(server instanceof Primary)) updateReplicaInfo(state, server, fields);
  updateRole(state, server, role);
  // In TILT mode nothing is reconfigured.
  if (state.isTilted || server instanceof Primary) return;
  if (role === 'master') handleReplicaAsPrimary(state, server);
  else fixReplicaConfig(state, server);
}

function updateRunId(
  state: SentinelState,
  server: Primary | MonitoredReplica,
  runId: string,
): void {
  if (runId === '' || runId === server.runId) return;
  if (server.runId !== '') {
    state.event('notice', '+reboot', server);
    if (server instanceof Primary && server.settings.rebootDownAfterMs > 0) {
      server.rebootedAtMs = state.nowMs;
    }
  }
  server.runId = runId;
}

function updateFailoverState(
  { nowMs }: SentinelState,
  server: MonitoredServer,
  value: string | undefined,
): void {
  if (value === undefined) return;
  const now = value === 'no-failover' ? 'none' : 'running';
  if (now === server.failoverState) return;
  server.failoverState = now;
  server.failoverStateSinceMs = nowMs;
}

/** Finds new replicas in the last INFO: `slave0:ip=127.0.0.1,port=6380,state=online,…`. */
export function discoverReplicas(state: SentinelState, primary: Primary): void {
  for (const [, value = ''] of primary.info?.matchAll(/^slave\d+:(.*)/gm) ?? []) {
    const ip = /(?:^|,)ip=([^,]*)/.exec(value)?.[1] ?? '';
    const port = Number(/(?:^|,)port=(\d+)/.exec(value)?.[1] ?? 0);
    const address = state.addressOf(ip, port);
    if (address === undefined || state.isResolving(address)) continue;
    const replica = addReplica(state, primary, address);
    if (replica === undefined) continue;
    state.event('notice', '+slave', replica);
    state.host.save();
  }
}

function updateReplicaInfo(
  { nowMs }: SentinelState,
  replica: MonitoredReplica,
  fields: Fields,
): void {
  const host = fields.get('master_host') ?? replica.primaryHost;
  const port = Number(fields.get('master_port') ?? replica.primaryPort);
  if (host !== replica.primaryHost || port !== replica.primaryPort) {
    replica.primaryHost = host;
    replica.primaryPort = port;
    replica.primaryChangedAtMs = nowMs;
  }
  replica.isLinkUp = fields.get('master_link_status') === 'up';
  replica.priority = Number(fields.get('slave_priority') ?? replica.priority);
  replica.offset = Number(fields.get('slave_repl_offset') ?? replica.offset);
  replica.isAnnounced = fields.get('replica_announced') !== '0';
}

function updateRole(
  state: SentinelState,
  server: Primary | MonitoredReplica,
  role: ReportedRole,
): void {
  if (role === server.role) return;
  server.role = role;
  server.roleSinceMs = state.nowMs;
  if (role === 'slave' && !(server instanceof Primary)) server.primaryChangedAtMs = state.nowMs;
  const type = role === server.kind ? '+role-change' : '-role-change';
  state.event('verbose', type, server, ` new reported role is ${role}`);
}

/** Points a replica to the primary once its wrong state has lasted for `graceMs`. */
function reconfigureAfter(
  state: SentinelState,
  replica: MonitoredReplica,
  sinceMs: number,
  graceMs: number,
  event: string,
): void {
  const { nowMs } = state;
  const { primary } = replica;
  const latestMs = Math.max(sinceMs, replica.sdownSinceMs);
  if (!looksHealthy(state, primary) || primary.failover.isRunning) return;
  if (nowMs - latestMs <= graceMs) return;
  if (!replica.link.isConnected) return;
  sendReplicaof(state, replica, primary.address);
  state.event('notice', event, replica);
}

/** A replica says that it is a primary: it is the promoted one, or one that came back. */
function handleReplicaAsPrimary(state: SentinelState, replica: MonitoredReplica): void {
  const { primary, roleSinceMs } = replica;
  if (promotionSeen(state, replica)) {
    forceHellos(primary);
  } else if (primary.failover.promoted !== replica) {
    const graceMs = state.periods['publish-period'] * CONVERT_DELAY_PERIODS;
    reconfigureAfter(state, replica, roleSinceMs, graceMs, '+convert-to-slave');
  }
}

function fixReplicaConfig(state: SentinelState, replica: MonitoredReplica): void {
  const { primaryHost, primaryPort, primaryChangedAtMs, failoverState, primary } = replica;
  const graceMs = primary.settings.failoverTimeoutMs;
  if (failoverState === 'running') {
    reconfigureAfter(state, replica, replica.failoverStateSinceMs, graceMs, '+fix-slave-config');
  }
  if (!state.isAt(primary.address, primaryHost, primaryPort)) {
    reconfigureAfter(state, replica, primaryChangedAtMs, graceMs, '+fix-slave-config');
  }
  trackReconfiguration(state, replica);
}

function trackReconfiguration(state: SentinelState, replica: MonitoredReplica): void {
  const { primaryHost, primaryPort, isLinkUp, primary } = replica;
  const { promoted } = primary.failover;
  if (
    replica.reconfiguration === 'sent' &&
    promoted !== null &&
    state.isAt(promoted.address, primaryHost, primaryPort)
  ) {
    replica.reconfiguration = 'inprog';
    state.event('notice', '+slave-reconf-inprog', replica);
  }
  if (replica.reconfiguration === 'inprog' && isLinkUp) {
    replica.reconfiguration = 'done';
    state.event('notice', '+slave-reconf-done', replica);
  }
}
