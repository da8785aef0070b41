/** Turns on the clock `skip` for this test file. Its code is loaded only then. */

import { runInThisContext } from 'node:vm';
import { testFile } from '../in-process/connection/test-file.js';
import { tell } from '../in-process/report/failures.js';
import { skipping } from '../in-process/start.js';
import { asksToSkip, NO_FILE, type ProjectFile } from '../project/project-file.js';
import { addressGuard } from '../redirect/address-guard.js';
import { currentRun } from '../redirect/inheritance.js';
import { appendEvent } from '../redirect/run-directory.js';
import { runningFile } from './skip/early-date.js';
import { ServerTime } from './skip/server-time.js';
import { startSkipping } from './skip/skipping-time.js';
import { type MochaContext, onMochaFile } from './watchers/mocha.js';
import { atWorkerEnd, vitestWorker } from './watchers/vitest.js';

const IS_MAIN_REALM = runInThisContext('globalThis') === globalThis;

/** What the running suite says of jumps; undefined if none runs, or it names no clock. */
export const suiteClock = { skips: (): boolean | undefined => undefined };

/** Whether the environment or the project file asks for it, for all tests. */
function skipsEverywhere(): boolean {
  return asksToSkip((addressGuard.outside?.project?.file ?? NO_FILE) as ProjectFile);
}

/** Whether this process only starts the tests. Its servers, as for a global setup, run in real time. */
function isLauncher(): boolean {
  const { argv, env, execArgv } = process;
  if (env.VITEST) return !('__vitest_worker__' in globalThis);
  if (execArgv.includes('--test'))
    return !execArgv.some((flag) => /(^|isolation=)none$/.test(flag));
  return /[\\/](jest|vitest|ava|tap)(\.[cm]?js)?$/.test(argv[1] ?? '') && !env.JEST_WORKER_ID;
}

/** Whether Node has loaded the preset into a process of jest or vitest, before the runner. */
function isBeneathRunner(): boolean {
  const { argv, env, execArgv } = process;
  return (
    IS_MAIN_REALM &&
    /[\\/](jest|vitest)(\.[cm]?js)?$|[\\/](jest-worker|tinypool|vitest)[\\/](build|dist)[\\/]/.test(
      argv[1] ?? '',
    ) &&
    `${execArgv} ${env.NODE_OPTIONS}`.includes('valkey-ts/register')
  );
}

/** mocha runs all files in one process. */
let mochaFile: string | undefined;

/** Call it in a `before` hook of mocha's root. */
export function followMochaFiles(context: object): void {
  if (skipping.newClock !== null)
    onMochaFile(context as MochaContext, (file) => (mochaFile = file));
}

/**
 * Call it before a test server starts.
 *
 * @returns The clock to start it with.
 * @throws {Error} When this runtime cannot skip.
 */
export function prepareClock<T>(clock: T): T | 'timers' {
  const isEverywhere = skipsEverywhere();
  if (skipping.newClock !== null || (clock !== 'skip' && !isEverywhere)) return clock;
  if (process.versions.bun || process.versions.deno)
    throw new Error(
      "Cannot use the clock 'skip': it needs Node. Run the tests there, or use the clock 'manual'",
    );
  if (isEverywhere && isBeneathRunner())
    throw new Error(
      "valkey-ts: cannot use the clock 'skip': jest and vitest must load the preset themselves, so that each test file gets it. Remove valkey-ts/register from Node's options, and use jest's --preset valkey-ts, or vitest's setupFiles",
    );
  appendEvent(currentRun(), { kind: 'skips' });
  if (isLauncher()) return clock === 'skip' ? 'timers' : clock;
  const mayJump = (): boolean => suiteClock.skips() ?? isEverywhere;
  const time = startSkipping(globalThis, {
    mayJump,
    haveTestsEnded: () => addressGuard.haveTestsEnded,
    open: addressGuard.openClients(),
    file: () => mochaFile ?? runningFile(globalThis),
    isLauncher: () => addressGuard.activePreset?.isLauncher() ?? false,
    tell,
  });
  skipping.newClock = () => new ServerTime(time);
  testFile.atEnd(() => time.close());
  const worker = vitestWorker();
  if (worker !== undefined) atWorkerEnd(worker, () => time.endFile());
  if (IS_MAIN_REALM) process.once('exit', () => time.endFile());
  return clock;
}
