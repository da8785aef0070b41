/** `rdb-del-sync-files`, which applies to both sides of a full sync. */
import type { ConfigValues } from '../config/parameters/table.js';
import { persists } from '../persistence/rdb-save.js';

/** Whether the RDB file of a full sync is to be deleted after its use. */
export function deletesSyncFiles(values: ConfigValues): boolean {
  return values.rdbDelSyncFiles && !persists(values);
}
