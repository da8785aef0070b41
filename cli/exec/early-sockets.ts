/**
 * The ports that `valkey-ts exec` opens before it loads the engine, so that its command can start immediately. Clients that
 * are quicker than the engine wait: in the system's backlog, or here.
 */
import { once } from 'node:events';
import type net from 'node:net';
import { LOOPBACK_ADDRESS } from '../../protocol/connection.js';
import { ipsOf } from '../../redirect/local-servers.js';
import { type Endpoint, listenPaused } from '../../runtime/listen.js';
import type { OpenedSockets } from '../../server/context/network.js';
import { backlogOf } from '../../server/network/bind-addresses.js';
import type { ExecSetup } from './setup.js';
import { isWithoutIpv6 } from './sockets.js';

type Accept = (accepted: net.Socket) => void;

interface EarlySocket {
  readonly server: net.Server;
  /** Set when an engine has taken the socket. */
  accept?: Accept;
}

const keyOf = ({ host, port }: Endpoint): string => `${host} ${port}`;

export class EarlySockets implements OpenedSockets {
  private readonly sockets = new Map<string, EarlySocket>();
  /** Null when the engines are ready for clients. */
  private waiting: (readonly [EarlySocket, net.Socket])[] | null = [];

  /** For single servers without a Unix socket. @returns The own port of each; undefined if any port cannot be opened. */
  async openAll(servers: readonly ExecSetup[]): Promise<number[] | undefined> {
    try {
      return await Array.fromAsync(servers, (one) => this.open(one));
    } catch {
      // The engine tries again, and then reports the failure or chooses another port.
      this.close();
      return undefined;
    }
  }

  private async open({ nodePorts, options, plan, sockets }: ExecSetup): Promise<number> {
    const backlog = backlogOf(plan.config);
    const wanted = nodePorts[0] ?? options.port ?? 0;
    const own = { host: LOOPBACK_ADDRESS, port: wanted };
    const port = await this.listen(own, backlog);
    for (const address of sockets) {
      for (const host of ipsOf(address)) {
        if (host === own.host && address.port === port) continue;
        await this.listen({ host, port: address.port }, backlog).catch((error) => {
          if (!isWithoutIpv6(host, error)) throw error;
        });
      }
    }
    return port;
  }

  private async listen(address: Endpoint, backlog: number): Promise<number> {
    const server = listenPaused(address, backlog, (accepted) => {
      if (this.waiting === null) socket.accept?.(accepted);
      else this.waiting.push([socket, accepted]);
    });
    const socket: EarlySocket = { server };
    if (!server.listening) await once(server, 'listening');
    const { port } = server.address() as net.AddressInfo;
    this.sockets.set(keyOf({ host: address.host, port }), socket);
    return port;
  }

  take(address: Endpoint, accept: Accept): net.Server | undefined {
    const socket = this.sockets.get(keyOf(address));
    if (socket === undefined || socket.accept !== undefined) return undefined;
    socket.accept = accept;
    return socket.server;
  }

  /** Passes the waiting clients to the engines, and from now on all others. */
  admit(): void {
    const { waiting } = this;
    this.waiting = null;
    for (const [{ accept }, accepted] of waiting ?? []) accept?.(accepted);
  }

  /** Frees the ports, and disconnects the waiting clients. */
  close(): void {
    for (const { server } of this.sockets.values()) server.close();
    this.sockets.clear();
    for (const [, accepted] of this.waiting?.splice(0) ?? []) accepted.destroy();
  }
}
