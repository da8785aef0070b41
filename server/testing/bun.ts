/** For `bun test`: `const tests = useServer()`, then `tests.server` in each test. */
import { afterAll, beforeAll, beforeEach } from 'bun:test';
import { helpersFor, type UseCluster, type UseServer } from './helpers.js';

export type { ClusterForTests } from './cluster-for-tests.js';
export type { UseCluster, UseServer } from './helpers.js';
export type { ServerForTests } from './server-for-tests.js';

// Bun does not tell a hook whether its test has failed.
const helpers = helpersFor({ afterAll, beforeAll, beforeEach }, (_, unknown) => unknown());

/** Starts a server for the tests of this file or suite. */
export const useServer: UseServer = helpers.useServer;
/** Starts a cluster for the tests of this file or suite. */
export const useCluster: UseCluster = helpers.useCluster;
