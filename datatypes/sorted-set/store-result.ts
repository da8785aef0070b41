/**
 * Stores the sorted set that a command like ZUNIONSTORE computed. Even a small result arrives with the hash table and
 * tree of a large one, which makes it slower than in Valkey.
 */
import { type Call, EventClass } from '../command/call.js';
import { NONE, type Ref } from '../store/arena.js';
import { NEVER, Type } from '../store/entry.js';
import type { LargeSortedSet } from './large.js';
import { type EncodedValue, encodeSortedSet } from './value.js';

/**
 * Sets the key in argument `i` to `result`, or deletes the key when `result` is empty, and replies with the number of
 * members. The caller must not use `result` afterwards.
 */
export function storeSortedSet(
  call: Call,
  i: number,
  result: LargeSortedSet,
  event: string,
  changes = 1,
): void {
  const { size } = result;
  const previous = call.write(i);
  if (size > 0) {
    put(call, i, previous, encodeSortedSet(call.keyspace, result));
    call.changed(i, EventClass.zset, event, changes);
  } else {
    result.free();
    if (previous !== NONE) {
      call.db.deleteEvenExpired(call.buffer, call.start(i), call.end(i));
      call.changed(i, EventClass.generic, 'del');
    }
  }
  call.reply.integer(size);
}

/** Sets the key in argument `i` to a value. `previous` is the key's old entry, or NONE. */
function put(call: Call, i: number, previous: Ref, { encoding, value }: EncodedValue): void {
  const { db, buffer, keyspace } = call;
  const start = call.start(i);
  const end = call.end(i);
  if (previous === NONE) {
    db.addCollection(buffer, start, end, Type.zset, encoding, value);
    return;
  }
  const access = keyspace.accessClock.initial();
  const shape = { type: Type.zset, encoding, expireAtMs: NEVER, access };
  const next = keyspace.entries.createCollection(buffer, start, end, shape, value);
  db.putEntry(keyspace.keyHash(buffer, start, end), previous, next);
}
