/**
 * A Sentinel: monitors primaries and their replicas, and promotes a replica when a primary is down. Valkey:
 * `sentinel.c`.
 *
 * This is the logic, without sockets, clock or files. It is told what happened and when, and asks its host to act:
 * `sentinel.at(nowMs).receiveReply(link, 'PONG')`.
 *
 * Several Sentinels, of this server or of Valkey, monitor the same primaries. One alone only reaches SDOWN. ODOWN needs
 * `quorum` of them, and a failover needs a leader that a majority has elected.
 */
import { ReplyError, type ReplyValue } from '../../protocol/reply-decoder.js';
import { bestReplica } from './candidate.js';
import { continueFailover, startFailover, startFailoverIfDue } from './failover.js';
import { checkOdown, checkSdown, closeDeadConnections } from './health.js';
import { receiveHello } from './hellos.js';
import type { SentinelHost } from './host.js';
import { type AnyInstance, Primary } from './instances.js';
import type { InstanceLink, LinkKind } from './link.js';
import { addPrimary, disconnect, removePrimary, resetPrimary } from './membership.js';
import { connect, sendPeriodicCommands } from './polling.js';
import { SentinelState } from './state.js';
import { askPeers, type Vote, vote } from './votes.js';

/** Why SENTINEL FAILOVER is refused. */
export type SentinelFailoverRefusal = 'unsupported' | 'running' | 'no-good-replica';

/** The reply to IS-MASTER-DOWN-BY-ADDR. */
export interface DownReply extends Vote {
  readonly isDown: boolean;
}

/** Whether enough Sentinels are up, of how many that can be reached. */
export interface Quorum {
  readonly usable: number;
  /** To agree that the primary is down. */
  readonly hasQuorum: boolean;
  /** Whether enough Sentinels are reachable to elect a leader. */
  readonly hasMajority: boolean;
}

export class Sentinel {
  readonly state: SentinelState;
  /** How often it has entered TILT mode. */
  tilts = 0;
  private tickedAtMs = 0;

  constructor(host: SentinelHost) {
    this.state = new SentinelState(host);
  }

  /** Tells the time of what comes next. @param nowMs - Never decreases. @param dateMs - For the log. */
  at(nowMs: number, dateMs = nowMs): this {
    this.state.nowMs = nowMs;
    this.state.dateMs = dateMs;
    return this;
  }

  /** Begins to monitor what the configuration names. */
  start(): void {
    this.tickedAtMs = this.state.nowMs;
    for (const primary of this.state.primaries.values()) this.reportMonitored(primary);
  }

  private reportMonitored(primary: Primary): void {
    this.state.event('warning', '+monitor', primary, ` quorum ${primary.settings.quorum}`);
  }

  /**
   * Does what is due. To be called about ten times a second, but each time after another delay: else Sentinels that
   * started together would all ask for votes together, and none would be elected.
   */
  tick(): void {
    this.checkTilt();
    for (const primary of [...this.state.primaries.values()]) {
      this.handleInstance(primary);
      for (const replica of [...primary.replicas.values()]) this.handleInstance(replica);
      for (const peer of [...primary.peers.values()]) this.handleInstance(peer);
    }
  }

  private handleInstance(instance: AnyInstance): void {
    const { state } = this;
    connect(state, instance);
    sendPeriodicCommands(state, instance);
    if (state.isTilted) return;
    closeDeadConnections(state, instance);
    checkSdown(state, instance);
    if (!(instance instanceof Primary)) return;
    checkOdown(state, instance);
    startFailoverIfDue(state, instance);
    continueFailover(state, instance);
    askPeers(state, instance, false);
  }

  /** After a stall, every instance would look silent. In TILT mode a Sentinel only monitors. */
  private checkTilt(): void {
    const { state } = this;
    const { nowMs, periods } = state;
    const passedMs = nowMs - this.tickedAtMs;
    this.tickedAtMs = nowMs;
    if (passedMs > periods['tilt-trigger']) {
      state.tiltSinceMs = nowMs;
      this.tilts++;
      state.announce('+tilt', null, '#tilt mode entered');
    } else if (state.isTilted && nowMs - state.tiltSinceMs >= periods['tilt-period']) {
      state.tiltSinceMs = 0;
      state.announce('-tilt', null, '#tilt mode exited');
    }
  }

  /** The next reply came on the connection for commands. */
  receiveReply(link: InstanceLink, reply: ReplyValue): void {
    link.pendingCommands.shift()?.(reply);
  }

  /** A reply or a message came on the Pub/Sub connection. */
  receivePubsub(link: InstanceLink, value: ReplyValue): void {
    link.pubsubActiveAtMs = this.state.nowMs;
    const [kind, , hello] = Array.isArray(value) ? value : [];
    if (kind === 'message' && typeof hello === 'string') receiveHello(this.state, hello, 'channel');
    if (link.setupReplies > 0) {
      link.setupReplies--;
    } else if (value instanceof ReplyError) {
      // Without a subscription, e.g. since the password is wrong, the connection is of no use.
      this.state.host.close(link, 'pubsub');
      link.closed('pubsub');
    }
  }

  /** Another Sentinel sent a hello. */
  receiveHello(hello: string): void {
    receiveHello(this.state, hello, 'sentinel');
  }

  /** A connection could not be opened, or broke. */
  closed(link: InstanceLink, channel: LinkKind): void {
    link.closed(channel);
  }

  /** SENTINEL MONITOR. The caller saves the change. @returns The error; undefined if the primary is monitored now. */
  monitor(name: string, host: string, port: number, quorum: number): string | undefined {
    const address = this.state.addressOf(host, port);
    if (address === undefined) return 'Invalid port number.';
    const primary = addPrimary(this.state, name, address, quorum);
    if (primary === undefined) return 'Duplicate master name.';
    this.reportMonitored(primary);
    return undefined;
  }

  /** SENTINEL REMOVE. The caller saves the change. */
  remove(primary: Primary): void {
    this.state.event('warning', '-monitor', primary);
    removePrimary(this.state, primary);
  }

  /** SENTINEL RESET: forgets what was learned of a primary. */
  reset(primary: Primary): void {
    resetPrimary(this.state, primary, false);
    this.state.event('warning', '+reset-master', primary);
  }

  /** SENTINEL FAILOVER: begins a failover although the primary is up. @returns Why not; undefined if it began. */
  failOver(primary: Primary, isCoordinated: boolean): SentinelFailoverRefusal | undefined {
    const { state } = this;
    const { failover } = primary;
    if (isCoordinated && primary.failoverState === 'unsupported') return 'unsupported';
    if (failover.isRunning) return 'running';
    if (bestReplica(state, primary) === undefined) return 'no-good-replica';
    state.host.log('notice', `Executing user requested FAILOVER of '${primary.name}'`);
    primary.isSdown = true;
    primary.sdownSinceMs = state.nowMs;
    startFailover(state, primary);
    failover.isCoordinated = isCoordinated;
    failover.isForced = !isCoordinated;
    if (isCoordinated) askPeers(state, primary, true);
    return undefined;
  }

  /**
   * SENTINEL IS-MASTER-DOWN-BY-ADDR: another Sentinel asks whether the primary at an address is down.
   *
   * @param candidate - Whom it wants this one to vote for; `*` for no vote.
   */
  isPrimaryDownByAddr(host: string, port: number, epoch: number, candidate: string): DownReply {
    const { state } = this;
    const isThere = ({ address }: Primary) => state.isAt(address, host, port);
    const primary = [...state.primaries.values()].find(isThere);
    if (primary === undefined) return { isDown: false, leader: '', epoch: 0 };
    const isDown = primary.isSdown && !state.isTilted;
    if (candidate === '*') return { isDown, leader: '', epoch: 0 };
    return { isDown, ...vote(state, primary, epoch, candidate) };
  }

  /** SENTINEL CKQUORUM. */
  quorumOf({ peers, settings }: Primary): Quorum {
    const usable = 1 + [...peers.values()].filter(({ isSdown }) => !isSdown).length;
    const majority = Math.floor((peers.size + 1) / 2) + 1;
    return { usable, hasQuorum: usable >= settings.quorum, hasMajority: usable >= majority };
  }

  /** Has an instance connected anew, e.g. since its password has changed. */
  reconnect(instance: AnyInstance): void {
    disconnect(this.state, instance);
  }
}
