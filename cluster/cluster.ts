/**
 * A node of a cluster: knows the other nodes and who has which slots, finds out who has failed, and replaces its
 * primary.
 *
 * This is its brain, without sockets, clock or files. It is told what happened and when, and asks its host to act:
 *
 * ```ts
 * cluster.at(nowMs, dateMs).tick();
 * cluster.at(nowMs, dateMs).received(link, packet);
 * ```
 *
 * Each rule has a file of its own. This one only decides whom to ask.
 */

import { isSameSet } from '../datatypes/keyspace/slot-set.js';
import { continueElection, receiveVote, receiveVoteRequest, resetElection } from './election.js';
import {
  announceFailed,
  answered,
  checkReachable,
  clearFailed,
  receiveFail,
} from './failure-detection.js';
import { type PingType, receiveExtensions, receiveGossip, sendPing } from './gossip.js';
import {
  bindLink,
  changeAddress,
  closeLink,
  dropLink,
  finishHandshake,
  keepLink,
  mustMeetAgain,
  startHandshake,
} from './handshake.js';
import { noticeStandstill, updateHealth } from './health.js';
import type { ClusterHost } from './host.js';
import {
  continueManualFailover,
  type FailoverMode,
  type FailoverRefusal,
  learnPausedOffset,
  receiveManualFailover,
  remindReplica,
  startManualFailover,
} from './manual-failover.js';
import { type ClusterNode, isInSameShard, Link, nameOf, placeOf } from './node.js';
import { NodeFlag, type NodePorts, type Packet, type Sender } from './packet.js';
import { migrateReplica } from './replica-migration.js';
import { learnRole } from './roles.js';
import {
  correctClaim,
  receiveClaim,
  receiveUpdate,
  resolveCollision,
  secureArrivals,
  settleStrayKeys,
} from './slot-claims.js';
import { ClusterState, STARTING_MS } from './state.js';

type PingPacket = Extract<Packet, { readonly type: PingType }>;

/** One node chosen by chance is pinged each second. */
const TICKS_PER_PING = 10;
/** Of so many nodes, it is the one with the oldest pong. */
const CANDIDATES = 5;
const NO_PORTS: NodePorts = { tcp: 0, tls: 0, bus: 0 };
/** What a node says of itself in each packet. */
const TOLD_FLAGS =
  NodeFlag.neverFailsOver |
  NodeFlag.readsLightPublish |
  NodeFlag.readsLightModule |
  NodeFlag.seesPrimaryFailed;

/** Whether a packet was cut off for a while: newer ones have come over the other link of the pair. */
function isLate(node: ClusterNode, sender: Sender): boolean {
  return sender.currentEpoch < node.contact.currentEpoch;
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
    noticeStandstill(state, passedMs);
    return this;
  }

  /**
   * Begins with what the state holds by now.
   *
   * @param isIrreplaceable - Whether this node is alone, or has never run: nobody can have replaced it meanwhile. So it
   *   serves clients at once, and believes that the others do.
   */
  start(isIrreplaceable = false): void {
    const { host, nowMs, self } = this.state;
    this.state.startedAtMs = isIrreplaceable ? Math.min(0, nowMs - STARTING_MS) : nowMs;
    if (self.primary !== null) host.follow(self.primary, false);
    if (self.isPrimary) settleStrayKeys(this.state);
    this.settle();
  }

  /** Does what is due. To be called ten times a second. */
  tick(): void {
    const { nodes, settings } = this.state;
    for (const node of [...nodes.list]) if (!node.isMyself) this.lookAfter(node);
    if (++this.ticks % TICKS_PER_PING === 0 && !settings.skipsRandomPings) this.pingByChance();
    remindReplica(this.state);
    migrateReplica(this.state);
    this.settle();
    updateHealth(this.state);
  }

  private lookAfter(node: ClusterNode): void {
    const { state } = this;
    const { nowMs, settings, startedAtMs } = state;
    keepLink(state, node);
    if (node.isInHandshake) return;
    checkReachable(state, node);
    const { outgoing } = node.contact;
    if (!outgoing?.isOpen) return;
    const intervalMs = settings.pingIntervalMs || settings.nodeTimeoutMs / 2;
    const isOld = nowMs - node.contact.pongReceivedAtMs > intervalMs;
    if (mustMeetAgain(state, node)) {
      const reason = 'because there is no inbound link for it';
      state.host.log('notice', `Sending MEET packet to node ${nameOf(node)} ${reason}`);
      sendPing(state, outgoing, 'meet');
    } else if (
      node.contact.pingSentAtMs === 0 &&
      (isOld || node.contact.pongReceivedAtMs < startedAtMs)
    ) {
      sendPing(state, outgoing, 'ping');
    }
  }

  private pingByChance(): void {
    const { host, nodes } = this.state;
    const free = nodes.list.filter(
      ({ contact, isInHandshake }) =>
        contact.outgoing?.isOpen && contact.pingSentAtMs === 0 && !isInHandshake,
    );
    if (free.length === 0) return;
    const candidates = Array.from({ length: CANDIDATES }, () => free[host.randomInt(free.length)]);
    const oldest = candidates.reduce((a, b) =>
      (b?.contact.pongReceivedAtMs ?? 0) < (a?.contact.pongReceivedAtMs ?? 0) ? b : a,
    );
    if (oldest?.contact.outgoing) sendPing(this.state, oldest.contact.outgoing, 'ping');
  }

  /** After each event: goes on with a failover, and looks whether requests are still served. */
  private settle(): void {
    const { state } = this;
    continueManualFailover(state);
    continueElection(state);
    if (state.changes === this.seenChanges) return;
    updateHealth(state);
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
    this.settle();
  }

  private receiveLight(link: Link, packet: Packet): void {
    if (link.node === null || link.node.isInHandshake) {
      closeLink(this.state, link);
      return;
    }
    link.node.contact.heardAtMs = this.state.nowMs;
    if (packet.type === 'publish' || packet.type === 'shardPublish') {
      this.state.host.deliver(packet);
    }
  }

  private receiveFull(link: Link, packet: Packet, sender: Sender): void {
    const { state } = this;
    if ((sender.flags & NodeFlag.readsExtensions) !== 0) link.readsExtensions = true;
    if (link.node !== null && !link.node.isInHandshake && link.node.id !== sender.id) {
      this.loseAddress(link, link.node);
      return;
    }
    const known = state.nodes.get(sender.id);
    const node = known === undefined || known.isMyself ? null : known;
    if (node !== null) {
      if (link.node === null) bindLink(state, link, node);
      this.learnHeader(node, sender);
    }
    if (packet.type === 'ping' || packet.type === 'pong' || packet.type === 'meet') {
      this.receivePing(link, packet, node);
    } else if (node !== null && !isLate(node, sender)) {
      this.receiveOther(node, packet, sender);
    }
  }

  /** Somebody else answers at the address of a node, or sends on its connection. Nothing of that is believed. */
  private loseAddress(link: Link, node: ClusterNode): void {
    const { state } = this;
    closeLink(state, link);
    if (link.isIncoming) return;
    state.host.log('notice', `PONG contains mismatching sender ID. About node ${placeOf(node)}`);
    node.mark(NodeFlag.withoutAddress, true);
    node.ip = '';
    node.ports = NO_PORTS;
    if (!node.isFailed) announceFailed(state, node);
    state.changed();
  }

  private learnHeader(node: ClusterNode, sender: Sender): void {
    const { state } = this;
    node.contact.heardAtMs = state.nowMs;
    if (isLate(node, sender)) return;
    node.contact.currentEpoch = sender.currentEpoch;
    node.flags = (node.flags & ~TOLD_FLAGS) | (sender.flags & TOLD_FLAGS);
    node.flags |= sender.flags & NodeFlag.readsExtensions;
    if (sender.currentEpoch > state.currentEpoch) {
      state.currentEpoch = sender.currentEpoch;
      state.host.save('none');
    }
    if (sender.primaryId === '' && sender.configEpoch > node.configEpoch) {
      node.configEpoch = sender.configEpoch;
      state.changed('synced');
      // It has won an election since it failed. Else its replicas would replace it at once.
      if (node.isFailed) clearFailed(state, node, 'is reachable again');
      // An election can only be won with an epoch that is newer than all others.
      const { election } = state;
      if (election !== null && election.epoch > 0 && node.configEpoch >= election.epoch) {
        const claim = `a claim from node ${nameOf(node)} with an equal or higher epoch ${node.configEpoch}`;
        resetElection(state, claim, 'we cannot win an election in the past');
      }
    }
    node.replicationOffset = sender.replicationOffset;
    learnPausedOffset(state, node, sender);
  }

  private receiveOther(node: ClusterNode, packet: Packet, sender: Sender): void {
    const { state } = this;
    if (packet.type === 'fail') receiveFail(state, node, packet.failedId);
    else if (packet.type === 'voteRequest') receiveVoteRequest(state, node, sender);
    else if (packet.type === 'vote') receiveVote(state, node, sender);
    else if (packet.type === 'manualFailover') receiveManualFailover(state, node);
    else if (packet.type === 'update') receiveUpdate(state, node, packet);
    else if (packet.type === 'publish' || packet.type === 'shardPublish') {
      state.host.deliver(packet);
    }
  }

  private receivePing(link: Link, packet: PingPacket, known: ClusterNode | null): void {
    const { state } = this;
    const { gossip, sender } = packet;
    if (packet.type !== 'pong') {
      this.learnOwnIp(link, packet.type === 'meet');
      if (packet.type === 'meet') this.receiveMeet(link, packet, known);
      if (!link.isOpen) return;
      sendPing(state, link, 'pong');
    }
    let node = known;
    if (!link.isIncoming && link.node?.isInHandshake) {
      node = finishHandshake(state, link.node, sender);
      if (node !== null) this.learnHeader(node, sender);
    }
    if (node === null) return;
    node.mark(NodeFlag.meet, false);
    if (packet.type === 'ping' && link.isIncoming) {
      changeAddress(state, node, sender.ip || state.host.peerIp(link), sender.ports);
    }
    const isAnswer = packet.type === 'pong' && !link.isIncoming;
    const askedAtMs = isAnswer ? node.contact.pingSentAtMs : 0;
    if (isAnswer) {
      link.isAnswered = true;
      answered(state, node);
    }
    if (isLate(node, sender)) return;
    const wasReplica = node.isReplica;
    if (!learnRole(state, node, sender, askedAtMs)) return;
    if (sender.primaryId === '') this.learnSlots(node, sender, wasReplica);
    receiveGossip(state, node, gossip);
    receiveExtensions(state, node, packet);
  }

  private learnSlots(node: ClusterNode, sender: Sender, wasReplica: boolean): void {
    const { state } = this;
    const { configEpoch: epoch, slots } = sender;
    const claim = { claimant: node, epoch, slots };
    if (wasReplica || !isSameSet(node.slots, slots)) receiveClaim(state, claim);
    secureArrivals(state, claim, true);
    if (!isSameSet(node.slots, slots)) correctClaim(state, node, epoch, slots);
    resolveCollision(state, node, slots);
  }

  /** The address under which others see this node is the own one, unless the configuration has another. */
  private learnOwnIp(link: Link, isMeet: boolean): void {
    const { host, self, settings } = this.state;
    const ip = host.ownIp(link);
    if (settings.announceIp !== '' || ip === '' || ip === self.ip) return;
    if (!isMeet && self.ip !== '') return;
    self.ip = ip;
    host.log('notice', `IP address for this node updated to ${ip}`);
    this.state.changed();
  }

  private receiveMeet(link: Link, packet: PingPacket, known: ClusterNode | null): void {
    const { state } = this;
    const { sender } = packet;
    if (known !== null) {
      // It does not see that this node knows it: a new link shows that.
      const isOld = state.nowMs - known.contact.addedAtMs > state.handshakeMs;
      if (!isOld || known.contact.outgoing === null) return;
      const cause = 'after receiving a MEET packet from this known node';
      state.host.log('notice', `Freeing outbound link to node ${nameOf(known)} ${cause}`);
      closeLink(state, known.contact.outgoing);
    } else if (link.node === null && sender.id !== state.self.id) {
      const ip = sender.ip || state.host.peerIp(link);
      const node = startHandshake(state, ip, sender.ports, true);
      // Its gossip is ignored until the handshake is over: one forged MEET could fill the node table.
      if (node !== undefined) bindLink(state, link, node);
    }
  }

  /**
   * Sends a message to the subscribers of other nodes. Its bytes may change after the call.
   *
   * @param isSharded - Only to those of the own shard.
   */
  publish(channel: Uint8Array, message: Uint8Array, isSharded: boolean): void {
    const { host, nodes, self } = this.state;
    const type = isSharded ? 'shardPublish' : 'publish';
    const light: Packet = { type, sender: null, channel, message };
    let full: Packet | null = null;
    for (const node of nodes) {
      const { outgoing } = node.contact;
      if (!outgoing?.isOpen || node.isInHandshake) continue;
      if (isSharded && !isInSameShard(node, self)) continue;
      const readsLight = outgoing.isAnswered && node.has(NodeFlag.readsLightPublish);
      if (readsLight) host.send(outgoing, light);
      else {
        // A full packet may have to wait for the disk, so it has copies.
        full ??= {
          type,
          sender: this.state.sender(),
          channel: Buffer.from(channel),
          message: Buffer.from(message),
        };
        host.send(outgoing, full);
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
    this.settle();
    return result;
  }
}
