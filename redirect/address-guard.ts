/**
 * Keeps the sockets of this process away from the real hosts at addresses that a test has claimed. The guard outlives
 * servers and test files: see "Who owns an address" in docs/development/architecture.md.
 *
 * Node connects every socket through `net.Socket.prototype.connect`, including those of `net.connect`, `tls.connect`
 * and `fetch`. The guard replaces that method while it has anything to do. It also replaces `dns.promises.lookup`
 * and `dns.lookup`, because node-redis and ioredis' `Cluster` resolve the host name before they open a socket.
 *
 * This file must not import the engine: `valkey-ts/register` loads it for every test file.
 */

import dns from 'node:dns';
import { createRequire } from 'node:module';
import { type LookupFunction, Socket } from 'node:net';
import { runInThisContext } from 'node:vm';
import { nextIteration } from '../runtime/event-loop.js';
import { type Address, addressKey, hostKey, isHostName, isIpHost } from './address.js';
import {
  AddressTable,
  type ConnectCall,
  destinationOf,
  type Row,
  type RowKind,
  SOCKET_ORDER,
} from './address-table.js';
import { connectError } from './connect-error.js';
import type { FollowedTests } from './followed-tests.js';
import { OwnSockets } from './own-sockets.js';
import { ReplacedMethod } from './replaced-method.js';
import type { FileVariables, NamedServer, Routes, ServerId } from './routes.js';
import type { Env } from './variables.js';

/** `valkey-ts/register`, which serves its addresses when no other server does. */
export interface Preset {
  /** The contents of `valkey-ts.config.json`. */
  readonly file: { readonly allow: readonly string[] };
  /** Whether it leaves its addresses to the server of the test that started this process or thread. */
  isDormant: boolean;
  /** The server that `useServer` replaces by default: the main one, or else the first. */
  readonly defaultId: ServerId;
  /** Its servers. They no longer change after the first connection. */
  readonly servers: readonly Pick<NamedServer, 'id' | 'isMain' | 'names'>[];
  /** Whether this process only starts the tests, so that its children need servers of their own. */
  isLauncher(): boolean;
  /** Adds the addresses that have appeared in the environment since the last call. */
  update(): void;
  /** Whether an address has its server for good, so that a connection there need not read the environment. */
  isSettled(address: Address): boolean;
  /** Call it for a connection to one of its addresses. From then on, each address keeps its server. */
  serviceAt(address: Address): PresetService;
  /** Whether a variable names a REST API. */
  servesRest(): boolean;
}

/** What the preset serves at an address. */
export interface PresetService {
  readonly server: ServerId;
  /** The address that it stands for, among those of that server. */
  readonly address: Address;
  readonly isRest: boolean;
}

/** The files of the project whose tests this thread runs. */
export interface GuardedProject {
  /** The contents of `valkey-ts.config.json`. */
  readonly file: object;
  readonly allow: readonly string[];
  /** All variables of the usual `.env` files. */
  readonly preferred: Env;
  /** Those that name a server, for a program that starts in this directory. */
  variablesAt(directory: string): FileVariables;
}

/** The servers of other processes, and the rest of the network: see redirector.ts. */
export interface Outside {
  /** Called before a connection is routed. */
  isolate(): void;
  /** The address of the first test server, if a request to this one would be rejected. */
  substituteFor(address: Address): Address | undefined;
  /** Called for each socket that is about to use the network. @returns An error if it must not even connect. */
  watch(socket: Socket, address: Address): Error | undefined;
  /** Whether the run itself listens at the address. */
  isOwn(address: Address): boolean;
  /** Tells the run of a container's port. @returns A function that withdraws it. */
  announceContainer(port: number): () => void;
  /** Whether a container of the run listens at the address. */
  isContainer(address: Address): boolean;
  /** Prints the message, and returns the error for a socket. */
  refusal(address: Address, message: string): Error;
  /** Called by each entry point for tests. Only the first call reads. */
  useProject(read: () => GuardedProject): void;
  readonly project: GuardedProject | null;
  readonly routes: Routes | null;
  tests?: FollowedTests;
}

interface ConnectOptions {
  readonly host?: unknown;
  readonly port?: unknown;
  readonly path?: unknown;
  readonly localAddress?: unknown;
  readonly lookup?: LookupFunction;
}

/** Makes Node ask a `lookup` function, which it skips for IP addresses. The name never resolves. */
const PLACEHOLDER_HOST = 'valkey-ts.invalid';
/** A lookup gives claimed names an IP address in this reserved block, which leads to no real host. */
const STAND_IN_PREFIX = '240.0.';
const CLUSTER_DEFAULTS = /[\\/]built[\\/]cluster[\\/]ClusterOptions\.js$/;

class AddressGuard {
  /** Set by the preload. From then on, requests that would leave the run are rejected. */
  outside: Outside | null = null;
  preset: Preset | null = null;
  /** Once the tests of the thread have ended, a client that they left open does not keep the process alive. */
  haveTestsEnded = false;
  /** The preset of the main realm, which a runner's global setup and teardown use. */
  private threadPreset: Preset | null = null;
  readonly table = new AddressTable(() => this.updateMethods());
  /** Other addresses that DNS has shown to be the same as a guarded one, by `addressKey`. */
  private readonly aliases = new Map<string, Address>();
  /** The IP addresses of guarded names, once they were needed. */
  private readonly resolved = new Map<string, Promise<readonly string[]>>();
  /** The names that have a stand-in IP address, in the order of those addresses. */
  private readonly standIns: string[] = [];
  private readonly linked = new WeakSet<Socket>();
  private readonly sockets = new OwnSockets();
  private readonly methods = [
    new ReplacedMethod(Socket.prototype, 'connect', (socket, args, original) =>
      this.connect(socket as Socket, args, original),
    ),
    new ReplacedMethod(dns.promises, 'lookup', (_, [host, options]) =>
      this.lookUp(host)?.then((found) =>
        (options as dns.LookupOptions | undefined)?.all ? [found] : found,
      ),
    ),
    // Node's own sockets pass options, and need the real answer.
    new ReplacedMethod(dns, 'lookup', (_, [host, done]) =>
      typeof done === 'function'
        ? this.lookUp(host)?.then(({ address, family }) => done(null, address, family))
        : undefined,
    ),
    this.sockets.listen,
    this.sockets.close,
  ];

  get activePreset(): Preset | null {
    return this.preset?.isDormant ? null : this.preset;
  }

  setOutside(outside: Outside): void {
    this.outside = outside;
    this.updateMethods();
  }

  openClients(): Socket[] {
    return this.sockets.clients();
  }

  /** ioredis' `Cluster` keeps the `dns.lookup` that it has found while it was loaded. */
  reachLoadedClients(cache: NodeJS.Require['cache'] = createRequire(process.execPath).cache): void {
    for (const path of Object.keys(cache ?? {}).filter((one) => CLUSTER_DEFAULTS.test(one))) {
      const dnsLookup = (...args: unknown[]) => Reflect.apply(dns.lookup, dns, args);
      Object.assign(cache[path]?.exports.DEFAULT_CLUSTER_OPTIONS ?? {}, { dnsLookup });
    }
  }

  /** From now on, a connection to the address reaches a server of this process or is refused. */
  protect({ host, port }: Address): void {
    // The caller's object would keep the realm of its test file in memory.
    const address = { host, port };
    if (port !== 0 && isHostName(host) && !this.hasHost(host)) this.reachLoadedClients();
    if (!this.has(address, 'guard')) this.table.add({ kind: 'guard', address });
  }

  /** The addresses that must not reach the network. */
  guardedAddresses(): Address[] {
    return this.table.rows.flatMap(({ address, kind }) => (kind === 'guard' ? address : []));
  }

  /** Lets connections to the address use the network again, unless an ancestor has redirected it. */
  release(address: Address): void {
    if (this.has(address, 'route')) return;
    this.activePreset?.update();
    const rows = this.table.at(address).filter(({ kind }) => kind === 'guard' || kind === 'preset');
    this.table.delete((row) => rows.includes(row));
    this.aliases.clear();
  }

  /** Replaces the preset of an earlier test file. @returns A function that removes this one. */
  setPreset(preset: Preset, isOfThread: boolean): () => void {
    this.preset = preset;
    if (isOfThread) this.threadPreset = preset;
    this.updateMethods();
    return () => {
      if (this.preset === preset) this.preset = this.threadPreset;
      this.table.delete(({ owner }) => owner === preset);
    };
  }

  /** The rows of an address that count now. */
  rowsAt(address: Address): Row[] {
    const preset = this.activePreset;
    if (!preset?.isSettled(address)) preset?.update();
    const rows = this.table
      .at(address)
      .filter(({ kind, owner }) => kind !== 'preset' || owner === preset);
    const isKept = destinationOf(rows, SOCKET_ORDER) !== undefined;
    const host = isKept ? this.sockets.listeningHostAt(address) : undefined;
    if (host === undefined) return rows;
    // Only the listener's own IP address is safe: `localhost` may also resolve to that of a real server.
    const own = { host, port: address.port };
    return [...rows, { kind: 'listener', address: own, link: (_, { dial }) => dial(own) }];
  }

  private has(address: Address, wanted: RowKind): boolean {
    return this.table.at(address).some(({ kind }) => kind === wanted);
  }

  get closedListeners(): number {
    return this.sockets.closedCount;
  }

  /** @param since - An earlier value of `closedListeners`, to include the listeners that have closed since. */
  listeningKeys(since?: number): string[] {
    return this.sockets.listeningKeys(since);
  }

  /** Whether a server of this process, ours or not, accepts TCP connections at the address. */
  isListeningAt(address: Address): boolean {
    return this.sockets.listeningHostAt(address) !== undefined;
  }

  /** Destroys the sockets that were opened to the real host at an address before it was claimed. */
  disconnect(address: Address, onFound: () => void): void {
    if (!this.isListeningAt(address)) this.sockets.destroyTo(address, onFound);
  }

  private hasHost(host: string, kinds: readonly RowKind[] = ['claim', 'guard']): boolean {
    const isIt = ({ address, kind }: Row) =>
      kinds.includes(kind) && hostKey(address.host) === hostKey(host);
    return this.table.rows.some(isIt);
  }

  private updateMethods(): void {
    const isNeeded =
      this.outside !== null || destinationOf(this.table.rows, SOCKET_ORDER) !== undefined;
    for (const method of this.methods) {
      if (isNeeded) method.install();
      else method.restore();
    }
  }

  /** Where a socket goes now. Without a row, it uses the network. */
  find(given: Address): { address: Address; row: Row | undefined } {
    this.outside?.isolate();
    this.outside?.tests?.look();
    const address = this.aliases.get(addressKey(given)) ?? this.withoutStandIn(given);
    return { address, row: destinationOf(this.rowsAt(address), SOCKET_ORDER) };
  }

  /** Whether a row has led this socket to a test server. */
  hasLinked(socket: Socket): boolean {
    return this.linked.has(socket);
  }

  /** @returns Undefined if the call is none of the guard's business. */
  private connect(socket: Socket, args: readonly unknown[], original: Socket['connect']): unknown {
    const { address: given, listener, options } = readArguments(args);
    const dial = (changes: ConnectOptions) =>
      Reflect.apply(original, socket, [{ ...options, ...changes }, listener]);
    const { address, row } = this.find(given);
    const refuse = (error: Error) => {
      const lookup: LookupFunction = (_host, _options, done) =>
        nextIteration(() => done(error, []));
      return dial({ host: PLACEHOLDER_HOST, port: address.port, path: undefined, lookup });
    };
    if (row?.link !== undefined) {
      this.linked.add(socket);
      const dialTo = (to: Address) => dial({ ...to, path: undefined, localAddress: undefined });
      row.link(socket, { address, listener, dial: dialTo });
      return socket;
    }
    if (row !== undefined) return refuse(refusalOf(address));
    const refusal = this.outside?.watch(socket, address);
    if (refusal !== undefined) return refuse(refusal);
    const suspects = this.possibleAliasesOf(address);
    if (suspects.length === 0 || this.isListeningAt(address)) {
      return address === given ? undefined : dial({ host: address.host });
    }
    const host = isIpHost(address.host) ? PLACEHOLDER_HOST : address.host;
    return dial({ host, lookup: this.checkedLookup(address, suspects, options.lookup) });
  }

  /**
   * The guarded addresses that DNS may map to this one, or the reverse. ioredis' `Cluster` resolves names itself, and
   * connects to IP addresses. Two names are never compared, as unrelated hosts can share a proxy's IP address.
   */
  private possibleAliasesOf({ host, port }: Address): Address[] {
    if (port === 0) return [];
    return this.guardedAddresses().filter(
      (one) => one.port === port && isHostName(one.host) !== isHostName(host),
    );
  }

  /** A lookup that fails if `address` is the same as one of the suspects. Later connections then reach its server. */
  private checkedLookup(
    address: Address,
    suspects: readonly Address[],
    usual: LookupFunction = dns.lookup as LookupFunction,
  ): LookupFunction {
    const findSame = async (ips: readonly string[]) => {
      const known = await Promise.all(suspects.map(({ host }) => this.ipsOf(host)));
      return suspects.find((_, i) => ips.some((ip) => known[i]?.includes(hostKey(ip))));
    };
    return (_host, options, done) =>
      usual(address.host, options, (error, found, family) => {
        if (error) return done(error, found, family);
        const ips = typeof found === 'string' ? [found] : found.map((one) => one.address);
        void findSame(ips).then((same) => {
          if (same !== undefined) this.aliases.set(addressKey(address), same);
          done(same === undefined ? null : refusalOf(address), found, family);
        });
      });
  }

  /** The IP addresses of a guarded host, each as `hostKey` returns it. None if the name does not resolve. */
  private ipsOf(host: string): Promise<readonly string[]> {
    if (!isHostName(host)) return Promise.resolve([hostKey(host)]);
    const ips =
      this.resolved.get(host) ??
      new Promise<readonly string[]>((resolve) =>
        dns.lookup(host, { all: true }, (error, found) =>
          resolve(error ? [] : found.map(({ address }) => hostKey(address))),
        ),
      );
    this.resolved.set(host, ips);
    return ips;
  }

  private lookUp(host: unknown): Promise<dns.LookupAddress> | undefined {
    this.activePreset?.update();
    if (typeof host !== 'string' || !isHostName(host) || !this.hasHost(host)) return undefined;
    const isOwn = this.activePreset || this.hasHost(host, ['claim']);
    const announced = isOwn ? undefined : this.outside?.routes?.ips?.[hostKey(host)];
    if (typeof announced === 'string') return Promise.resolve({ address: announced, family: 4 });
    if (!this.standIns.includes(host)) this.standIns.push(host);
    const index = this.standIns.indexOf(host);
    const found = { address: `${STAND_IN_PREFIX}${index >> 8}.${index & 0xff}`, family: 4 };
    return Promise.resolve(found);
  }

  private withoutStandIn(address: Address): Address {
    if (!address.host.startsWith(STAND_IN_PREFIX)) return address;
    const [, , high = 0, low = 0] = address.host.split('.').map(Number);
    const host = this.standIns[high * 256 + low];
    return host === undefined ? address : { host, port: address.port };
  }
}

/** The error of a connection to a guarded address that no server has. Its `cause` explains why. */
export function refusalOf(address: Address): Error {
  const value = `a test has claimed ${addressKey(address)} for valkey-ts, and no test server runs there now. To reach the real host, list it in "allow" in valkey-ts.config.json, and call releaseAddresses()`;
  const cause = { value, configurable: true, writable: true };
  return Object.defineProperty(connectError('ECONNREFUSED', address), 'cause', cause);
}

/** Reads the arguments of `connect`: `(options, listener?)`, `(path, listener?)` or `(port, host?, listener?)`. */
function readArguments(args: readonly unknown[]) {
  // `net.connect` passes all of its arguments as one array.
  const given: readonly unknown[] = Array.isArray(args[0]) ? args[0] : args;
  const options = optionsOf(given[0], given[1]);
  const { host, path, port } = options;
  const address: Address = path
    ? { host: String(path), port: 0 }
    : { host: typeof host === 'string' && host !== '' ? host : 'localhost', port: Number(port) };
  const listener = given.find((arg) => typeof arg === 'function') as ConnectCall['listener'];
  return { address, listener, options };
}

function optionsOf(first: unknown, second: unknown): ConnectOptions {
  if (typeof first === 'object' && first !== null) return first;
  if (typeof first === 'string' && Number.isNaN(Number(first))) return { path: first };
  return typeof second === 'string' ? { port: first, host: second } : { port: first };
}

/** One guard for the thread, because Node's methods are global too. The engine and the preset each have this code. */
const GUARD = Symbol.for('valkey-ts address guard 4');
const globals = runInThisContext('globalThis') as { [GUARD]?: AddressGuard };
globals[GUARD] ??= new AddressGuard();
export const addressGuard: AddressGuard = globals[GUARD];
