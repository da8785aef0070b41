/** Recognizes paths that may be read as files of settings, but cannot be read again elsewhere, or replaced. */
import { lstatSync, readlinkSync, realpathSync } from 'node:fs';
import { dirname, resolve } from 'node:path';

/** In these directories, a name means a different file in each process. */
const DESCRIPTORS = /^\/(dev|proc\/.+)\/fd$/;

export const NOT_A_REGULAR_FILE = 'Not a regular file';

/** Whether a path leads to a pipe, a device, or a descriptor of this process, as `/dev/stdin` does. */
export function isSpecialFile(path: string, linksLeft = 40): boolean {
  try {
    const directory = realpathSync(dirname(path));
    if (DESCRIPTORS.test(directory)) return true;
    const stats = lstatSync(path);
    if (!stats.isSymbolicLink()) return !stats.isFile() && !stats.isDirectory();
    return linksLeft > 0 && isSpecialFile(resolve(directory, readlinkSync(path)), linksLeft - 1);
  } catch {
    return false; // Whoever opens the path reports the error.
  }
}
