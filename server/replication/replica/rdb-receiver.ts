/** What a disk-based and a diskless load of the primary's RDB have in common. */

export interface RdbReceiverOptions {
  /** Whether the primary has this server's replication ID, so that the old dataset is an earlier state of the new. */
  readonly isSameHistory: boolean;
  /** Stops reading from the primary for `ms`. */
  delay(ms: number): void;
}

/** Receives and loads one RDB. `take`, `prepare` and `finish` throw `LoadFailure`; the reason is logged. */
export interface RdbReceiver {
  /** Consumes bytes of the transfer. Returns the bytes after its end, or null while it is incomplete. */
  take(bytes: Buffer): Buffer | null;
  /** The path of the received RDB file; null in a diskless load. */
  readonly path: string | null;
  /**
   * Called after the transfer, for slow work that leaves the dataset alone (fsync): the sync may still be cancelled.
   */
  prepare(): Promise<void>;
  /** Called after `prepare`. Resolves when the data is in place; the caller then ends the load. */
  finish(): Promise<void>;
  /** Called after `finish`: gives the RDB file its final name, unless the AOF is going to take it. Returns its path; null if no file stays. */
  keepFile?(): string | null;
  /** Deletes the temporary file and any half-loaded data. Returns whether the old data is gone. */
  discard(): boolean;
}
