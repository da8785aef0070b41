/** For `node:test`: `const tests = useServer()`, then `tests.server` in each test. */
import { after, afterEach, before, beforeEach } from 'node:test';
import { helpersFor, type OnFailure, type UseCluster, type UseServer } from './helpers.js';

export type { ClusterForTests } from './cluster-for-tests.js';
export type { UseCluster, UseServer } from './helpers.js';
export type { ServerForTests } from './server-for-tests.js';

/** Node 20.12 and later have `passed` and `error`. */
interface EndedTest {
  readonly name: string;
  readonly fullName?: string;
  readonly passed?: boolean;
  readonly error?: { readonly cause?: unknown; readonly failureType?: string } | null;
}

const onFailure: OnFailure = (report, unknown) =>
  afterEach((context) => {
    const { error, name, fullName = name, passed } = context as EndedTest;
    if (passed === undefined) return unknown();
    // A subtest has left its own report.
    if (passed || !error || error.failureType === 'subtestsFailed') return;
    report({ title: fullName, error: error.cause ?? error });
  });

const helpers = helpersFor(
  {
    beforeAll: (hook) => before(hook),
    beforeEach: (hook) => beforeEach(hook),
    afterAll: (hook) => after(hook),
  },
  onFailure,
);

/** Starts a server for the tests of this file or suite. */
export const useServer: UseServer = helpers.useServer;
/** Starts a cluster for the tests of this file or suite. */
export const useCluster: UseCluster = helpers.useCluster;
