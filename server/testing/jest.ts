/**
 * For jest, and other test runners with the same global hooks: `const tests = useServer()`, then `tests.server` in each
 * test.
 */
import { type Hooks, helpersFor, type UseCluster, type UseServer } from './helpers.js';

export type { ClusterForTests } from './cluster-for-tests.js';
export type { UseCluster, UseServer } from './helpers.js';
export type { ServerForTests } from './server-for-tests.js';

const helpers = helpersFor({
  beforeAll: (hook) => globalHooks().beforeAll(hook),
  beforeEach: (hook) => globalHooks().beforeEach(hook),
  afterAll: (hook) => globalHooks().afterAll(hook),
});

/** Starts a server for the tests of this file or suite. */
export const useServer: UseServer = helpers.useServer;
/** Starts a cluster for the tests of this file or suite. */
export const useCluster: UseCluster = helpers.useCluster;

function globalHooks(): Hooks {
  const hooks = globalThis as unknown as Partial<Hooks>;
  if (hooks.beforeAll && hooks.beforeEach && hooks.afterAll) return hooks as Hooks;
  throw new Error('Cannot use a server: there are no global beforeAll, beforeEach and afterAll');
}
