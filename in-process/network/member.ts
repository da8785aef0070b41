/** A server in the network of a test's process: where it listens, and how its messages get to the others. */
import type net from 'node:net';
import { addressKey, DEFAULT_PORT } from '../../redirect/address.js';
import type { Endpoint } from '../../runtime/listen.js';
import type { Server } from '../../server/server.js';
import { NetworkRoute } from './route.js';

/** Where a server accepts connections. */
export interface Door {
  readonly host: string;
  /** Undefined for the bus of a cluster, which is in memory with and without TLS. */
  readonly isSecure: boolean | undefined;
  readonly server: net.Server;
  readonly accept: (accepted: net.Socket) => void;
}

/** The beginning of all own hosts. For the system they are addresses of this machine that nobody uses. */
const OWN_HOSTS = '127.1.';

/** Whether a host is one that only a network of this process knows. */
export function isOwnHost(host: string): boolean {
  return host.startsWith(OWN_HOSTS);
}

export class NetworkMember {
  /** From 0 on, in the order in which the servers joined. */
  readonly index: number;
  /** The server's own IP address in this network. The system does not know it. */
  readonly ownHost: string;
  /** Where the others find the server: at its port, or at an address that only this network knows. */
  address: Endpoint;
  /** Null before the server is made, and after it is closed. */
  engine: Server | null = null;
  /** The `ValkeyServer`, which outlives its engines; null if it could not start. */
  server: object | null = null;
  /** Where it has ever listened, by `addressKey`. */
  readonly known = new Map<string, 'bus' | 'port'>();
  private readonly doors = new Set<Door>();
  /** By the receiving server. */
  private readonly routes = new Map<NetworkMember, NetworkRoute>();

  constructor(index: number) {
    this.index = index;
    this.ownHost = `${OWN_HOSTS}${(index + 1) >> 8}.${(index + 1) & 255}`;
    this.address = { host: this.ownHost, port: DEFAULT_PORT };
  }

  open(door: Door): void {
    const isFirst = this.doors.size === 0 && door.isSecure === false;
    const note = () => {
      const address = addressOf(door);
      if (address === null) return;
      if (isFirst) this.address = address;
      this.known.set(addressKey(address), door.isSecure === undefined ? 'bus' : 'port');
    };
    if (door.server.listening) note();
    else door.server.once('listening', note);
    this.doors.add(door);
    door.server.once('close', () => this.doors.delete(door));
  }

  doorAt(wanted: Endpoint): Door | undefined {
    const key = addressKey(wanted);
    return [...this.doors].find((door) => {
      const address = addressOf(door);
      return address !== null && addressKey(address) === key;
    });
  }

  routeTo(other: NetworkMember): NetworkRoute {
    const route = this.routes.get(other) ?? new NetworkRoute();
    this.routes.set(other, route);
    return route;
  }

  heal(): void {
    for (const route of this.routes.values()) route.heal();
  }
}

/** Null when the server does not listen any more. */
function addressOf({ host, server }: Door): Endpoint | null {
  const bound = server.address();
  return typeof bound === 'object' && bound ? { host, port: bound.port } : null;
}
