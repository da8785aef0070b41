/** `valkey-ts up -d`, `down` and `status`: they start, stop and describe an `up` in another process. */

import { spawn } from 'node:child_process';
import {
  appendFileSync,
  closeSync,
  openSync,
  readdirSync,
  readFileSync,
  rmdirSync,
  rmSync,
  statSync,
} from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { Command } from 'commander';
import { tell } from '../../in-process/report/failures.js';
import { isLocked, lockedName, takeLock } from '../../persistence/system-lock.js';
import {
  hasOwner,
  lastUp,
  OWNER_LOCK,
  rejectOlderUp,
  requestStop,
  runningUp,
  type UpRecord,
  upAt,
} from '../../project/development.js';
import { projectAt } from '../../project/directories.js';
import { ownCommand } from '../../project/invocation.js';
import { SystemClock, sleep } from '../../runtime/clock.js';
import { isThere, orElse } from '../../runtime/probes.js';
import { renameFile } from '../../runtime/rename.js';
import { systemErrorText } from '../../runtime/strerror.js';
import type { ExecArguments } from '../exec/arguments.js';
import { declaresEdit } from '../exec/owners.js';
import type { RunPlan } from '../exec/run-plan.js';
import { checkAddresses } from '../exec/sockets.js';
import { keepsData } from './data.js';
import { checkDumps } from './dumps.js';
import { differenceTo, LOG_VARIABLE, linesOf, POLL_MS } from './record.js';

const LOG = 'up.log';
/** A larger log is put aside at the next startup. */
const MAX_LOG_BYTES = 1_000_000;
/** Loading or saving a large dataset takes minutes. */
const MAX_WAIT_MS = 600_000;
const SILENT_MS = 5000;

/** @param what - Completes "waiting for the servers to". */
async function waitFor(what: string, isDone: () => unknown): Promise<void> {
  const clock = new SystemClock();
  const endMs = clock.elapsedMs() + MAX_WAIT_MS;
  const notice = clock.after(SILENT_MS, () => tell(`waiting for the servers to ${what}`));
  while (!isDone() && clock.elapsedMs() < endMs) await sleep(clock, POLL_MS);
  notice.cancel();
  if (clock.elapsedMs() >= endMs)
    throw new Error(`the servers did not ${what} within 10 minutes. See valkey-ts status`);
}

/** The running `up`, once any that is starting has succeeded or failed. */
export async function settledUp(directory: string): Promise<UpRecord | undefined> {
  await waitFor('start', () => runningUp(directory) ?? !hasOwner(directory));
  return runningUp(directory);
}

/**
 * @param isDeleting - Whether their data is about to be deleted, so that it does not matter if they could save it.
 * @throws {Error} When they have not stopped cleanly.
 */
async function stopUp(directory: string, isDeleting = false): Promise<void> {
  const pid = runningUp(directory)?.pid;
  await waitFor('stop', () => !hasOwner(directory) || requestStop(directory, isDeleting));
  const last = lastUp(directory);
  // The exit code of a run with a command is the command's.
  if (!isDeleting && last?.log && last.pid === pid && last.exitCode !== 0)
    throw new Error(`the servers have stopped with an error. See ${join(directory, last.log)}`);
}

/** Starts `up` in the background, and returns when its servers answer. One that is outdated is restarted. */
export async function detach(directory: string, plan: RunPlan, args: ExecArguments): Promise<void> {
  const running = await settledUp(directory);
  if (running !== undefined) {
    const difference =
      differenceTo(running, plan, args) ??
      (declaresEdit(args.declared) ? 'their data is to move' : undefined);
    if (running.hasCommand)
      throw new Error(
        'the servers already run, but only as long as a command. End it, or stop them with valkey-ts down',
      );
    if (difference === undefined)
      return ['the servers already run', ...linesOf(directory, running)].forEach(tell);
    if (running.log === undefined || (running.settings.given && args.given.length === 0))
      throw new Error(
        `the servers already run, but ${difference}. Stop them with valkey-ts down, and start them with the settings that you want`,
      );
    // An edit that would be rejected must not take them down.
    checkDumps(directory, plan, args);
    const sockets = plan.servers.flatMap((one) => one.sockets);
    await checkAddresses(
      [],
      sockets.filter((one) => one.port !== 0 && upAt(one.port, dirname(directory)) !== directory),
      null,
    );
    tell(`restarting the servers, because ${difference}`);
    await stopUp(directory);
  }
  const path = join(directory, LOG);
  const sizeOf = (): number => statSync(path, { throwIfNoEntry: false })?.size ?? 0;
  if (sizeOf() > MAX_LOG_BYTES) renameFile(path, `${path}.old`);
  const [start, log] = [sizeOf(), openSync(path, 'a', 0o600)];
  const [file, ...words] = [...ownCommand(), 'up', ...args.inForeground];
  const env = { ...process.env, [LOG_VARIABLE]: LOG };
  const child = spawn(file as string, words, {
    detached: true,
    env,
    stdio: ['ignore', log, log],
    windowsHide: true,
  });
  closeSync(log);
  let hasEnded = false;
  child
    .on('exit', () => (hasEnded = true))
    .on('error', ({ message }) => {
      tell(message);
      hasEnded = true;
    });
  await waitFor('start', () => hasEnded || runningUp(directory)?.pid === child.pid);
  child.unref();
  // Another `up` may have been quicker.
  const record = hasEnded ? await settledUp(directory) : undefined;
  if (record !== undefined) return detach(directory, plan, args);
  process.stderr.write(readFileSync(path).subarray(start));
  if (hasEnded) checkLog(path);
  if (hasEnded && running)
    tell('the servers have stopped, and their data is kept. Undo the edit, or follow that advice');
  if (hasEnded) process.exitCode = 1;
}

/** @throws {Error} When the log cannot grow, and so may be missing the reason of a failure. */
function checkLog(path: string): void {
  try {
    appendFileSync(path, '\n');
  } catch (cause) {
    throw new Error(`cannot write ${path}: ${systemErrorText(cause)}`, { cause });
  }
}

export async function down(given: readonly string[]): Promise<void> {
  const { volumes } = new Command('valkey-ts down')
    .description("Stops the project's development servers. Their data stays. See docs/up.md.")
    .option('-v, --volumes', 'also delete their data')
    .parse(given, { from: 'user' })
    .opts();
  const directory = projectAt(process.cwd()).data;
  rejectOlderUp(directory);
  const isRunning = hasOwner(directory);
  const data = resolve(directory, lastUp(directory)?.data ?? '');
  if (isRunning) await stopUp(directory, volumes === true && data === directory);
  tell(isRunning ? 'the servers have stopped' : `no servers run for ${dirname(directory)}`);
  if (volumes && isThere(directory)) deleteData(directory, data);
}

/** @throws {Error} When another process uses it, or `data` is a directory that the user has chosen. */
function deleteData(directory: string, data: string): void {
  if (data !== directory && keepsData(data))
    throw new Error(
      `nothing was deleted, because the data is in ${data}, which --dir has chosen and may have other files. Delete it yourself`,
    );
  const lock = takeLock(directory, OWNER_LOCK);
  try {
    const entries = readdirSync(directory, { recursive: true, withFileTypes: true });
    const isOwn = (name: string): boolean => name !== OWNER_LOCK && lockedName(name) === OWNER_LOCK;
    const isHeld = ({ name, parentPath }: (typeof entries)[0]): boolean =>
      !isOwn(name) && lockedName(name) !== name && isLocked(parentPath, lockedName(name));
    if (lock === null || entries.some(isHeld))
      throw new Error(`nothing was deleted, because another process uses ${directory}`);
    // If this is interrupted, the records still say whose the remaining data is.
    const names = readdirSync(directory).filter((name) => !isOwn(name));
    for (const name of names.sort(
      (a, b) => Number(a.endsWith('.json')) - Number(b.endsWith('.json')),
    ))
      rmSync(join(directory, name), { recursive: true, force: true });
  } finally {
    lock?.release();
  }
  // It may be a link or a mount.
  orElse(undefined, () => rmdirSync(directory));
  tell(`deleted the data in ${directory}`);
}

export function status(given: readonly string[]): void {
  new Command('valkey-ts status')
    .description(
      "Prints where the project's development servers are. Exits with 1 unless they run. See docs/up.md.",
    )
    .parse(given, { from: 'user' });
  const directory = projectAt(process.cwd()).data;
  rejectOlderUp(directory);
  const [running, last] = [runningUp(directory), lastUp(directory)];
  const state = hasOwner(directory)
    ? 'the servers are starting or stopping'
    : `no servers run for ${dirname(directory)}`;
  const lines = running
    ? [
        `the servers run in process ${running.pid}`,
        ...linesOf(directory, running),
        ...(running.log ? [] : ["the log is that process's standard error"]),
      ]
    : [state, ...(last ? linesOf(directory, { ...last, lines: [] }) : [])];
  process.stdout.write(`${lines.join('\n')}\n`);
  process.exitCode = running && !running.isPartial ? 0 : 1;
}
