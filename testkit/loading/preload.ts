/**
 * The preload: Node runs it through `NODE_OPTIONS` in the descendants of `valkey-ts exec` and of tests,
 * and each entry point for tests loads it too. It must not import the engine.
 */
import { fileURLToPath } from 'node:url';
import { addressGuard } from '../../redirect/address-guard.js';
import type { FollowedTests } from '../../redirect/followed-tests.js';
import { TRIED_NODES } from '../../redirect/node-options.js';
import { redirectThread } from '../../redirect/redirector.js';
import { TestWatcher } from '../watchers/watcher.js';

delete process.env[TRIED_NODES];
const outside = redirectThread(fileURLToPath(import.meta.url));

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
