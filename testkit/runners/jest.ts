/**
 * For jest, and other test runners with the same global hooks: `const tests = useServer()`, then `tests.server` in each
 * test.
 */

import { type AddHooks, helpersFor } from '../helpers.js';
import { addJestHooks, circusState } from '../watchers/jest.js';
import { vitestWorker } from '../watchers/vitest.js';
import { addPlainHooks, globalHooks } from './hooks.js';
import { hookIntoVitest } from './vitest-hooks.js';

const addHooks: AddHooks = (suite) => {
  const state = circusState();
  if (state !== undefined) addJestHooks(suite, globalHooks(), state);
  else if (vitestWorker() !== undefined) hookIntoVitest(suite, globalHooks());
  else addPlainHooks(suite, globalHooks());
};

export const { useCluster, useServer } = helpersFor(addHooks);
