/** How nodes get to know each other, keep a link, and are forgotten. */
import { ClusterNode, Link, nameOf } from './node.js';
import { NodeFlag, type NodePorts, type Sender } from './packet.js';
import type { ClusterState } from './state.js';

/** How often it is tried to connect to a node before it counts as out of reach, about. */
const TRIES_PER_TIMEOUT = 20;
/** Roles, which a node tells in its first answer. */
const ROLES = NodeFlag.primary | NodeFlag.replica;

/**
 * Begins to make friends with whoever is at an address, e.g. for CLUSTER MEET.
 *
 * @param isAsked - Whether that one began: then it needs no MEET.
 * @returns The node, under an id that is replaced once it answers; undefined if there is such a handshake already.
 */
export function startHandshake(
  state: ClusterState,
  ip: string,
  ports: NodePorts,
  isAsked: boolean,
): ClusterNode | undefined {
  for (const { ip: other, isInHandshake, ports: known } of state.nodes) {
    if (isInHandshake && other === ip && known.bus === ports.bus) return undefined;
  }
  const { host, nowMs } = state;
  const flags = NodeFlag.handshake | (isAsked ? 0 : NodeFlag.meet);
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
  node.mark(NodeFlag.handshake | NodeFlag.meet, false);
  node.mark(sender.flags & ROLES, true);
  state.host.log('verbose', `Handshake with node ${node.id} completed`);
  state.changed();
  return node;
}

/** Opens the link to a node if it has none, closes one that is of no use, and ends handshakes that last too long. */
export function keepLink(state: ClusterState, node: ClusterNode): void {
  const { nowMs, settings } = state;
  if (node.isInHandshake && nowMs - node.contact.addedAtMs > state.handshakeMs) {
    state.host.log('warning', `Clusterbus handshake timeout ${node.ip}:${node.ports.bus}`);
    removeNode(state, node);
    return;
  }
  const { outgoing } = node.contact;
  if (outgoing !== null) {
    const limitMs = settings.nodeTimeoutMs / 2;
    const isUseless =
      node.contact.pingSentAtMs > 0 &&
      nowMs - Math.max(node.contact.pingSentAtMs, node.contact.heardAtMs, outgoing.createdAtMs) >
        limitMs;
    if (!isUseless) return;
    closeLink(state, outgoing);
  }
  if (node.has(NodeFlag.withoutAddress) || settings.skipsReconnects) return;
  const { triedAtMs } = node.contact;
  if (triedAtMs > 0 && nowMs - triedAtMs < settings.nodeTimeoutMs / TRIES_PER_TIMEOUT) return;
  node.contact.triedAtMs = nowMs;
  // A link that never opens counts as a ping without an answer.
  if (node.contact.pingSentAtMs === 0) node.contact.pingSentAtMs = nowMs;
  node.contact.outgoing = new Link(node, nowMs);
  state.host.open(node.contact.outgoing);
}

/** Whether a node seems not to know this one, as it opens no link: then it must be met again. */
export function mustMeetAgain(state: ClusterState, node: ClusterNode): boolean {
  const { handshakeMs, nowMs } = state;
  return (
    node.contact.outgoing?.isOpen === true &&
    node.contact.incoming === null &&
    node.has(NodeFlag.readsLightModule) &&
    !node.isInHandshake &&
    nowMs - node.contact.incomingLostAtMs > handshakeMs &&
    nowMs - node.contact.meetSentAtMs > handshakeMs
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
  if (node?.contact.outgoing === link) node.contact.outgoing = null;
  if (node?.contact.incoming === link) {
    node.contact.incoming = null;
    node.contact.incomingLostAtMs = state.nowMs;
  }
}

/** The other end of an incoming link has said who it is. Of two links from one node, the older one is out of date. */
export function bindLink(state: ClusterState, link: Link, node: ClusterNode): void {
  if (node.contact.incoming !== null) closeLink(state, node.contact.incoming);
  node.contact.incoming = link;
  link.node = node;
  // It is there: no need to wait before the next try.
  node.contact.triedAtMs = 0;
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
  node.mark(NodeFlag.withoutAddress, false);
  if (node.contact.outgoing !== null) closeLink(state, node.contact.outgoing);
  state.host.log(
    'notice',
    `Address updated for node ${nameOf(node)}, now ${ip}:${ports.tcp || ports.tls}`,
  );
  state.changed();
  if (state.self.primary === node) state.host.follow(node, false);
}

export function removeNode(state: ClusterState, node: ClusterNode): void {
  for (const link of [node.contact.outgoing, node.contact.incoming])
    if (link !== null) closeLink(state, link);
  state.slots.forget(node);
  state.nodes.remove(node);
  state.changed();
}
