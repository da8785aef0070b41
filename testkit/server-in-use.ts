/**
 * Chooses the server for clients that name none: those of the drop-in for ioredis, and those of `valkey-ts/register`.
 * It also decides which suite owns an address that several have: see "Who owns an address" in docs/development/architecture.md.
 *
 * This state is global, because code under test creates its clients without knowing of a server. All entry points of
 * the package share it: see `scripts/library.mjs`.
 */

import type * as Api from '../api/index.js';
import { deleteRows, rowAt, type ServerRow } from '../in-process/connection/claimed-addresses.js';
import type { ClientRoute, LocalServer, RouteTarget } from '../in-process/connection/route.js';
import { Deployment } from '../in-process/deployment.js';
import type { ValkeyServer } from '../in-process/index.js';
import type { Reported } from '../in-process/report/recording.js';
import { type Address, addressKey } from '../redirect/address.js';
import { addressGuard, type PresetService } from '../redirect/address-guard.js';
import { MEMORY_ORDER } from '../redirect/address-table.js';
import type { ServerId } from '../redirect/routes.js';
import { SystemClock } from '../runtime/clock.js';
import { BUILT_IN_MODULES } from '../server/config/module-names.js';
import {
  defaultId,
  describedServers,
  presetOptions,
  type Started,
  singleDescription,
  startImplicit,
} from './described-servers.js';
import { unref } from './linger.js';

/** `ending`: its tests are over, and its own hooks may still run. */
export type Stage = 'declared' | 'running' | 'ending' | 'ended';

/** A call of `useServer` or `useCluster`. */
export interface SuiteInUse {
  readonly stage: Stage;
  readonly isCluster: boolean;
  /** Whether other test files may run between its declaration and its first hook. */
  readonly isDeclaredEarly: boolean;
  /** Empty before they are created, and after `tests.stop()`. */
  readonly servers: readonly ValkeyServer[];
  reported(): readonly Reported[];
  /** Creates the servers, unless they exist or were stopped. Resolves when they are ready. */
  wake(): Promise<void> | null;
  /** The server of the preset that its options have chosen by name or address. */
  readonly chosenId: ServerId | undefined;
  /** The one that stands for a server of the preset; undefined while they are stopped. */
  serverFor(id: ServerId): ValkeyServer | undefined;
  /** @throws {Error} If the suite of another file is running too, because the runner has merged their top levels. */
  rejectOtherFiles(): void;
}

/** A route, and a promise that resolves when it can be asked. */
export interface PendingRoute {
  readonly route: ClientRoute;
  readonly ready: Promise<unknown>;
}

const PRECEDENCE: Readonly<Record<Stage, number>> = {
  declared: 0,
  ended: 1,
  running: 2,
  ending: 2,
};

/** How long clients wait for a suite whose server is stopped. */
const MAX_WAIT_MS = 1000;
/** ioredis' `Cluster` gives up on a node after one second, so it must reach the cluster of `exec` well before that. */
const MAX_CLUSTER_WAIT_MS = 300;
/** The keys of the implicit servers that stand for several addresses. */
const PRESET = 'preset';
const PROVISIONAL = 'provisional';
/** Begins the key of each further server of the preset. */
const OTHER = 'preset ';

class ServersInUse {
  /** The server of `setServer`. */
  chosen: ValkeyServer | null = null;
  /** Whether a helper for a test runner was imported, which has not been called yet. */
  isExpecting = false;
  /** The last one owns the default server, and any address that it shares with others. */
  suites: SuiteInUse[] = [];
  /** Servers that were created because no other was there, by `addressKey`. */
  private readonly implicit = new Map<string, ValkeyServer>();
  private readonly startups = new WeakMap<ValkeyServer, Promise<void>>();
  /** Whether a `Cluster` of the drop-in has waited for `useCluster` in vain. */
  hasWaitedForCluster = false;
  private waiting: { readonly ended: Promise<void>; end(): void } | null = null;

  /** Makes all clients use `server`. Implicit servers are closed, so their clients reconnect. */
  async choose(server: ValkeyServer): Promise<void> {
    wakePreset();
    this.chosen = server;
    deleteRows('vacated');
    this.waiting?.end();
    await this.closeImplicit();
  }

  /** Of suites that have not begun, the first one has precedence. */
  declare(suite: SuiteInUse): void {
    wakePreset();
    this.suites.unshift(suite);
    this.isExpecting = false;
    this.arrange();
  }

  /** Call it when a suite has begun or ended. It then has precedence over the others of its stage. */
  promote(suite: SuiteInUse): void {
    this.suites = [...this.suites.filter((one) => one !== suite), suite];
    this.suites.sort((a, b) => PRECEDENCE[a.stage] - PRECEDENCE[b.stage]);
    this.arrange();
  }

  remove(suite: SuiteInUse): void {
    this.suites = this.suites.filter((one) => one !== suite);
  }

  /** Puts the claims of the suites in the order of the suites. */
  arrange(): void {
    for (const suite of this.suites) {
      addressGuard.table.raise([suite]);
      addressGuard.table.raise(suite.servers);
    }
    this.waiting?.end();
  }

  /** Moves the open connections of the suites' servers to the server that their address leads to now. */
  handOver(): void {
    const all = () => [...this.suites.flatMap(({ servers }) => servers), ...this.implicit.values()];
    const isOpen = (server: ValkeyServer) => server.engine.cluster === null && !server.isClosed;
    const survivorsOf = (target: LocalServer) =>
      all().find((one) => one === target && isOpen(one))?.run.survivors;
    for (const server of all().filter(isOpen)) {
      server.run.survivors.handOver(survivorsOf);
      server.web.restAddresses.dropIfDisplaced(
        Boolean(this.ownerOf(PRESET)?.servers.includes(server)),
      );
    }
  }

  /** Gives the data and the clients of the implicit servers to a suite, if that has replaced them. */
  async adoptImplicit(suite: SuiteInUse): Promise<void> {
    if (this.implicit.size === 0 || this.ownerOf(PRESET) !== suite) return;
    await suite.wake();
    for (const [key, server] of suite.isCluster ? [] : this.implicit)
      if (!server.isClosed) serverOf(suite, key)?.run.absorb(server.run);
    this.handOver();
    await this.closeImplicit();
  }

  private async closeImplicit(): Promise<void> {
    const servers = [...this.implicit.values()];
    this.implicit.clear();
    await Promise.all(servers.map((server) => server.close()));
  }

  /** The route to the server that has an address, or had it in this test; undefined for other addresses. */
  ownRouteTo(address: Address): ClientRoute | undefined {
    // A suite that is not running must not take the clients of one that is.
    const isRunning = ({ stage }: SuiteInUse) => stage === 'running' || stage === 'ending';
    const idle = this.suites.some(isRunning) ? this.suites.filter((one) => !isRunning(one)) : [];
    const ignored = idle.flatMap((suite) => [suite, ...suite.servers]);
    return (rowAt(address, MEMORY_ORDER, ignored) as Partial<ServerRow> | undefined)?.target;
  }

  /** Starts the server of the project file that has an address. Undefined if a suite could replace that server. */
  describedAt(address: Address): Started | undefined {
    const server = serviceAt(address)?.server;
    return server === undefined ? undefined : this.described(server);
  }

  described(id: ServerId): Started | undefined {
    return id === this.chosenId && singleDescription(id) ? undefined : describedServers.at(id);
  }

  /** See `SuiteInUse`. */
  get chosenId(): ServerId | undefined {
    return this.ownerOf(PRESET)?.chosenId;
  }

  /** The startup of the server that no test has asked for, if that has the address. It may have data to load. */
  startupAt(address: Address): Promise<void> | undefined {
    const server = this.implicit.get(keyOf(address));
    return this.describedAt(address)?.ready ?? (server && this.startups.get(server));
  }

  /** Where clients go whose address no server has. */
  defaultAt(address: Address): RouteTarget | undefined {
    const service = serviceAt(address);
    const { address: served = address, isRest } = service ?? {};
    const other = this.describedAt(address)?.serverAt(served);
    if (other === undefined) this.suites.at(-1)?.rejectOtherFiles();
    const server = other ?? this.defaultServer(keyOf(address));
    if (isRest) {
      const open = () => (server as ValkeyServer).web.restAddresses.connectAsDefault();
      return server?.setup.rest && { server, open };
    }
    const acceptsAnyLogin = service !== undefined || server === this.implicit.get(PROVISIONAL);
    return server && { server, acceptsAnyLogin, isDefault: !other };
  }

  /** Undefined while the server of the suite is stopped. */
  defaultServer(key = PRESET): ValkeyServer | undefined {
    const owner = this.ownerOf(key);
    if (this.chosen !== null) return this.chosen;
    // Until `useServer` takes over, one server stands for all addresses, as its own will.
    const isProvisional =
      this.implicit.has(PROVISIONAL) ||
      (this.isExpecting && this.implicit.size === 0 && !key.startsWith(PRESET));
    if (owner === undefined) return this.implicitServer(isProvisional ? PROVISIONAL : key);
    void owner.wake();
    return serverOf(owner, key);
  }

  /** Tests that rely on the preset alone must not get the server of a suite that is over, or of another file. */
  private ownerOf(key: string): SuiteInUse | undefined {
    const suite = this.suites.at(-1);
    const isAway =
      suite?.stage === 'ended' || (suite?.stage === 'declared' && suite.isDeclaredEarly);
    return key.startsWith(PRESET) && isAway ? undefined : suite;
  }

  /** The servers that no test has asked for. */
  get implicitServers(): ValkeyServer[] {
    return [...this.implicit.values(), ...describedServers.all];
  }

  /** The tests have ended, so a client that they left open must not keep the process alive. A suite may not have run at all. */
  releaseProcess(): void {
    addressGuard.haveTestsEnded = true;
    unref([...this.implicitServers, ...this.suites.flatMap(({ servers }) => servers)]);
  }

  /** For each server or cluster that a test may use now, its nodes. The default one comes first. */
  reported(): (readonly Reported[])[] {
    const ofSuites = this.suites.filter(({ stage }) => stage !== 'ended').reverse();
    const isOfSuite = this.suites.some(({ servers }) => servers.some((one) => one === this.chosen));
    const chosen = this.chosen === null || isOfSuite ? [] : [this.chosen];
    return [
      ...chosen.map((server) => [server.reported('')]),
      ...ofSuites.map((suite) => suite.reported()),
      ...[...this.implicit.values()].map((server) => [server.reported('')]),
      ...describedServers.reported(),
    ].filter(({ length }) => length > 0);
  }

  private implicitServer(key: string): ValkeyServer {
    // The options of `useServer` are not known yet, so a provisional server has every module.
    const usual = key.startsWith(PRESET)
      ? presetOptions()
      : { modules: key === PROVISIONAL ? BUILT_IN_MODULES : [] };
    const described = key.startsWith(PRESET) ? singleDescription(idOf(key)) : undefined;
    return this.implicit.getOrInsertComputed(key, () => {
      const { nodes, ready } = startImplicit(described, usual);
      this.startups.set(nodes[0], ready);
      return nodes[0];
    });
  }

  /** Resolves when the default server is ready, or when it is no use to wait for it any longer. */
  async whenReady(address: Address): Promise<void> {
    if (this.chosen !== null || this.ownRouteTo(address) !== undefined) return;
    const startup = this.startupAt(address);
    if (this.describedAt(address) !== undefined) return startup;
    const wake = () => this.ownerOf(keyOf(address))?.wake();
    if (wake() === null) await this.wait();
    await Promise.all([wake(), startup]);
  }

  /** Resolves when a suite or a server appears, or after `limitMs`. */
  wait(limitMs = MAX_WAIT_MS): Promise<void> {
    if (this.waiting !== null) return this.waiting.ended;
    const { promise: ended, resolve } = Promise.withResolvers<void>();
    const end = () => {
      timer.cancel();
      this.waiting = null;
      resolve();
    };
    const timer = new SystemClock().after(limitMs, end);
    this.waiting = { ended, end };
    return ended;
  }

  /** A running node of the cluster of `useCluster` or `setServer`, once `ready` has resolved; undefined without one. */
  defaultNode(): { ready: Promise<unknown>; find(): ValkeyServer | undefined } | undefined {
    const { chosen } = this;
    const suite = this.suites.findLast(({ isCluster }) => isCluster);
    const nodes = () => (chosen?.engine.cluster ? chosen.neighbours : suite?.servers);
    if (nodes() === undefined) return undefined;
    const ready = (async () => suite?.wake())();
    return { ready, find: () => nodes()?.find((node) => !node.isClosed) };
  }
}

/** Code that asks for a server of its own must get it, even in the child of another test. */
export function wakePreset(): void {
  if (addressGuard.preset !== null) addressGuard.preset.isDormant = false;
}

/** The key of the implicit server for an address. */
function keyOf(address: Address): string {
  const server = serviceAt(address)?.server;
  return server === undefined ? addressKey(address) : keyFor(server);
}

export const keyFor = (id: ServerId): string =>
  id === defaultId() ? PRESET : OTHER + JSON.stringify(id);
const idOf = (key: string): ServerId =>
  key === PRESET ? defaultId() : JSON.parse(key.slice(OTHER.length));

/** Undefined if the preset does not serve the address. */
function serviceAt(address: Address): PresetService | undefined {
  return rowAt(address, ['preset']) && addressGuard.preset?.serviceAt(address);
}

function serverOf(suite: SuiteInUse, key: string): ValkeyServer | undefined {
  return key.startsWith(PRESET) ? suite.serverFor(idOf(key)) : suite.servers[0];
}

export const serversInUse = new ServersInUse();

export function setServer(server: Api.ValkeyServer): Promise<void> {
  return serversInUse.choose(server as ValkeyServer);
}

export function unsetServer(server: Api.ValkeyServer): void {
  if (serversInUse.chosen === server) serversInUse.chosen = null;
}

/** Whether a server has an address, or had it in this test. */
function isOwnAddress(address: Address): boolean {
  return serversInUse.ownRouteTo(address) !== undefined;
}

/** Whether a server has an address, or the preset serves a Sentinel there. */
export function isOwnSentinel(address: Address): boolean {
  if (isOwnAddress(address)) return true;
  const started = serversInUse.describedAt(address);
  return started instanceof Deployment && started.hasSentinelAt(address);
}

/** The route of a `Redis` of the drop-in, which never leads to the network. */
export function routeTo(address: Address): PendingRoute {
  const route = () =>
    (serversInUse.ownRouteTo(address) ?? (() => serversInUse.defaultAt(address)))();
  // The route reports a server that has failed to start.
  return { route, ready: serversInUse.whenReady(address).catch(() => {}) };
}

/** The route of a `Cluster` of the drop-in to one of its nodes; undefined if no cluster of this realm is in use. */
export function routeToNode(address: Address): PendingRoute | undefined {
  const own = () => serversInUse.ownRouteTo(address)?.();
  if (isOwnAddress(address)) return { route: own, ready: Promise.resolve() };
  const node = serversInUse.defaultNode();
  if (node === undefined) return undefined;
  // The client also opens real sockets, for subscriptions and after the cluster has gone.
  addressGuard.protect(address);
  const route = () => {
    const server = node.find();
    return server && { server };
  };
  return { route, ready: node.ready.catch(() => {}) };
}

/** Gives `useCluster` time to be called, before a `Cluster` of the drop-in looks elsewhere. */
export async function waitForCluster(address: Address): Promise<void> {
  const { hasWaitedForCluster, isExpecting } = serversInUse;
  if (!isExpecting || hasWaitedForCluster || isOwnAddress(address) || serversInUse.defaultNode())
    return;
  await serversInUse.wait(MAX_CLUSTER_WAIT_MS);
  serversInUse.hasWaitedForCluster = true;
}
