/** Where the RDB file of a full sync is stored, and whether it stays. Both sides follow the same rules. */
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Config } from '../config/config.js';
import { newTemporaryName } from '../config/file-path.js';
import type { ConfigValues } from '../config/parameters/table.js';

function persists({ appendonly, save }: ConfigValues): boolean {
  return appendonly || save.length > 0;
}

/** Whether `rdb-del-sync-files` has `dbfilename` deleted after its use. */
export function deletesSyncFiles(values: ConfigValues): boolean {
  return values.rdbDelSyncFiles && !persists(values);
}

/**
 * A new path for one full sync, to be deleted after its use; null if the file is `dbfilename`. A server that keeps no
 * data on disk has no right to that name in a shared folder: it may be a developer's dump, or another server's sync.
 */
export function scratchPath({ sharedDir, values }: Config): string | null {
  if (values.dir !== sharedDir || persists(values)) return null;
  return join(tmpdir(), newTemporaryName('sync-', 'rdb'));
}
