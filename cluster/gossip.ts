/** The gossip section and the extensions of PING, PONG and MEET. */
import { markFailedIfQuorum } from './failure-detection.js';
import { changeAddress, removeNode, startHandshake } from './handshake.js';
import { ClusterNode, type Link, NO_EXTENSIONS, nameOf } from './node.js';
import {
  type Extensions,
  type GossipEntry,
  NodeFlag,
  type Packet,
  PFAIL_OR_FAIL,
} from './packet.js';
import type { ClusterState } from './state.js';

/** A ping tells of at least this many nodes, if there are as many. */
const MIN_GOSSIP_ENTRIES = 3;
/** The flags of a new node that are taken from gossip. The others come from its own packets. */
const GOSSIPED_FLAGS = NodeFlag.primary | NodeFlag.replica | NodeFlag.noFailover;

/** Nodes that are not sampled for gossip: PFAIL nodes are always included, the others never. */
const NOT_SAMPLED_FLAGS = NodeFlag.myself | NodeFlag.handshake | NodeFlag.noAddr | NodeFlag.pfail;

/** The extensions that a node keeps of another one as they are. */
const STORED_EXTENSIONS = (Object.keys(NO_EXTENSIONS) as readonly (keyof Extensions)[]).filter(
  (name) => name !== 'shardId' && name !== 'forgotten',
);

export type PingType = 'ping' | 'pong' | 'meet';

/** Sends a ping, pong or meet on a link that is open. */
export function sendPing(state: ClusterState, link: Link, type: PingType): void {
  const { node } = link;
  const receiver = node === null ? 'an unknown node' : `node ${nameOf(node)}`;
  const direction = link.isInbound ? 'inbound' : 'outbound';
  state.host.log('debug', `Sending ${type} packet to ${receiver} on ${direction} link`);
  if (!link.isInbound && node !== null) {
    // The oldest ping without an answer counts, also over a new link.
    if (type !== 'pong' && node.contact.pingSentAtMs === 0) node.contact.pingSentAtMs = state.nowMs;
    if (type === 'meet') node.contact.meetSentAtMs = state.nowMs;
  }
  const supportsExtensions = link.supportsExtensions || node?.has(NodeFlag.extensionsSupported);
  state.host.send(link, {
    type,
    sender: state.sender(),
    gossip: gossipFor(state, node),
    extensions: supportsExtensions ? ownExtensions(state) : NO_EXTENSIONS,
  });
}

/** Announces a change of the configuration at once, to all nodes or to some. */
export function broadcastPong(
  state: ClusterState,
  isTarget: (node: ClusterNode) => boolean = () => true,
): void {
  for (const node of state.nodes) {
    if (node.isInHandshake || !node.contact.outbound?.isOpen || !isTarget(node)) continue;
    sendPing(state, node.contact.outbound, 'pong');
  }
}

function ownExtensions(state: ClusterState): Extensions {
  const { nodes, nowMs, myself } = state;
  const forgotten: Extensions['forgotten'][number][] = [];
  for (const [id, untilMs] of nodes.blacklistAt(nowMs)) {
    forgotten.push({ id, seconds: Math.ceil((untilMs - nowMs) / 1000) });
  }
  return { ...myself.extensions, shardId: myself.shardId, forgotten };
}

/** A random run of nodes, and all PFAIL nodes, so that failure reports reach a quorum soon. */
function gossipFor(state: ClusterState, receiver: ClusterNode | null): readonly GossipEntry[] {
  const { host, nodes, settings } = state;
  const { list } = nodes;
  const share = Math.floor((list.length * settings.messageGossipPerc) / 100);
  const wanted = Math.max(MIN_GOSSIP_ENTRIES, share);
  const first = host.randomInt(list.length);
  const entries: GossipEntry[] = [];
  for (let i = 0; i < list.length && entries.length < wanted; i++) {
    const node = list[(first + i) % list.length];
    if (node === undefined || node === receiver || node.has(NOT_SAMPLED_FLAGS)) continue;
    if (node.contact.outbound !== null || node.slotCount > 0) entries.push(entryOf(state, node));
  }
  for (const node of state.healthIndex.pfailNodes)
    if (node !== receiver) entries.push(entryOf(state, node));
  return entries;
}

function entryOf(state: ClusterState, node: ClusterNode): GossipEntry {
  return {
    id: node.id,
    ip: node.ip,
    ports: node.ports,
    flags: node.flags,
    pingSentAt: Math.floor(state.dateOf(node.contact.pingSentAtMs) / 1000),
    pongReceivedAt: Math.floor(state.dateOf(node.contact.pongReceivedAtMs) / 1000),
  };
}

/** The sender must have finished its handshake. Valkey: `clusterProcessGossipSection`. */
export function receiveGossip(
  state: ClusterState,
  sender: ClusterNode,
  entries: readonly GossipEntry[],
): void {
  for (const entry of entries) {
    const node = state.nodes.get(entry.id);
    if (node === undefined) addGossipedNode(state, entry);
    else if (!node.isMyself) processGossipEntry(state, sender, node, entry);
  }
}

/**
 * The gossip of a node in handshake is not believed, or one forged MEET could fill the node table. But if that
 * handshake times out, another member is the way into the cluster. So one is pinged, and added if it replies.
 */
export function probeGossip(state: ClusterState, entries: readonly GossipEntry[]): void {
  const entry = entries.find((one) => isNewNode(state, one));
  if (entry !== undefined) startHandshake(state, entry.ip, entry.ports, true);
}

/** Whether gossip names an unknown node that has an address, and is not blacklisted. */
function isNewNode({ nodes, nowMs }: ClusterState, { flags, id, ip }: GossipEntry): boolean {
  if ((flags & (NodeFlag.noAddr | NodeFlag.handshake)) !== 0 || ip === '') return false;
  return nodes.get(id) === undefined && !nodes.blacklistAt(nowMs).has(id);
}

function processGossipEntry(
  state: ClusterState,
  sender: ClusterNode,
  node: ClusterNode,
  entry: GossipEntry,
): void {
  const isPfailOrFail = (entry.flags & PFAIL_OR_FAIL) !== 0;
  const wasReported = node.failureReports.size > 0;
  if (!isPfailOrFail) {
    if (node.failureReports.delete(sender)) logReport(state, sender, node, 'is back online');
    // The sender reaches a node that this one cannot, so its address may have changed.
    if (node.isPfailOrFail && (entry.flags & NodeFlag.noAddr) === 0) {
      changeAddress(state, node, entry.ip, entry.ports);
    }
  } else if (sender.isVotingPrimary && !node.isFailed) {
    if (!node.failureReports.has(sender)) logReport(state, sender, node, 'as not reachable');
    node.failureReports.set(sender, state.nowMs);
    markFailedIfQuorum(state, node);
  }
  // `HealthIndex` depends on whether a node has failure reports.
  if (wasReported !== node.failureReports.size > 0) state.changes++;
}

function logReport(
  state: ClusterState,
  sender: ClusterNode,
  node: ClusterNode,
  message: string,
): void {
  const names = `Node ${nameOf(sender)} reported node ${nameOf(node)}`;
  state.host.log('verbose', `${names} ${message}.`);
}

/** The sender has completed a handshake with this node, so none is needed here. */
function addGossipedNode(state: ClusterState, entry: GossipEntry): void {
  const { nodes, nowMs } = state;
  if (!isNewNode(state, entry)) return;
  // The node's shard ID is random until its first packet.
  const node = new ClusterNode(
    entry.id,
    state.host.randomId(),
    entry.flags & GOSSIPED_FLAGS,
    nowMs,
  );
  node.ip = entry.ip;
  node.ports = entry.ports;
  nodes.add(node);
  state.changed();
}

/** Learns what a node says of itself beyond the header. */
export function receiveExtensions(
  state: ClusterState,
  sender: ClusterNode,
  { extensions }: Extract<Packet, { readonly type: PingType }>,
): void {
  // A packet with extensions always has the shard ID.
  if (extensions.shardId === '') return;
  const { forgotten, shardId } = extensions;
  if (STORED_EXTENSIONS.some((name) => sender.extensions[name] !== extensions[name])) {
    sender.extensions = { ...extensions, shardId: '', forgotten: [] };
    state.changed();
  }
  updateShardId(state, sender, shardId);
  for (const { id, seconds } of forgotten) processForgottenNode(state, sender, id, seconds);
}

/** A replica is in the shard of its primary, whatever it says. */
function updateShardId(state: ClusterState, sender: ClusterNode, shardId: string): void {
  if (sender.primary !== null) shardId = sender.primary.shardId;
  if (sender.shardId === shardId) return;
  sender.shardId = shardId;
  for (const replica of sender.replicas) replica.shardId = shardId;
  state.changed();
}

function processForgottenNode(
  state: ClusterState,
  sender: ClusterNode,
  id: string,
  seconds: number,
): void {
  const { nodes, nowMs, myself } = state;
  if (id === myself.id || id === myself.primary?.id || id === sender.id || seconds <= 0) return;
  const node = nodes.get(id);
  if (node === undefined || nodes.blacklistAt(nowMs).has(id)) return;
  state.host.log('notice', `Forgetting node ${id}, as ${nameOf(sender)} was told`);
  nodes.blacklist(id, nowMs + seconds * 1000);
  removeNode(state, node);
}
