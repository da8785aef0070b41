/**
 * The clock `skip` needs a stand-in for `Date`. `useServer` asks for that clock only after the imports of the test file, which may
 * have kept the real class. So the entry points look at the file's text first. Other files keep Node's class.
 */

import { orElse } from '../../runtime/probes.js';
import { standInForDate } from './date-class.js';

const ASKS_FOR_SKIP = /\bclock\b\W*['"`]skip['"`]/;

interface RunnerGlobals {
  readonly __vitest_worker__?: { readonly filepath?: string };
  readonly expect?: { getState?(): { readonly testPath?: string } };
}

/** The test file that jest or vitest runs in a realm. */
export function runningFile(realm: object): string | undefined {
  const { __vitest_worker__: vitest, expect } = realm as RunnerGlobals;
  return vitest?.filepath ?? expect?.getState?.().testPath;
}

export function prepareDate(): void {
  // Unlike an import, this gives no mock.
  const { readFileSync } = process.getBuiltinModule('node:fs');
  const asks = (file: string): boolean =>
    /\.[cm]?[jt]sx?$/.test(file) &&
    ASKS_FOR_SKIP.test(orElse('', () => readFileSync(file, 'latin1')));
  const file = runningFile(globalThis);
  if ((file ? [file] : process.argv.slice(1)).some(asks)) standInForDate(globalThis);
}
