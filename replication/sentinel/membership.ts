/** Which instances are monitored: adding them, removing them, and giving a primary another address. */
import { type InstanceAddress, isSameAddress } from './host.js';
import {
  type AnyInstance,
  MonitoredReplica,
  Peer,
  Primary,
  type PrimarySettings,
  SentinelFailover,
} from './instances.js';
import { InstanceLink } from './link.js';
import type { SentinelState } from './state.js';

/** @returns Undefined if there is a primary of that name. */
export function addPrimary(
  state: SentinelState,
  name: string,
  address: InstanceAddress,
  quorum: number,
): Primary | undefined {
  if (state.primaries.has(name)) return undefined;
  const { nowMs, periods } = state;
  const settings: PrimarySettings = {
    quorum,
    downAfterMs: periods['default-down-after'],
    failoverTimeoutMs: periods['default-failover-timeout'],
    parallelSyncs: 1,
    rebootDownAfterMs: 0,
    authPass: '',
    authUser: '',
    notificationScript: '',
    clientReconfigScript: '',
  };
  const primary = new Primary(name, address, settings, new InstanceLink(true, nowMs), nowMs);
  state.primaries.set(name, primary);
  return primary;
}

export function removePrimary(state: SentinelState, primary: Primary): void {
  removeAll(state, primary.replicas);
  removeAll(state, primary.peers);
  remove(state, primary);
  state.primaries.delete(primary.name);
}

/** The name of a replica: `127.0.0.1:6380`, `[::1]:6380`. */
function replicaName(state: SentinelState, address: InstanceAddress): string {
  const host = state.nameOf(address);
  return `${host.includes(':') ? `[${host}]` : host}:${address.port}`;
}

/** @returns Undefined if there is a replica with that address. */
export function addReplica(
  state: SentinelState,
  primary: Primary,
  address: InstanceAddress,
): MonitoredReplica | undefined {
  const name = replicaName(state, address);
  // The same address may have stood under a host's name before.
  const isKnown = [...primary.replicas.values()].some((one) => isSameAddress(one.address, address));
  if (isKnown || primary.replicas.has(name)) return undefined;
  const { nowMs } = state;
  const replica = new MonitoredReplica(
    primary,
    name,
    address,
    new InstanceLink(true, nowMs),
    nowMs,
  );
  primary.replicas.set(name, replica);
  return replica;
}

export function removeReplica(state: SentinelState, replica: MonitoredReplica): void {
  remove(state, replica);
  replica.primary.replicas.delete(replica.name);
}

/** Adds another Sentinel, which shares the link of those with the same ID. @returns Undefined if it is known. */
export function addPeer(
  state: SentinelState,
  primary: Primary,
  address: InstanceAddress,
  id: string,
): Peer | undefined {
  if (primary.peers.has(id)) return undefined;
  const { nowMs } = state;
  const shared = state.peersWithId(id)[0]?.link;
  if (shared !== undefined) shared.refCount++;
  const peer = new Peer(primary, id, address, shared ?? new InstanceLink(false, nowMs), nowMs);
  primary.peers.set(id, peer);
  return peer;
}

/** @returns Whether it was known. */
export function removePeer(state: SentinelState, primary: Primary, id: string): boolean {
  const peer = primary.peers.get(id);
  if (peer === undefined) return false;
  remove(state, peer);
  return primary.peers.delete(id);
}

/** Forgets what was learned of a primary: its replicas, a failover, and its Sentinels if they are not kept. */
export function resetPrimary(state: SentinelState, primary: Primary, keepsPeers: boolean): void {
  const { nowMs } = state;
  removeAll(state, primary.replicas);
  if (!keepsPeers) removeAll(state, primary.peers);
  disconnect(state, primary);
  primary.link.reset(nowMs);
  primary.failover = new SentinelFailover();
  primary.isSdown = false;
  primary.isOdown = false;
  primary.rebootedAtMs = 0;
  primary.hasKilledScript = false;
  primary.leader = '';
  primary.runId = '';
  primary.role = 'master';
  primary.roleSinceMs = nowMs;
  primary.infoAtMs = 0;
}

/** The primary is now at another address. The old one stays as a replica, so that it is told to follow the new one. */
export function changeAddress(
  state: SentinelState,
  primary: Primary,
  address: InstanceAddress,
): void {
  const replicas = [...primary.replicas.values()].map((replica) => replica.address);
  if (!isSameAddress(primary.address, address)) replicas.push(primary.address);
  resetPrimary(state, primary, true);
  primary.address = address;
  primary.sdownSinceMs = 0;
  primary.odownSinceMs = 0;
  for (const other of replicas) {
    const replica = isSameAddress(other, address) ? undefined : addReplica(state, primary, other);
    if (replica !== undefined) state.event('notice', '+slave', replica);
  }
  state.host.save();
}

/** Closes the connections to an instance. It is connected again soon. */
export function disconnect({ host }: SentinelState, { link }: AnyInstance): void {
  for (const channel of ['commands', 'pubsub'] as const) {
    if (link.openedAtMs[channel] === 0) continue;
    host.close(link, channel);
    link.closed(channel);
  }
}

function removeAll(state: SentinelState, instances: Map<string, MonitoredReplica | Peer>): void {
  for (const instance of instances.values()) remove(state, instance);
  instances.clear();
}

function remove(state: SentinelState, instance: AnyInstance): void {
  instance.isRemoved = true;
  instance.link.refCount--;
  if (instance.link.refCount === 0) disconnect(state, instance);
}
