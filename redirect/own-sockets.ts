/** Finds the listening servers and the open sockets of this process, including those of other code. */
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { type EventEmitter, errorMonitor } from 'node:events';
import { Server, Socket } from 'node:net';
import { type Address, addressKey, hostKey } from './address.js';
import { ReplacedMethod } from './replaced-method.js';

const MAX_CLOSED = 1000;
const LISTEN_CHANNEL = 'tracing:net.server.listen:asyncStart';

export class OwnSockets {
  /** Servers that began to listen while `listen` was installed. Node does not list those that are unreferenced. */
  private readonly servers = new Set<Server>();
  private readonly onListen = (message: unknown): void => {
    const { server } = message as { server: Server };
    const forget = () => server.listening || this.servers.delete(server);
    this.servers.add(server);
    (server as EventEmitter).once('close', forget).once(errorMonitor, forget);
  };
  readonly listen = {
    install: (): void => {
      this.listen.restore();
      subscribe(LISTEN_CHANNEL, this.onListen);
    },
    restore: (): void => void unsubscribe(LISTEN_CHANNEL, this.onListen),
  };
  /** Counts the listeners that have closed. */
  closedCount = 0;
  /** The addresses of the latest of them. */
  private readonly closedKeys: string[] = [];
  readonly close = new ReplacedMethod(Server.prototype, 'close', (self) => {
    for (const key of keysOf(self as Server)) {
      this.closedCount++;
      if (this.closedKeys.push(key) > MAX_CLOSED) this.closedKeys.shift();
    }
  });

  /** The addresses at which this thread listens, or has listened since `closedCount` was `since`, by `addressKey`. */
  listeningKeys(since = this.closedCount): string[] {
    const closed =
      since === this.closedCount ? [] : this.closedKeys.slice(since - this.closedCount);
    return [...[...this.servers, ...activeHandles(Server)].flatMap(keysOf), ...closed];
  }

  /** The IP address through which a server of this process is reached at a loopback address; undefined without one. */
  listeningHostAt({ host, port }: Address): string | undefined {
    for (const server of [...this.servers, ...activeHandles(Server)]) {
      const bound = server.address();
      if (typeof bound !== 'object' || bound?.port !== port) continue;
      if (hostKey(bound.address) === hostKey(host))
        return WILDCARDS.get(bound.address) ?? bound.address;
    }
    return undefined;
  }

  /** The open sockets that this thread has connected. A pipe to a child, or a standard stream, has only one direction. */
  clients(): Socket[] {
    type Internal = Socket & { server?: unknown; _isStdio?: true; fd?: number };
    const all: Internal[] = activeHandles(Socket);
    return all.filter(
      (one) => !one.server && !one._isStdio && one.fd === undefined && one.readable,
    );
  }

  /** Destroys the sockets that are connected to an address over the network, or when they are. */
  destroyTo(address: Address, onFound: () => void): void {
    for (const socket of activeHandles(Socket)) {
      const check = () => {
        // `_host` is the name that the socket was given.
        const { _host: name, remoteAddress, remotePort: port = -1 } = socket as NamedSocket;
        const isIt = (host?: string | null) =>
          host && addressKey({ host, port }) === addressKey(address);
        if (!isIt(name) && !isIt(remoteAddress)) return;
        socket.destroy();
        onFound();
      };
      if (socket.connecting) socket.prependOnceListener('connect', check);
      else check();
    }
  }
}

function keysOf(server: Server): string[] {
  const bound = server.address();
  if (!bound) return [];
  return [
    typeof bound === 'string' ? bound : addressKey({ host: bound.address, port: bound.port }),
  ];
}

export type NamedSocket = Socket & { readonly _host?: string | null };

const WILDCARDS: ReadonlyMap<string, string> = new Map([
  ['0.0.0.0', '127.0.0.1'],
  ['::', '127.0.0.1'],
]);

/** The objects of a class that keep the process alive. The function is undocumented, and other runtimes lack it. */
function activeHandles<T>(Class: new () => T): T[] {
  const handles = (process as { _getActiveHandles?(): unknown[] })._getActiveHandles?.() ?? [];
  return handles.filter((handle): handle is T => handle instanceof Class);
}
