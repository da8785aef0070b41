/** Handshakes, outbound links, and the removal of nodes. */
import { ClusterNode, Link, nameOf } from './node.js';
import { NodeFlag, type NodePorts, type Sender } from './packet.js';
import type { ClusterState } from './state.js';

/** About how many attempts to connect are made within `cluster-node-timeout`. */
const TRIES_PER_TIMEOUT = 20;
/** Roles, which a node tells in its first answer. */
const ROLES = NodeFlag.primary | NodeFlag.replica;

/**
 * Starts a handshake with the node at an address.
 *
 * @param skipsMeet - Whether PING is sent instead of MEET, e.g. because that node has sent MEET itself.
 * @returns The node, under a random ID until it replies; undefined if such a handshake is running.
 */
export function startHandshake(
  state: ClusterState,
  ip: string,
  ports: NodePorts,
  skipsMeet: boolean,
): ClusterNode | undefined {
  for (const { ip: other, isInHandshake, ports: known } of state.nodes) {
    if (isInHandshake && other === ip && known.bus === ports.bus) return undefined;
  }
  const { host, nowMs } = state;
  const flags = NodeFlag.handshake | (skipsMeet ? 0 : NodeFlag.meet);
  const node = new ClusterNode(host.randomId(), host.randomId(), flags, nowMs);
  node.ip = ip;
  node.ports = ports;
  state.nodes.add(node);
  state.changed();
  return node;
}

/**
 * The node at the other end of an own link has answered and says who it is.
 *
 * @returns The node; null if it was known already: then the link is closed.
 */
export function finishHandshake(
  state: ClusterState,
  node: ClusterNode,
  sender: Sender,
): ClusterNode | null {
  const known = state.nodes.get(sender.id);
  if (known !== undefined) {
    const { ip, ports } = node;
    removeNode(state, node);
    if (!known.isMyself) changeAddress(state, known, ip, ports);
    return null;
  }
  state.nodes.rename(node, sender.id);
  if (node.has(NodeFlag.meet)) {
    state.host.log('notice', `Successfully completed handshake with ${nameOf(node)}`);
  }
  node.setFlag(NodeFlag.handshake | NodeFlag.meet, false);
  node.setFlag(sender.flags & ROLES, true);
  state.host.log('verbose', `Handshake with node ${node.id} completed`);
  state.changed();
  return node;
}

/** Opens a missing outbound link, frees one that is silent for half the node timeout, and ends stale handshakes. */
export function maintainLink(state: ClusterState, node: ClusterNode): void {
  const { nowMs, settings } = state;
  if (node.isInHandshake && nowMs - node.contact.addedAtMs > state.handshakeTimeoutMs) {
    state.host.log('warning', `Clusterbus handshake timeout ${node.ip}:${node.ports.bus}`);
    removeNode(state, node);
    return;
  }
  const { outbound } = node.contact;
  if (outbound !== null) {
    const { dataReceivedAtMs, pingSentAtMs } = node.contact;
    const waitedMs = nowMs - Math.max(pingSentAtMs, outbound.createdAtMs);
    const isSilent = Math.min(waitedMs, nowMs - dataReceivedAtMs) > settings.nodeTimeoutMs / 2;
    // The node's own pings do not answer one that was lost, and only a new link sends another.
    if (pingSentAtMs === 0 || !(isSilent || waitedMs > settings.nodeTimeoutMs)) return;
    closeLink(state, outbound);
  }
  if (node.has(NodeFlag.noAddr) || settings.skipsReconnects) return;
  const { connectTriedAtMs } = node.contact;
  if (connectTriedAtMs > 0 && nowMs - connectTriedAtMs < settings.nodeTimeoutMs / TRIES_PER_TIMEOUT)
    return;
  node.contact.connectTriedAtMs = nowMs;
  // A link that never opens counts as a ping without an answer.
  if (node.contact.pingSentAtMs === 0) node.contact.pingSentAtMs = nowMs;
  node.contact.outbound = new Link(node, nowMs);
  state.host.open(node.contact.outbound);
}

/** Whether a node has had no inbound link for long. It may have dropped the handshake, and needs another MEET. */
export function needsMeet(state: ClusterState, node: ClusterNode): boolean {
  const { handshakeTimeoutMs, nowMs } = state;
  return (
    node.contact.outbound?.isOpen === true &&
    node.contact.inbound === null &&
    node.has(NodeFlag.lightModuleSupported) &&
    !node.isInHandshake &&
    nowMs - node.contact.inboundLostAtMs > handshakeTimeoutMs &&
    nowMs - node.contact.meetSentAtMs > handshakeTimeoutMs
  );
}

/** Closes a link for good. */
export function closeLink(state: ClusterState, link: Link): void {
  state.host.close(link);
  dropLink(state, link);
}

/** A link is closed: whoever closed it. */
export function dropLink(state: ClusterState, link: Link): void {
  const { node } = link;
  link.isOpen = false;
  if (node?.contact.outbound === link) node.contact.outbound = null;
  if (node?.contact.inbound === link) {
    node.contact.inbound = null;
    node.contact.inboundLostAtMs = state.nowMs;
  }
}

/** Binds an inbound link to its sender, and closes the older one. */
export function bindLink(state: ClusterState, link: Link, node: ClusterNode): void {
  if (node.contact.inbound !== null) closeLink(state, node.contact.inbound);
  node.contact.inbound = link;
  link.node = node;
  // The node is alive, so the next attempt to connect needs no delay.
  node.contact.connectTriedAtMs = 0;
}

/** A node can be reached elsewhere: connects anew, and replicates from there. */
export function changeAddress(
  state: ClusterState,
  node: ClusterNode,
  ip: string,
  ports: NodePorts,
): void {
  const isSame =
    node.ip === ip &&
    node.ports.bus === ports.bus &&
    node.ports.tcp === ports.tcp &&
    node.ports.tls === ports.tls;
  if (isSame || ip === '') return;
  node.ip = ip;
  node.ports = ports;
  node.setFlag(NodeFlag.noAddr, false);
  if (node.contact.outbound !== null) closeLink(state, node.contact.outbound);
  state.host.log(
    'notice',
    `Address updated for node ${nameOf(node)}, now ${ip}:${ports.tcp || ports.tls}`,
  );
  state.changed();
  if (state.myself.primary === node) state.host.replicateFrom(node, false);
}

export function removeNode(state: ClusterState, node: ClusterNode): void {
  for (const link of [node.contact.outbound, node.contact.inbound])
    if (link !== null) closeLink(state, link);
  state.slots.forget(node);
  state.nodes.remove(node);
  state.changed();
}
