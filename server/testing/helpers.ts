/** `useServer` and `useCluster`, for the hooks of any test runner. */
import type { ClusterOptions, ManualClock, ServerOptions } from '../index.js';
import { ClusterForTests } from './cluster-for-tests.js';
import { type Failure, reportFailure, reportFolder, tell } from './failure-reports.js';
import { ServerForTests } from './server-for-tests.js';
import { expectServer } from './server-in-use.js';

/** The hooks of a test runner. */
export interface Hooks {
  beforeAll(hook: () => Promise<void>): void;
  beforeEach(hook: () => Promise<void>): void;
  afterAll(hook: () => Promise<void>): void;
}

/**
 * Has `report` called after each failed test of the present file or suite, before the next one begins.
 *
 * @param unknown - To be called if the runner does not tell whether a test has failed.
 * @internal
 */
export type OnFailure = (report: (failure: Failure) => void, unknown: () => void) => void;

/** The type of `useServer` for each test runner. */
export interface UseServer {
  /**
   * Starts a server for the tests of a file or suite. It is reset before each test, and stops after the last one.
   * Clients of `valkey-ts/ioredis` connect to it by themselves; other clients need `server.url`.
   */
  (options: ServerOptions & { readonly clock: 'manual' }): ServerForTests<ManualClock>;
  (options?: ServerOptions): ServerForTests;
}

/** The type of `useCluster` for each test runner. */
export interface UseCluster {
  /**
   * Starts a cluster for the tests of a file or suite. It is reset before each test, and stops after the last one.
   * `Cluster` of `valkey-ts/ioredis` connects to it by itself; other clients need `cluster.url`.
   */
  (options: ClusterOptions & { readonly clock: 'manual' }): ClusterForTests<ManualClock>;
  (options?: ClusterOptions): ClusterForTests;
}

type ForTests = ServerForTests<ManualClock> | ClusterForTests<ManualClock>;

/** @internal */
export function helpersFor(
  hooks: Hooks,
  onFailure: OnFailure,
): { useServer: UseServer; useCluster: UseCluster } {
  // Code under test may create its clients before `useServer` is called: they wait for the server.
  expectServer();
  /** The servers and clusters whose tests have ended, but which may still be running. */
  const finished: ForTests[] = [];
  let hasApologized = false;
  const apologize = () => {
    if (!hasApologized)
      tell('this runner does not tell which tests fail: call server.report() yourself');
    hasApologized = true;
  };
  const use = <T extends ForTests>(tests: T, { addresses }: ServerOptions): T => {
    // Code that is imported after this call may connect to the addresses at once.
    if (addresses !== undefined) tests.create();
    hooks.beforeAll(async () => {
      // Clients that are still connected to an earlier server reconnect to the new one.
      for (const one of finished.splice(0)) await one.close();
      await tests.begin();
    });
    hooks.beforeEach(() => tests.prepareTest());
    const report = (failure: Failure) => {
      if (tests.subject !== null) reportFailure(tests.subject, failure);
    };
    if (reportFolder() !== '') onFailure(report, apologize);
    hooks.afterAll(async () => {
      finished.push(tests);
      tests.leave();
    });
    return tests;
  };
  return {
    useServer: (options: ServerOptions = {}) =>
      use(new ServerForTests<ManualClock>(options), options),
    useCluster: (options: ClusterOptions = {}) =>
      use(new ClusterForTests<ManualClock>(options), options),
  };
}
