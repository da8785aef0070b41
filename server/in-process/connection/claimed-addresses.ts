/**
 * Redirects sockets to servers of this process: a server claims an address such as `cache.example:6379`, and sockets
 * that this process opens to it reach the server without the network. Other sockets are not affected.
 *
 * Node connects every socket through `net.Socket.prototype.connect`, also those of `net.connect` and `tls.connect`.
 * This method is replaced while any address is claimed. So is `dns.promises.lookup`, because node-redis resolves the
 * host name before it opens a socket.
 */
import dns from 'node:dns';
import { isIP, Socket } from 'node:net';
import { LOOPBACK_ADDRESS } from '../../clients/process-transport.js';
import { type Address, addressKey } from './address.js';
import { type LinkTarget, linkSocket } from './socket-link.js';

/** A server of this process, as clients see it that find it by its address. */
export interface LocalServer extends LinkTarget {
  /** Sets keys to plain values: see plain-values.ts. */
  load(data: Readonly<Record<string, unknown>>, options?: { readonly db?: number }): void;
}

interface Claim {
  readonly host: string;
  /** The address, as `addressKey` returns it. */
  readonly key: string;
  readonly server: LocalServer;
  /** Only a claim for the REST API has this. It lasts until its own function ends it. */
  readonly open: (() => Socket) | undefined;
}

type Method = (this: unknown, ...args: unknown[]) => unknown;

/**
 * Replaces one of Node's methods.
 *
 * @param handle - Returns the result of a call; undefined to call the original method.
 * @returns A function that restores the original. If other code has replaced the method since, ours stays, but passes
 *   all calls on.
 */
function replaceMethod(
  owner: object,
  name: string,
  handle: (self: unknown, args: unknown[]) => unknown,
): () => void {
  const methods = owner as Record<string, Method>;
  const original = methods[name] as Method;
  const replacement = function (this: unknown, ...args: unknown[]): unknown {
    return handle(this, args) ?? Reflect.apply(original, this, args);
  };
  methods[name] = replacement;
  return () => {
    if (methods[name] === replacement) methods[name] = original;
  };
}

/** The claimed addresses of all servers. */
class Claims {
  private readonly claims = new Set<Claim>();
  /** Servers that listen on a port, by `addressKey`. Sockets reach them by the network. */
  readonly listening = new Map<string, LocalServer>();
  /** Addresses whose server has closed or left them, by `addressKey`. */
  readonly vacated = new Set<string>();
  /** Functions that restore Node's methods. */
  private restorers: readonly (() => void)[] = [];

  add(claim: Claim): void {
    this.claims.add(claim);
    if (this.claims.size > 1) return;
    this.restorers = [
      replaceMethod(Socket.prototype, 'connect', (socket, args) =>
        this.connect(socket as Socket, args),
      ),
      replaceMethod(dns.promises, 'lookup', (_, [host, options]) => this.lookUp(host, options)),
    ];
  }

  delete(claim: Claim): void {
    if (!this.claims.delete(claim) || this.claims.size > 0) return;
    for (const restore of this.restorers) restore();
  }

  deleteClaims(server: LocalServer): void {
    for (const claim of this.claims) {
      if (claim.server !== server || claim.open !== undefined) continue;
      this.delete(claim);
      this.vacated.add(claim.key);
    }
  }

  deletePorts(server: LocalServer): void {
    for (const [key, one] of this.listening) {
      if (one !== server) continue;
      this.listening.delete(key);
      this.vacated.add(key);
    }
  }

  /** The latest claim of an address. */
  find(address: Address): Claim | undefined {
    const key = addressKey(address);
    return [...this.claims].findLast((claim) => claim.key === key);
  }

  private connect(socket: Socket, args: readonly unknown[]): Socket | undefined {
    const { address, listener } = readArguments(args);
    const claim = address && this.find(address);
    if (address === undefined || claim === undefined) return undefined;
    return linkSocket(socket, { address, listener, open: claim.open, server: claim.server });
  }

  private lookUp(host: unknown, options: unknown): Promise<unknown> | undefined {
    if (typeof host !== 'string' || isIP(host) !== 0 || !this.isClaimedHost(host)) return undefined;
    const found = { address: LOOPBACK_ADDRESS, family: 4 };
    return Promise.resolve((options as dns.LookupOptions | undefined)?.all ? [found] : found);
  }

  isClaimedHost(host: string): boolean {
    return [...this.claims].some((claim) => claim.host === host.toLowerCase());
  }
}

/** One object for the whole process, because the methods of Node that it replaces are global too. */
const claims = new Claims();

/**
 * Redirects sockets to an address to a server.
 *
 * @param open - Connects to its REST API, if the sockets are to reach that.
 * @returns A function that ends the redirection.
 */
export function claimAddress(
  server: LocalServer,
  address: Address,
  open?: () => Socket,
): () => void {
  const claim: Claim = { host: address.host.toLowerCase(), key: addressKey(address), server, open };
  claims.add(claim);
  return () => claims.delete(claim);
}

/** Lets `claimedServer` find a server that listens at an address. Sockets are not redirected. */
export function noteListening(server: LocalServer, address: Address): void {
  claims.listening.set(addressKey(address), server);
}

/** As `releaseClaims`, and forgets where it listens. */
export function releaseAddresses(server: LocalServer): void {
  claims.deleteClaims(server);
  claims.deletePorts(server);
}

/** Ends the redirections to a server, other than to its REST API. */
export function releaseClaims(server: LocalServer): void {
  claims.deleteClaims(server);
}

/** Whether a server had this address. Clients must then find it down, and not reach another in its place. */
export function isVacated(address: Address): boolean {
  return claims.vacated.has(addressKey(address));
}

/** A new test begins, for which the servers of earlier ones do not matter. */
export function forgetVacated(): void {
  claims.vacated.clear();
}

/** The server that claimed an address, or is known to listen there; undefined when there is none. */
export function claimedServer(address: Address): LocalServer | undefined {
  return claims.find(address)?.server ?? claims.listening.get(addressKey(address));
}

/** Whether a server has, or had, an address with this host name. */
export function isClaimedHost(host: string): boolean {
  const prefix = `${host.toLowerCase()}:`;
  return claims.isClaimedHost(host) || [...claims.vacated].some((key) => key.startsWith(prefix));
}

interface ConnectArguments {
  /** Undefined for a Unix socket. */
  readonly address: Address | undefined;
  readonly listener: (() => void) | undefined;
}

/** Reads the arguments of `connect`: `(options, listener?)` or `(port, host?, listener?)`. */
function readArguments(args: readonly unknown[]): ConnectArguments {
  // `net.connect` passes all of its arguments as one array.
  const given: readonly unknown[] = Array.isArray(args[0]) ? args[0] : args;
  const [first, second] = given;
  const options =
    typeof first === 'object' && first !== null ? first : { port: first, host: second };
  const { host, port, path } = options as { host?: unknown; port?: unknown; path?: unknown };
  const listener = given.find((arg) => typeof arg === 'function') as (() => void) | undefined;
  const address = { host: typeof host === 'string' ? host : 'localhost', port: Number(port) };
  return { address: path ? undefined : address, listener };
}
