/** The reports of the failed tests that use the servers of this realm: see testkit/watchers/watcher.ts. */
import { hasEventsSince } from '../in-process/report/excerpt.js';
import { TestReports } from '../in-process/report/test-reports.js';
import { addressGuard } from '../redirect/address-guard.js';
import type { TestReporter } from '../redirect/followed-tests.js';
import { inheritedRoutes } from '../redirect/routes.js';
import { appendEvent } from '../redirect/run-directory.js';
import { elapsedNow } from '../runtime/true-timers.js';
import { serversInUse } from './server-in-use.js';

const isWorker = process.send !== undefined || process.env.NODE_TEST_CONTEXT !== undefined;
const reports = new TestReports({
  pid: isWorker ? process.ppid : process.pid,
  written: (path) =>
    appendEvent(inheritedRoutes().run?.directory, { kind: 'report-written', path }),
});

export const reporter: TestReporter = {
  // The preset replaces the servers of `exec`.
  servesTest: (startMs) =>
    addressGuard.activePreset !== null ||
    serversInUse.reported().some((nodes) => hasEventsSince(nodes, startMs)),
  capture({ id, marks, startMs }, env) {
    const test = { id, startMs, failedMs: elapsedNow(), worker: '', marksOf: () => marks };
    // That a test has never connected may be the cause of its failure.
    if (addressGuard.activePreset !== null && serversInUse.reported().length === 0)
      serversInUse.defaultServer();
    const servers = serversInUse.reported();
    if (servers.length > 0) reports.capture(servers, test, env);
  },
  finish(id, failure) {
    reports.finish(id, failure, elapsedNow());
    // The runner may end this worker next.
    reports.flush();
  },
};
