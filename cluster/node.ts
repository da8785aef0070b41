/** One node of the cluster as this one sees it, and the connections of the bus between the two. */
import { noSlots } from '../datatypes/keyspace/slot-set.js';
import { type Extensions, NodeFlag, type NodePorts, PFAIL_OR_FAIL } from './packet.js';

export const NO_EXTENSIONS: Extensions = {
  hostname: '',
  nodename: '',
  shardId: '',
  availabilityZone: '',
  clientIpv4: '',
  clientIpv6: '',
  clientPort: 0,
  clientTlsPort: 0,
  replicaPriority: 0,
  forgotten: [],
};

const NO_PORTS: NodePorts = { tcp: 0, tls: 0, bus: 0 };

/** A link of the cluster bus. Each node of a pair opens an outbound one, on which it sends PING and receives PONG. */
export class Link {
  /** The peer; null for an inbound link until its first packet. */
  node: ClusterNode | null;
  /** Whether the other end opened it. */
  readonly isInbound: boolean;
  readonly createdAtMs: number;
  /** Whether packets can be sent: an outbound one takes a while to open. */
  isOpen: boolean;
  /** Whether a PONG has come on it, which shows that the peer has bound the link to this node. */
  hasReceivedPong = false;
  /** Whether the other end is known to read extensions. */
  supportsExtensions = false;

  constructor(node: ClusterNode | null, nowMs: number) {
    this.node = node;
    this.isInbound = node === null;
    this.isOpen = this.isInbound;
    this.createdAtMs = nowMs;
  }
}

/** The links to a node, and when each thing last happened between the two. */
class Contact {
  outbound: Link | null = null;
  inbound: Link | null = null;
  /** When it became known. */
  readonly addedAtMs: number;
  /** When the oldest unanswered PING was sent; 0: there is none. */
  pingSentAtMs = 0;
  /** When the last pong came; 0: never. */
  pongReceivedAtMs = 0;
  /** When the last packet of any type came; 0: never. */
  dataReceivedAtMs = 0;
  /** The last attempt to connect, and the last MEET; 0: never. */
  connectTriedAtMs = 0;
  meetSentAtMs = 0;
  /** When its last packet came that claims the role of primary. */
  claimedPrimaryAtMs = 0;
  /** Since when there is no inbound link. */
  inboundLostAtMs: number;
  /** When it was marked as failed. */
  failedAtMs = 0;
  /** The `currentEpoch` that the node last sent. A packet with a lower one is stale. */
  currentEpoch = 0;

  constructor(nowMs: number) {
    this.addedAtMs = nowMs;
    this.inboundLostAtMs = nowMs;
  }
}

export class ClusterNode {
  /** 40 characters; random ones while there is a handshake. */
  id: string;
  /** The same for a primary and its replicas. */
  shardId: string;
  /** Bits of `NodeFlag`. */
  flags: number;
  ip = '';
  ports = NO_PORTS;
  extensions = NO_EXTENSIONS;
  /** Unused for a replica: see `epoch`. */
  configEpoch = 0;
  replicationOffset = 0;
  /** Null for a primary, and for a replica whose primary is not known. Only `NodeTable` changes it, and `replicas`. */
  primary: ClusterNode | null = null;
  /** By id, so that all nodes report them in the same order. */
  readonly replicas = new Set<ClusterNode>();
  /** Slot s is bit `s & 7` of byte `s >> 3`. Only `SlotMap` changes them. */
  readonly slots = noSlots();
  slotCount = 0;

  readonly contact: Contact;
  /** Since when it is an orphaned primary, for replica migration; 0: it is not. */
  orphanedAtMs = 0;
  /** The nodes that report it as PFAIL or FAIL, each with the time of its last report. */
  readonly failureReports = new Map<ClusterNode, number>();

  constructor(id: string, shardId: string, flags: number, nowMs: number) {
    this.id = id;
    this.shardId = shardId;
    this.flags = flags;
    this.contact = new Contact(nowMs);
  }

  has(flag: number): boolean {
    return (this.flags & flag) !== 0;
  }

  setFlag(flag: number, isSet: boolean): void {
    this.flags = isSet ? this.flags | flag : this.flags & ~flag;
  }

  get isPrimary(): boolean {
    return this.has(NodeFlag.primary);
  }

  get isReplica(): boolean {
    return this.has(NodeFlag.replica);
  }

  get isFailed(): boolean {
    return this.has(NodeFlag.fail);
  }

  get isPfailOrFail(): boolean {
    return this.has(PFAIL_OR_FAIL);
  }

  get isInHandshake(): boolean {
    return this.has(NodeFlag.handshake);
  }

  get isMyself(): boolean {
    return this.has(NodeFlag.myself);
  }

  /** Only primaries with slots count for elections and failure reports. */
  get isVotingPrimary(): boolean {
    return this.isPrimary && this.slotCount > 0;
  }

  /** The node's config epoch; for a replica, its primary's. */
  get epoch(): number {
    return (this.primary ?? this).configEpoch;
  }
}

/** How the log calls a node: its id, and its name or its address. */
export function nameOf({ extensions, id, ip, ports }: ClusterNode): string {
  const host = ip.includes(':') ? `[${ip}]` : ip;
  return `${id} (${extensions.nodename || `${host}:${ports.tcp || ports.tls}`})`;
}

/** A node and its shard, for the log. */
export function nameWithShard(node: ClusterNode): string {
  return `${nameOf(node)} in shard ${node.shardId}`;
}

export function isInSameShard(a: ClusterNode, b: ClusterNode): boolean {
  return a.shardId === b.shardId;
}
