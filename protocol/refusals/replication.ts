/** Error replies to replicas. */
import { quoted, type Refusal, refusal } from './refusal.js';

export const PENDING_OUTPUT = refusal('ERR', 'SYNC and PSYNC are invalid with pending output');

export const NO_REPLICAS = refusal('NOREPLICAS', 'Not enough good replicas to write.');

export const FILTER_NEEDS_EOF = refusal('ERR', 'Filtered replica requires EOF capability');

export const NO_FILTERS = refusal('ERR', 'Missing rdb-filter-only values');

export function unknownRdbChannel(id: number): Refusal {
  return refusal('ERR', `Unrecognized RDB client id ${id}`);
}

export function addressTooLong(bytes: number): Refusal {
  return refusal(
    'ERR',
    `REPLCONF ip-address provided by replica instance is too long: ${bytes} bytes`,
  );
}

export function unknownFilter(given: string): Refusal {
  return refusal('ERR', `Unsupported rdb-filter-only option: ${given}`);
}

export function unknownVersionFormat(given: string): Refusal {
  return refusal('ERR', `Unrecognized version format: ${given}`);
}

export function unknownReplicaOption(given: string): Refusal {
  return refusal('ERR', `Unrecognized REPLCONF option: ${quoted(given)}`);
}

export const READONLY_REPLICA = refusal('READONLY', "You can't write against a read only replica.");

export const MASTERDOWN = refusal(
  'MASTERDOWN',
  "Link with MASTER is down and replica-serve-stale-data is set to 'no'.",
);

export const STALE_SCRIPT = refusal(
  'MASTERDOWN',
  "Link with MASTER is down, replica-serve-stale-data is set to 'no' and 'allow-stale' flag is not set on the script.",
);

export const READONLY_SCRIPT = refusal(
  'READONLY',
  'Can not run script with write flag on readonly replica',
);

export const NO_PRIMARY_LINK = refusal(
  'NOMASTERLINK',
  "Can't SYNC while not connected with my master",
);

export const KEYS_FROM_REPLICA = refusal('ERR', "Replica can't interact with the keyspace");

export const NOT_FOR_REPLICAS = refusal('ERR', 'Command is not valid when client is a replica.');

export const INVALID_PRIMARY_PORT = refusal('ERR', 'Invalid master port');

export const WAIT_ON_REPLICA = refusal(
  'ERR',
  'WAIT cannot be used with replica instances. Please also note that if a replica is configured to be writable (which is not the default) writes to replicas are just local and are not propagated.',
);

export const WAITAOF_ON_REPLICA = refusal(
  'ERR',
  'WAITAOF cannot be used with replica instances. Please also note that writes to replicas are just local and are not propagated.',
);

export const UNBLOCKED_BY_ROLE = refusal(
  'UNBLOCKED',
  'force unblock from blocking operation, instance state changed (master -> replica?)',
);

/** @param primary - Its host and port, with a blank between them. */
export function redirectTo(primary: string): Refusal {
  return refusal('REDIRECT', primary.replace(' ', ':'));
}

export const REPLICAOF_IN_FAILOVER = refusal('ERR', 'REPLICAOF not allowed while failing over.');

export const NO_SYNC_IN_FAILOVER = refusal('NOMASTERLINK', "Can't SYNC while failing over");

export const PSYNC_FAILOVER_ON_PRIMARY = refusal(
  'ERR',
  "PSYNC FAILOVER can't be sent to a master.",
);

export const PSYNC_FAILOVER_WRONG_ID = refusal(
  'ERR',
  'PSYNC FAILOVER replid must match my replid.',
);

export const NO_FAILOVER = refusal('ERR', 'No failover in progress.');

export const FAILOVER_TIMEOUT = refusal('ERR', 'FAILOVER timeout must be greater than 0');

export const FAILOVER_IN_PROGRESS = refusal('ERR', 'FAILOVER already in progress.');

export const FAILOVER_OF_REPLICA = refusal(
  'ERR',
  'FAILOVER is not valid when server is a replica.',
);

export const FAILOVER_WITHOUT_REPLICAS = refusal('ERR', 'FAILOVER requires connected replicas.');

export const FORCE_NEEDS_TARGET_AND_TIMEOUT = refusal(
  'ERR',
  'FAILOVER with force option requires both a timeout and target HOST and IP.',
);

export const FAILOVER_TARGET_UNKNOWN = refusal(
  'ERR',
  'FAILOVER target HOST and PORT is not a replica.',
);

export const FAILOVER_TARGET_OFFLINE = refusal('ERR', 'FAILOVER target replica is not online.');
export const INVALID_PRIMARY_HOST = refusal('ERR', 'Invalid master host');

/** With this code a replica logs the text and tries again. With another it would fall back to SYNC. */
export const REPLICA_TOO_OLD = refusal(
  'NOMASTERLINK',
  "Can't SYNC while the data has path hashes: they need a replica of Valkey 9.2 or later",
);

export const LACKS_DATA = refusal(
  'ERR',
  'This replica lacks data: only an operator may promote it',
);
