/**
 * Decides where the connections of this thread go when no server of the thread has their address, and passes that on to
 * its descendants. `valkey-ts exec` and the entry points for tests share it: see "Other processes" in docs/development/architecture.md.
 */

import { type EventEmitter, errorMonitor } from 'node:events';
import { createRequire } from 'node:module';
import { connect, type Socket } from 'node:net';
import { setEnvironmentData } from 'node:worker_threads';
import { LOOPBACK_ADDRESS } from '../protocol/connection.js';
import {
  type Address,
  addressKey,
  DEFAULT_PORT,
  formatAddress,
  loopbackAt,
  realPath,
} from './address.js';
import { addressGuard, type GuardedProject, type Outside, refusalOf } from './address-guard.js';
import { type ConnectCall, destinationOf, SOCKET_ORDER } from './address-table.js';
import { guardBunClient } from './bun-client.js';
import { followRoutes } from './child-variables.js';
import { connectError } from './connect-error.js';
import { type Descendant, passToDescendants } from './descendants.js';
import { FailedConnections } from './failed-connections.js';
import type { FollowedTests } from './followed-tests.js';
import { Gateways } from './gateways.js';
import { guardGlide, guardGlideAddOn, isGlideSocket, type NativeRouter } from './glide.js';
import { inheritRoutes, LOST_ROUTES } from './inheritance.js';
import type { NamedSocket } from './own-sockets.js';
import { ReplacedMethod } from './replaced-method.js';
import { RequestGuard } from './request-guard.js';
import {
  type GuardRules,
  NO_SERVER_PORT,
  type PortRoute,
  ROUTES_VARIABLE,
  type Routes,
  routedPort,
  workerId,
} from './routes.js';
import { howToAllow, isAllowed, isolationOf } from './routing.js';
import { appendEvent, isMarkedDown } from './run-directory.js';
import { linkSocket } from './socket-link.js';
import {
  announceContainer,
  containerAddresses,
  newStartedDirectory,
  startedAddresses,
} from './started-servers.js';
import {
  addressesIn,
  isRestHost,
  isUsualVariable,
  pickVariables,
  VARIABLE_NAME,
} from './variables.js';
import { requestServers } from './worker-servers.js';

/** Limits the memory for messages that are printed only once. */
const MAX_MESSAGES = 100;
const LOST_ADVICE = `This process cannot find its test server. Either the run has ended, or a parent process must pass on ${ROUTES_VARIABLE}`;

/** Redirects and guards this thread, unless that has been done. @param preload - The file that does the same for its descendants. */
export function redirectThread(preload: string): Outside {
  if (addressGuard.outside === null) addressGuard.setOutside(new Redirector(preload));
  return addressGuard.outside as Outside;
}

class Redirector implements Outside, NativeRouter {
  /** From the parent process or thread. */
  routes: Routes | null;
  project: GuardedProject | null = null;
  tests?: FollowedTests;
  /** For `Routes`, once there is a descendant or a container. */
  private started: string | undefined;
  private readonly requests = new RequestGuard((...request) => this.judgeHttp(...request));
  private readonly failures: FailedConnections | undefined;
  private readonly gateways = new Gateways();
  private readonly messages = new Set<string>();
  private readonly startedUnderVitest = Boolean(process.env.VITEST);

  constructor(preload: string) {
    this.routes = inheritRoutes(preload);
    this.failures = this.routes?.run
      ? new FailedConnections((address) => !this.isAllowed(address))
      : undefined;
    this.enterRoutes();
    passToDescendants(preload, (child) => this.routesFor(child));
    this.isolate();
    guardBunClient(this);
    new ReplacedMethod(process, 'dlopen', (_, args, original) => {
      Reflect.apply(original, process, args);
      guardGlideAddOn((args[0] as { exports: unknown }).exports, this);
      return true;
    }).install();
    if (this.routes === null) this.guardEarlierClients(preload);
  }

  private enterRoutes(): void {
    const { table } = addressGuard;
    table.delete(({ kind }) => kind === 'route');
    for (const route of this.routes?.ports ?? []) {
      addressGuard.protect(route);
      const link = (socket: Socket, call: ConnectCall) => this.link(socket, call, route.to);
      table.add({ kind: 'route', address: route, link });
    }
  }

  /** A test may have imported its application before our entry point. */
  private guardEarlierClients(preload: string): void {
    for (const socket of addressGuard.openClients()) {
      this.requests.watch(socket, (writer: NamedSocket, target) => {
        const host =
          writer._host ??
          writer.remoteAddress ??
          'a Unix socket that was opened before valkey-ts was imported';
        return target
          ? this.judge(target)
          : this.judge({ host, port: writer.remotePort ?? 0 }, writer);
      });
    }
    for (const [path, loaded] of Object.entries(createRequire(preload).cache))
      if (path.includes('valkey-glide')) guardGlideAddOn(loaded?.exports, this);
  }

  useProject(read: () => GuardedProject): void {
    this.project ??= read();
  }

  /** Under `--isolate`, switches a test worker to its own servers. jest's main process becomes one when it runs tests itself. */
  isolate(): void {
    const { routes } = this;
    if (!routes?.isolation || (routes.isolation === 'possible' && workerId(process.env) === ''))
      return;
    const ports = requestServers(routes.run?.directory as string);
    const own = routes.rules.own.filter((key) => !ports.map(addressKey).includes(key));
    this.routes = {
      ...routes,
      ports,
      rules: { ...routes.rules, own },
      isolation: undefined,
      listening: routes.listening && [],
    };
    this.enterRoutes();
    // Node starts the thread of module hooks without the constructor that passes the routes on.
    process.env[ROUTES_VARIABLE] = JSON.stringify(this.routes);
    setEnvironmentData(ROUTES_VARIABLE, process.env[ROUTES_VARIABLE]);
    // Native clients have only the variables. But a URL with TLS that `--listen` has left alone must keep its form.
    const withTls = keysInVariables(/^(redis|valkey)s:/i);
    followRoutes(process.env, {
      ...this.routes,
      listening: routes.listening?.filter((key) => withTls.includes(key)),
    });
  }

  private portAt(address: Address): number | undefined {
    return routedPort(this.routes?.ports ?? [], address);
  }

  substituteFor(address: Address): Address | undefined {
    const port = this.routes?.ports[0]?.to;
    if (port === undefined || this.portAt(address) !== undefined) return undefined;
    return this.isAllowed(address) ? undefined : { host: LOOPBACK_ADDRESS, port };
  }

  isOwn(address: Address): boolean {
    return isAllowed(address, [], { ...this.rules(), allow: [] });
  }

  announceContainer(port: number): () => void {
    this.started ??= this.routes?.rules.started ?? newStartedDirectory();
    return announceContainer(this.started, port);
  }

  isContainer(address: Address): boolean {
    const listed = containerAddresses(this.routes?.rules.started ?? this.started);
    return listed.map(addressKey).includes(addressKey(address));
  }

  routeNative(given: Address): Address {
    const { address, row } = addressGuard.find(given);
    if (row?.kind === 'guard')
      throw this.reject(
        `refused a connection to ${formatAddress(address)}: ${refusalOf(address).cause}`,
      );
    if (row === undefined) {
      const error = this.judge(address);
      if (error === undefined) return given;
      throw error;
    }
    if (row.kind === 'listener') return row.address.host === given.host ? given : row.address;
    const isDirect = row.kind === 'route' && !this.routes?.run?.hasPrograms;
    return loopbackAt(isDirect ? (this.portAt(address) as number) : this.gateways.portFor(address));
  }

  /** Connects a socket to the port of a route. */
  private link(socket: Socket, { address, dial, listener }: ConnectCall, port: number): void {
    const { rules, run } = this.routes as Routes;
    const isAtAddress = (one: Address) => one.port !== 0 && addressKey(one) === addressKey(address);
    const started = run?.hasPrograms && startedAddresses(rules.started).find(isAtAddress);
    if (started)
      return dial({ ...started, host: started.host.replace(/^0\.0\.0\.0$/, LOOPBACK_ADDRESS) });
    const to = loopbackAt(port);
    const isServed = to.port !== NO_SERVER_PORT;
    if (this.isVitestItself()) {
      const report = () =>
        appendEvent(this.routes?.run?.directory, {
          kind: 'vitest-connected',
          localPort: socket.localPort,
        });
      socket.prependOnceListener('connect', report);
    }
    const isDown = isMarkedDown(run?.directory, to.port);
    if (isServed && !isDown && !('encrypted' in socket)) {
      this.nameWorkerOf(socket);
      return dial(to);
    }
    // The server has no certificate for the address, so a TLS socket is linked to a plain one.
    const open = () => {
      if (isDown) throw connectError('ECONNREFUSED', address);
      if (isServed) return connect({ ...to, noDelay: true });
      const reason =
        this.routes === LOST_ROUTES
          ? LOST_ADVICE
          : 'Either it is the address of a REST API that no single server provides, or the test that serves it is blocked in spawnSync or execSync';
      throw this.refusal(address, `refused a connection to ${formatAddress(address)}. ${reason}`);
    };
    linkSocket(socket, { address, listener, open });
  }

  watch(socket: Socket, address: Address): Error | undefined {
    if (isGlideSocket(address)) return void guardGlide(socket, this);
    // Such a host has nothing else, so not even a connection is opened.
    if (isRestHost(address.host)) return this.judge(address);
    // A mock server may stop listening as soon as it has accepted this socket.
    const since = addressGuard.closedListeners;
    this.requests.watch(socket, (writer, target) =>
      target ? this.judge(target) : this.judge(address, writer, since),
    );
    if (address.port !== DEFAULT_PORT) return void this.failures?.watch(socket, address);
    if (this.isAllowed(address)) return undefined;
    // Clients send nothing before they are connected, so a host name from a Compose file would fail without a hint.
    const hint = () =>
      this.tell(`cannot connect to ${formatAddress(address)}. ${adviceFor(address)}`);
    const events: EventEmitter = socket;
    events.once(errorMonitor, hint).once('connect', () => events.off(errorMonitor, hint));
    return undefined;
  }

  /** Workers share the servers of `exec`, which must tell their commands apart for a report. */
  private nameWorkerOf(socket: Socket): void {
    const worker = this.routes?.report ? this.tests?.worker : undefined;
    if (worker === undefined) return;
    socket.prependOnceListener('connect', () => {
      const address = `${socket.localAddress}:${socket.localPort}`;
      appendEvent(this.routes?.run?.directory, { kind: 'worker-connected', address, worker });
    });
  }

  /** Whether this is vitest's main process under `--isolate`: see `watchSharedUse` in hints.ts. */
  private isVitestItself(): boolean {
    return Boolean(this.routes?.isolation && process.env.VITEST) && !this.startedUnderVitest;
  }

  private rules(since?: number): GuardRules {
    const { project, routes } = this;
    const allow = [routes?.rules, project, addressGuard.activePreset?.file].flatMap(
      (one) => one?.allow ?? [],
    );
    // An entry may be the name of a variable.
    const named = allow.some((one) => VARIABLE_NAME.test(one))
      ? addressesIn({ ...project?.preferred, ...process.env }).filter(
          ({ name, portName = name }) => allow.includes(name) || allow.includes(portName),
        )
      : [];
    return {
      allow: [
        ...new Set([
          ...allow,
          ...named.flatMap(({ address }) => (address ? addressKey(address) : [])),
        ]),
      ],
      own: [...new Set([...(routes?.rules.own ?? []), ...addressGuard.listeningKeys(since)])],
      started: routes?.rules.started ?? this.started,
    };
  }

  private isAllowed(address: Address): boolean {
    return isAllowed(address, [], this.rules());
  }

  private judge(address: Address, socket?: Socket, since?: number): Error | undefined {
    if (isAllowed(address, aliasesOf(socket, address), this.rules(since))) return undefined;
    const text = formatAddress(address);
    const advice = this.routes === LOST_ROUTES ? LOST_ADVICE : adviceFor(address);
    return this.refusal(
      address,
      `refused a request to ${text}, which is not a test server. ${advice}`,
    );
  }

  /** For an HTTP request. One to a served address can have missed its server only by way of a proxy. */
  private judgeHttp(address: Address, socket: Socket, isRest: boolean): Error | undefined {
    if (addressGuard.hasLinked(socket)) return undefined;
    const { row } = addressGuard.find(address);
    if (row === undefined || row.kind === 'listener')
      return isRest || isRestHost(address.host) ? this.judge(address) : undefined;
    return this.refusal(
      address,
      `refused a request to ${formatAddress(address)}, which would miss the test server. If it uses a proxy, add ${address.host} to NO_PROXY`,
    );
  }

  /** Also prints the message, because clients often hide their errors and reconnect. */
  refusal(address: Address, message: string): Error {
    this.tell(message);
    const error = connectError('ECONNREFUSED', address);
    const explained = Object.assign(new Error(`${error.message}: valkey-ts ${message}`), error);
    this.failures?.ignored.add(explained);
    return explained;
  }

  reject(reason: string): Error {
    this.tell(reason);
    return new Error(`valkey-ts ${reason}`);
  }

  private tell(message: string): void {
    if (this.messages.has(message) || this.messages.size === MAX_MESSAGES) return;
    this.messages.add(message);
    process.stderr.write(`valkey-ts: ${message}\n`);
  }

  private routesFor({ cwd, entry, isBlocking }: Descendant): Routes {
    this.isolate();
    const { routes } = this;
    const preset = addressGuard.activePreset;
    this.started ??= routes?.rules.started ?? newStartedDirectory();
    const variables = routes?.variables ?? this.project?.variablesAt(cwd) ?? LOST_ROUTES.variables;
    preset?.update();
    const ports = addressGuard.guardedAddresses().flatMap((address): PortRoute | [] => {
      const rows = addressGuard.rowsAt(address);
      const row = destinationOf(rows, SOCKET_ORDER);
      if (rows.some(({ kind }) => kind === 'listener')) return [];
      if (preset === null && row?.kind !== 'claim')
        return row?.kind === 'route' ? (row.address as PortRoute) : [];
      return { ...address, to: isBlocking ? NO_SERVER_PORT : this.gateways.portFor(address) };
    });
    const ownWorker = preset?.isLauncher() ? undefined : workerId(process.env);
    const testWorker = preset === null ? routes?.testWorker : ownWorker;
    if (this.isVitestItself() && addressGuard.listeningKeys().length > 0)
      appendEvent(routes?.run?.directory, { kind: 'vitest-listens' });
    const isInherited = (route: PortRoute) => route.to === this.portAt(route);
    const replaced = ports.filter((route) => !isInherited(route)).map(addressKey);
    return {
      ...routes,
      ports,
      rules: this.rules(),
      variables,
      added: routes?.run && pickVariables(routes.added ?? {}, isUsualVariable),
      testWorker,
      report: routes?.report && { ...routes.report, worker: this.tests?.worker },
      ips: replaced.length === 0 ? routes?.ips : undefined,
      isolation: routes?.isolation && isolationOf(entry, process.env),
      listening: routes?.listening?.filter((key) => !replaced.includes(key)),
    };
  }
}

/** The addresses in the variables whose URL matches, by `addressKey`. */
function keysInVariables(urlPattern: RegExp): string[] {
  return addressesIn(process.env).flatMap(({ address, url = '' }) =>
    address && urlPattern.test(url) ? addressKey(address) : [],
  );
}

/** The other names of what a socket is connected to. */
function aliasesOf(socket: Socket | undefined, { host, port }: Address): string[] {
  const { localAddress, remoteAddress } = socket ?? {};
  if (port === 0) return [realPath(host)];
  if (!remoteAddress) return [];
  const isOwn = remoteAddress === localAddress || remoteAddress.startsWith('127.');
  return [remoteAddress, ...(isOwn ? ['localhost'] : [])];
}

function adviceFor(address: Address): string {
  const text = JSON.stringify(formatAddress(address));
  const serve = `{"servers": [{}, {"addresses": [${text}]}]}`;
  const hasServer = addressGuard.preset !== null || addressGuard.outside?.routes?.ports.length;
  const remedy = isRestHost(address.host)
    ? `Put its URL into UPSTASH_REDIS_REST_URL${hasServer ? '' : ' and load valkey-ts/register'}`
    : hasServer
      ? `Serve it with ${serve} in valkey-ts.config.json`
      : `Claim it with useServer({ addresses: ${text} })`;
  return `${remedy}. Or ${howToAllow(address)}`;
}
