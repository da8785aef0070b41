/** For vitest: `const tests = useServer()`, then `tests.server` in each test. */
import { afterAll, afterEach, beforeAll, beforeEach } from 'vitest';
import { helpersFor, type OnFailure, type UseCluster, type UseServer } from './helpers.js';
import { addVitestHooks } from './hooks.js';
import { failureInVitest } from './vitest-failures.js';

export type { ClusterForTests, UseClusterOptions } from './cluster-for-tests.js';
export type { UseCluster, UseServer } from './helpers.js';
export type { ServerForTests, UseServerOptions } from './server-for-tests.js';

const onFailure: OnFailure = (report) =>
  void afterEach(({ task }) => failureInVitest(task, report));

const helpers = helpersFor(
  (suite) => addVitestHooks(suite, { afterAll, afterEach, beforeAll, beforeEach }),
  onFailure,
);

/** Starts a server for the tests of this file or suite. */
export const useServer: UseServer = helpers.useServer;
/** Starts a cluster for the tests of this file or suite. */
export const useCluster: UseCluster = helpers.useCluster;
