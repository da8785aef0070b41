/** Expire times of keys, as commands set them. */

import { OnExpiry } from '../keyspace/expired-keys.js';
import { RemovalReason } from '../keyspace/removal-reason.js';
import type { Ref } from '../store/arena.js';
import { type Call, EventClass } from './call.js';

/** ms since 1970, or NEVER. A BigInt if above 2^53 (the year 287396). */
export type ExpireTime = number | bigint;

/** Sends the keyspace event `expire` for the key in argument `keyAt`. */
export function notifyExpire(call: Call, keyAt: number): void {
  call.effects.notify(call.db, EventClass.generic, 'expire', call.bytes(keyAt));
}

/**
 * Whether a key with this expire time must be deleted at once. A replica and a server that is loading keep it, as the
 * primary or the file will delete it.
 */
export function isAlreadyPast(call: Call, expireAtMs: ExpireTime): boolean {
  return expireAtMs <= call.clock.now() && call.keyspace.onExpiry === OnExpiry.remove;
}

/** Deletes an entry that was given an expire time in the past. To Valkey it has expired; to Redis it is deleted. */
export function expireNow(call: Call, keyAt: number, ref: Ref): void {
  const { db, effects } = call;
  if (call.speaksRedis) {
    db.removeEntry(db.hashOf(ref), ref, RemovalReason.expired);
    call.changed(keyAt, EventClass.generic, 'del');
    if (effects.propagates) effects.propagateAs(['DEL', call.bytes(keyAt)]);
    return;
  }
  db.expire(db.hashOf(ref), ref);
  effects.changed(db, call.bytes(keyAt), 1);
  // `expire` has already propagated a deletion.
  effects.propagateNothing();
}
