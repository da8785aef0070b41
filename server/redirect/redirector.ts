/**
 * Decides where the connections of this thread go when no server of the thread has their address, and passes that on to
 * its descendants. `valkey-ts exec` and `valkey-ts/register` share it: see "Other processes" in docs/architecture.md.
 */

import { type EventEmitter, errorMonitor } from 'node:events';
import { connect, type Socket } from 'node:net';
import { setEnvironmentData } from 'node:worker_threads';
import { LOOPBACK_ADDRESS } from '../clients/process-transport.js';
import { type Address, addressKey, DEFAULT_PORT, formatAddress, realPath } from './address.js';
import { addressGuard, type ConnectListener, type Outside } from './address-guard.js';
import { connectError } from './connect-error.js';
import { passToDescendants, repointVariables } from './descendants.js';
import { FailedConnections } from './failed-connections.js';
import { Gateways } from './gateways.js';
import { inheritRoutes, LOST_ROUTES } from './inheritance.js';
import { RequestGuard } from './request-guard.js';
import {
  NO_SERVER_PORT,
  type PortRoute,
  ROUTES_VARIABLE,
  type Routes,
  routedPort,
  workerId,
} from './routes.js';
import {
  allowedBy,
  isolationOf,
  type RequestRules,
  rejectsUnknownAddresses,
  verdictOn,
} from './routing.js';
import { appendEvent, isMarkedDown } from './run-directory.js';
import { linkSocket } from './socket-link.js';
import { startedAddresses } from './started-servers.js';
import { addressesIn } from './variables.js';
import { requestServers } from './worker-servers.js';

/** Limits the memory for messages that are printed only once. */
const MAX_MESSAGES = 100;
const LOST_ADVICE = `This process cannot find its test server. Either the run has ended, or a parent process must pass on ${ROUTES_VARIABLE}`;

export class Redirector implements Outside {
  /** From the parent process or thread. */
  routes: Routes | null;
  private readonly requests = new RequestGuard();
  private readonly failures: FailedConnections | undefined;
  private readonly gateways = new Gateways();
  private readonly messages = new Set<string>();
  private readonly startedUnderVitest = Boolean(process.env.VITEST);

  /** @param preload - The path of the file that creates a Redirector. */
  constructor(preload: string) {
    this.routes = inheritRoutes(preload);
    this.failures = this.routes?.run
      ? new FailedConnections((address) => verdictOn(address, [], this.rules()) === 'reject')
      : undefined;
    for (const address of this.routes?.ports ?? []) addressGuard.protect(address);
    passToDescendants(preload, (isBlocking, entry) => this.routesForDescendant(isBlocking, entry));
    this.isolate();
  }

  /** Under `--isolate`, switches a test worker to its own servers. jest's main process becomes one when it runs tests itself. */
  isolate(): void {
    const { routes } = this;
    if (!routes?.isolation || (routes.isolation === 'possible' && workerId(process.env) === ''))
      return;
    const ports = requestServers(routes.run as string);
    const allow = routes.allow.filter((key) => !ports.map(addressKey).includes(key));
    this.routes = {
      ...routes,
      ports,
      allow,
      isolation: undefined,
      listening: routes.listening && [],
    };
    for (const address of ports) addressGuard.protect(address);
    // Node starts the thread of module hooks without the constructor that passes the routes on.
    process.env[ROUTES_VARIABLE] = JSON.stringify(this.routes);
    setEnvironmentData(ROUTES_VARIABLE, process.env[ROUTES_VARIABLE]);
    // Clients such as GLIDE have only the variables. But a URL with TLS that `--listen` has left alone must keep its form.
    const withTls = keysInVariables(/^(redis|valkey)s:/i);
    repointVariables(process.env, {
      ...this.routes,
      listening: routes.listening?.filter((key) => withTls.includes(key)),
    });
  }

  portAt(address: Address): number | undefined {
    return routedPort(this.routes?.ports ?? [], address);
  }

  substituteFor(address: Address): Address | undefined {
    const port = this.routes?.ports[0]?.to;
    if (port === undefined || this.portAt(address) !== undefined) return undefined;
    return verdictOn(address, [], this.rules()) === 'reject'
      ? { host: LOOPBACK_ADDRESS, port }
      : undefined;
  }

  link(
    socket: Socket,
    address: Address,
    listener: ConnectListener,
    dial: (to: Address) => void,
  ): void {
    const { hasPrograms, run } = this.routes ?? {};
    const isAtAddress = (one: Address) => one.port !== 0 && addressKey(one) === addressKey(address);
    const started = hasPrograms && startedAddresses(run).find(isAtAddress);
    if (started)
      return dial({ ...started, host: started.host.replace(/^0\.0\.0\.0$/, LOOPBACK_ADDRESS) });
    const to = { host: LOOPBACK_ADDRESS, port: this.portAt(address) as number };
    const isServed = to.port !== NO_SERVER_PORT;
    if (this.isVitestItself()) {
      const report = () =>
        appendEvent(this.routes?.run, { kind: 'vitest-connected', localPort: socket.localPort });
      socket.prependOnceListener('connect', report);
    }
    const isDown = isMarkedDown(run, to.port);
    if (isServed && !isDown && !('encrypted' in socket)) return dial(to);
    // The server has no certificate for the address, so a TLS socket is linked to a plain one.
    const open = () => {
      if (isDown) throw connectError('ECONNREFUSED', address);
      if (isServed) return connect({ ...to, noDelay: true });
      const reason =
        this.routes === LOST_ROUTES
          ? LOST_ADVICE
          : 'Either it is the address of a REST API, or the test that serves it is blocked in spawnSync or execSync';
      throw this.refusal(address, `refused a connection to ${formatAddress(address)}. ${reason}`);
    };
    linkSocket(socket, { address, listener, open });
  }

  watch(socket: Socket, address: Address): void {
    // A mock server may stop listening as soon as it has accepted this socket.
    const since = addressGuard.closedListeners;
    this.requests.watch(socket, (writer) => this.judge(address, writer, since));
    if (address.port !== DEFAULT_PORT) return this.failures?.watch(socket, address);
    if (verdictOn(address, [], this.rules()) !== 'reject') return;
    // Clients send nothing before they are connected, so a host name from a Compose file would fail without a hint.
    const hint = () =>
      this.tell(`cannot connect to ${formatAddress(address)}. ${adviceFor(address)}`);
    const events: EventEmitter = socket;
    events.once(errorMonitor, hint).once('connect', () => events.off(errorMonitor, hint));
  }

  /** Whether this is vitest's main process under `--isolate`: see `watchSharedUse` in hints.ts. */
  private isVitestItself(): boolean {
    return Boolean(this.routes?.isolation && process.env.VITEST) && !this.startedUnderVitest;
  }

  private rules(since?: number): RequestRules {
    return {
      routes: this.routes,
      preset: addressGuard.activePreset,
      listening: addressGuard.listeningKeys(since),
      inVariables: keysInVariables(),
      started: () => startedAddresses(this.routes?.run).map(addressKey),
    };
  }

  private judge(address: Address, socket: Socket, since: number): Error | undefined {
    const verdict = verdictOn(address, aliasesOf(socket, address), this.rules(since));
    const text = formatAddress(address);
    const advice = this.routes === LOST_ROUTES ? LOST_ADVICE : adviceFor(address);
    if (verdict === 'warn') this.tell(`a client is using the real server at ${text}. ${advice}`);
    if (verdict !== 'reject') return undefined;
    return this.refusal(
      address,
      `refused a request to ${text}, which is not a test server. ${advice}`,
    );
  }

  /** Also prints the message, because clients often hide their errors and reconnect. */
  private refusal(address: Address, message: string): Error {
    this.tell(message);
    const error = connectError('ECONNREFUSED', address);
    const explained = Object.assign(new Error(`${error.message}: valkey-ts ${message}`), error);
    this.failures?.ignored.add(explained);
    return explained;
  }

  private tell(message: string): void {
    if (this.messages.has(message) || this.messages.size === MAX_MESSAGES) return;
    this.messages.add(message);
    process.stderr.write(`valkey-ts: ${message}\n`);
  }

  private routesForDescendant(isBlocking: boolean, entry: string): Routes | null {
    this.isolate();
    const { routes } = this;
    const preset = addressGuard.activePreset;
    if (routes === null && preset === null) return null;
    preset?.update();
    const ports = addressGuard.guardedAddresses().flatMap((address) => {
      if (addressGuard.isListeningAt(address)) return [];
      if (preset === null && !addressGuard.isClaimed(address)) {
        const to = this.portAt(address);
        return to === undefined ? [] : { ...address, to };
      }
      return { ...address, to: isBlocking ? NO_SERVER_PORT : this.gateways.portFor(address) };
    });
    const ownWorker = preset?.isLauncher() ? undefined : workerId(process.env);
    const testWorker = preset === null ? routes?.testWorker : ownWorker;
    const rules = this.rules();
    if (this.isVitestItself() && rules.listening.length > 0)
      appendEvent(routes?.run, { kind: 'vitest-listens' });
    const isInherited = (route: PortRoute) => route.to === this.portAt(route);
    const replaced = ports.filter((route) => !isInherited(route)).map(addressKey);
    return {
      ...routes,
      ports,
      allow: allowedBy(rules),
      isStrict: rejectsUnknownAddresses(rules),
      testWorker,
      ips: replaced.length === 0 ? routes?.ips : undefined,
      isolation: routes?.isolation && isolationOf(entry, process.env),
      listening: routes?.listening?.filter((key) => !replaced.includes(key)),
    };
  }
}

/** The addresses in `REDIS_URL` and the other variables, by `addressKey`. */
function keysInVariables(urlPattern = /^/): string[] {
  return addressesIn(process.env).flatMap(({ address, url = '' }) =>
    address && urlPattern.test(url) ? addressKey(address) : [],
  );
}

/** The other names of what a socket is connected to. */
function aliasesOf({ localAddress, remoteAddress }: Socket, { host, port }: Address): string[] {
  if (port === 0) return [realPath(host)];
  if (!remoteAddress) return [];
  const isOwn = remoteAddress === localAddress || remoteAddress.startsWith('127.');
  return [remoteAddress, ...(isOwn ? ['localhost'] : [])];
}

function adviceFor(address: Address): string {
  const text = JSON.stringify(formatAddress(address));
  return `In valkey-ts.config.json, serve it with {"servers": [{"addresses": [${text}]}]}, or allow it with {"allow": [${text}]}`;
}
