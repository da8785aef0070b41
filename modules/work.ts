/** A module's long work, and whom it is for. */
import type { Database } from '../datatypes/keyspace/database.js';
import type { Refusal } from '../protocol/refusals/refusal.js';

/** Work that pauses after each short step. It must not sleep unless `call.mayBlock`. */
export type Steps<Result> = Generator<Pause, Result, void>;

/** What a step yields: nothing to go on soon, or a `Wait` to sleep. */
export type Pause = ReturnType<() => void> | Wait;

/** Is given the function that wakes the work which has yielded it. */
export type Wait = (wake: () => void) => void;

export interface TimeLimit {
  /** 0: none. */
  readonly timeoutMs: number;
  /** The reply when it is over. */
  readonly timedOut: Refusal;
}

export interface Caller {
  /** Whether the user's ACL rules allow this for every key that begins with `prefix`, a byte string. */
  mayAccess(prefix: string, access: 'read' | 'write'): boolean;
  /** As `mayAccess`, for one key. */
  mayAccessKey(key: Uint8Array, access: 'read' | 'write'): boolean;
}

/** Changes data outside any command. Words and keys are byte strings. @internal */
export interface BackgroundWriter {
  /** A replica must not write. */
  readonly isPrimary: boolean;
  /** Sleeps while writes are paused: a failover or a shutdown waits for the replication stream to stand still. */
  whilePaused(): Steps<void>;
  /** Sends a change to replicas and the AOF. */
  propagate(database: Database, words: readonly string[]): void;
  /** Deletes a key as DEL does. */
  deleteKey(database: Database, key: string): void;
}
