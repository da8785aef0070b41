/** For mocha: `const tests = useServer()`, then `tests.server` in each test. */
import {
  type AddHooks,
  helpersFor,
  type OnFailure,
  type UseCluster,
  type UseServer,
} from './helpers.js';
import { globalHooks, type Hooks } from './hooks.js';
import type { TestRun } from './suite.js';

export type { ClusterForTests, UseClusterOptions } from './cluster-for-tests.js';
export type { UseCluster, UseServer } from './helpers.js';
export type { ServerForTests, UseServerOptions } from './server-for-tests.js';

/** The `this` of a hook. */
interface MochaContext {
  /** The hook itself. */
  readonly test?: { readonly parent: Required<Pick<Hooks, 'afterAll' | 'afterEach'>> };
  readonly currentTest?: {
    readonly state?: string;
    readonly err?: unknown;
    readonly parent: unknown;
    fullTitle(): string;
  };
}

const onFailure: OnFailure = (report, unknown) => {
  const { afterEach } = globalThis as { afterEach?: (hook: (this: MochaContext) => void) => void };
  if (afterEach === undefined) return unknown();
  afterEach(function () {
    const test = this.currentTest;
    if (test?.state === 'failed') report({ title: test.fullTitle(), error: test.err });
  });
};

const addHooks: AddHooks = (suite) => {
  const hooks = globalHooks('', ['before', 'beforeEach', 'after']);
  // mocha loads all files before it runs any.
  suite.isDeclaredEarly = true;
  let current: TestRun | null = null;
  hooks.beforeAll(function (this: MochaContext | undefined) {
    // Hooks that are added now run after all those of the block.
    this?.test?.parent.afterEach(() => current && suite.endTest(current));
    this?.test?.parent.afterAll(() => suite.end());
    return suite.enter();
  });
  hooks.beforeEach(function (this: MochaContext | undefined) {
    // mocha runs one test at a time.
    current = { group: this?.currentTest?.parent, isOver: () => true };
    return suite.startTest(current);
  });
  hooks.afterAll(() => suite.leave());
};

const helpers = helpersFor(addHooks, onFailure);

/** Starts a server for the tests of this suite. Outside of `describe`, mocha shares it with the tests of all files. */
export const useServer: UseServer = helpers.useServer;
/** Starts a cluster for the tests of this suite. */
export const useCluster: UseCluster = helpers.useCluster;
