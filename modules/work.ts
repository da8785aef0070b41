/** Types for a module's long-running work and permission checks. */
import type { Database } from '../datatypes/keyspace/database.js';
import type { Refusal } from '../protocol/refusals/refusal.js';

/** Work that pauses after each short step. It must not sleep unless `call.mayBlock`. */
export type Steps<Result> = Generator<Pause, Result, void>;

/** A step yields nothing to continue soon, or a `Wait` to sleep. */
export type Pause = ReturnType<() => void> | Wait;

/** Receives a function that resumes the sleeping work. */
export type Wait = (wake: () => void) => void;

export interface TimeLimit {
  /** 0 means no limit. */
  readonly timeoutMs: number;
  /** The error reply when the limit expires. */
  readonly timedOut: Refusal;
}

export interface Caller {
  /** Whether the user's ACL rules allow this for every key that begins with `prefix`, a byte string. */
  mayAccess(prefix: string, access: 'read' | 'write'): boolean;
  /** Like `mayAccess`, for a single key. */
  mayAccessKey(key: Uint8Array, access: 'read' | 'write'): boolean;
}

/** Modifies data outside a command. Arguments and keys are byte strings. @internal */
export interface BackgroundWriter {
  /** A replica must not write. */
  readonly isPrimary: boolean;
  /** Sleeps while writes are paused, as they are while a failover or shutdown waits for replicas to catch up. */
  whilePaused(): Steps<void>;
  /** Sends a change to replicas and the AOF. */
  propagate(database: Database, words: readonly string[]): void;
  /** Deletes a key as DEL does. */
  deleteKey(database: Database, key: string): void;
}
