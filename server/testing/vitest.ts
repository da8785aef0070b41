/** For vitest: `const tests = useServer()`, then `tests.server` in each test. */
import { afterAll, afterEach, beforeAll, beforeEach } from 'vitest';
import { failureInVitest } from './failure-reports.js';
import { helpersFor, type OnFailure, type UseCluster, type UseServer } from './helpers.js';

export type { ClusterForTests } from './cluster-for-tests.js';
export type { UseCluster, UseServer } from './helpers.js';
export type { ServerForTests } from './server-for-tests.js';

const onFailure: OnFailure = (report) =>
  void afterEach(({ task }) => failureInVitest(task, report));

const helpers = helpersFor(
  {
    beforeAll: (hook) => void beforeAll(hook),
    beforeEach: (hook) => void beforeEach(hook),
    afterAll: (hook) => void afterAll(hook),
  },
  onFailure,
);

/** Starts a server for the tests of this file or suite. */
export const useServer: UseServer = helpers.useServer;
/** Starts a cluster for the tests of this file or suite. */
export const useCluster: UseCluster = helpers.useCluster;
