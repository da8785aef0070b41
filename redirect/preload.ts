/**
 * The preload: Node runs it through `NODE_OPTIONS` in the descendants of `valkey-ts exec` and of tests,
 * and each entry point for tests loads it too. It must not import the engine.
 */
import { fileURLToPath } from 'node:url';
import { addressGuard, type Outside } from './address-guard.js';
import type { FollowedTests } from './followed-tests.js';
import { TRIED_NODES } from './node-options.js';
import { Redirector } from './redirector.js';
import { TestWatcher } from './runners/watcher.js';

delete process.env[TRIED_NODES];
if (addressGuard.outside === null)
  addressGuard.setOutside(new Redirector(fileURLToPath(import.meta.url)));

const outside = addressGuard.outside as Outside;

/** Begins to follow the tests of this thread, unless that has been done. */
export function followTests(): FollowedTests {
  outside.tests ??= new TestWatcher(() => outside.routes);
  return outside.tests;
}

if (outside.routes?.report) followTests();

/** mocha reads this export of a module that it has loaded with `--require`, which `exec` puts into `MOCHA_OPTIONS`. */
export const mochaHooks = {
  beforeAll(this: object): void {
    outside.tests?.watchMocha(this);
  },
};

export { addressGuard };
