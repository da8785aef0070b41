/** The part of `valkey-ts/register` that needs the library: see loading/register.ts. */
import type { Socket } from 'node:net';
import type { Address } from '../in-process/connection/address.js';
import type { ConnectListener } from '../in-process/connection/address-guard.js';
import { claims } from '../in-process/connection/claimed-addresses.js';
import { linkSocket } from '../in-process/connection/socket-link.js';
import type { ValkeyServer } from '../index.js';
import { unref } from './linger.js';
import { serversInUse } from './server-in-use.js';

export function linkToDefault(socket: Socket, address: Address, listener: ConnectListener): Socket {
  const route = () => {
    const claim = claims.find(address);
    return claim === undefined ? serversInUse.defaultAt(address) : claim.destination();
  };
  return linkSocket(socket, { address, listener, route });
}

export function presetServer(): ValkeyServer {
  const server = serversInUse.defaultServer();
  if (server === undefined) throw new Error('Cannot reach the server: it was stopped');
  if (serversInUse.isImplicit(server) && server.port === 0 && !server.isClosed) {
    server.listen();
    unref([server]);
  }
  return server;
}
