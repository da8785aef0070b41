/** What all rules of a node share: its settings, the nodes, the slots, the epochs, and what it says of itself. */
import type { ClusterHost, Safety } from './host.js';
import { ClusterNode } from './node.js';
import { IdSet, NodeTable } from './node-table.js';
import { NodeFlag, type Packet, type Sender } from './packet.js';
import { SlotMap } from './slot-map.js';

/** What every node of this version can do, as bits of `NodeFlag`. */
export const ABILITIES =
  NodeFlag.readsExtensions | NodeFlag.readsLightPublish | NodeFlag.readsLightModule;

const SHORTEST_HANDSHAKE_MS = 1000;
/** So long a primary that has just started neither serves nor votes. */
export const STARTING_MS = 2000;

/** The parameters `cluster-*`, in their order in the documentation. Times in ms. */
export interface ClusterSettings {
  nodeTimeoutMs: number;
  /** 0: half of `nodeTimeoutMs`. */
  pingIntervalMs: number;
  /** How many times `nodeTimeoutMs` a replica may have been without its primary to replace it; 0: any time. */
  replicaValidityFactor: number;
  /** How many replicas a primary keeps at least when others need one. */
  migrationBarrier: number;
  allowReplicaMigration: boolean;
  replicaNoFailover: boolean;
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
}

export const DEFAULT_SETTINGS: ClusterSettings = {
  nodeTimeoutMs: 15_000,
  pingIntervalMs: 0,
  replicaValidityFactor: 10,
  migrationBarrier: 1,
  allowReplicaMigration: true,
  replicaNoFailover: false,
  requireFullCoverage: true,
  allowReadsWhenDown: false,
  allowPubsubshardWhenDown: true,
  manualFailoverTimeoutMs: 5000,
  blacklistTtlMs: 60_000,
  messageGossipPerc: 10,
  announceIp: '',
  replicationPingPeriodMs: 10_000,
};

/** The election that this replica has called, or is about to call. */
export interface Election {
  /** Whether CLUSTER FAILOVER has called it. */
  readonly isManual: boolean;
  /** When it asks for votes. */
  startsAtMs: number;
  /** 0 until it has asked. */
  epoch: number;
  /** The ids of those who voted for it. */
  readonly voters: Set<string>;
  /** How many replicas of the same primary are better, and how many failed primaries come first. */
  rank: number;
  primaryRank: number;
}

/** A failover that CLUSTER FAILOVER asked for, as its primary or its replica sees it. */
export interface ManualFailover {
  readonly endsAtMs: number;
  /** The replica that asked this primary to hold back writes; null on the replica itself. */
  readonly replica: ClusterNode | null;
  /** Where the primary's stream ends; null until the primary has said so. */
  primaryOffset: number | null;
  /** Whether the replica has all data, so that it may ask for votes. */
  canStart: boolean;
}

/** What each packet needs to know of all nodes. It seldom changes. */
export class Survey {
  /** The `changes` of the state when it was made. */
  readonly changes: number;
  /** The nodes that do not answer, and have not failed yet. */
  readonly suspects: readonly ClusterNode[];
  private readonly nodes: readonly ClusterNode[];
  private ids: IdSet | null = null;

  constructor(nodes: readonly ClusterNode[], changes: number) {
    this.changes = changes;
    this.nodes = nodes;
    this.suspects = nodes.filter((node) => node.has(NodeFlag.suspected));
  }

  /** The nodes whose health nobody doubts. Gossip that says the same of one of them is no news. */
  get undoubted(): IdSet {
    const isUndoubted = (node: ClusterNode) => !node.isOutOfReach && node.reports.size === 0;
    this.ids ??= new IdSet(this.nodes.filter(isUndoubted).map(({ id }) => id));
    return this.ids;
  }
}

export class ClusterState {
  readonly host: ClusterHost;
  readonly settings: ClusterSettings = { ...DEFAULT_SETTINGS };
  readonly nodes = new NodeTable();
  readonly slots = new SlotMap((node) => this.nodes.beginsToServe(node));
  readonly self: ClusterNode;
  /** The highest epoch that was heard of, and the last one in which this node has voted. */
  currentEpoch = 0;
  lastVoteEpoch = 0;
  /** Whether it serves clients. */
  isUp = false;
  /** Why it does not, as the log says; empty while it serves, or has just started. */
  downReason = '';
  /** When a majority was last out of reach; 0: never. */
  minorityAtMs = 0;
  startedAtMs = 0;
  election: Election | null = null;
  manualFailover: ManualFailover | null = null;
  /** Why this replica does not replace its primary yet, and when the log last said so; empty: there is no reason to. */
  failoverObstacle = { reason: '', loggedAtMs: 0 };
  /** Grows whenever requests may have to go elsewhere: an owner, an open slot, a failed node, the state. */
  changes = 0;
  /** The time of the event that is being handled: one that only grows, for durations, and the date. */
  nowMs = 0;
  dateMs = 0;
  private lastSurvey: Survey | null = null;

  constructor(host: ClusterHost) {
    this.host = host;
    const flags = NodeFlag.myself | NodeFlag.primary | ABILITIES;
    this.self = new ClusterNode(host.randomId(), host.randomId(), flags, 0);
    this.nodes.add(this.self);
  }

  /** Whether this is a primary that has just started. It may have been replaced meanwhile. */
  get isNew(): boolean {
    return this.self.isPrimary && this.nowMs - this.startedAtMs < STARTING_MS;
  }

  get survey(): Survey {
    if (this.lastSurvey?.changes !== this.changes) {
      this.lastSurvey = new Survey(this.nodes.list, this.changes);
    }
    return this.lastSurvey;
  }

  /** The date of a time that was measured as `nowMs`, in ms since 1970; 0 stays 0: never. */
  dateOf(atMs: number): number {
    return atMs === 0 ? 0 : Math.floor(this.dateMs - this.nowMs + atMs);
  }

  /** After this time a handshake has failed. */
  get handshakeMs(): number {
    return Math.max(this.settings.nodeTimeoutMs, SHORTEST_HANDSHAKE_MS);
  }

  /** Something changed that must survive a restart. @param safety - What must come before anybody hears of it. */
  changed(safety: Safety = 'none'): void {
    this.changes++;
    this.host.save(safety);
  }

  /** Takes an epoch that nobody has had, without asking others. */
  takeNewEpoch(): void {
    this.currentEpoch = this.newestEpoch + 1;
    this.self.configEpoch = this.currentEpoch;
    this.changed('synced');
    this.host.log('notice', `New configEpoch set to ${this.currentEpoch}`);
  }

  /** CLUSTER BUMPEPOCH: sees to it that no epoch is newer than the own one. @returns Whether it is a new one. */
  takeNewestEpoch(): boolean {
    const { configEpoch } = this.self;
    if (configEpoch > 0 && configEpoch === this.newestEpoch) return false;
    this.takeNewEpoch();
    return true;
  }

  private get newestEpoch(): number {
    return Math.max(this.currentEpoch, ...[...this.nodes].map(({ configEpoch }) => configEpoch));
  }

  /** What packets say of this node. */
  sender(forcesVote = false): Sender {
    const { self } = this;
    const owner = self.primary ?? self;
    return {
      id: self.id,
      primaryId: self.isReplica ? (self.primary?.id ?? '') : '',
      ip: this.settings.announceIp,
      ports: self.ports,
      flags: self.flags,
      currentEpoch: this.currentEpoch,
      configEpoch: owner.configEpoch,
      replicationOffset: this.host.replicationOffset(),
      slots: this.slots.copyOf(owner),
      seesClusterDown: !this.isUp,
      pausesWrites: self.isPrimary && this.manualFailover !== null && this.host.isStreamSettled(),
      forcesVote,
    };
  }

  /** Sends a packet to a node if there is a link to it. */
  send(to: ClusterNode, packet: Packet): void {
    if (to.contact.outgoing?.isOpen) this.host.send(to.contact.outgoing, packet);
  }

  /** Sends a packet to all nodes that there is a link to. */
  broadcast(packet: Packet): void {
    for (const node of this.nodes) if (!node.isInHandshake) this.send(node, packet);
  }
}
