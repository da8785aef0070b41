/** What a ping or pong tells of other nodes, and what is learnt from it. */
import { markFailedIfAgreed } from './failure-detection.js';
import { changeAddress, removeNode } from './handshake.js';
import { ClusterNode, type Link, NO_EXTENSIONS, nameOf } from './node.js';
import { type Extensions, type Gossip, NodeFlag, OUT_OF_REACH, type Packet } from './packet.js';
import type { ClusterState } from './state.js';

/** A ping tells of at least this many nodes, if there are as many. */
const FEWEST_ENTRIES = 3;
/** What others say of a node is believed only as far as this: the rest it tells itself. */
const BELIEVED_FLAGS = NodeFlag.primary | NodeFlag.replica | NodeFlag.neverFailsOver;

/** Nodes that are not chosen by chance: suspected ones are told of in any case, the others never. */
const UNCHOSEN_FLAGS =
  NodeFlag.myself | NodeFlag.handshake | NodeFlag.withoutAddress | NodeFlag.suspected;

/** The extensions that a node keeps of another one as they are. */
const DESCRIBING = (Object.keys(NO_EXTENSIONS) as readonly (keyof Extensions)[]).filter(
  (name) => name !== 'shardId' && name !== 'forgotten',
);

export type PingType = 'ping' | 'pong' | 'meet';

/** Sends a ping, pong or meet on a link that is open. */
export function sendPing(state: ClusterState, link: Link, type: PingType): void {
  const { node } = link;
  const receiver = node === null ? 'an unknown node' : `node ${nameOf(node)}`;
  const direction = link.isIncoming ? 'inbound' : 'outbound';
  state.host.log('debug', `Sending ${type} packet to ${receiver} on ${direction} link`);
  if (!link.isIncoming && node !== null) {
    // The oldest ping without an answer counts, also over a new link.
    if (type !== 'pong' && node.contact.pingSentAtMs === 0) node.contact.pingSentAtMs = state.nowMs;
    if (type === 'meet') node.contact.meetSentAtMs = state.nowMs;
  }
  const readsExtensions = link.readsExtensions || node?.has(NodeFlag.readsExtensions);
  state.host.send(link, {
    type,
    sender: state.sender(),
    gossip: gossipFor(state, node),
    extensions: readsExtensions ? ownExtensions(state) : NO_EXTENSIONS,
  });
}

/** Tells all, or some, at once what has changed. */
export function broadcastPong(
  state: ClusterState,
  isMeant: (node: ClusterNode) => boolean = () => true,
): void {
  for (const node of state.nodes) {
    if (node.isInHandshake || !node.contact.outgoing?.isOpen || !isMeant(node)) continue;
    sendPing(state, node.contact.outgoing, 'pong');
  }
}

function ownExtensions(state: ClusterState): Extensions {
  const { nodes, nowMs, self } = state;
  const forgotten: Extensions['forgotten'][number][] = [];
  for (const [id, untilMs] of nodes.forgottenAt(nowMs)) {
    forgotten.push({ id, seconds: Math.ceil((untilMs - nowMs) / 1000) });
  }
  return { ...self.extensions, shardId: self.shardId, forgotten };
}

/** Some nodes from a random one on, and all that do not answer, so that most learn of them soon. */
function gossipFor(state: ClusterState, receiver: ClusterNode | null): readonly Gossip[] {
  const { host, nodes, settings } = state;
  const { list } = nodes;
  const share = Math.floor((list.length * settings.messageGossipPerc) / 100);
  const wanted = Math.max(FEWEST_ENTRIES, share);
  const first = host.randomInt(list.length);
  const entries: Gossip[] = [];
  for (let i = 0; i < list.length && entries.length < wanted; i++) {
    const node = list[(first + i) % list.length];
    if (node === undefined || node === receiver || node.has(UNCHOSEN_FLAGS)) continue;
    if (node.contact.outgoing !== null || node.slotCount > 0) entries.push(entryOf(state, node));
  }
  for (const node of state.survey.suspects)
    if (node !== receiver) entries.push(entryOf(state, node));
  return entries;
}

function entryOf(state: ClusterState, node: ClusterNode): Gossip {
  return {
    id: node.id,
    ip: node.ip,
    ports: node.ports,
    flags: node.flags,
    pingSentAt: Math.floor(state.dateOf(node.contact.pingSentAtMs) / 1000),
    pongReceivedAt: Math.floor(state.dateOf(node.contact.pongReceivedAtMs) / 1000),
  };
}

/** Learns from the entries of a node that has finished its handshake. */
export function receiveGossip(
  state: ClusterState,
  sender: ClusterNode,
  entries: readonly Gossip[],
): void {
  for (const entry of entries) {
    const node = state.nodes.get(entry.id);
    if (node === undefined) learnNode(state, entry);
    else if (!node.isMyself) hearOf(state, sender, node, entry);
  }
}

function hearOf(state: ClusterState, sender: ClusterNode, node: ClusterNode, entry: Gossip): void {
  const isOutOfReach = (entry.flags & OUT_OF_REACH) !== 0;
  const wasReported = node.reports.size > 0;
  if (!isOutOfReach) {
    if (node.reports.delete(sender)) logReport(state, sender, node, 'is back online');
    // Somebody reaches it under another address.
    if (node.isOutOfReach && (entry.flags & NodeFlag.withoutAddress) === 0) {
      changeAddress(state, node, entry.ip, entry.ports);
    }
  } else if (sender.votes && !node.isFailed) {
    if (!node.reports.has(sender)) logReport(state, sender, node, 'as not reachable');
    node.reports.set(sender, state.nowMs);
    markFailedIfAgreed(state, node);
  }
  // Whether anybody doubts a node is part of the survey.
  if (wasReported !== node.reports.size > 0) state.changes++;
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

/** Another node has this id for sure, so no handshake is needed. */
function learnNode(state: ClusterState, entry: Gossip): void {
  const { nodes, nowMs } = state;
  const isReachable = (entry.flags & (NodeFlag.withoutAddress | NodeFlag.handshake)) === 0;
  if (!isReachable || entry.ip === '') return;
  if (nodes.forgottenAt(nowMs).has(entry.id)) return;
  // Until it tells its shard it is alone in one.
  const node = new ClusterNode(
    entry.id,
    state.host.randomId(),
    entry.flags & BELIEVED_FLAGS,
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
  // All who send any send their shard.
  if (extensions.shardId === '') return;
  const { forgotten, shardId } = extensions;
  if (DESCRIBING.some((name) => sender.extensions[name] !== extensions[name])) {
    sender.extensions = { ...extensions, shardId: '', forgotten: [] };
    state.changed();
  }
  learnShard(state, sender, shardId);
  for (const { id, seconds } of forgotten) forgetAsTold(state, sender, id, seconds);
}

/** A replica is in the shard of its primary, whatever it says. */
function learnShard(state: ClusterState, sender: ClusterNode, shardId: string): void {
  if (sender.primary !== null) shardId = sender.primary.shardId;
  if (sender.shardId === shardId) return;
  sender.shardId = shardId;
  for (const replica of sender.replicas) replica.shardId = shardId;
  state.changed();
}

function forgetAsTold(state: ClusterState, sender: ClusterNode, id: string, seconds: number): void {
  const { nodes, nowMs, self } = state;
  if (id === self.id || id === self.primary?.id || id === sender.id || seconds <= 0) return;
  const node = nodes.get(id);
  if (node === undefined || nodes.forgottenAt(nowMs).has(id)) return;
  state.host.log('notice', `Forgetting node ${id}, as ${nameOf(sender)} was told`);
  nodes.forget(id, nowMs + seconds * 1000);
  removeNode(state, node);
}
