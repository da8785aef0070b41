/**
 * Chooses the server for ioredis clients without the option `server`: the server that has their address, or the one of
 * `useServer` or `setServer`, or else a server that is created for the address. An address whose server has closed
 * refuses connections.
 *
 * This state is global, because code under test creates its clients without knowing of a server. All entry points of
 * the package share it: see `scripts/library.mjs`.
 */
import { type Address, addressKey } from '../in-process/connection/address.js';
import {
  claimedServer,
  forgetVacated,
  isVacated,
  type LocalServer,
} from '../in-process/connection/claimed-addresses.js';
import { connectError } from '../in-process/connection/connect-error.js';
import { createServer, type ValkeyServer } from '../index.js';

/** A promise of the server that a test helper will choose. */
class Expected {
  resolve: (server: ValkeyServer) => void = () => {};
  readonly server = new Promise<ValkeyServer>((resolve) => {
    this.resolve = resolve;
  });
}

class ServersInUse {
  chosen: ValkeyServer | null = null;
  /** Not null when a test helper will choose a server: until then, clients wait for it. */
  private expected: Expected | null = null;
  /** Servers that were created for an address, by `addressKey`. */
  private readonly created = new Map<string, Promise<ValkeyServer>>();

  /** Makes clients wait until a server is chosen. */
  expect(): void {
    if (this.chosen === null) this.expected ??= new Expected();
  }

  /**
   * Makes all clients use `server`. Servers that were created for an address are closed, so their clients reconnect.
   */
  async choose(server: ValkeyServer): Promise<void> {
    this.chosen = server;
    forgetVacated();
    this.expected?.resolve(server);
    const created = await Promise.all(this.created.values());
    this.created.clear();
    for (const other of created) await other.close();
  }

  /** Undoes `choose(server)`, unless another server was chosen since. */
  drop(server: ValkeyServer): void {
    if (this.chosen !== server) return;
    this.chosen = null;
    if (this.expected !== null) this.expected = new Expected();
  }

  at(address: Address): Promise<LocalServer> {
    const own = ownServerAt(address);
    if (own !== undefined) return own;
    if (this.chosen !== null) return Promise.resolve(this.chosen);
    if (this.expected !== null) return this.expected.server;
    const key = addressKey(address);
    let server = this.created.get(key);
    if (server === undefined) {
      server = createServer({ listen: false, clock: 'timers' });
      this.created.set(key, server);
    }
    return server;
  }
}

const serversInUse = new ServersInUse();

/** Makes clients wait until `setServer` is called. */
export function expectServer(): void {
  serversInUse.expect();
}

/**
 * Makes ioredis clients connect to `server`, unless another server has their address, until `unsetServer`. Clients that are connected to
 * a server that was created for their address lose that connection and reconnect to `server`.
 */
export function setServer(server: ValkeyServer): Promise<void> {
  return serversInUse.choose(server);
}

/** Undoes `setServer(server)`, unless another server was set since. */
export function unsetServer(server: ValkeyServer): void {
  serversInUse.drop(server);
}

/** The server that has an address; a refusal if one had it; undefined for other addresses. @internal */
export function ownServerAt(address: Address): Promise<LocalServer> | undefined {
  const server = claimedServer(address);
  if (server !== undefined) return Promise.resolve(server);
  return isVacated(address) ? Promise.reject(connectError('ECONNREFUSED', address)) : undefined;
}

/** Whether a server has an address, or had it. @internal */
export function isOwnAddress(address: Address): boolean {
  return claimedServer(address) !== undefined || isVacated(address);
}

/** A running node of the cluster of `useCluster`; undefined without one. @internal */
export function chosenNode(): LocalServer | undefined {
  const { chosen } = serversInUse;
  if (chosen === null || chosen.engine.cluster === null) return undefined;
  return chosen.neighbours.find((node) => !node.isClosed) ?? chosen;
}

/** The server for a client that connects to this address. @internal */
export function serverAt(address: Address): Promise<LocalServer> {
  return serversInUse.at(address);
}
