/** What the ways to load the data of a full sync have in common. */

export interface SyncOptions {
  /** Whether the data of this server is an earlier state of the new data. */
  readonly isSameHistory: boolean;
  /** Lets no more data come for so many ms. */
  delay(ms: number): void;
}

/** One way to load the data. All methods but `discard` throw `LoadFailure`; the reason is logged. */
export interface RdbReceiver {
  /** Takes in data. Returns what follows behind its end, and null while there is more to come. */
  take(bytes: Buffer): Buffer | null;
  /** The RDB file that has the data and nothing else; null without one. */
  readonly path: string | null;
  /** Called when all data has come. Does what takes time and changes nothing: the sync may be given up meanwhile. */
  prepare(): Promise<void>;
  /** Called after `prepare`. Resolves when the data is in place; the caller then ends the load. */
  finish(): Promise<void>;
  /** Gives up what was received, and leaves no half of it behind. */
  discard(): void;
}
