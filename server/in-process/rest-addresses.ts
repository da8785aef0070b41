/** Addresses such as `https://db.upstash.io`, at which sockets of this process reach the REST API of a server. */
import { connect, type Socket } from 'node:net';
import { LOOPBACK_ADDRESS } from '../clients/process-transport.js';
import { type Address, addressKey } from './connection/address.js';
import { claimAddress, claims } from './connection/claimed-addresses.js';
import type { LocalServer } from './connection/route.js';

export class RestAddresses {
  private readonly server: LocalServer;
  private readonly port: () => number;
  /** By `addressKey`. They outlast `close`, for a restart. */
  private readonly addresses = new Map<string, Address>();
  /** The functions that end the claims; null while the port is closed. */
  private releases: (() => void)[] | null = [];
  /** The connections to the port that stand for those of clients. */
  private readonly sockets = new Set<Socket>();

  /** @param port - Returns the port of the REST API. */
  constructor(server: LocalServer, port: () => number) {
    this.server = server;
    this.port = port;
  }

  add(addresses: readonly Address[]): void {
    for (const address of addresses) {
      this.addresses.set(addressKey(address), address);
      this.releases?.push(claimAddress(this.server, address, () => this.connect()));
    }
  }

  /** Ends the claims for good. @returns Their addresses. */
  leave(): Address[] {
    const left = [...this.addresses.values()];
    this.addresses.clear();
    for (const release of this.releases?.splice(0) ?? []) release();
    return left;
  }

  /** Ends the connections if another server has taken an address over: `fetch` would go on using them. */
  dropIfDisplaced(): void {
    const isLost = (address: Address) => claims.find(address)?.owner !== this.server;
    if ([...this.addresses.values()].some(isLost)) this.drop();
  }

  open(): void {
    if (this.releases !== null) return;
    this.releases = [];
    this.add([...this.addresses.values()]);
  }

  /** Also ends the connections, which `fetch` would use again for the next server at the address. */
  close(): void {
    for (const release of this.releases ?? []) release();
    this.releases = null;
    this.drop();
  }

  private drop(): void {
    for (const socket of this.sockets) socket.destroy();
  }

  /** Whether a connection that the port has accepted came by one of the addresses. */
  hasOpened({ remoteAddress, remotePort }: Socket): boolean {
    const isIt = (one: Socket) =>
      one.localPort === remotePort && one.localAddress === remoteAddress;
    return [...this.sockets].some(isIt);
  }

  private connect(): Socket {
    const socket = connect({ host: LOOPBACK_ADDRESS, port: this.port(), noDelay: true });
    this.sockets.add(socket);
    return socket.once('close', () => this.sockets.delete(socket));
  }
}
