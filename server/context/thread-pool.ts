/**
 * Starts Node's thread pool, which background saves, the AOF and name lookups need. libuv would start it at its first use, perhaps
 * hours later, and aborts the process if a thread is denied then. It starts no other thread afterwards.
 */
import { spawnSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { kernelFile, processLimit } from '../../datatypes/process-limits.js';
import { taskLimit } from '../config/parameters/cgroup.js';

/** @internal */
export function startThreadPool(): void {
  randomBytes(1, () => {});
}

/**
 * As `startThreadPool`, with fewer threads if the system allows no more.
 *
 * @returns False if it allows none.
 * @internal
 */
export function fitThreadPool(warn: (text: string) => void): boolean {
  const wanted = Number(process.env.UV_THREADPOOL_SIZE) || 4;
  const allTasks = Number(/\/(\d+)/.exec(kernelFile('/proc/loadavg'))?.[1] ?? 0);
  const mayBeShort = Math.min(processLimit('processes'), taskLimit()) < allTasks + wanted;
  const allowed = mayBeShort ? allowedTasks(wanted) : wanted;
  const limits = "'ulimit -u', TasksMax or the container's PID limit";
  if (allowed === 0) warn(`The server needs ${wanted} more threads: raise ${limits}. Exiting.`);
  else if (allowed < wanted) {
    warn(`Saves and name lookups have ${allowed} of ${wanted} threads: raise ${limits}.`);
    process.env.UV_THREADPOOL_SIZE = `${allowed}`;
  }
  if (allowed > 0) startThreadPool();
  return allowed > 0;
}

/** A process counts like a thread, and may fail to start. Each of these nested shells prints a line. */
function allowedTasks(most: number): number {
  const script = 'nest() { echo; [ "$1" = 1 ] || (nest $(($1 - 1))); :; }; nest "$0"';
  const { error, stdout } = spawnSync('/bin/sh', ['-c', script, `${most}`], { timeout: 1000 });
  return stdout?.length ?? ((error as NodeJS.ErrnoException).code === 'EAGAIN' ? 0 : most);
}
