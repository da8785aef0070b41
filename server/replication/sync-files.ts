/** `rdb-del-sync-files`, which applies to both sides of a full sync. */
import type { ConfigValues } from '../config/parameters/table.js';

/** Whether the RDB file of a full sync is to be deleted after its use. */
export function deletesSyncFiles({ appendonly, rdbDelSyncFiles, save }: ConfigValues): boolean {
  return rdbDelSyncFiles && !appendonly && save.length === 0;
}
