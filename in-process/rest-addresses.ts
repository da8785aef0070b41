/** Addresses such as `https://db.upstash.io`, at which sockets of this process reach the REST API of a server. */
import { connect, type Socket } from 'node:net';
import { LOOPBACK_ADDRESS } from '../protocol/connection.js';
import type { Address } from '../redirect/address.js';
import { claimAt } from './connection/claimed-addresses.js';
import type { LocalServer } from './connection/route.js';
import { ServerClaims } from './server-claims.js';

export class RestAddresses {
  private readonly server: LocalServer;
  private readonly port: () => number;
  private readonly claimed: ServerClaims;
  /** The connections to the port that stand for those of clients. */
  private readonly sockets = new Set<Socket>();

  /** Whether any of them came by an address of the preset. */
  private isUsedAsDefault = false;

  /** @param port - Returns the port of the REST API. */
  constructor(server: LocalServer, port: () => number) {
    this.server = server;
    this.port = port;
    this.claimed = new ServerClaims(server, () => this.connect());
  }

  add(addresses: readonly Address[]): void {
    for (const address of addresses) this.claimed.add(address);
  }

  /** Ends the claims for good. @returns Their addresses. */
  leave(): Address[] {
    return this.claimed.leave();
  }

  /** Ends the connections if another server has taken an address over: `fetch` would go on using them. */
  dropIfDisplaced(isDefault: boolean): void {
    const isLost = (address: Address) => claimAt(address)?.owner !== this.server;
    if ([...this.claimed.addresses.values()].some(isLost) || (this.isUsedAsDefault && !isDefault))
      this.drop();
  }

  open(): void {
    this.claimed.open();
  }

  /** Also ends the connections, which `fetch` would use again for the next server at the address. */
  close(): void {
    this.claimed.close();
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

  /** For an address that the preset serves. */
  connectAsDefault(): Socket {
    this.isUsedAsDefault = true;
    return this.connect();
  }

  private connect(): Socket {
    const socket = connect({ host: LOOPBACK_ADDRESS, port: this.port(), noDelay: true });
    this.sockets.add(socket);
    return socket.once('close', () => this.sockets.delete(socket));
  }
}
