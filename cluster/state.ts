/** The state of the cluster as this node sees it. Valkey: `clusterState`. */
import { invariant } from '../runtime/invariant.js';
import type { ClusterHost, Durability } from './host.js';
import { ClusterNode } from './node.js';
import { IdSet, NodeTable } from './node-table.js';
import { NodeFlag, type Packet, type Sender } from './packet.js';
import { SlotMap } from './slot-map.js';

/** The capabilities of every node of this version, as bits of `NodeFlag`. */
export const CAPABILITIES =
  NodeFlag.extensionsSupported |
  NodeFlag.lightPublishSupported |
  NodeFlag.lightModuleSupported |
  NodeFlag.authNackSupported;

const MIN_HANDSHAKE_TIMEOUT_MS = 1000;
/** After a start, a primary neither serves nor votes for this long, in case a replica was promoted meanwhile. */
export const WRITABLE_DELAY_MS = 2000;

/** The parameters `cluster-*`, in their order in the documentation. Times in ms. */
export interface ClusterSettings {
  nodeTimeoutMs: number;
  /** 0: half of `nodeTimeoutMs`. */
  pingIntervalMs: number;
  /** A replica whose link has been down for more than this many node timeouts does not fail over; 0: no limit. */
  replicaValidityFactor: number;
  /** Replica migration leaves a primary at least this many replicas. */
  migrationBarrier: number;
  allowReplicaMigration: boolean;
  /** `if-empty`: while the replication offset is 0. */
  replicaNoFailover: 'no' | 'yes' | 'if-empty';
  requireFullCoverage: boolean;
  allowReadsWhenDown: boolean;
  allowPubsubshardWhenDown: boolean;
  manualFailoverTimeoutMs: number;
  /** For how long gossip does not bring back a node that CLUSTER FORGET has removed. */
  blacklistTtlMs: number;
  /** How many of the nodes a ping tells of, in percent. */
  messageGossipPerc: number;
  /** The address for others; empty for that of the connections. */
  announceIp: string;
  /** `repl-ping-replica-period`: a silence of the primary up to here is normal. */
  replicationPingPeriodMs: number;
  /** For DEBUG: no ping each second to a node chosen by chance, and no new links for those that are lost. */
  skipsRandomPings?: boolean;
  skipsReconnects?: boolean;
  /** For DEBUG: the unit of an election's delays, which then have no random part. */
  failoverDelayMs?: number | undefined;
  /** For DEBUG: the epoch of the next election, so that several replicas can split a vote. */
  failoverEpoch?: number | undefined;
}

export const DEFAULT_SETTINGS: ClusterSettings = {
  nodeTimeoutMs: 15_000,
  pingIntervalMs: 0,
  replicaValidityFactor: 10,
  migrationBarrier: 1,
  allowReplicaMigration: true,
  replicaNoFailover: 'no',
  requireFullCoverage: true,
  allowReadsWhenDown: false,
  allowPubsubshardWhenDown: true,
  manualFailoverTimeoutMs: 5000,
  blacklistTtlMs: 60_000,
  messageGossipPerc: 10,
  announceIp: '',
  replicationPingPeriodMs: 10_000,
};

/** The failover election of this replica, scheduled or running. */
export interface Election {
  /** Whether CLUSTER FAILOVER has called it. */
  readonly isManual: boolean;
  /** When it asks for votes. */
  startsAtMs: number;
  /** 0 until it has asked. */
  epoch: number;
  /** The IDs of those who voted for it. */
  readonly voters: Set<string>;
  /** The IDs of those who have denied their vote, but may give it in a later epoch. */
  readonly deniers: Set<string>;
  /** This replica's rank among its primary's replicas, and the primary's rank among the failed ones. 0 goes first. */
  rank: number;
  primaryRank: number;
}

/** A failover that CLUSTER FAILOVER asked for, as its primary or its replica sees it. */
export interface ManualFailover {
  readonly endsAtMs: number;
  /** The replica that asked this primary to pause writes; null on the replica itself. */
  readonly replica: ClusterNode | null;
  /** The primary's replication offset after it paused writes; null until it is known. */
  primaryOffset: number | null;
  /** Whether the replica has all data, so that it may ask for votes. */
  canStart: boolean;
}

/** Which nodes are PFAIL and which are healthy. Cached, because every packet needs it and it seldom changes. */
export class HealthIndex {
  /** The `changes` of the state when it was made. */
  readonly changes: number;
  readonly pfailNodes: readonly ClusterNode[];
  private readonly nodes: readonly ClusterNode[];
  private ids: IdSet | null = null;

  constructor(nodes: readonly ClusterNode[], changes: number) {
    this.changes = changes;
    this.nodes = nodes;
    this.pfailNodes = nodes.filter((node) => node.has(NodeFlag.pfail));
  }

  /** The nodes without PFAIL, FAIL or failure reports. Gossip that calls one of them healthy can be skipped. */
  get healthyIds(): IdSet {
    const isHealthy = (node: ClusterNode) => !node.isPfailOrFail && node.failureReports.size === 0;
    this.ids ??= new IdSet(this.nodes.filter(isHealthy).map(({ id }) => id));
    return this.ids;
  }
}

export class ClusterState {
  readonly host: ClusterHost;
  readonly settings: ClusterSettings = { ...DEFAULT_SETTINGS };
  readonly nodes = new NodeTable();
  readonly slots = new SlotMap((node) => this.nodes.gotFirstSlot(node));
  readonly myself: ClusterNode;
  /** The last epoch in which this node has voted. */
  lastVoteEpoch = 0;
  /** `cluster_state:ok`. */
  isOk = false;
  /** Why the state is `fail`, for the log; empty while it is `ok`, or during the writable delay. */
  downReason = '';
  /** When a majority was last out of reach; 0: never. */
  minorityAtMs = 0;
  startedAtMs = 0;
  /** Whether that time is the end of a stall. Unlike a start, a stall keeps no primary from voting. */
  hasStalled = false;
  election: Election | null = null;
  manualFailover: ManualFailover | null = null;
  /** Until when a replica of this primary may win the election that it has started. */
  challengedUntilMs = 0;
  /** When this node gave up its role in a manual failover, and so had all of its successor's data. */
  handedOverAtMs = Number.NEGATIVE_INFINITY;
  /** Why this replica cannot fail over yet, and when that was last logged. */
  cantFailover = { reason: '', loggedAtMs: 0 };
  /** Grows whenever requests may have to go elsewhere: an owner, an open slot, a failed node, the state. */
  changes = 0;
  /** The time of the event that is being handled: one that only grows, for durations, and the date. */
  nowMs = 0;
  dateMs = 0;
  private epoch = 0;
  private lastHealthIndex: HealthIndex | null = null;

  constructor(host: ClusterHost) {
    this.host = host;
    const flags = NodeFlag.myself | NodeFlag.primary | CAPABILITIES;
    this.myself = new ClusterNode(host.randomId(), host.randomId(), flags, 0);
    this.nodes.add(this.myself);
  }

  /** The cluster's current epoch. */
  get currentEpoch(): number {
    return this.epoch;
  }

  set currentEpoch(epoch: number) {
    invariant(epoch >= this.epoch, 'the current epoch never decreases');
    this.epoch = epoch;
  }

  /** Records this node's vote. The caller's reply waits until that is on disk. */
  vote(epoch: number): void {
    invariant(epoch > this.lastVoteEpoch, 'a node votes once in an epoch');
    invariant(epoch === this.epoch, 'a node votes only in the current epoch');
    this.lastVoteEpoch = epoch;
    this.changed('synced');
  }

  /** Only for a node that also takes a new ID. */
  resetEpochs(): void {
    this.epoch = 0;
    this.lastVoteEpoch = 0;
    this.myself.configEpoch = 0;
  }

  /** See `WRITABLE_DELAY_MS`. */
  get isInWritableDelay(): boolean {
    return this.myself.isPrimary && this.nowMs - this.startedAtMs < WRITABLE_DELAY_MS;
  }

  get healthIndex(): HealthIndex {
    if (this.lastHealthIndex?.changes !== this.changes) {
      this.lastHealthIndex = new HealthIndex(this.nodes.list, this.changes);
    }
    return this.lastHealthIndex;
  }

  /** The date of a time that was measured as `nowMs`, in ms since 1970; 0 stays 0: never. */
  dateOf(atMs: number): number {
    return atMs === 0 ? 0 : Math.floor(this.dateMs - this.nowMs + atMs);
  }

  get handshakeTimeoutMs(): number {
    return Math.max(this.settings.nodeTimeoutMs, MIN_HANDSHAKE_TIMEOUT_MS);
  }

  /** Marks `nodes.conf` to be saved. @param durability - What packets must wait for. */
  changed(durability: Durability = 'none'): void {
    this.changes++;
    this.host.save(durability);
  }

  /** Takes a new config epoch without an election. Valkey: `clusterBumpConfigEpochWithoutConsensus`. */
  bumpEpoch(): void {
    this.currentEpoch = this.maxEpoch + 1;
    this.myself.configEpoch = this.currentEpoch;
    this.changed('synced');
    this.host.log('notice', `New configEpoch set to ${this.currentEpoch}`);
  }

  /** Bumps the config epoch unless it is the highest already. @returns Whether it was bumped. */
  bumpEpochIfBehind(): boolean {
    const { configEpoch } = this.myself;
    if (configEpoch > 0 && configEpoch === this.maxEpoch) return false;
    this.bumpEpoch();
    return true;
  }

  private get maxEpoch(): number {
    return Math.max(this.currentEpoch, ...[...this.nodes].map(({ configEpoch }) => configEpoch));
  }

  /** This node as the header of its packets describes it. */
  sender(forceAck = false): Sender {
    const { myself } = this;
    const owner = myself.primary ?? myself;
    invariant(myself.configEpoch <= this.epoch, 'a node claims no future epoch');
    return {
      id: myself.id,
      primaryId: myself.isReplica ? (myself.primary?.id ?? '') : '',
      ip: this.settings.announceIp,
      ports: myself.ports,
      flags: myself.flags,
      currentEpoch: this.currentEpoch,
      configEpoch: owner.configEpoch,
      replicationOffset: this.host.replicationOffset(),
      slots: this.slots.claimedBy(owner),
      isClusterDown: !this.isOk,
      isPaused: myself.isPrimary && this.manualFailover !== null && this.isSettled,
      forceAck,
    };
  }

  /** Whether a replica that catches up now has this primary's final data and slots. */
  private get isSettled(): boolean {
    return this.host.isStreamSettled() && this.slots.granted.size === 0;
  }

  /** Whether a replica may be about to claim all slots of this primary, so that it must not grant any. */
  get isBeingReplaced(): boolean {
    return this.manualFailover !== null || this.nowMs < this.challengedUntilMs;
  }

  /** Whether missing data or `cluster-replica-no-failover` keeps this node from an automatic failover now. */
  get declinesFailover(): boolean {
    if (this.host.lacksData()) return true;
    const { replicaNoFailover } = this.settings;
    if (replicaNoFailover !== 'if-empty') return replicaNoFailover === 'yes';
    return this.myself.isReplica && this.host.replicationOffset() === 0;
  }

  /** Sends a packet to a node if there is a link to it. */
  send(to: ClusterNode, packet: Packet): void {
    if (to.contact.outbound?.isOpen) this.host.send(to.contact.outbound, packet);
  }

  /** Sends a packet to all nodes that there is a link to. */
  broadcast(packet: Packet): void {
    for (const node of this.nodes) if (!node.isInHandshake) this.send(node, packet);
  }
}
