/** DUMP and RESTORE for a module's commands, each bound to one type. */
import type { Call } from '../../datatypes/command/call.js';
import { NONE } from '../../datatypes/store/arena.js';
import type { Type } from '../../datatypes/store/entry.js';
import { dumpValue, entryOfPayload } from '../../persistence/dump-commands.js';
import { RDB_MODULE_2 } from '../../persistence/rdb/modules.js';
import { BAD_DATA_FORMAT } from '../../protocol/refusals/keys.js';

const codeOf = ({ keyspace }: Call, type: string) => keyspace.typeNames.indexOf(type) as Type;

export function dump(call: Call, i: number, type: string): Uint8Array | null {
  const ref = call.readAs(i, codeOf(call, type));
  return ref === NONE ? null : dumpValue(call.keyspace, ref);
}

export function restore(call: Call, i: number, type: string, payload: Uint8Array): void {
  const { db, effects, keyspace } = call;
  const previous = call.writeAs(i, codeOf(call, type));
  // A user who may not call RESTORE must not reach the readers of the built-in types.
  if (payload[0] !== RDB_MODULE_2) throw BAD_DATA_FORMAT;
  const ref = entryOfPayload(call, payload, i);
  if (keyspace.entries.type(ref) !== codeOf(call, type)) {
    keyspace.releaseEntry(ref);
    throw BAD_DATA_FORMAT;
  }
  db.deleteAndAdd(previous, ref);
  if (effects.propagates) {
    effects.propagateAs(['RESTORE', call.bytes(i), '0', dumpValue(keyspace, ref), 'REPLACE']);
  }
}
