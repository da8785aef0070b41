/**
 * A node of a cluster: membership, slot ownership, failure detection and failover. Valkey: `cluster_legacy.c`.
 *
 * This is the logic, without sockets, clock or files. It is told what happened and when, and asks its host to act:
 * `cluster.at(nowMs, dateMs).received(link, packet)`. Each rule has a file of its own; this one dispatches to them.
 */

import { isSameSet } from '../datatypes/keyspace/slot-set.js';
import { copied } from '../protocol/bytes/byte-views.js';
import {
  continueElection,
  receiveDenial,
  receiveVote,
  receiveVoteRequest,
  resetElection,
} from './election.js';
import {
  broadcastFail,
  clearFailed,
  markPfailIfSilent,
  receiveFail,
  receivePong,
} from './failure-detection.js';
import {
  broadcastPong,
  type PingType,
  probeGossip,
  receiveExtensions,
  receiveGossip,
  sendPing,
} from './gossip.js';
import {
  bindLink,
  changeAddress,
  closeLink,
  dropLink,
  finishHandshake,
  maintainLink,
  needsMeet,
  startHandshake,
} from './handshake.js';
import { detectStall, updateClusterState } from './health.js';
import type { ClusterHost } from './host.js';
import { settleLeftoverSlots, verifySlotsWithData } from './leftover-keys.js';
import {
  continueManualFailover,
  type FailoverMode,
  type FailoverRefusal,
  receiveManualFailover,
  receivePausedOffset,
  sendPausedOffset,
  startManualFailover,
} from './manual-failover.js';
import { type ClusterNode, isInSameShard, Link, nameOf, nameWithShard } from './node.js';
import { NodeFlag, type NodePorts, type Packet, type Sender } from './packet.js';
import { migrateReplica } from './replica-migration.js';
import { updateRole } from './roles.js';
import {
  receiveClaim,
  receiveUpdate,
  resolveEpochCollision,
  secureImportedSlots,
  sendUpdateIfStale,
} from './slot-claims.js';
import { ClusterState, WRITABLE_DELAY_MS } from './state.js';

type PingPacket = Extract<Packet, { readonly type: PingType }>;

/** One random node is pinged each second. */
const TICKS_PER_PING = 10;
/** The number of random nodes among which the one with the oldest PONG is pinged. */
const CANDIDATES = 5;
const NO_PORTS: NodePorts = { tcp: 0, tls: 0, bus: 0 };
/** Flags that are taken from the header of each packet. */
const SELF_REPORTED_FLAGS =
  NodeFlag.noFailover |
  NodeFlag.lightPublishSupported |
  NodeFlag.lightModuleSupported |
  NodeFlag.myPrimaryFail;

/**
 * Whether a packet was delayed and overtaken: by newer ones on the pair's other link, or by another node's report of
 * the sender's config epoch. Its slots would otherwise count as claimed in that newer epoch.
 */
function isStale(node: ClusterNode, sender: Sender): boolean {
  return sender.currentEpoch < Math.max(node.contact.currentEpoch, node.configEpoch);
}

export class Cluster {
  readonly state: ClusterState;
  private ticks = 0;
  /** The `state.changes` for which the health is known. */
  private seenChanges = -1;

  constructor(host: ClusterHost) {
    this.state = new ClusterState(host);
  }

  /**
   * Tells the time of what comes next.
   *
   * @param nowMs - A time that only grows, and is never 0: all durations are measured by it.
   * @param dateMs - The date, in ms since 1970. It may jump.
   */
  at(nowMs: number, dateMs: number): this {
    const { state } = this;
    const passedMs = state.nowMs === 0 ? 0 : nowMs - state.nowMs;
    state.nowMs = nowMs;
    state.dateMs = dateMs;
    detectStall(state, passedMs);
    return this;
  }

  /**
   * Begins with what the state holds by now.
   *
   * @param isIrreplaceable - Whether this node is alone, or has never run: nobody can have replaced it meanwhile. So it
   *   serves clients at once, and believes that the others do.
   */
  start(isIrreplaceable = false): void {
    const { host, nowMs, myself } = this.state;
    this.state.hasStalled = false;
    this.state.startedAtMs = isIrreplaceable ? Math.min(0, nowMs - WRITABLE_DELAY_MS) : nowMs;
    if (myself.primary !== null) host.replicateFrom(myself.primary, false);
    if (myself.isPrimary) verifySlotsWithData(this.state);
    this.afterEvent();
  }

  /** To be called ten times a second. Valkey: `clusterCron`. */
  tick(): void {
    const { nodes, settings } = this.state;
    for (const node of [...nodes.list]) if (!node.isMyself) this.checkNode(node);
    if (++this.ticks % TICKS_PER_PING === 0 && !settings.skipsRandomPings) this.pingRandomNode();
    sendPausedOffset(this.state);
    migrateReplica(this.state);
    this.afterEvent();
    updateClusterState(this.state);
  }

  private checkNode(node: ClusterNode): void {
    const { state } = this;
    const { nowMs, settings, startedAtMs } = state;
    maintainLink(state, node);
    if (node.isInHandshake) return;
    markPfailIfSilent(state, node);
    const { outbound } = node.contact;
    if (!outbound?.isOpen) return;
    const intervalMs = settings.pingIntervalMs || settings.nodeTimeoutMs / 2;
    const isOld = nowMs - node.contact.pongReceivedAtMs > intervalMs;
    if (needsMeet(state, node)) {
      const reason = 'because there is no inbound link for it';
      state.host.log('notice', `Sending MEET packet to node ${nameOf(node)} ${reason}`);
      sendPing(state, outbound, 'meet');
    } else if (
      node.contact.pingSentAtMs === 0 &&
      (isOld || node.contact.pongReceivedAtMs < startedAtMs)
    ) {
      sendPing(state, outbound, 'ping');
    }
  }

  private pingRandomNode(): void {
    const { host, nodes } = this.state;
    const free = nodes.list.filter(
      ({ contact, isInHandshake }) =>
        contact.outbound?.isOpen && contact.pingSentAtMs === 0 && !isInHandshake,
    );
    if (free.length === 0) return;
    const candidates = Array.from({ length: CANDIDATES }, () => free[host.randomInt(free.length)]);
    const oldest = candidates.reduce((a, b) =>
      (b?.contact.pongReceivedAtMs ?? 0) < (a?.contact.pongReceivedAtMs ?? 0) ? b : a,
    );
    if (oldest?.contact.outbound) sendPing(this.state, oldest.contact.outbound, 'ping');
  }

  /** Continues a failover, and updates `cluster_state`. Valkey: `clusterBeforeSleep`. */
  private afterEvent(): void {
    const { state } = this;
    // The flag follows the replica's data. Its shard needs it for the ranks of an election, and for SHUTDOWN FAILOVER.
    if (state.myself.has(NodeFlag.noFailover) !== state.declinesFailover) {
      state.myself.setFlag(NodeFlag.noFailover, state.declinesFailover);
      state.changed();
      broadcastPong(state);
    }
    continueManualFailover(state);
    continueElection(state);
    if (state.changes === this.seenChanges) return;
    settleLeftoverSlots(state);
    updateClusterState(state);
    this.seenChanges = state.changes;
  }

  /** Another node has opened a connection. */
  accepted(): Link {
    return new Link(null, this.state.nowMs);
  }

  /** A connection that the host was asked to open is open. */
  connected(link: Link): void {
    link.isOpen = true;
    sendPing(this.state, link, link.node?.has(NodeFlag.meet) ? 'meet' : 'ping');
  }

  /** A connection could not be opened, or broke. */
  closed(link: Link): void {
    dropLink(this.state, link);
  }

  received(link: Link, packet: Packet): void {
    if (!link.isOpen) return;
    if (packet.sender === null) this.receiveLight(link, packet);
    else this.receiveFull(link, packet, packet.sender);
    this.afterEvent();
  }

  private receiveLight(link: Link, packet: Packet): void {
    if (link.node === null || link.node.isInHandshake) {
      closeLink(this.state, link);
      return;
    }
    link.node.contact.dataReceivedAtMs = this.state.nowMs;
    if (packet.type === 'publish' || packet.type === 'shardPublish') {
      this.state.host.deliver(packet);
    }
  }

  private receiveFull(link: Link, packet: Packet, sender: Sender): void {
    const { state } = this;
    if ((sender.flags & NodeFlag.extensionsSupported) !== 0) link.supportsExtensions = true;
    if (link.node !== null && !link.node.isInHandshake && link.node.id !== sender.id) {
      this.handleMismatchingId(link, link.node);
      return;
    }
    const known = state.nodes.get(sender.id);
    const node = known === undefined || known.isMyself ? null : known;
    if (node !== null) {
      if (link.node === null) bindLink(state, link, node);
      this.processHeader(node, sender);
    }
    if (packet.type === 'ping' || packet.type === 'pong' || packet.type === 'meet') {
      this.receivePing(link, packet, node);
    } else if (packet.type === 'publish' || packet.type === 'shardPublish') {
      if (node !== null) state.host.deliver(packet);
    } else if (node !== null && !isStale(node, sender)) {
      this.receiveOther(node, packet, sender);
    }
  }

  /** A packet has another sender than the link's node. It is dropped with the link, and the node loses its address. */
  private handleMismatchingId(link: Link, node: ClusterNode): void {
    const { state } = this;
    closeLink(state, link);
    if (link.isInbound) return;
    state.host.log(
      'notice',
      `PONG contains mismatching sender ID. About node ${nameWithShard(node)}`,
    );
    node.setFlag(NodeFlag.noAddr, true);
    node.ip = '';
    node.ports = NO_PORTS;
    if (!node.isFailed) broadcastFail(state, node);
    state.changed();
  }

  private processHeader(node: ClusterNode, sender: Sender): void {
    const { state } = this;
    node.contact.dataReceivedAtMs = state.nowMs;
    if (isStale(node, sender)) return;
    node.contact.currentEpoch = sender.currentEpoch;
    node.flags = (node.flags & ~SELF_REPORTED_FLAGS) | (sender.flags & SELF_REPORTED_FLAGS);
    node.flags |= sender.flags & NodeFlag.extensionsSupported;
    if (sender.currentEpoch > state.currentEpoch) {
      state.currentEpoch = sender.currentEpoch;
      state.host.save('none');
    }
    // Every packet can raise the epoch, so every packet must also say which slots that epoch covers.
    if (sender.primaryId === '' && state.slots.confirm(node, sender.slots)) state.host.save('none');
    if (sender.primaryId === '' && sender.configEpoch > node.configEpoch) {
      node.configEpoch = sender.configEpoch;
      state.changed('synced');
      // The node has won an election since it failed. If it stayed failed, its replicas would replace it at once.
      if (node.isFailed) clearFailed(state, node, 'is reachable again');
      // An election can only be won with an epoch that is newer than all others.
      const { election } = state;
      if (election !== null && election.epoch > 0 && node.configEpoch >= election.epoch) {
        const claim = `a claim from node ${nameOf(node)} with an equal or higher epoch ${node.configEpoch}`;
        resetElection(state, claim, 'we cannot win an election in the past');
      }
    }
    node.replicationOffset = sender.replicationOffset;
    receivePausedOffset(state, node, sender);
  }

  private receiveOther(node: ClusterNode, packet: Packet, sender: Sender): void {
    const { state } = this;
    if (packet.type === 'fail') receiveFail(state, node, packet.failedId);
    else if (packet.type === 'authRequest') receiveVoteRequest(state, node, sender);
    else if (packet.type === 'authAck') receiveVote(state, node, sender);
    else if (packet.type === 'authNack') receiveDenial(state, node, packet);
    else if (packet.type === 'mfStart') receiveManualFailover(state, node);
    else if (packet.type === 'update') receiveUpdate(state, node, packet);
  }

  private receivePing(link: Link, packet: PingPacket, known: ClusterNode | null): void {
    const { state } = this;
    const { gossip, sender } = packet;
    if (packet.type !== 'pong') {
      this.updateOwnIp(link, packet.type === 'meet');
      if (packet.type === 'meet') this.receiveMeet(link, packet, known);
      if (!link.isOpen) return;
      sendPing(state, link, 'pong');
    }
    let node = known;
    if (!link.isInbound && link.node?.isInHandshake) {
      node = finishHandshake(state, link.node, sender);
      if (node !== null) this.processHeader(node, sender);
    }
    if (node === null) return;
    node.setFlag(NodeFlag.meet, false);
    if (packet.type === 'ping' && link.isInbound) {
      changeAddress(state, node, sender.ip || state.host.peerIp(link), sender.ports);
    }
    const isAnswer = packet.type === 'pong' && !link.isInbound;
    const askedAtMs = isAnswer ? node.contact.pingSentAtMs : 0;
    if (isAnswer) {
      link.hasReceivedPong = true;
      receivePong(state, node);
    }
    if (isStale(node, sender)) return;
    const wasReplica = node.isReplica;
    if (!updateRole(state, node, sender, askedAtMs)) return;
    if (sender.primaryId === '') this.processSlots(node, sender, wasReplica);
    receiveGossip(state, node, gossip);
    receiveExtensions(state, node, packet);
  }

  private processSlots(node: ClusterNode, sender: Sender, wasReplica: boolean): void {
    const { state } = this;
    const { configEpoch: epoch, slots } = sender;
    const claim = { claimant: node, epoch, slots };
    if (wasReplica || !isSameSet(node.slots, slots)) receiveClaim(state, claim);
    secureImportedSlots(state, claim, true);
    if (!isSameSet(node.slots, slots)) sendUpdateIfStale(state, node, epoch, slots);
    resolveEpochCollision(state, node, slots);
  }

  /** Takes the local address of the link as the own IP, unless `cluster-announce-ip` is set. */
  private updateOwnIp(link: Link, isMeet: boolean): void {
    const { host, myself, settings } = this.state;
    const ip = host.ownIp(link);
    if (settings.announceIp !== '' || ip === '' || ip === myself.ip) return;
    if (!isMeet && myself.ip !== '') return;
    myself.ip = ip;
    host.log('notice', `IP address for this node updated to ${ip}`);
    this.state.changed();
  }

  private receiveMeet(link: Link, packet: PingPacket, known: ClusterNode | null): void {
    const { state } = this;
    const { sender } = packet;
    if (known !== null) {
      // A known node sends MEET when it has no inbound link from this one: a new outbound link gives it one.
      const isOld = state.nowMs - known.contact.addedAtMs > state.handshakeTimeoutMs;
      if (!isOld || known.contact.outbound === null) return;
      const cause = 'after receiving a MEET packet from this known node';
      state.host.log('notice', `Freeing outbound link to node ${nameOf(known)} ${cause}`);
      closeLink(state, known.contact.outbound);
    } else if (link.node === null && sender.id !== state.myself.id) {
      const ip = sender.ip || state.host.peerIp(link);
      const node = startHandshake(state, ip, sender.ports, true);
      if (node === undefined) return;
      bindLink(state, link, node);
      probeGossip(state, packet.gossip);
    }
  }

  /**
   * Sends a message to the subscribers of other nodes. Its bytes may change after the call.
   *
   * @param isSharded - Only to those of the own shard.
   */
  publish(channel: Uint8Array, message: Uint8Array, isSharded: boolean): void {
    const { host, nodes, myself } = this.state;
    const type = isSharded ? 'shardPublish' : 'publish';
    const light: Packet = { type, sender: null, channel, message };
    let full: Packet | null = null;
    for (const node of nodes) {
      const { outbound } = node.contact;
      if (!outbound?.isOpen || node.isInHandshake) continue;
      if (isSharded && !isInSameShard(node, myself)) continue;
      const readsLight = outbound.hasReceivedPong && node.has(NodeFlag.lightPublishSupported);
      if (readsLight) host.send(outbound, light);
      else {
        // A full packet may have to wait for the disk, so it has copies.
        full ??= {
          type,
          sender: this.state.sender(),
          channel: copied(channel),
          message: copied(message),
        };
        host.send(outbound, full);
      }
    }
  }

  /** CLUSTER MEET. @returns Whether the handshake began; if not, there is one already. */
  meet(ip: string, ports: NodePorts): boolean {
    return startHandshake(this.state, ip, ports, false) !== undefined;
  }

  /** CLUSTER FAILOVER. @returns Why not; undefined if it began. */
  failOver(mode: FailoverMode): FailoverRefusal | undefined {
    return this.change((state) => startManualFailover(state, mode));
  }

  /** Makes one of the changes of `administration.ts`, and acts upon it. */
  change<Result>(work: (state: ClusterState) => Result): Result {
    const result = work(this.state);
    this.afterEvent();
    return result;
  }
}
