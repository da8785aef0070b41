/** RDB files that only carry data from one step to the next: those of a full sync, and of DEBUG RELOAD. */
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Config } from '../config/config.js';
import { newTemporaryName } from '../config/file-path.js';
import type { ConfigValues } from '../config/parameters/table.js';

/** Whether the server keeps its data on disk by itself. */
export function persists({ appendonly, save }: ConfigValues): boolean {
  return appendonly || save.length > 0;
}

/**
 * A new path for such a file, to be deleted after its use; null if the file is `dbfilename`. A server that keeps no
 * data on disk has no right to that name in a shared folder: it may be a developer's dump, or another server's.
 */
export function scratchPath({ sharedDir, values }: Config): string | null {
  if (values.dir !== sharedDir || persists(values)) return null;
  return join(tmpdir(), newTemporaryName('scratch-', 'rdb'));
}
