/**
 * For jest, and other test runners with the same global hooks: `const tests = useServer()`, then `tests.server` in each
 * test.
 */
import {
  type AddHooks,
  helpersFor,
  type OnFailure,
  type UseCluster,
  type UseServer,
} from './helpers.js';
import { addPlainHooks, addVitestHooks, globalHooks } from './hooks.js';
import { addJestHooks, type CircusEntry, circusState } from './jest-circus.js';
import { failureInVitest, type VitestTask } from './vitest-failures.js';

export type { ClusterForTests, UseClusterOptions } from './cluster-for-tests.js';
export type { UseCluster, UseServer } from './helpers.js';
export type { ServerForTests, UseServerOptions } from './server-for-tests.js';

const onFailure: OnFailure = (report, unknown) => {
  const { afterEach } = globalThis as {
    afterEach?: (hook: (context: { task: VitestTask }) => void) => void;
  };
  const state = circusState();
  if (afterEach && '__vitest_worker__' in globalThis)
    return afterEach(({ task }) => failureInVitest(task, report));
  if (afterEach === undefined || state === undefined) return unknown();
  afterEach(() => {
    const test = state.currentlyRunningTest;
    if (!test?.errors?.length) return;
    const names = ({ name, parent }: CircusEntry): string[] =>
      parent ? [...names(parent), name] : [];
    report({ title: names(test).join(' > '), error: test.errors.flat()[0] });
  });
};

const addHooks: AddHooks = (suite) => {
  const state = circusState();
  if (state !== undefined) addJestHooks(suite, globalHooks(), state);
  else if ('__vitest_worker__' in globalThis) addVitestHooks(suite, globalHooks());
  else addPlainHooks(suite, globalHooks());
};

const helpers = helpersFor(addHooks, onFailure);

/** Starts a server for the tests of this file or suite. */
export const useServer: UseServer = helpers.useServer;
/** Starts a cluster for the tests of this file or suite. */
export const useCluster: UseCluster = helpers.useCluster;
