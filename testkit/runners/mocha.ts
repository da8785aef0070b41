/** For mocha: `const tests = useServer()`, then `tests.server` in each test. */
import { addressGuard } from '../../redirect/address-guard.js';
import { helpersFor } from '../helpers.js';
import { addMochaHooks } from '../watchers/mocha.js';
import { globalHooks } from './hooks.js';

export const { useCluster, useServer } = helpersFor((suite) => {
  const hooks = globalHooks('', ['before', 'beforeEach', 'after']);
  // mocha loads all files before it runs any.
  suite.isDeclaredEarly = true;
  addMochaHooks(suite, hooks, (context) => addressGuard.outside?.tests?.watchMocha(context));
});
