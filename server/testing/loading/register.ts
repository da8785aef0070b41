/**
 * `valkey-ts/register`, the preset: as a test runner's setup file, or with `node --import`, it serves the addresses in
 * `valkey-ts.config.json`. Without that file, it serves `localhost:6379` and the addresses in the environment. The
 * library is loaded at the first connection to one of them.
 */

import type { Socket } from 'node:net';
import type { UrlLogin } from '../../clients/state/transport.js';
import { EMULATE_VALUES } from '../../config/parameters/emulate.js';
import { A_CLOCK_NAME } from '../../in-process/data-options.js';
import type { ValkeyServer } from '../../index.js';
import { addressesOf, findProjectFile } from '../../project/project-file.js';
import { type Address, addressKey, isHttpUrl } from '../../redirect/address.js';
import type { Preset, PresetService } from '../../redirect/address-guard.js';
import { workerId } from '../../redirect/routes.js';
import { keysOfSameServer } from '../../redirect/routing.js';
import {
  addressesIn,
  DEFAULT_ADDRESS,
  invalidVariable,
  optionalLogins,
  pointerFor,
  separateLogins,
  usualAddresses,
} from '../../redirect/variables.js';
import { watchFileEnd } from './file-end.js';
import { isLibraryLoaded, library } from './library.js';
import { IS_MAIN_REALM, requireOnce } from './main-realm.js';
import { afterNodeTests } from './node-test-end.js';

type PreloadModule = typeof import('../../redirect/preload.js');
type PresetModule = typeof import('../preset.js');

const { addressGuard } = requireOnce('./preload.cjs') as PreloadModule;
const loaded = () => library()['server/testing/preset.ts'] as PresetModule;

class EnvironmentPreset implements Preset {
  readonly file = findProjectFile(process.cwd(), usualAddresses(process.env));
  isDormant = isChildOfTest();
  haveTestsEnded = false;
  /** The served addresses and the positions of their servers in the file, by `addressKey`. */
  private readonly servers = new Map<string, Omit<PresetService, 'logins'>>();
  /** The logins in the variables that name each address, by `addressKey`. */
  private readonly logins = new Map<string, UrlLogin[]>();
  private readonly seen = new Set<string>();

  /** @throws {Error} When a URL in the environment or a server of the file is invalid. */
  start(): void {
    const servers = this.file?.servers ?? [];
    const [first] = servers;
    for (const [i, described] of servers.entries()) {
      for (const address of [...addressesOf(described), ...(described.implied ?? [])])
        this.serve(address, i);
    }
    if (first === undefined) this.serve(DEFAULT_ADDRESS, 0);
    if (this.isDormant) return;
    if (first === undefined) return this.update(true);
    const served = (address: Address) => this.serviceAt(address) && address;
    const listens = this.file?.listen || addressGuard.outside?.routes?.listening;
    const point = pointerFor(Boolean(listens), first.implied !== undefined);
    point(process.env, first.addresses[0] as Address, served, first.options.config?.requirepass);
    // Only the engine finds a mistake in these options, and a child process must learn the ports of a cluster.
    for (const [i, { isCluster, options, sentinel }] of servers.entries()) {
      if (isCluster || sentinel || options.config || options.data || options.users)
        loaded().startDescribed(i);
    }
  }

  /** The variables are read at each connection, because an application may set them later, for example with dotenv. */
  update(isStartup = false): void {
    if (this.file !== null) return;
    for (const named of addressesIn(process.env)) {
      const { address, logins, url } = named;
      const id = JSON.stringify(named);
      if (this.seen.has(id)) continue;
      this.seen.add(id);
      if (address === undefined) {
        if (isStartup && url !== undefined) throw invalidVariable(named);
        process.emitWarning(invalidVariable(named));
      } else if (isHttpUrl(url)) {
        // The REST API needs a server with the option `addresses`. Without one, requests are refused.
        addressGuard.protect(address);
      } else {
        const key = addressKey(address);
        this.serve(address, 0);
        this.logins.set(key, [...(this.logins.get(key) ?? []), ...logins]);
      }
    }
  }

  private serve(address: Address, index: number): void {
    this.servers.set(addressKey(address), { address, index });
    if (!this.isDormant) addressGuard.protect(address);
  }

  serviceAt(address: Address): PresetService | undefined {
    const key = this.keyOf(address);
    if (key === undefined) return undefined;
    const isUsual = this.file === null && this.servers.has(addressKey(address));
    const logins = isUsual
      ? (this.logins.get(key) ?? separateLogins(process.env))
      : optionalLogins(process.env);
    return { address, index: 0, ...this.servers.get(key), logins };
  }

  /** The preset replaces the servers of `valkey-ts exec`, so all addresses that lead to one of those stand for it. */
  private keyOf(address: Address): string | undefined {
    if (this.servers.has(addressKey(address))) return addressKey(address);
    const same = keysOfSameServer(addressGuard.outside?.routes?.ports ?? [], address);
    if (this.file === null && same.length > 0) return addressKey(DEFAULT_ADDRESS);
    return same.find((key) => this.servers.has(key));
  }

  isLauncher(): boolean {
    const isForAll = process.env.NODE_OPTIONS?.includes('valkey-ts/register') === true;
    return isForAll && !isLibraryLoaded() && workerId(process.env) === '';
  }

  link(socket: Socket, address: Address, listener: (() => void) | undefined): Socket {
    return loaded().linkToPreset(socket, address, listener);
  }
}

/** Whether a test with the preset has started this process or thread, and not as the worker of another test run. */
function isChildOfTest(): boolean {
  const parent = addressGuard.outside?.routes?.testWorker;
  return IS_MAIN_REALM && parent !== undefined && ['', parent].includes(workerId(process.env));
}

function afterTests(): void {
  if (addressGuard.preset !== null) addressGuard.preset.haveTestsEnded = true;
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
  const remove = addressGuard.setPreset(preset);
  watchFileEnd(() => remove);
  if (IS_MAIN_REALM) afterNodeTests(afterTests);
  preset.start();
  Object.defineProperty(globalThis, REGISTERED, { value: true, configurable: true });
}

/** mocha reads this export of a module that it has loaded with `--require`. @internal */
export const mochaHooks = { afterAll: afterTests };

/**
 * Returns the server that `valkey-ts/register` redirects connections to. This is the active `useServer` server if there
 * is one. Otherwise it is this test file's own server, which starts on demand, follows fake timers, and has a `url` for
 * clients in other processes.
 *
 * @throws {Error} After `tests.stop()`.
 */
export function getServer(): ValkeyServer {
  return loaded().presetServer();
}
