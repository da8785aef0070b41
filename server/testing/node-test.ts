/** For `node:test`: `const tests = useServer()`, then `tests.server` in each test. */
import { after, afterEach, before, beforeEach, type TestContext } from 'node:test';
import {
  type AddHooks,
  helpersFor,
  type OnFailure,
  type UseCluster,
  type UseServer,
} from './helpers.js';
import type { TestRun } from './suite.js';

export type { ClusterForTests, UseClusterOptions } from './cluster-for-tests.js';
export type { UseCluster, UseServer } from './helpers.js';
export type { ServerForTests, UseServerOptions } from './server-for-tests.js';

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

function runOf(context: TestContext): TestRun {
  // Node 20.16 and later have `fullName`, which begins with the names of the enclosing blocks.
  const { fullName, name } = context as EndedTest;
  const group = fullName?.slice(0, fullName.length - name.length);
  return { id: context.signal, group, isOver: () => context.signal.aborted };
}

const addHooks: AddHooks = (suite) => {
  before(() => suite.enter());
  beforeEach((context) => {
    const test = runOf(context as TestContext);
    // This hook runs after those of `afterEach`.
    (context as TestContext).after(() => suite.endTest(test));
    return suite.startTest(test);
  });
  after(() => suite.leave());
  // A hook that is added after the block's function has returned runs after all those of the block.
  void Promise.resolve().then(() => after(() => suite.end()));
};

const helpers = helpersFor(addHooks, onFailure);

/** Starts a server for the tests of this file or suite. */
export const useServer: UseServer = helpers.useServer;
/** Starts a cluster for the tests of this file or suite. */
export const useCluster: UseCluster = helpers.useCluster;
