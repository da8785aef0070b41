/**
 * For jest, and other test runners with the same global hooks: `const tests = useServer()`, then `tests.server` in each
 * test.
 */
import { failureInVitest, type VitestTask } from './failure-reports.js';
import { globalHooks } from './global-hooks.js';
import { helpersFor, type OnFailure, type UseCluster, type UseServer } from './helpers.js';

export type { ClusterForTests } from './cluster-for-tests.js';
export type { UseCluster, UseServer } from './helpers.js';
export type { ServerForTests } from './server-for-tests.js';

/** A test or `describe` block of jest-circus. */
interface CircusEntry {
  readonly name: string;
  readonly parent?: CircusEntry;
  /** Each is an error, or a pair of what was thrown and an error with the stack of the test's definition. */
  readonly errors?: readonly unknown[];
}

const onFailure: OnFailure = (report, unknown) => {
  const { afterEach } = globalThis as {
    afterEach?: (hook: (context: { task: VitestTask }) => void) => void;
  };
  // jest gives its hooks no result. Its state, under this symbol since version 27, has it.
  const state = Object.getOwnPropertySymbols(globalThis).find(
    ({ description }) => description === 'JEST_STATE_SYMBOL',
  );
  if (afterEach && '__vitest_worker__' in globalThis)
    return afterEach(({ task }) => failureInVitest(task, report));
  if (afterEach === undefined || state === undefined) return unknown();
  afterEach(() => {
    const test: CircusEntry | null = Reflect.get(globalThis, state).currentlyRunningTest;
    if (!test?.errors?.length) return;
    const names = ({ name, parent }: CircusEntry): string[] =>
      parent ? [...names(parent), name] : [];
    report({ title: names(test).join(' > '), error: test.errors.flat()[0] });
  });
};

const helpers = helpersFor(globalHooks(), onFailure);

/** Starts a server for the tests of this file or suite. */
export const useServer: UseServer = helpers.useServer;
/** Starts a cluster for the tests of this file or suite. */
export const useCluster: UseCluster = helpers.useCluster;
