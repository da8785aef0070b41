/**
 * A call: one command being run, with its arguments, its database, its reply and its effects. It is the same whether
 * the request comes from a client, a transaction, a script or an append-only file.
 */

import { WRONG_TYPE } from '../../protocol/refusals/common.js';
import type { Refusal } from '../../protocol/refusals/refusal.js';
import type { ReplyWriter } from '../../protocol/reply.js';
import type { Versioned } from '../../protocol/versions.js';
import type { Words } from '../../protocol/words.js';
import type { Clock } from '../../runtime/clock.js';
import type { Random } from '../../runtime/random.js';
import { HeapBytes, type HeapGuard } from '../heap.js';
import type { Database } from '../keyspace/database.js';
import type { Keyspace } from '../keyspace/keyspace.js';
import { NONE, type Ref } from '../store/arena.js';
import type { Type } from '../store/entry.js';
import { RequestArguments } from './arguments.js';

/** The classes of keyspace events that `notify-keyspace-events` can select, one bit each. */
export const EventClass = {
  generic: 1 << 0,
  string: 1 << 1,
  list: 1 << 2,
  set: 1 << 3,
  hash: 1 << 4,
  zset: 1 << 5,
  expired: 1 << 6,
  evicted: 1 << 7,
  stream: 1 << 8,
  keyMiss: 1 << 9,
  module: 1 << 10,
  newKey: 1 << 11,
  pathHash: 1 << 12,
} as const;
export type EventClass = (typeof EventClass)[keyof typeof EventClass];

/**
 * How a command reports its side effects: changed keys, keyspace events, and requests for replicas and the append-only
 * file.
 */
export interface Effects {
  /** The dirty counter: number of changes since the last save. */
  dirty: number;
  /** Whether changes of keys must be reported. If not, it is enough to increment `dirty`. */
  readonly hasListeners: boolean;
  /** Whether there are replicas or an append-only file. If not, `propagateAs` need not be called. */
  readonly propagates: boolean;
  /** Set it to propagate the keys that the command writes, if a replay could give another result. */
  propagatesResults: boolean;
  /** Reports a changed key to WATCH and client-side caching, and adds `changes` to the dirty counter. */
  changed(database: Database, key: Uint8Array, changes: number): void;
  /** Like `changed`, if only the expire time of the key, or of its fields, has changed. */
  retimed(database: Database, key: Uint8Array, changes: number): void;
  /** Sends a keyspace event. */
  notify(database: Database, eventClass: EventClass, event: string, key: Uint8Array): void;
  /**
   * Propagates `request` instead of the client's request. Several calls propagate several requests.
   *
   * @param database - Default: the command's.
   */
  propagateAs(request: Words, database?: Database): void;
  /**
   * Reports that Valkey 9.1 would reject the client's request, so that it is never sent to such a replica.
   *
   * @param how - `translated` if older commands are propagated in its place. That does not help the replicas of a
   *   replica, which get the primary's bytes. `own` is like `verbatim`, if no version of Valkey gives the same result.
   */
  usedNewerSyntax(how: 'translated' | 'verbatim' | 'own'): void;
  /** Propagates the client's request with `text` in place of argument `i`. */
  propagateArgumentAs(i: number, text: string): void;
  /** Propagates `request` in addition to the client's request and before it, e.g. the deletion of an expired key. */
  propagateBefore(database: Database, request: Words): void;
  /** Reports that all keys of these databases, `changes` in total, are about to be deleted. */
  flushed(databases: readonly Database[], changes: number): void;
  /** Reports that two databases have exchanged their keys. */
  swapped(one: Database, other: Database): void;
  /**
   * Propagates this command's later `propagateBefore` requests individually, without MULTI and EXEC. Used for the
   * unrelated expired keys that SCAN or RANDOMKEY encounters.
   */
  propagateSeparately(): void;
  /** Does not propagate the client's request. */
  propagateNothing(): void;
}

/** The keys a command waits for, and for how long. */
export interface KeyWait {
  /** The keys are the arguments from `firstKeyAt` up to, not including, `endKeysAt`. */
  readonly firstKeyAt: number;
  readonly endKeysAt: number;
  /** The command runs again when one of the keys holds a value of this type. */
  readonly type: Type;
  /** Also run it again when a key is deleted or changes type: XREADGROUP must then reply with an error. */
  readonly unblockOnNoKey?: boolean;
  /** 0 means no timeout. */
  readonly timeoutMs: number;
  /** Whether the command has asked `HeapGuard.retain` for the keys already, as it must if it has changed something. */
  readonly isRetained?: boolean;
  /** Arguments, by index, that change when the command runs again: XREAD replaces `$` by the last ID. */
  readonly replacedArguments?: ReadonlyMap<number, Uint8Array>;
}

export abstract class Call extends RequestArguments {
  /** Whether the request comes from the primary or the append-only file. It must succeed, so limits do not apply. */
  mustObey = false;
  /** Whether the command may block the client. Not in transactions and scripts. */
  mayBlock = false;
  isFromScript = false;
  /** The client's selected database. */
  abstract db: Database;
  abstract reply: ReplyWriter;
  abstract readonly keyspace: Keyspace;
  abstract readonly effects: Effects;
  /** Whether lookups update the LRU or LFU data of keys. CLIENT NO-TOUCH turns it off. */
  abstract readonly touchesKeys: boolean;

  /** The maximum string size: `proto-max-bulk-len`, except for requests from the primary or the AOF. */
  get maxStringBytes(): number {
    return this.mustObey ? Number.POSITIVE_INFINITY : this.keyspace.settings.protoMaxBulkLen;
  }

  /** Whether the request came through the REST API, where Upstash's additions to the syntax are accepted. */
  get isRest(): boolean {
    return false;
  }

  /**
   * Whether the request has Redis' semantics: it comes from a client under `emulate redis`, from a Redis primary, or is a JSON
   * command in Redis' part of an AOF. Other obeyed requests have Valkey's semantics in both modes.
   */
  get speaksRedis(): boolean {
    return false;
  }

  /**
   * The version of Valkey that has presumably run an obeyed request, as a `versionNumber`: see `Loading.valkeyVersion`. Infinite
   * for a client's request, which gets all fixes.
   */
  get originVersion(): number {
    return Number.POSITIVE_INFINITY;
  }

  /**
   * Whether the request has the semantics of Valkey 9.2, where they differ from those of earlier versions and of Redis. Of obeyed
   * requests, only those from such a Valkey have them: valkey-ts propagates what means the same everywhere.
   */
  get isValkey92(): boolean {
    return true;
  }

  /** A number that is equal for two calls if their syntax and semantics are the same. It says nothing with `mustObey`. */
  get dialect(): number {
    return 0;
  }

  /** Whether the request comes from a primary that is not valkey-ts. */
  get isFromForeignPrimary(): boolean {
    return false;
  }

  /**
   * Reports that the result of this write depends on the system that runs it, so that two Valkeys may disagree too. A primary
   * propagates the result. A replica keeps its own, and counts the write.
   */
  resultVaries(): void {
    this.effects.propagatesResults = true;
  }

  /** Whether the request is for a pinned version that is older than `change`. Prefer data in `CommandSpec.changes`. */
  predates(_change: Versioned): boolean {
    return false;
  }

  /**
   * Call it before using keys that are not arguments, such as those of a SORT pattern.
   *
   * @param _name - The key or pattern.
   * @param slotError - The error of a cluster; null if the keys are in the slot of the request.
   * @throws {Refusal} If a cluster or a rule forbids them.
   */
  checkDerivedKeys(_name: Uint8Array, slotError: Refusal | null): void {
    if (slotError !== null && this.keyspace.settings.clusterEnabled) throw slotError;
  }

  /**
   * Whether the client's user may read every key. SORT checks this because it finds keys by patterns, not by its
   * arguments.
   */
  get mayReadAllKeys(): boolean {
    return true;
  }

  /** Blocks the client until one of the keys is ready. The command then runs again. Only allowed if `mayBlock`. */
  blockForKeys(_wait: KeyWait): void {
    throw new TypeError('Cannot wait for keys: this call must not wait');
  }

  get clock(): Clock {
    return this.keyspace.clock;
  }

  /**
   * The heap guard. Reserve memory with it before allocating objects whose number grows with the data or the arguments.
   */
  get heap(): HeapGuard {
    return this.keyspace.heap;
  }

  /** Call it before `count` arguments are kept as channels, keys or prefixes. @throws {Refusal} HEAP_FULL */
  retainNames(count: number): void {
    this.heap.retain(count * (HeapBytes.name + HeapBytes.reference) + this.request.spanBytes);
  }

  get random(): Random {
    return this.keyspace.random;
  }

  /** The entry of the key in argument `i` for a command that reads, or NONE. Counts a keyspace hit or miss. */
  read(i: number): Ref {
    return this.db.findForRead(this.buffer, this.start(i), this.end(i), this.touchesKeys);
  }

  /** Like `read`, but never updates the key's LRU or LFU data. For TTL, TYPE and EXISTS. */
  inspect(i: number): Ref {
    return this.db.findForRead(this.buffer, this.start(i), this.end(i), false);
  }

  /** Like `read`, for a command that counts as a read but changes the value, e.g. PFCOUNT, which caches its result. */
  readToChange(i: number): Ref {
    const ref = this.read(i);
    if (ref !== NONE) this.db.beforeChange(ref);
    return ref;
  }

  /** The entry of the key in argument `i` for a command that writes, or NONE. */
  write(i: number, database = this.db): Ref {
    return database.findForWrite(this.buffer, this.start(i), this.end(i), this.touchesKeys);
  }

  /** Like `read`. @throws {Refusal} WRONG_TYPE if the value has another type. */
  readAs(i: number, type: Type): Ref {
    return this.checked(this.read(i), type);
  }

  /** Like `write`. @throws {Refusal} WRONG_TYPE if the value has another type. */
  writeAs(i: number, type: Type): Ref {
    return this.checked(this.write(i), type);
  }

  private checked(ref: Ref, type: Type): Ref {
    if (ref !== NONE && this.keyspace.entries.type(ref) !== type) throw WRONG_TYPE;
    return ref;
  }

  /** Deletes the key in argument `i`, whose collection has become empty. Call it after `changed`. */
  removeEmptied(i: number): void {
    const { db, effects } = this;
    db.deleteEvenExpired(this.buffer, this.start(i), this.end(i));
    if (effects.hasListeners) effects.notify(db, EventClass.generic, 'del', this.bytes(i));
  }

  /** Reports that the key in argument `i` was changed, and sends the keyspace event `event`. */
  changed(i: number, eventClass: EventClass, event: string, changes = 1): void {
    const { effects } = this;
    if (!effects.hasListeners) {
      effects.dirty += changes;
      return;
    }
    const key = this.bytes(i);
    effects.changed(this.db, key, changes);
    effects.notify(this.db, eventClass, event, key);
  }

  /** Reports a change of the key in argument `i` that has no keyspace event. */
  changedWithoutEvent(i: number, changes: number): void {
    const { effects } = this;
    if (effects.hasListeners) effects.changed(this.db, this.bytes(i), changes);
    else effects.dirty += changes;
  }

  /** Like `changed`, for the groups or the last ID of a stream. Redis hides such a change from WATCH and tracking. */
  changedMetadata(i: number, event: string | null, changes = 1): void {
    const { effects } = this;
    if (this.speaksRedis) effects.dirty += changes;
    else this.changedWithoutEvent(i, changes);
    if (effects.hasListeners && event !== null)
      effects.notify(this.db, EventClass.stream, event, this.bytes(i));
  }

  /** Like `changed`, for a write without lasting effect. Valkey hides that from WATCH and tracking. */
  countAndNotify(i: number, eventClass: EventClass, event: string, changes = 1): void {
    if (this.speaksRedis) return this.changed(i, eventClass, event, changes);
    const { effects } = this;
    effects.dirty += changes;
    if (effects.hasListeners) effects.notify(this.db, eventClass, event, this.bytes(i));
  }
}
