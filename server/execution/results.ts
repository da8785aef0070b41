/**
 * Propagates the result of a write in place of its request.
 *
 * A write such as SUNIONSTORE ignores the expired keys that it reads. Usually they are deleted first, and the deletion is
 * propagated. But a writable replica and import mode only hide them, and so does SORT with expired hash fields. In a
 * replay nothing has expired, so the same request would give another result there. Commands also ask for this where
 * Valkey would compute another result.
 */
import type { Effects } from '../../datatypes/command/call.js';
import { NONE, type Ref } from '../../datatypes/store/arena.js';
import { NEVER, Type } from '../../datatypes/store/entry.js';
import { Stream } from '../../datatypes/stream/value.js';
import { dumpValue } from '../../persistence/dump-commands.js';
import { RDB_VERSION } from '../../persistence/rdb/dump-payload.js';
import { RdbWriter } from '../../persistence/rdb/writer.js';
import { OLDER_RDB_VERSION } from '../../persistence/rdb-encoder.js';
import { AofRequests } from '../../persistence/values/aof-requests.js';
import { formatOf } from '../../persistence/values/formats.js';
import { isPortableStream } from '../../persistence/values/stream.js';
import { copied } from '../../protocol/bytes/byte-views.js';
import type { Word } from '../../protocol/words.js';
import type { ClientCall } from '../clients/call.js';
import { accessOf, findKeys, KeyAccess } from '../command-table/keys.js';
import type { CommandEntry } from '../command-table/table.js';

/** Called after a command that has set `propagatesResults`. @param dirtyBefore - The dirty counter before the command. */
export function propagateResults(call: ClientCall, entry: CommandEntry, dirtyBefore: number): void {
  const { db, effects } = call;
  if (!entry.isWrite || !effects.propagates || effects.dirty <= dirtyBefore) return;
  for (const { flags, index } of findKeys(entry.command, call) ?? []) {
    if ((accessOf(flags) & KeyAccess.write) === 0) continue;
    const key = call.bytes(index);
    const ref = db.entryOf(key, 0, key.length);
    if (ref === NONE) {
      effects.propagateAs(['DEL', key]);
      continue;
    }
    propagateValue(call, key, ref);
    const expireAtMs = db.expiryOf(ref);
    if (expireAtMs !== NEVER) effects.propagateAs(['PEXPIREAT', key, String(expireAtMs)]);
  }
}

function propagateValue({ effects, keyspace }: ClientCall, key: Uint8Array, ref: Ref): void {
  const { entries } = keyspace;
  if (entries.type(ref) === Type.stream && !isPortableStream(keyspace.peek(ref, Stream))) {
    effects.propagateAs(['DEL', key]);
    return formatOf(keyspace, ref).aof.write(keyspace, ref, key, new PropagatedRequests(effects));
  }
  // Replicas before Valkey 9.0 reject a payload of a newer version.
  const version = entries.hasVolatileFields(ref) ? RDB_VERSION : OLDER_RDB_VERSION;
  effects.propagateAs(['RESTORE', key, '0', dumpValue(keyspace, ref, version), 'REPLACE']);
}

/** Propagates the requests that an AOF rewrite would write. Each argument must be given in one piece. */
class PropagatedRequests extends AofRequests {
  private readonly effects: Effects;
  private words: Word[] = [];
  private count = 0;

  constructor(effects: Effects) {
    super(new RdbWriter(null));
    this.effects = effects;
  }

  override begin(count: number): void {
    [this.words, this.count] = [[], count];
  }

  override word(word: Word): void {
    if (this.words.push(word) === this.count) this.effects.propagateAs(this.words);
  }

  override wordOf(bytes: Uint8Array, start: number, end: number): void {
    this.word(copied(bytes, start, end));
  }
}
