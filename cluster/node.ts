/** One node of the cluster as this one sees it, and the connections of the bus between the two. */
import { noSlots } from '../datatypes/keyspace/slot-set.js';
import { type Extensions, NodeFlag, type NodePorts, OUT_OF_REACH } from './packet.js';

export const NO_EXTENSIONS: Extensions = {
  hostname: '',
  nodename: '',
  shardId: '',
  availabilityZone: '',
  clientIpv4: '',
  clientIpv6: '',
  clientPort: 0,
  clientTlsPort: 0,
  forgotten: [],
};

const NO_PORTS: NodePorts = { tcp: 0, tls: 0, bus: 0 };

/**
 * A connection of the bus. Two nodes have two of them: each opens one, sends its pings there, and gets the pongs there.
 */
export class Link {
  /** Whom it leads to; null for an incoming one until the other end says who it is. */
  node: ClusterNode | null;
  /** Whether the other end opened it. */
  readonly isIncoming: boolean;
  readonly createdAtMs: number;
  /** Whether packets can be sent: an outgoing one takes a while to open. */
  isOpen: boolean;
  /** Whether a pong has come on it: the other end knows whose link it is. */
  isAnswered = false;
  /** Whether the other end is known to read extensions. */
  readsExtensions = false;

  constructor(node: ClusterNode | null, nowMs: number) {
    this.node = node;
    this.isIncoming = node === null;
    this.isOpen = this.isIncoming;
    this.createdAtMs = nowMs;
  }
}

/** The links to a node, and when each thing last happened between the two. */
class Contact {
  outgoing: Link | null = null;
  incoming: Link | null = null;
  /** When it became known. */
  readonly addedAtMs: number;
  /** When the first ping was sent that has no answer yet; 0: there is none. */
  pingSentAtMs = 0;
  /** When the last pong came; 0: never. */
  pongReceivedAtMs = 0;
  /** When the last packet of any type came; 0: never. */
  heardAtMs = 0;
  /** When it was last tried to connect, and to be met; 0: never. */
  triedAtMs = 0;
  meetSentAtMs = 0;
  /** When it last said that it is a primary. */
  saidPrimaryAtMs = 0;
  /** Since when there is no incoming link. */
  incomingLostAtMs: number;
  /** When it was marked as failed. */
  failedAtMs = 0;
  /** The highest epoch that it has heard of, as it says: a packet with a lower one is older than others. */
  currentEpoch = 0;

  constructor(nowMs: number) {
    this.addedAtMs = nowMs;
    this.incomingLostAtMs = nowMs;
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
  /** The epoch in which it got its slots. Of a replica it means nothing: see `epoch`. */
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
  /** Since when it has no replica that works, although it should; 0: it has, or needs none. */
  orphanedAtMs = 0;
  /** Who says that it does not answer, and when they last said so. */
  readonly reports = new Map<ClusterNode, number>();

  constructor(id: string, shardId: string, flags: number, nowMs: number) {
    this.id = id;
    this.shardId = shardId;
    this.flags = flags;
    this.contact = new Contact(nowMs);
  }

  has(flag: number): boolean {
    return (this.flags & flag) !== 0;
  }

  mark(flag: number, isSet: boolean): void {
    this.flags = isSet ? this.flags | flag : this.flags & ~flag;
  }

  get isPrimary(): boolean {
    return this.has(NodeFlag.primary);
  }

  get isReplica(): boolean {
    return this.has(NodeFlag.replica);
  }

  get isFailed(): boolean {
    return this.has(NodeFlag.failed);
  }

  /** Whether it does not answer, in the eyes of this node or of most. */
  get isOutOfReach(): boolean {
    return this.has(OUT_OF_REACH);
  }

  get isInHandshake(): boolean {
    return this.has(NodeFlag.handshake);
  }

  get isMyself(): boolean {
    return this.has(NodeFlag.myself);
  }

  /** Whether it has a vote in elections, and in what has failed. */
  get votes(): boolean {
    return this.isPrimary && this.slotCount > 0;
  }

  /** The epoch of the slots that it serves, or whose copy it has. */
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
export function placeOf(node: ClusterNode): string {
  return `${nameOf(node)} in shard ${node.shardId}`;
}

export function isInSameShard(a: ClusterNode, b: ClusterNode): boolean {
  return a.shardId === b.shardId;
}
