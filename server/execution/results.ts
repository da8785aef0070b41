/**
 * Propagates the result of a write in place of its request.
 *
 * A write such as SUNIONSTORE ignores the expired keys that it reads. Usually they are deleted first, and the deletion is
 * propagated. But a writable replica and import mode only hide them, and so does SORT with expired hash fields. In a
 * replay nothing has expired, so the same request would give another result there. Commands also ask for this where
 * Valkey would compute another result.
 */
import { NONE } from '../../datatypes/store/arena.js';
import { NEVER } from '../../datatypes/store/entry.js';
import { dumpValue } from '../../persistence/dump-commands.js';
import { RDB_VERSION } from '../../persistence/rdb/dump-payload.js';
import { OLDER_RDB_VERSION } from '../../persistence/rdb-encoder.js';
import type { ClientCall } from '../clients/call.js';
import { accessOf, findKeys, KeyAccess } from '../command-table/keys.js';
import type { CommandEntry } from '../command-table/table.js';

/** Called after a command that has set `propagatesResults`. @param dirtyBefore - The dirty counter before the command. */
export function propagateResults(call: ClientCall, entry: CommandEntry, dirtyBefore: number): void {
  const { db, effects, keyspace } = call;
  if (!entry.isWrite || !effects.propagates || effects.dirty <= dirtyBefore) return;
  for (const { flags, index } of findKeys(entry.command, call) ?? []) {
    if ((accessOf(flags) & KeyAccess.write) === 0) continue;
    const key = call.bytes(index);
    const ref = db.entryOf(key, 0, key.length);
    if (ref === NONE) {
      effects.propagateAs(['DEL', key]);
      continue;
    }
    // Replicas before Valkey 9.0 reject a payload of a newer version.
    const version = keyspace.entries.hasVolatileFields(ref) ? RDB_VERSION : OLDER_RDB_VERSION;
    effects.propagateAs(['RESTORE', key, '0', dumpValue(keyspace, ref, version), 'REPLACE']);
    const expireAtMs = db.expiryOf(ref);
    if (expireAtMs !== NEVER) effects.propagateAs(['PEXPIREAT', key, String(expireAtMs)]);
  }
}
