/** What a Sentinel does when a host name gets its first answer from DNS, or a different one. */
import { receiveHello } from './hellos.js';
import { discoverReplicas } from './info.js';
import { type AnyInstance, MonitoredReplica } from './instances.js';
import { disconnect, removeReplica } from './membership.js';
import { connect } from './polling.js';
import type { SentinelState } from './state.js';

/**
 * Continues the work that waited for a lookup, so that it need not wait for the next INFO, hello or reconnection.
 *
 * @param ips - Empty if the lookup failed.
 * @param staleMs - A connection that is younger than this may have been opened to an outdated address.
 */
export function nameResolved(
  state: SentinelState,
  name: string,
  ips: readonly string[],
  staleMs: number,
): void {
  if (ips.length === 0) state.host.log('warning', `Failed to resolve hostname '${name}'`);
  for (const primary of state.primaries.values()) {
    for (const instance of primary.instances) {
      const { host, ip } = instance.address;
      if (host === name && ips.length > 0 && !ips.includes(ip)) move(state, instance, staleMs);
    }
    if (primary.infoAtMs > 0 && primary.info?.includes(name)) discoverReplicas(state, primary);
  }
  for (const source of ['sentinel', 'channel'] as const) {
    const waiting = state.waitingHellos[source];
    for (const hello of [...waiting]) {
      if (hello.includes(name) && waiting.delete(hello)) receiveHello(state, hello, source);
    }
  }
}

/** Connects to the new address. As in Valkey, an established connection that works is kept. */
function move(state: SentinelState, instance: AnyInstance, staleMs: number): void {
  const { address, isSdown, link } = instance;
  if (instance instanceof MonitoredReplica && address.ip === '' && isDuplicate(state, instance)) {
    removeReplica(state, instance);
    state.host.save();
    return;
  }
  if (link.isConnected && !isSdown && state.nowMs - link.connectTriedAtMs > staleMs) return;
  disconnect(state, instance);
  link.connectTriedAtMs = 0;
  connect(state, instance);
}

/** Whether the server is also known under another name. A failover would then tell it to replicate itself. */
function isDuplicate(state: SentinelState, replica: MonitoredReplica): boolean {
  const { primary } = replica;
  const own = state.addressOf(replica.address.host, replica.address.port) ?? replica.address;
  return [primary, ...primary.replicas.values()].some(
    (other) => other !== replica && state.isAt(own, other.address.host, other.address.port),
  );
}
