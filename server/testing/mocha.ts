/** For mocha: `const tests = useServer()`, then `tests.server` in each test. */
import { globalHooks } from './global-hooks.js';
import { helpersFor, type OnFailure, type UseCluster, type UseServer } from './helpers.js';

export type { ClusterForTests } from './cluster-for-tests.js';
export type { UseCluster, UseServer } from './helpers.js';
export type { ServerForTests } from './server-for-tests.js';

/** The `this` of a hook. */
interface MochaContext {
  readonly currentTest?: { readonly state?: string; readonly err?: unknown; fullTitle(): string };
}

const onFailure: OnFailure = (report, unknown) => {
  const { afterEach } = globalThis as { afterEach?: (hook: (this: MochaContext) => void) => void };
  if (afterEach === undefined) return unknown();
  afterEach(function () {
    const test = this.currentTest;
    if (test?.state === 'failed') report({ title: test.fullTitle(), error: test.err });
  });
};

const helpers = helpersFor(globalHooks('', ['before', 'beforeEach', 'after']), onFailure);

/** Starts a server for the tests of this suite. Outside of `describe`, mocha gives it to the tests of all files. */
export const useServer: UseServer = helpers.useServer;
/** Starts a cluster for the tests of this suite. */
export const useCluster: UseCluster = helpers.useCluster;
