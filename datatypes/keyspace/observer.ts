/**
 * Events that a keyspace reports by itself, e.g. that a key has expired. Commands report their changes by `Effects`.
 */
import type { Ref } from '../store/arena.js';
import type { Database } from './database.js';
import type { RemovalReason } from './removal-reason.js';

export interface KeyspaceObserver {
  /** A key was added. Its value may not be written yet. */
  created(database: Database, ref: Ref): void;
  /** The value of a key was replaced by one of another type, e.g. by SORT with STORE. */
  typeChanged(database: Database, ref: Ref): void;
  /** The stream at key `bytes[start, end)` has a new entry, or lost a consumer group. */
  streamChanged(database: Database, bytes: Uint8Array, start: number, end: number): void;
  /** A key is about to be removed, for any reason except that its whole database is emptied. */
  removed(database: Database, ref: Ref): void;
  /** An expired key is about to be deleted. `removed` follows. */
  expired(database: Database, ref: Ref, isActive: boolean): void;
  /** These fields of a hash expired and were deleted. */
  fieldsExpired(database: Database, ref: Ref, fields: readonly Uint8Array[]): void;
  /** A hash is about to be deleted because its last field expired. `removed` follows. */
  emptied(database: Database, ref: Ref): void;
  /** A read found no key `bytes[start, end)`. */
  missed(database: Database, bytes: Uint8Array, start: number, end: number): void;
  /** A read has ignored a key or a field that has expired, but is not deleted yet. */
  skippedExpired(): void;
  /** FLUSHALL has emptied all databases. */
  flushedAll(): void;
  /** A large value was freed by the command that removed it, which took `ms`. */
  freed(removal: RemovalReason, ms: number): void;
  /**
   * Background work has finished with a key, and is about to check its time. Work that observers have postponed is done
   * now, so that it counts. It may delete other keys.
   */
  catchUp?(): void;
  /** A slice of active expiry has taken `ms`. */
  expiryCycleRan(ms: number): void;
  /** RESTORE was given a corrupt payload. `message` is for the log. */
  payloadRefused(message: string): void;
  /** Data or a request of Redis had IDs of its idempotent XADD, which were passed over. */
  idempotenceLost(): void;
}

/** The observer of a keyspace that has no server. */
export const NO_OBSERVER: KeyspaceObserver = {
  created() {},
  typeChanged() {},
  streamChanged() {},
  removed() {},
  expired() {},
  fieldsExpired() {},
  emptied() {},
  missed() {},
  skippedExpired() {},
  flushedAll() {},
  freed() {},
  expiryCycleRan() {},
  payloadRefused() {},
  idempotenceLost() {},
};
