/** The part of `valkey-ts/register` that needs the library: see loading/register.ts. */
import type { Socket } from 'node:net';
import { claimAt, linkByRoute } from '../in-process/connection/claimed-addresses.js';
import type { ValkeyServer } from '../in-process/index.js';
import type { ConnectCall } from '../redirect/address-table.js';
import type { ServerId } from '../redirect/routes.js';
import { idNamed } from './described-servers.js';
import { keyFor, serversInUse, wakePreset } from './server-in-use.js';

export function linkToPreset(socket: Socket, { address, listener }: ConnectCall): void {
  const route = () => (claimAt(address)?.target ?? (() => serversInUse.defaultAt(address)))();
  linkByRoute(socket, route, {
    address,
    listener,
    ready: serversInUse.startupAt(address),
  });
}

/** Returns the server, or the first node of a cluster. */
export function startDescribed(id: ServerId): ValkeyServer | undefined {
  return serversInUse.described(id)?.servers[0] ?? serversInUse.defaultServer(keyFor(id));
}

export function presetServer(name?: string): ValkeyServer {
  wakePreset();
  const chosen = name === undefined ? serversInUse.chosenId : undefined;
  const server = startDescribed(chosen ?? idNamed(name, (one) => `getServer('${one}')`));
  if (server === undefined) throw new Error('Cannot reach the server: it was stopped');
  if (serversInUse.implicitServers.includes(server) && server.port === 0 && !server.isClosed)
    server.listen();
  return server;
}

export function hasServers(): boolean {
  return serversInUse.suites.length + serversInUse.implicitServers.length > 0;
}

export { followMochaFiles, prepareClock } from './skipping.js';

export function releaseProcess(): void {
  serversInUse.releaseProcess();
}
