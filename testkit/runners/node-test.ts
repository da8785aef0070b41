/** For `node:test`: `const tests = useServer()`, then `tests.server` in each test. */
import * as runner from 'node:test';
import { warnOnce } from '../described-servers.js';
import { helpersFor } from '../helpers.js';
import { serversInUse } from '../server-in-use.js';
import { loadingFile } from '../watchers/boundaries.js';
import { addNodeHooks, afterNodeTests } from '../watchers/node-test.js';

const hooks = { afterAll: runner.after, beforeAll: runner.before, beforeEach: runner.beforeEach };
const ROOT = '<root>';
/** With isolation, the process that has this flag loads no test file. */
const HAS_ALL_FILES = process.execArgv.some((flag) => /^--test(-isolation=none)?$/.test(flag));

// A block that the runner has filtered out runs none of its hooks.
afterNodeTests(() => serversInUse.releaseProcess());

export const { useCluster, useServer } = helpersFor((suite) => {
  if (HAS_ALL_FILES && (runner.getTestContext()?.name ?? ROOT) === ROOT)
    suite.sharedTopLevel = loadingFile();
  addNodeHooks(suite, hooks, warnOnce);
});
