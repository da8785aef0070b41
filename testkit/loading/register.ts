/** `valkey-ts/register`, the preset. It loads the library at the first connection to an address that it serves. */

import type { ValkeyServer } from '../../in-process/index.js';
import { type Address, addressKey } from '../../redirect/address.js';
import type { Outside, Preset, PresetService } from '../../redirect/address-guard.js';
import type { Row } from '../../redirect/address-table.js';
import { type ServerId, workerId } from '../../redirect/routes.js';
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
const { A_CLOCK_NAME, asksToSkip, besideUp, findProjectFile, PresetPlan } = (
  requireOnce('./project.cjs') as ProjectModule
).FOR_PRESET;
const outside = addressGuard.outside as Outside;
const project = outside.project as Project;
const loaded = () => library()['testkit/preset.ts'] as PresetModule;

class EnvironmentPreset implements Preset {
  readonly file = besideUp(
    findProjectFile(process.cwd(), { ...project.preferred, ...process.env }),
    false,
  );
  isDormant = isChildOfTest();
  private readonly plan = new PresetPlan(this.file, project.files, outside, (address) => {
    addressGuard.protect(address);
    const link: Row['link'] = (socket, call) => loaded().linkToPreset(socket, call);
    addressGuard.table.add({ kind: 'preset', address, owner: this, link });
  });
  /** Whether `start` has loaded the library for the clock `skip` alone. */
  private hasOnlyClock = false;
  private chosenId: ServerId | undefined;

  /** @throws {Error} When a URL in the environment or a server of the file is invalid. */
  start(): void {
    const { file, plan } = this;
    if (this.isDormant) return;
    this.update();
    plan.prepareVariables(process.env);
    this.hasOnlyClock = asksToSkip(file);
    if (this.hasOnlyClock) loaded().prepareClock(undefined);
    if (process.versions.bun && file.listen !== false && !outside.routes) plan.rejectOtherServers();
    // Only the engine finds a mistake in these options, and a child process must learn the ports of a cluster.
    for (const [i, { isCluster, options, sentinel }] of file.servers.entries()) {
      if (isCluster || sentinel || options.config || options.data || options.users) {
        this.hasOnlyClock = false;
        loaded().startDescribed(i);
      }
    }
  }

  update(): void {
    this.plan.update(process.env);
  }

  get servers(): Preset['servers'] {
    if (!this.plan.hasConnected) this.update();
    return this.plan.servers;
  }

  /** It stays once it was asked for, because a server may have started with its options. */
  get defaultId(): ServerId {
    this.chosenId ??= this.servers.find(({ isMain }) => isMain)?.id ?? 0;
    return this.chosenId;
  }

  servesRest(): boolean {
    this.update();
    return this.plan.served.values().some(({ isRest }) => isRest);
  }

  isSettled(address: Address): boolean {
    return this.plan.hasConnected && this.plan.served.has(addressKey(address));
  }

  serviceAt(address: Address): PresetService {
    this.plan.hasConnected = true;
    const {
      isRest = false,
      server = 0,
      standsFor,
    } = this.plan.served.get(addressKey(address)) ?? {};
    return { address: standsFor ?? address, isRest, server };
  }

  isLauncher(): boolean {
    const isForAll = process.env.NODE_OPTIONS?.includes('valkey-ts/register') === true;
    const isUnused = this.hasOnlyClock
      ? !this.plan.hasConnected && !loaded().hasServers()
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

export function getServer(name?: string): ValkeyServer {
  return loaded().presetServer(name);
}
