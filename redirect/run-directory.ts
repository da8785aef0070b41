/**
 * The private temporary directory of one `valkey-ts exec`, through which it communicates with the command's processes.
 * Unlike a socket, a file can be used synchronously: in a preload, and just before a process exits.
 */

import fs from 'node:fs';
import { delimiter, dirname, isAbsolute, join } from 'node:path';
import type { CountedRejection } from '../protocol/refusals/rejection.js';
import { isThere } from '../runtime/probes.js';
import { realPath } from './address.js';
import type { TestMark } from './followed-tests.js';

/** A test's spies must not see these calls. */
const { readFileSync, rmSync, writeFileSync } = fs;

const VARIABLES_FILE = 'variables.json';
const EVENTS_FILE = 'events.jsonl';
/** Beyond this many of a kind, rejections are reported in batches of this size. */
const REJECTION_BATCH = 1000;

/** What a process of the command tells `exec`. An address is given by its `addressKey`. */
export type RunEvent =
  | { readonly kind: 'server-started' | 'skips' | 'test-failed' | 'vitest-listens' }
  | { readonly kind: 'vitest-connected'; readonly localPort: number | undefined }
  | { readonly kind: 'worker-connected'; readonly address: string; readonly worker: string }
  | { readonly kind: 'mark'; readonly worker: string; readonly mark: TestMark }
  | { readonly kind: 'report-written'; readonly path: string }
  | { readonly kind: 'warning'; readonly text: string }
  | ({ readonly kind: 'rejected' } & CountedRejection)
  | { readonly kind: 'connect-failed' | 'connect-recovered'; readonly address: string };

/** Where the scripts of `--programs` are. It exists only with that option. */
export const programsDirectory = (run: string): string => join(run, 'programs');

/** Stores the variables that `exec` has set, for processes that do not inherit them. */
export function writeVariables(run: string, variables: NodeJS.ProcessEnv): void {
  writeFileSync(join(run, VARIABLES_FILE), JSON.stringify(variables));
}

/** Empty if the run has ended. */
export function readVariables(run: string): NodeJS.ProcessEnv {
  return JSON.parse(textOf(join(run, VARIABLES_FILE)) || '{}');
}

/** Tells `exec` about a server in another process, and from now on about what it rejects. */
export function reportServer(
  run: string | undefined,
  { observers }: { readonly observers: ((rejection: CountedRejection) => void)[] },
): void {
  appendEvent(run, { kind: 'server-started' });
  observers.push(({ count, ...rejection }) => {
    const batch = count > REJECTION_BATCH ? REJECTION_BATCH : 1;
    if (count % batch === 0) appendEvent(run, { kind: 'rejected', ...rejection, count: batch });
  });
}

/** @param run - Undefined outside `exec`. */
export function appendEvent(run: string | undefined, event: RunEvent): void {
  if (run === undefined) return;
  try {
    // `appendFileSync` would call the module's current `writeFileSync`.
    writeFileSync(join(run, EVENTS_FILE), `${JSON.stringify(event)}\n`, {
      encoding: 'utf8',
      flag: 'a',
    });
  } catch {
    // The run has ended, or this process may not write there. Neither must fail a test.
  }
}

/** @param cursor - Lets the next call skip the events that this one has returned. */
export function readEvents(run: string, cursor = { offset: 0 }): RunEvent[] {
  const text = textOf(join(run, EVENTS_FILE));
  const lines = text.slice(cursor.offset).split('\n');
  cursor.offset = text.lastIndexOf('\n') + 1;
  lines.pop();
  return lines.flatMap((line) => {
    try {
      return JSON.parse(line);
    } catch {
      return []; // The disk was full.
    }
  });
}

/** While a server restarts, another process could take its port. The mark keeps Node clients away from that. */
export function markDown(run: string, port: number, isDown: boolean): void {
  const path = join(run, `down-${port}`);
  if (!isDown) rmSync(path, { force: true });
  else if (isThere(run)) writeFileSync(path, '');
}

export function isMarkedDown(run: string | undefined, port: number): boolean {
  return run !== undefined && isThere(join(run, `down-${port}`));
}

/** See started-servers.ts. */
export function startedDirectory(run: string): string {
  return join(run, 'servers');
}

/** The directory of the `node` wrapper, which restores the preload after a shell has replaced `NODE_OPTIONS`. */
export function wrapperDirectory(run: string): string {
  return join(run, 'bin');
}

/**
 * Moves the wrapper to the front of `PATH`. Package managers put their own `node` there.
 *
 * nvm switches to its default version unless the path of `node` begins with its own directory. The entry therefore
 * begins where that Node is installed, and leaves by `..`.
 */
export function preferWrapper(env: NodeJS.ProcessEnv, run: string): void {
  if (process.platform === 'win32' || run.includes(delimiter)) return;
  hideWrapper(env, run);
  const directory = nodeDirectory(env);
  // A project without Node must not appear to have it.
  if (directory === undefined) return;
  const start = dirname(directory);
  const depth = Math.max(...[start, realPath(start)].map((path) => path.split('/').length - 1));
  env.PATH = `${start}${'/..'.repeat(depth)}${wrapperDirectory(run)}${delimiter}${env.PATH}`;
}

export function hideWrapper(env: NodeJS.ProcessEnv, run: string): void {
  const isOther = (entry: string) => !entry.endsWith(wrapperDirectory(run));
  if (env.PATH) env.PATH = env.PATH.split(delimiter).filter(isOther).join(delimiter);
}

/** The first absolute directory on `PATH` that has a `node`. */
export function nodeDirectory({ PATH = '' }: NodeJS.ProcessEnv): string | undefined {
  return PATH.split(delimiter).find((one) => isAbsolute(one) && isThere(join(one, 'node')));
}

function textOf(path: string): string {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    return '';
  }
}
