/** Deletes the temporary files that servers left when they were killed. Each can be as large as the dataset. */

import { dirname, join } from 'node:path';
import { type Disk, TEMPORARY_NAME } from '../../persistence/disk.js';
import { lockedName } from '../../persistence/system-lock.js';
import { orElse } from '../../runtime/probes.js';
import { codeOf } from '../../runtime/thrown.js';
import { filePath } from '../config/file-path.js';
import type { ServerContext } from '../context/context.js';
import type { LogWriter } from '../log/log.js';
import { HANDOVER_NAME } from './handover.js';

/** Looks in `dir`, and beside each file that the server may replace. */
export function removeStaleFiles({ config, disk, log }: ServerContext): void {
  const { values } = config;
  const names = [values.aclfile, values.clusterEnabled ? values.clusterConfigFile : ''];
  const paths = names.flatMap((name) => (name === '' ? [] : filePath(values, name)));
  const directoryOf = (path: string) => {
    try {
      return dirname(disk.realPath(path));
    } catch {
      return dirname(path); // It may be missing.
    }
  };
  const others = paths.concat(config.file ?? []).map(directoryOf);
  for (const dir of new Set([config.path('dir'), ...others])) removeStaleFilesIn(dir, disk, log);
}

export function removeStaleFilesIn(dir: string, disk: Disk, log: Pick<LogWriter, 'notice'>): void {
  try {
    forEachAbandoned(disk, dir, HANDOVER_NAME, () => {});
    forEachAbandoned(disk, dir, TEMPORARY_NAME, (name) => {
      log.notice(`Removing the temporary file ${name} of a process that has ended`);
      disk.discard(join(dir, name));
    });
  } catch (error) {
    log.notice(`Cannot look for temporary files in ${dir}: ${codeOf(error)}`);
  }
}

/** Calls `remove` for each entry of a directory that has such a name, and whose lock is free. @throws {Error} The disk's. */
export function forEachAbandoned(
  disk: Disk,
  dir: string,
  pattern: RegExp,
  remove: (name: string) => void,
): void {
  const entries = new Set(disk.list(dir));
  // A process may also have left only the file of the lock.
  for (const name of new Set(entries.values().map(lockedName))) {
    // The lock of another user cannot be opened.
    const lock = pattern.test(name) ? orElse(null, () => disk.lock(dir, name)) : null;
    try {
      if (lock !== null && !lock.isVoid && entries.has(name)) remove(name);
    } finally {
      lock?.release();
    }
  }
}
