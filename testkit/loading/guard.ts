/** Guards this thread and its descendants. Each entry point for tests loads it, before the library. */
import { prepareDate } from '../skip/early-date.js';
import { requireOnce } from './main-realm.js';

type PreloadModule = typeof import('./preload.js');
type ProjectModule = typeof import('./project.js');
type LibraryModule = typeof import('./library.js');
type ReportsModule = typeof import('../test-reports.js');

const preload = requireOnce('./preload.cjs') as PreloadModule;
export const { addressGuard, mochaHooks } = preload;

addressGuard.outside?.useProject((requireOnce('./project.cjs') as ProjectModule).readProject);
// jest has a cache of its own.
addressGuard.reachLoadedClients(require.cache);

if (process.env.VALKEY_TS_REPORT) {
  // jest allows no `require` between tests.
  const { library } = require('./library.cjs') as LibraryModule;
  const reporter = () => (library()['testkit/test-reports.ts'] as ReportsModule).reporter;
  preload.followTests().addRealm(globalThis, reporter);
}

prepareDate();

/** jest names the test file only after its `setupFiles`, so each later entry point calls this again. */
export { prepareDate };
