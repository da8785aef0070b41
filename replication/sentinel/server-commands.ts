/**
 * The commands with which a Sentinel reconfigures servers.
 *
 * Their replies are ignored: INFO later shows the result. Other clients are killed, so that they ask a Sentinel for the
 * primary again.
 */
import type { InstanceAddress } from './host.js';
import type { MonitoredReplica, Primary } from './instances.js';
import type { SentinelState } from './state.js';

const KILL_CLIENTS = [
  ['CLIENT', 'KILL', 'TYPE', 'normal'],
  ['CLIENT', 'KILL', 'TYPE', 'pubsub'],
] as const;

type Request = readonly string[];

function transaction(
  state: SentinelState,
  server: Primary | MonitoredReplica,
  requests: readonly Request[],
): void {
  for (const request of [['MULTI'], ...requests, ['EXEC']]) state.sendCommand(server, request);
}

/** Sends REPLICAOF; without an address, REPLICAOF NO ONE. */
export function sendReplicaof(
  state: SentinelState,
  server: Primary | MonitoredReplica,
  address: InstanceAddress | null,
): void {
  const target = address === null ? ['NO', 'ONE'] : [state.nameOf(address), String(address.port)];
  transaction(state, server, [
    // A FAILOVER that hangs would refuse the next request.
    ...(server.failoverState === 'running' ? [['FAILOVER', 'ABORT']] : []),
    ['SLAVEOF', ...target],
    ['CONFIG', 'REWRITE'],
    ...KILL_CLIENTS,
  ]);
}

/** Sends FAILOVER TO, and pauses the primary's clients meanwhile. */
export function sendFailoverTo(
  state: SentinelState,
  primary: Primary,
  address: InstanceAddress,
  timeoutMs: number,
): void {
  const timeout = String(timeoutMs);
  const target = [state.nameOf(address), String(address.port)];
  transaction(state, primary, [
    ['CLIENT', 'PAUSE', timeout, 'WRITE'],
    ['FAILOVER', 'TO', ...target, 'TIMEOUT', timeout],
  ]);
}

/** After `sendFailoverTo`: persists the new role, and ends the pause. */
export function endPause(state: SentinelState, server: Primary | MonitoredReplica): void {
  transaction(state, server, [['CONFIG', 'REWRITE'], ...KILL_CLIENTS, ['CLIENT', 'UNPAUSE']]);
}
