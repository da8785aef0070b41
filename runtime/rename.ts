/** Renames files. On Windows, a virus scanner or an indexer may have a new file open for a moment, and its rename then fails. */

import fs from 'node:fs';
import { promisify } from 'node:util';
import { SystemClock, sleep } from './clock.js';
import { blockThread } from './event-loop.js';
import { codeOf } from './thrown.js';

const HELD_OPEN = ['EACCES', 'EBUSY', 'EPERM'];
/** The pauses before further attempts, about two seconds in all. */
const PAUSES_MS = [5, 10, 20, 40, 80, 160, 320, 640, 640];

const onWindows = (): boolean => process.platform === 'win32';

export function renameFile(
  from: string,
  to: string,
  { isWindows = onWindows(), renameSync = fs.renameSync } = {},
): void {
  for (const pauseMs of isWindows ? PAUSES_MS : []) {
    try {
      return renameSync(from, to);
    } catch (error) {
      if (!HELD_OPEN.includes(codeOf(error))) throw error;
      blockThread(pauseMs);
    }
  }
  renameSync(from, to);
}

export async function renameFileAsync(
  from: string,
  to: string,
  { isWindows = onWindows() } = {},
): Promise<void> {
  for (const pauseMs of isWindows ? PAUSES_MS : []) {
    try {
      return await promisify(fs.rename)(from, to);
    } catch (error) {
      if (!HELD_OPEN.includes(codeOf(error))) throw error;
      await sleep(new SystemClock(), pauseMs);
    }
  }
  await promisify(fs.rename)(from, to);
}
