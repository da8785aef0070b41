/** `valkey-ts/register`, the preset. It loads the library at the first connection to an address that it serves. */

import type { ValkeyServer } from '../../in-process/index.js';
import type { ProjectFile } from '../../project/project-file.js';
import type { UrlLogin } from '../../protocol/connection.js';
import { type Address, addressKey, formatAddress } from '../../redirect/address.js';
import type { Outside, Preset, PresetService } from '../../redirect/address-guard.js';
import type { Row } from '../../redirect/address-table.js';
import { type Routes, type ServedAddress, type ServerId, workerId } from '../../redirect/routes.js';
import type { Env, NamedAddress } from '../../redirect/variables.js';
import { EMULATE_VALUES } from '../../server/config/parameters/emulate.js';
import { afterNodeTests } from '../watchers/node-test.js';
import { watchFileEnd } from './file-end.js';
import { isLibraryLoaded, library } from './library.js';
import { IS_MAIN_REALM, requireOnce } from './main-realm.js';
import type { Project } from './project.js';

type GuardModule = typeof import('./guard.js');
type ProjectModule = typeof import('./project.js');
type PresetModule = typeof import('../preset.js');

const { addressGuard, mochaHooks: ofPreload } = require('./guard.cjs') as GuardModule;
// jest compiles this file for each test file, but that one only once.
const {
  A_CLOCK_NAME,
  addressesIn,
  besideUp,
  DEFAULT_ADDRESS,
  derivedNames,
  findProjectFile,
  invalidVariable,
  isLocal,
  isUsualVariable,
  mayBeTaken,
  NO_FILE,
  namedIn,
  optionalLogins,
  planAddresses,
  pointVariables,
  realIn,
  unsetIn,
} = (requireOnce('./project.cjs') as ProjectModule).FOR_PRESET;
const outside = addressGuard.outside as Outside;
const project = outside.project as Project;
const loaded = () => library()['testkit/preset.ts'] as PresetModule;

/** A served address. One that is fixed keeps its server when the variables change. */
interface Served extends ServedAddress {
  readonly isFixed?: boolean;
  /** Under `exec`: the address in the file, or in a variable, that a port of `exec` stands for. */
  readonly standsFor?: Address;
}

class EnvironmentPreset implements Preset {
  readonly file = besideUp(
    findProjectFile(process.cwd(), { ...project.preferred, ...process.env }),
    false,
  );
  isDormant = isChildOfTest();
  isUndecided = false;
  /** By `addressKey`. Each has had a row in the table of addresses, which a test may have released since. */
  private readonly served = new Map<string, Served>();
  /** All logins that the variables have had, as JSON, and the address at which each is required. */
  private readonly logins = new Map<string, { readonly login: UrlLogin; readonly key?: string }>();
  private hasConnected = false;
  /** Whether `start` has loaded the library for the clock `skip` alone. */
  private hasOnlyClock = false;
  /** The environment and the routes at the last `update`. */
  private envText = '';
  private routes: Routes | null = null;

  /** @throws {Error} When a URL in the environment or a server of the file is invalid. */
  start(): void {
    const { file } = this;
    const invalid = addressesIn(process.env).filter(
      ({ address, name }) => !file && !this.isDormant && !address && isUsualVariable(name),
    );
    for (const named of invalid) {
      if (named.url !== undefined) throw invalidVariable(named);
      process.emitWarning(invalidVariable(named));
    }
    this.serveNamed({ ...project.preferred, ...process.env });
    if (this.isDormant) return;
    this.update();
    const clocks = [
      process.env.VALKEY_TS_CLOCK,
      ...(file?.servers ?? []).map(({ options }) => options.clock),
    ];
    this.hasOnlyClock = clocks.includes('skip');
    if (this.hasOnlyClock) loaded().prepareClock(undefined);
    if (process.versions.bun && file?.listen !== false && !outside.routes)
      this.rejectOtherServers();
    if (file === null) return;
    this.pointUsualVariables(file);
    // Only the engine finds a mistake in these options, and a child process must learn the ports of a cluster.
    for (const [i, { isCluster, options, sentinel }] of file.servers.entries()) {
      if (isCluster || sentinel || options.config || options.data || options.users) {
        this.hasOnlyClock = false;
        loaded().startDescribed(i);
      }
    }
  }

  /** All other variables name addresses that are served. Under `exec`, these do too. */
  private pointUsualVariables(file: ProjectFile): void {
    const { env } = process;
    const { disputed } = outside.routes?.variables ?? project.variablesAt(process.cwd());
    const unset = unsetIn([project.preferred], file, disputed);
    const before = { ...env };
    for (const [name, value] of Object.entries(project.preferred))
      if (isUsualVariable(name) && !unset.includes(name)) env[name] ??= value as string;
    pointVariables(env, file, unset, {
      first: [...this.served.values()].find(({ server }) => server === 0) as Address,
      served: (address) => (this.served.has(addressKey(address)) ? address : undefined),
      isOwn: (address) => outside.isOwn(address),
      isContainer: (address) => outside.isContainer(address),
      listens: Boolean(file.listen || outside.routes?.listening),
      password: (place) => {
        const { server = 0 } = this.served.get(addressKey(place)) ?? {};
        const described = typeof server === 'number' ? file.servers[server] : undefined;
        return String(described?.options.config?.requirepass ?? '');
      },
    });
    if (Object.keys(env).some((name) => env[name] !== before[name])) {
      const { values } = project.variablesAt(process.cwd());
      for (const name of derivedNames(project.files, env))
        if (values[name]) env[name] ??= values[name];
    }
  }

  /** Bun's children, workers and native sockets are not redirected. */
  private rejectOtherServers(): void {
    const isTaken = (one: Address): boolean =>
      isLocal(one) && !outside.isOwn(one) && mayBeTaken(one);
    const address = [...this.served.values()].find(isTaken);
    if (address === undefined) return;
    throw new Error(
      `valkey-ts: another process listens at ${formatAddress(address)}, and tests under Bun could change its data.\n  If the tests start no process or worker that connects, put this into valkey-ts.config.json:\n    { "listen": false }\n  Otherwise, stop that process.`,
    );
  }

  /** An application may set its variables late, for example with dotenv. With a file, only the `.env` files can add a server. */
  update(more?: Env): void {
    const envText = JSON.stringify(process.env);
    if (envText === this.envText && more === undefined && outside.routes === this.routes) return;
    this.envText = envText;
    const env = { ...more, ...project.preferred, ...process.env };
    for (const login of [env, project.preferred].flatMap(optionalLogins))
      this.logins.set(JSON.stringify(login), { login });
    // Clients may use the same address without the login of a variable that is not a usual one.
    for (const { address, logins, name } of this.file ? [] : addressesIn(process.env)) {
      const key = address && isUsualVariable(name) && addressKey(address);
      if (key)
        for (const login of logins) this.logins.set(JSON.stringify([login, key]), { login, key });
    }
    let inFiles: string[] | undefined;
    this.serveNamed(env, ({ address }) => {
      if (this.file === null || !address || this.served.has(addressKey(address))) return true;
      inFiles ??= namedIn([...project.files.files().values()], this.file).flatMap((one) =>
        one.address ? addressKey(one.address) : [],
      );
      return inFiles.includes(addressKey(address));
    });
  }

  private serveNamed(env: Env, counts = (_: NamedAddress): boolean => true): void {
    const file = this.file ?? NO_FILE;
    // A test may put the address of a server that it has started into a variable of its own.
    const isOwn = ({ address, name, url = '' }: NamedAddress): boolean =>
      address !== undefined &&
      (outside.isContainer(address) ||
        ((!isUsualVariable(name) || /^http/i.test(url)) && outside.isOwn(address)));
    const agreed = namedIn([env], file).filter((one) => !isOwn(one) && counts(one));
    const planned = planAddresses(file, { agreed, real: realIn(env, file) });
    for (const one of planned) if (one.source === 'file') this.serve(one);
    if (outside.routes !== this.routes) this.serveRoutes(outside.routes as Routes);
    for (const one of planned) this.serve(one);
  }

  /** The preset replaces the servers of `valkey-ts exec`, so each address that leads to one of those stands for it. */
  private serveRoutes(routes: Routes): void {
    this.routes = routes;
    for (const { server, source = 'default', to, ...address } of routes.ports) {
      const same = routes.ports.filter((one) => one.to === to);
      const known = same.map((one) => this.served.get(addressKey(one))).find(Boolean);
      // Unless both have an address, the file of `exec` is another one.
      const own =
        known?.server ?? (server === 0 || typeof server === 'string' ? server : undefined);
      if (own !== undefined && server !== undefined)
        this.serve({
          ...address,
          server: own,
          source,
          isFixed: true,
          ...(known && { standsFor: known.standsFor ?? known }),
        });
    }
  }

  private serve(one: Served): void {
    const [key, address] = [addressKey(one), { host: one.host, port: one.port }];
    const known = this.served.get(key);
    if (known !== undefined && (known.isFixed || this.file !== null)) return;
    this.served.set(key, one);
    if (known !== undefined) return;
    if (!this.isDormant) addressGuard.protect(address);
    const link: Row['link'] = (socket, call) => loaded().linkToPreset(socket, call);
    addressGuard.table.add({ kind: 'preset', address, owner: this, link });
  }

  servesRest(): boolean {
    this.update();
    return [...this.served.values()].some(({ isRest }) => isRest);
  }

  serviceAt(address: Address): PresetService {
    const key = addressKey(address);
    if (!this.hasConnected) this.chooseFirst((this.served.get(key) as Served).server);
    const served = { ...(this.served.get(key) as Served), isFixed: true };
    this.served.set(key, served);
    const logins = [...this.logins.values()].filter((one) => (one.key ?? key) === key);
    const { isRest = false, server, standsFor = address } = served;
    return { address: standsFor, isRest, logins: logins.map(({ login }) => login), server };
  }

  /** If nothing names the first server, which a test controls, it is the one that the test uses. */
  private chooseFirst(used: ServerId): void {
    const all = [...this.served];
    this.hasConnected = true;
    this.isUndecided =
      all.every(
        ([, { isRest, server, source }]) => server !== 0 || isRest || source === 'default',
      ) && !addressGuard.table.rows.some(({ kind }) => kind === 'claim');
    const first = this.file?.servers[0];
    if (!this.isUndecided || typeof used === 'number' || first?.isCluster || first?.sentinel)
      return;
    for (const [key, one] of all) {
      const server =
        one.server === used ? 0 : one.server === 0 ? addressKey(DEFAULT_ADDRESS) : one.server;
      this.served.set(key, { ...one, server, isFixed: true });
    }
  }

  isLauncher(): boolean {
    const isForAll = process.env.NODE_OPTIONS?.includes('valkey-ts/register') === true;
    const isUnused = this.hasOnlyClock
      ? !this.hasConnected && !loaded().hasServers()
      : !isLibraryLoaded();
    return isForAll && isUnused && workerId(process.env) === '';
  }
}

/** Whether a test with the preset has started this process or thread, and not as the worker of another test run. */
function isChildOfTest(): boolean {
  const parent = outside.routes?.testWorker;
  return IS_MAIN_REALM && parent !== undefined && ['', parent].includes(workerId(process.env));
}

function afterTests(): void {
  addressGuard.haveTestsEnded = true;
  if (isLibraryLoaded()) loaded().releaseProcess();
}

/** A test file may load this module again, for `getServer` or after `jest.resetModules()`. */
const REGISTERED = Symbol.for('valkey-ts/register');

if (!(REGISTERED in globalThis)) {
  // An error at the first connection would be hidden by the client's attempts to reconnect.
  const { VALKEY_TS_CLOCK: clock, VALKEY_TS_EMULATE: emulate } = process.env;
  if (emulate && !EMULATE_VALUES.some((known) => known === emulate)) {
    throw new RangeError(`VALKEY_TS_EMULATE must be one of ${EMULATE_VALUES.join(', ')}`);
  }
  if (clock && !A_CLOCK_NAME.fits(clock)) {
    throw new RangeError(`VALKEY_TS_CLOCK must be ${A_CLOCK_NAME.what}`);
  }
  const preset = new EnvironmentPreset();
  const remove = addressGuard.setPreset(preset, IS_MAIN_REALM);
  watchFileEnd(() => remove);
  if (IS_MAIN_REALM) afterNodeTests(afterTests);
  preset.start();
  Object.defineProperty(globalThis, REGISTERED, { value: true, configurable: true });
}

export const mochaHooks = {
  beforeAll(this: object): void {
    ofPreload.beforeAll.call(this);
    if (isLibraryLoaded()) loaded().followMochaFiles(this);
  },
  afterAll: afterTests,
};

export function getServer(): ValkeyServer {
  return loaded().presetServer();
}
