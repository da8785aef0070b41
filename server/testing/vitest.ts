/** For vitest: `const tests = useServer()`, then `tests.server` in each test. */
import { afterAll, beforeAll, beforeEach } from 'vitest';
import { helpersFor, type UseCluster, type UseServer } from './helpers.js';

export type { ClusterForTests } from './cluster-for-tests.js';
export type { UseCluster, UseServer } from './helpers.js';
export type { ServerForTests } from './server-for-tests.js';

const helpers = helpersFor({
  beforeAll: (hook) => void beforeAll(hook),
  beforeEach: (hook) => void beforeEach(hook),
  afterAll: (hook) => void afterAll(hook),
});

/** Starts a server for the tests of this file or suite. */
export const useServer: UseServer = helpers.useServer;
/** Starts a cluster for the tests of this file or suite. */
export const useCluster: UseCluster = helpers.useCluster;
