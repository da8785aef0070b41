/**
 * Lets a cluster announce the addresses that its host names resolve to, as containers do.
 *
 * ioredis resolves the name of a startup node, and closes that connection unless the cluster announces the result. Each
 * node therefore gets a stand-in IP address. The preload resolves the names to those, and leads them to a second port
 * of the node. Only clients of that port are told the stand-ins, which other programs could not reach.
 */
import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import type { ValkeyServer } from '../../in-process/index.js';
import { LOOPBACK_ADDRESS } from '../../protocol/connection.js';
import {
  type Address,
  DEFAULT_PORT,
  distinct,
  formatAddress,
  hostKey,
  isHostName,
} from '../../redirect/address.js';
import type { PortRoute, Routes } from '../../redirect/routes.js';
import { markDown } from '../../redirect/run-directory.js';
import { reservePort } from '../../runtime/listen.js';
import type { SocketTransport } from '../../server/network/socket-transport.js';
import type { RunningServer } from './running-server.js';

/** In the same reserved block as the stand-ins of address-guard.ts. */
const PREFIX = '240.1.';

/** The nodes take the names in order. Further names are aliases, and begin at the first node again. */
export async function withClusterNames(
  routes: Routes,
  running: readonly RunningServer[],
  run: string,
): Promise<Routes> {
  const ips = new Map<string, string>();
  const ports: PortRoute[] = [];
  const newIp = () => `${PREFIX}${ports.length >> 8}.${ports.length & 0xff}`;
  for (const { described, nodes } of running.map(({ deployment }) => deployment)) {
    const named = described.addresses.filter(({ host, port }) => port !== 0 && isHostName(host));
    if (nodes[0].engine.cluster === null || named.length === 0) continue;
    const announced = new Map<number, Address>();
    for (const [i, node] of nodes.entries()) {
      const own = named.filter((_, position) => position % nodes.length === i);
      const host = ips.get(hostKey(own[0]?.host ?? '')) ?? newIp();
      const address = { host, port: own[0]?.port ?? DEFAULT_PORT };
      for (const name of own.map((one) => hostKey(one.host))) ips.set(name, ips.get(name) ?? host);
      const to = await openPort(node, announced);
      node.lifetime.outageListeners.push((isDown) => markDown(run, to, isDown));
      announced.set(node.port, address);
      // A client may pass the address on to another node, as in MIGRATE.
      node.listenAt(formatAddress(address));
      // A TLS socket is linked to a plain one, which connects to the port itself.
      ports.push({ ...address, to }, { host: LOOPBACK_ADDRESS, port: to, to });
    }
  }
  // These hosts may have other ports too.
  const others = routes.ports.flatMap((route) => {
    const host = ips.get(hostKey(route.host));
    return host === undefined ? [] : { ...route, host };
  });
  return ips.size === 0
    ? routes
    : {
        ...routes,
        ports: distinct([...routes.ports, ...ports, ...others]),
        ips: Object.fromEntries(ips),
      };
}

/** @param announced - What the clients of the new port are told, by the port of each node. */
async function openPort(
  node: ValkeyServer,
  announced: ReadonlyMap<number, Address>,
): Promise<number> {
  const address = { host: LOOPBACK_ADDRESS, port: 0 };
  let freePort = (): void => {};
  await node.lifetime.forEachEngine(async () => {
    const { clients, context, listener } = node.engine;
    freePort();
    const server = context.network.listen(address, listener.backlog, (socket) => {
      listener.connections.accept(socket, '');
      for (const client of clients.values())
        if ((client.transport as SocketTransport | null)?.socket === socket)
          client.nodeAddresses = announced;
    });
    if (!server.listening) await once(server, 'listening');
    address.port = (server.address() as AddressInfo).port;
    void node.stopped.then(() => {
      server.close();
      freePort = reservePort(address);
    });
  });
  return address.port;
}
