/** `require('valkey-ts/vitest')`. vitest itself cannot be required, so this takes the hooks of `globals: true`. */

import { helpersFor, type OnFailure } from './helpers.js';
import { addVitestHooks, globalHooks } from './hooks.js';
import { failureInVitest, type VitestTask } from './vitest-failures.js';

const onFailure: OnFailure = (report, unknown) => {
  const { afterEach } = globalThis as {
    afterEach?: (hook: (context: { task: VitestTask }) => void) => void;
  };
  if (afterEach === undefined || !('__vitest_worker__' in globalThis)) return unknown();
  afterEach(({ task }) => failureInVitest(task, report));
};

const ADVICE = ": import valkey-ts/vitest instead of requiring it, or set vitest's `globals: true`";

export const { useCluster, useServer } = helpersFor(
  (suite) => addVitestHooks(suite, globalHooks(ADVICE)),
  onFailure,
);
