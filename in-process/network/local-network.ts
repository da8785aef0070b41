/**
 * The network between servers of one process. They talk as over sockets, but a test decides when their messages
 * arrive, by the server's clock, and whether.
 *
 * Clients are not affected. Use `server.faults` for those.
 */
import type net from 'node:net';
import type * as Api from '../../api/index.js';
import type { CutOptions, RouteOptions, ServerInNetwork } from '../../api/index.js';
import { type Address, addressKey } from '../../redirect/address.js';
import { connectError } from '../../redirect/connect-error.js';
import {
  A_DURATION,
  AN_ARRAY,
  check,
  checkOptions,
  TRUE_OR_FALSE,
  wholeNumber,
} from '../../runtime/checks.js';
import type { Clock } from '../../runtime/clock.js';
import type { Server } from '../../server/server.js';
import { isOwnHost, NetworkMember } from './member.js';
import { MemorySocket } from './memory-socket.js';
import { type NetworkRoute, Pipe } from './route.js';

/** Ports of the connecting side, from this one on. */
const FIRST_PORT = 32_768;
const PORTS = 28_000;
const NOT_A_MEMBER =
  'Cannot change the network: the servers must be members of it, by `replicaOf` or `network`';

export class LocalNetwork implements Api.LocalNetwork {
  private readonly clock: Clock;
  private readonly members: NetworkMember[] = [];
  /** Connections that servers have opened through the system. */
  private readonly systemLinks = new Set<net.Socket>();
  private connections = 0;

  /** @param clock - The clock that measures delays. */
  constructor(clock: Clock) {
    this.clock = clock;
  }

  delay(from: ServerInNetwork, to: ServerInNetwork, ms: number, options: RouteOptions = {}): void {
    check('delay messages', 'ms', A_DURATION, ms);
    checkOptions('delay messages', options, { oneWay: TRUE_OR_FALSE });
    for (const route of this.between(from, to, options)) route.delay(ms);
  }

  cut(from: ServerInNetwork, to: ServerInNetwork, options: CutOptions = {}): void {
    checkOptions('cut the network', options, {
      oneWay: TRUE_OR_FALSE,
      afterBytes: wholeNumber(0),
    });
    const { afterBytes = 0 } = options;
    for (const route of this.between(from, to, options)) route.cutAfter(afterBytes);
  }

  partition(...groups: readonly (readonly ServerInNetwork[])[]): void {
    for (const group of groups) check('cut the network', 'each group', AN_ARRAY, group);
    for (const group of groups) {
      const others = groups.filter((other) => other !== group).flat();
      for (const from of group) for (const to of others) this.cut(from, to, { oneWay: true });
    }
  }

  heal(): void {
    for (const member of this.members) member.heal();
  }

  /** The servers, also closed ones. */
  get servers(): readonly ServerInNetwork[] {
    return this.members.flatMap(({ server }) => (server as ServerInNetwork | null) ?? []);
  }

  /** Whether messages between two running servers are cut off, in any direction. */
  isCut(one: Server, other: Server): boolean {
    return this.routesOf(one, other).some(({ isCut }) => isCut);
  }

  /** Whether messages between two running servers are cut off or delayed. */
  isImpaired(one: Server, other: Server): boolean {
    return this.routesOf(one, other).some(({ delayMs, isCut }) => isCut || delayMs > 0);
  }

  private routesOf(...engines: readonly Server[]): readonly NetworkRoute[] {
    const [one, other] = engines.map((wanted) =>
      this.members.find(({ engine }) => engine === wanted),
    );
    return one && other ? [one.routeTo(other), other.routeTo(one)] : [];
  }

  /** Adds a server. */
  join(): NetworkMember {
    const member = new NetworkMember(this.members.length);
    this.members.push(member);
    if (this.members.length > 1 && 'isShared' in this.clock) this.clock.isShared = true;
    return member;
  }

  /** Marks a server as no longer running in this network. Closing it does that automatically. */
  leave(server: ServerInNetwork): void {
    const member = this.members.find((one) => one.server === server);
    if (member !== undefined) member.engine = null;
  }

  /** Whether connections to an address stay in this network. */
  has(address: Address): boolean {
    return isOwnHost(address.host) || this.memberAt(address) !== undefined;
  }

  addressOf(server: ServerInNetwork): Address {
    return this.memberOf(server).address;
  }

  /** The running server at an address, if it is in this network. */
  serverAt(address: Address): Server | null {
    return this.memberAt(address)?.engine ?? null;
  }

  /**
   * Whether a connection to an address stays in this network. There is no TLS handshake then, so those that would fail
   * in it, or that a certificate would log in, go through the system.
   */
  carries(address: Address, isSecure: boolean): boolean {
    const member = this.memberAt(address);
    if (isOwnHost(address.host) || member === undefined) return isOwnHost(address.host);
    const wantsTls = member.doorAt(address)?.isSecure;
    if (wantsTls === undefined || !isSecure) return wantsTls !== true;
    return wantsTls && member.engine?.context.config.values.tlsAuthClientsUser === 'off';
  }

  /** Opens a connection. When nobody accepts it, it emits an error, as a socket does. */
  connect(from: NetworkMember, address: Address): MemorySocket {
    // Where nobody listens, the own system refuses.
    const to = this.memberAt(address) ?? from;
    const there = new Pipe(this.clock, from.routeTo(to));
    const back = new Pipe(this.clock, to.routeTo(from));
    const local = { host: from.address.host, port: FIRST_PORT + (this.connections++ % PORTS) };
    const socket = new MemorySocket(back, there, { local, remote: address });
    there.send(() => {
      const door = to.doorAt(address);
      if (door === undefined) {
        back.send(() => socket.destroy(connectError('ECONNREFUSED', address)));
        return;
      }
      back.send(() => socket.opened());
      const accepted = new MemorySocket(there, back, { local: address, remote: local });
      accepted.opened();
      door.accept(accepted.pause() as unknown as net.Socket);
    });
    return socket;
  }

  /** What a server of this network has, or once had, at an address. */
  formerDoorAt(address: Address): 'bus' | 'port' | undefined {
    return this.members.map(({ known }) => known.get(addressKey(address))).findLast(Boolean);
  }

  noteSystemLink(socket: net.Socket): net.Socket {
    this.systemLinks.add(socket);
    return socket.once('close', () => this.systemLinks.delete(socket));
  }

  /** Whether a server of this network has opened the connection that another has accepted. */
  isLink(accepted: net.Socket): boolean {
    if (accepted instanceof MemorySocket) return true;
    for (const { localPort, remotePort } of this.systemLinks) {
      if (localPort === undefined) continue;
      if (localPort === accepted.remotePort && remotePort === accepted.localPort) return true;
    }
    return false;
  }

  private memberAt(address: Address): NetworkMember | undefined {
    return this.members.findLast((member) => member.doorAt(address) !== undefined);
  }

  private between(
    from: ServerInNetwork,
    to: ServerInNetwork,
    { oneWay = false }: RouteOptions,
  ): readonly NetworkRoute[] {
    const one = this.memberOf(from);
    const other = this.memberOf(to);
    return oneWay ? [one.routeTo(other)] : [one.routeTo(other), other.routeTo(one)];
  }

  private memberOf(server: ServerInNetwork): NetworkMember {
    const member = this.members.find((one) => one.server !== null && one.server === server);
    if (member === undefined) throw new TypeError(NOT_A_MEMBER);
    return member;
  }
}
