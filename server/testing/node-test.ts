/** For `node:test`: `const tests = useServer()`, then `tests.server` in each test. */
import { after, before, beforeEach } from 'node:test';
import { helpersFor, type UseCluster, type UseServer } from './helpers.js';

export type { ClusterForTests } from './cluster-for-tests.js';
export type { UseCluster, UseServer } from './helpers.js';
export type { ServerForTests } from './server-for-tests.js';

const helpers = helpersFor({
  beforeAll: (hook) => before(hook),
  beforeEach: (hook) => beforeEach(hook),
  afterAll: (hook) => after(hook),
});

/** Starts a server for the tests of this file or suite. */
export const useServer: UseServer = helpers.useServer;
/** Starts a cluster for the tests of this file or suite. */
export const useCluster: UseCluster = helpers.useCluster;
