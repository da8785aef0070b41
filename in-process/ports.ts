/** Where an in-process server is found: its ports, and the addresses that lead to it. A restart keeps all of them. */

import { LOOPBACK_ADDRESS } from '../protocol/connection.js';
import { type Address, addressKey, DEFAULT_PORT } from '../redirect/address.js';
import { reservePort } from '../runtime/listen.js';
import type { ListeningAddress } from '../server/network/listener.js';
import { addRow, claimAt, deleteRows, rowAt } from './connection/claimed-addresses.js';
import type { LocalServer } from './connection/route.js';
import { ServerClaims } from './server-claims.js';

export interface PortOptions {
  readonly listen?: boolean | undefined;
  readonly port?: number | undefined;
  readonly tls?: boolean | undefined;
}

/** The TLS port of a server that listens in its network only. */
const OWN_TLS_PORT = DEFAULT_PORT + 1;

export class Ports {
  private readonly server: LocalServer;
  /** With the ports that the system has chosen. */
  bound: readonly ListeningAddress[] = [];
  private readonly claimed: ServerClaims;
  private keepsAlive = true;
  private readonly reserved: (() => void)[] = [];

  constructor(server: LocalServer) {
    this.server = server;
    this.claimed = new ServerClaims(server);
  }

  /** The port on 127.0.0.1; 0 if there is none. */
  portFor(isSecure: boolean): number {
    const isIt = (one: ListeningAddress) =>
      one.isSecure === isSecure && one.host === LOOPBACK_ADDRESS;
    return this.bound.findLast(isIt)?.port ?? 0;
  }

  /** The addresses that the options ask for. @param ownHost - Where only the servers of its network find the server. */
  wanted({ listen = true, port = 0, tls = false }: PortOptions, ownHost: string) {
    const { tlsPort } = this.server.engine.context.config.values;
    const host = listen ? LOOPBACK_ADDRESS : ownHost;
    const plain = { host, port: listen ? port : DEFAULT_PORT, isSecure: false };
    const secure = { host, port: tlsPort || (listen ? 0 : OWN_TLS_PORT), isSecure: true };
    return tls || tlsPort !== 0 ? [plain, secure] : [plain];
  }

  /**
   * Listens at the addresses before it returns.
   *
   * @throws {Error} When a port is not available, or TLS is not configured.
   */
  openNow(addresses: readonly ListeningAddress[]): void {
    this.configureTls(addresses);
    this.unreserve();
    for (const address of addresses) this.server.engine.listener.bind(address);
    this.opened();
  }

  /**
   * As `openNow`, also in a runtime that cannot bind a port synchronously.
   *
   * @returns Null if the server listens already; else a promise that it does.
   */
  open(addresses: readonly ListeningAddress[]): Promise<void> | null {
    const { listener } = this.server.engine;
    this.configureTls(addresses);
    this.unreserve();
    const expected = listener.tcpSockets.length + addresses.length;
    const results = Promise.allSettled(addresses.map((address) => listener.bindSoon(address)));
    if (listener.tcpSockets.length === expected) {
      this.opened();
      return null;
    }
    return results.then((all) => {
      for (const result of all) if (result.status === 'rejected') throw result.reason;
      this.opened();
    });
  }

  /** Keeps the ports from others while the server is down. Opening them ends that. */
  reserve(): void {
    this.reserved.push(...this.loopbackPorts.map(reservePort));
  }

  unreserve(): void {
    for (const free of this.reserved.splice(0)) free();
  }

  /** After a restart: the addresses that led to the server do so again. */
  reclaim(): void {
    this.claimed.open();
  }

  private configureTls(addresses: readonly ListeningAddress[]): void {
    if (!addresses.some(({ host, isSecure }) => isSecure && host === LOOPBACK_ADDRESS)) return;
    const refused = this.server.engine.context.network.tls.configure();
    if (refused !== null) throw new Error(`Cannot listen with TLS: ${refused}`);
  }

  /** Lets the process end although ports are open, now or later. */
  unref(): void {
    this.keepsAlive = false;
    for (const { server } of this.server.engine.listener.tcpSockets) server.unref();
  }

  private opened(): void {
    if (!this.keepsAlive) this.unref();
    this.bound = this.server.engine.listener.tcpSockets.map(({ host, isSecure, port, server }) => {
      const address = server.address();
      return { host, isSecure, port: typeof address === 'object' && address ? address.port : port };
    });
    const { server } = this;
    deleteRows('port', server);
    for (const address of this.loopbackPorts)
      addRow({ kind: 'port', address, owner: server, target: () => ({ server }) });
  }

  private get loopbackPorts(): Address[] {
    return this.bound.filter(({ host }) => host === LOOPBACK_ADDRESS);
  }

  claim(addresses: readonly Address[]): void {
    for (const address of addresses) {
      const isNew =
        !this.claimed.addresses.has(addressKey(address)) || claimAt(address)?.owner !== this.server;
      if (isNew) this.claimed.add(address);
    }
  }

  /** Ends the claims for good. @returns Their addresses. */
  leaveClaims(): Address[] {
    this.vacate();
    return this.claimed.leave();
  }

  /** The server closes. */
  release(): void {
    this.vacate();
    this.claimed.close();
    deleteRows('port', this.server);
    this.loopbackPorts.forEach(markVacated);
  }

  private vacate(): void {
    if (this.claimed.isOpen) this.claimed.addresses.forEach(markVacated);
  }
}

function markVacated({ host, port }: Address): void {
  if (rowAt({ host, port }, ['vacated']) === undefined)
    addRow({ kind: 'vacated', address: { host, port }, target: () => undefined });
}
