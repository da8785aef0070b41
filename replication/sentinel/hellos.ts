/**
 * Hellos: by these Sentinels find each other, and learn where a primary is now.
 *
 * `127.0.0.1,26379,<ID>,<epoch>,mymaster,127.0.0.1,6379,<config epoch>`: who speaks, and what it knows. A hello is
 * published on all servers of a primary, and sent to its Sentinels. The newest config epoch wins.
 *
 * Any client of a monitored server may have published a hello there. Such a hello therefore never names the address that
 * gets `auth-pass` next: it only confirms a promotion that this Sentinel has seen itself.
 */
import { announceSwitch, reconfigWords } from './failover.js';
import { looksHealthy } from './health.js';
import { type InstanceAddress, isSameAddress } from './host.js';
import { type AnyInstance, type Peer, type Primary, primaryOf } from './instances.js';
import { addPeer, changeAddress, disconnect, removePeer } from './membership.js';
import type { HelloSource, SentinelState } from './state.js';

export const HELLO_CHANNEL = '__sentinel__:hello';
const FIELDS = 8;
/** A hello beyond these limits does not wait for a lookup. Its sender repeats it anyway. */
const MAX_WAITING_HELLOS = 1000;
const MAX_WAITING_LENGTH = 2000;
/** An ID goes into the configuration file, so it must not hold anything odd. */
const ID = /^\w+$/;

/** Sends a hello about an instance's primary to that instance, if the own address is known yet. */
export function sendHello(state: SentinelState, instance: AnyInstance): void {
  const { epoch, host, id, settings } = state;
  const ip = settings.announceIp || host.ownIp(instance.link);
  if (ip === '') return;
  const primary = primaryOf(instance);
  const { currentAddress } = primary;
  const fields = [
    ...[ip, settings.announcePort || host.port, id, epoch, primary.name],
    ...[state.nameOf(currentAddress), currentAddress.port, primary.configEpoch],
  ];
  state.sendCommand(instance, ['PUBLISH', HELLO_CHANNEL, fields.join(',')], (reply) => {
    if (typeof reply === 'number') instance.helloSentAtMs = state.nowMs;
  });
}

/** Has hellos sent at once, since the address of the primary is new. */
export function forceHellos(primary: Primary): void {
  for (const instance of primary.instances) {
    instance.helloSentAtMs = 0;
  }
}

/** Learns from another Sentinel. Hellos about other primaries are ignored. */
export function receiveHello(state: SentinelState, hello: string, source: HelloSource): void {
  const fields = hello.split(',');
  const [ip = '', port, id = '', epoch, name = '', host = '', hostPort, configEpoch] = fields;
  const primary = state.primaries.get(name);
  if (fields.length !== FIELDS || primary === undefined) return;
  if (id === state.id || !ID.test(id)) return;
  const address = state.addressOf(ip, Number(port));
  const target = state.addressOf(host, Number(hostPort));
  if (state.isResolving(address) || state.isResolving(target)) {
    const waitingHellos = state.waitingHellos[source];
    if (waitingHellos.size < MAX_WAITING_HELLOS && hello.length <= MAX_WAITING_LENGTH)
      waitingHellos.add(hello);
    return;
  }
  const peer =
    address &&
    (knownPeer(state, primary, address, id) ?? addOrMovePeer(state, primary, address, id));
  state.updateEpoch(Number(epoch), primary);
  if (!peer) return;
  peer.helloAtMs = state.nowMs;
  // The name has no IP address, so it may be that of the current primary. A later hello tries again.
  if (!target || target.ip === '') return;
  const believed = source === 'sentinel' ? target : confirmedAddress(state, primary, target);
  if (believed !== undefined) updatePrimaryAddress(state, peer, believed, Number(configEpoch));
}

/**
 * The address of a published hello, if this Sentinel's own observations agree with it. It is returned as this Sentinel knows it,
 * because the hello's host name may lead elsewhere later.
 */
function confirmedAddress(
  state: SentinelState,
  primary: Primary,
  target: InstanceAddress,
): InstanceAddress | undefined {
  if (isSameAddress(primary.address, target))
    return primary.failover.isDecided ? undefined : primary.address;
  if (looksHealthy(state, primary)) return undefined;
  const replica = primary.replicas.values().find(({ address }) => isSameAddress(address, target));
  return replica?.role === 'master' ? replica.address : undefined;
}

function knownPeer(
  state: SentinelState,
  primary: Primary,
  { host, port }: InstanceAddress,
  id: string,
): Peer | undefined {
  const peer = primary.peers.get(id);
  return peer && state.isAt(peer.address, host, port) ? peer : undefined;
}

/** Adds a Sentinel that is new, or has another address than before. */
function addOrMovePeer(
  state: SentinelState,
  primary: Primary,
  address: InstanceAddress,
  id: string,
): Peer | undefined {
  const place = `ip ${address.host} port ${address.port} for ${id}`;
  const hasMoved = removePeer(state, primary, id);
  if (hasMoved) state.event('notice', '+sentinel-address-switch', primary, ` ${place}`);
  else forgetAtSameAddress(state, primary, address);
  const peer = addPeer(state, primary, address, id);
  if (peer === undefined) return undefined;
  if (hasMoved) moveOthers(state, peer);
  else state.event('notice', '+sentinel', peer);
  state.host.save();
  return peer;
}

/** A Sentinel with another ID at the same address has been replaced. Removes it from all primaries. */
function forgetAtSameAddress(
  state: SentinelState,
  primary: Primary,
  { host, port }: InstanceAddress,
): void {
  const other = [...primary.peers.values()].find(({ address }) => state.isAt(address, host, port));
  if (other === undefined) return;
  state.event('notice', '+sentinel-invalid-addr', other);
  for (const each of state.primaries.values()) removePeer(state, each, other.runId);
}

/** The same Sentinel has a new address for the other primaries too. */
function moveOthers(state: SentinelState, peer: Peer): void {
  const others = state.peersWithId(peer.runId).filter((other) => other !== peer);
  disconnect(state, peer);
  for (const other of others) other.address = peer.address;
  if (others.length === 0) return;
  const count = ` ${others.length} additional matching instances`;
  state.event('notice', '+sentinel-address-update', peer, count);
}

function updatePrimaryAddress(
  state: SentinelState,
  peer: Peer,
  target: InstanceAddress,
  configEpoch: number,
): void {
  const { primary } = peer;
  if (!(configEpoch > primary.configEpoch && Number.isSafeInteger(configEpoch))) return;
  primary.configEpoch = configEpoch;
  const isSame = state.isAt(primary.address, target.host, target.port);
  // A failover of this Sentinel may have decided on another address: that one is out of date too.
  if (isSame && !primary.failover.isDecided) return;
  state.event('warning', '+config-update-from', peer);
  if (!isSame) announceSwitch(state, primary, target.host, target.port);
  const words = reconfigWords(state, primary, 'observer', { address: target });
  changeAddress(state, primary, target);
  if (!isSame && primary.settings.clientReconfigScript !== '') state.host.runScript(words);
}
