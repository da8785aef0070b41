/** Error replies about snapshots and the append-only file. */
import { type Refusal, refusal } from './refusal.js';

export const LOADING = refusal('LOADING', 'Valkey is loading the dataset in memory');

export function aofWriteFailed(reason: string): Refusal {
  return refusal('MISCONF', `Errors writing to the AOF file: ${reason}`);
}

/**
 * Writes are refused because the last BGSAVE failed.
 *
 * @param server - The server's name in messages.
 */
export function rdbSaveFailed(server: string): Refusal {
  return refusal(
    'MISCONF',
    `${server} is configured to save RDB snapshots, but it's currently unable to persist to disk. Commands that may modify the data set are disabled, because this instance is configured to report errors during writes if RDB snapshotting fails (stop-writes-on-bgsave-error option). Please check the ${server} logs for details about the RDB error.`,
  );
}

/** An error without text. The log has the reason. */
export const BARE_ERROR = refusal('ERR', '');

export const RDB_FILE_TAKEN = refusal(
  'ERR',
  "Can't save: the RDB file belongs to another server. Check the server logs.",
);
export const SAVE_IN_PROGRESS = refusal('ERR', 'Background save already in progress');
export const SAVE_BLOCKED = refusal(
  'ERR',
  "Another child process is active (AOF?): can't BGSAVE right now. Use BGSAVE SCHEDULE in order to schedule a BGSAVE whenever possible.",
);
export const NO_SAVE_IN_PROGRESS = refusal(
  'ERR',
  'Background saving is currently not in progress or scheduled',
);
export const CANCEL_WITH_OPTIONS = refusal('ERR', 'Cancel cannot be combined with other options');
export const RELOAD_OPTIONS = refusal(
  'ERR',
  'DEBUG RELOAD only supports the MERGE, NOFLUSH and NOSAVE options.',
);
export const RELOAD_FAILED = refusal(
  'ERR',
  'Error trying to load the RDB dump, check server logs.',
);
export const REWRITE_IN_PROGRESS = refusal(
  'ERR',
  'Background append only file rewriting already in progress',
);
export const REWRITE_FAILED = refusal(
  'ERR',
  "Can't execute an AOF background rewriting. Please check the server logs for more information.",
);
export const AOF_RELOAD_FAILED = refusal(
  'ERR',
  'Error trying to load the AOF files, check server logs.',
);

export const DATASET_DROPPED = refusal(
  'ERR',
  'This replica dropped its dataset for a full sync that failed. Its files are kept as they are',
);
