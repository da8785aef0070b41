/** What a node keeps over a restart: the content of `nodes.conf` as values. */

import { slotRanges } from '../datatypes/keyspace/slot-set.js';
import { ClusterNode, isInSameShard } from './node.js';
import { type Extensions, NodeFlag, type NodePorts } from './packet.js';
import { CAPABILITIES, type ClusterState } from './state.js';

/** Not restored from `nodes.conf`: a stale FAIL could cause the failover of a healthy primary. */
const TRANSIENT_FLAGS = NodeFlag.meet | NodeFlag.pfail | NodeFlag.fail | NodeFlag.myPrimaryFail;

export interface SavedNode {
  readonly id: string;
  readonly ip: string;
  readonly ports: NodePorts;
  readonly extensions: Extensions;
  /** Bits of `NodeFlag`. */
  readonly flags: number;
  /** Empty for none. */
  readonly primaryId: string;
  /** In ms since 1970; 0: no ping waits for an answer, or no answer came yet. */
  readonly pingSentAtMs: number;
  readonly pongReceivedAtMs: number;
  /** For a replica its primary's. */
  readonly configEpoch: number;
  readonly isConnected: boolean;
  /** The node's slots, as a bitmap like that of packets. */
  readonly slots: Uint8Array;
}

export interface SavedState {
  readonly nodes: readonly SavedNode[];
  readonly currentEpoch: number;
  readonly lastVoteEpoch: number;
  /** True in a state that was made up for a node of a new cluster. No node saves this. */
  readonly hasNeverRun?: boolean;
  /** Migrating and importing slots, each with the ID of the node that it goes to, or comes from. */
  readonly migrating: ReadonlyMap<number, string>;
  readonly importing: ReadonlyMap<number, string>;
}

export function savedState(state: ClusterState): SavedState {
  const { currentEpoch, lastVoteEpoch, nodes, slots } = state;
  const idsOf = (moves: ReadonlyMap<number, ClusterNode>) =>
    new Map([...moves].map(([slot, { id }]) => [slot, id]));
  return {
    nodes: [...nodes]
      .filter(({ isInHandshake }) => !isInHandshake)
      .map((node) => savedNode(state, node, slots.claimedBy(node))),
    currentEpoch,
    lastVoteEpoch,
    migrating: idsOf(slots.migrating),
    importing: idsOf(slots.importing),
  };
}

export function savedNode(
  state: ClusterState,
  node: ClusterNode,
  slots: Uint8Array = node.slots,
): SavedNode {
  return {
    id: node.id,
    ip: node.ip,
    ports: node.ports,
    extensions: { ...node.extensions, shardId: node.shardId },
    flags: node.flags,
    primaryId: node.primary?.id ?? '',
    pingSentAtMs: state.dateOf(node.contact.pingSentAtMs),
    pongReceivedAtMs: state.dateOf(node.contact.pongReceivedAtMs),
    configEpoch: node.epoch,
    isConnected: node.isMyself || node.contact.outbound?.isOpen === true,
    slots,
  };
}

/** Fills the state of a node that is about to start. */
export function restoreState(state: ClusterState, saved: SavedState): void {
  const { nodes, nowMs, myself, slots } = state;
  for (const { extensions, id, ip, ports, ...rest } of saved.nodes) {
    const hasAddress = (rest.flags & NodeFlag.noAddr) === 0;
    const flags = hasAddress ? rest.flags & ~TRANSIENT_FLAGS : rest.flags;
    const isMyself = (flags & NodeFlag.myself) !== 0;
    const node = isMyself ? myself : new ClusterNode(id, extensions.shardId, flags, nowMs);
    if (isMyself) {
      nodes.rename(myself, id);
      myself.shardId = extensions.shardId;
      // The file does not say what this version can do.
      myself.flags = flags | CAPABILITIES;
    } else nodes.add(node);
    node.ip = ip;
    node.ports = ports;
    node.extensions = { ...extensions, shardId: '' };
    if (node.isPrimary) node.configEpoch = rest.configEpoch;
    for (const [first, last] of slotRanges(rest.slots)) slots.assignRange(first, last, node);
  }
  for (const { id, primaryId } of saved.nodes) {
    const [node, primary] = [nodes.get(id), nodes.get(primaryId)];
    if (node === undefined || primary === undefined) continue;
    nodes.setPrimary(node, primary);
    if (isInSameShard(node, primary)) continue;
    state.host.log('notice', `Node ${id} gets the shard of its primary ${primaryId}`);
    node.shardId = primary.shardId;
    state.changed();
  }
  restoreMoves(state, saved.migrating, slots.migrating);
  restoreMoves(state, saved.importing, slots.importing);
  const epochs = [...nodes].map(({ configEpoch }) => configEpoch);
  state.currentEpoch = Math.max(saved.currentEpoch, ...epochs);
  state.lastVoteEpoch = saved.lastVoteEpoch;
}

function restoreMoves(
  { nodes }: ClusterState,
  saved: ReadonlyMap<number, string>,
  moves: Map<number, ClusterNode>,
): void {
  for (const [slot, id] of saved) {
    const node = nodes.get(id);
    if (node !== undefined) moves.set(slot, node);
  }
}
