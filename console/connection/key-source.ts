/** Where the Keys page gets its data: from servers, or from the recording of a test. */
import type { Change } from '../data/changes.js';
import type { CommandWords, Reply } from '../data/replies.js';
import type { KeyFacts, Reading, Value } from '../data/values.js';
import type { Write } from '../data/write.js';

export interface KeyQuery {
  readonly db: number;
  /** A glob pattern. */
  readonly match: string;
  /** Empty for all. */
  readonly type: string;
}

export interface ScanStep {
  readonly keys: readonly string[];
  /** An estimate of the keys that were looked at, also those that do not match. */
  readonly visited: number;
}

export interface Databases {
  /** The number of keys in each; NaN where it is not known. */
  readonly sizes: ReadonlyMap<number, number>;
  /** Says which keys a scan cannot find; empty if there are none. */
  readonly gap: string;
  /** The servers that a scan covers, in words. */
  readonly place?: string;
  scan(query: KeyQuery): AsyncIterable<ScanStep>;
}

export interface KeySource {
  databases(): Promise<Databases>;
  /** As TYPE names them; null where ACL forbids it. */
  types(db: number, keys: readonly string[]): Promise<(string | null)[]>;
  facts(db: number, key: string): Promise<KeyFacts>;
  /** The first page of a key's value. */
  value(db: number, key: string, type: string): Promise<Value>;
  /** The address of the page with a key's commands, if they were recorded. */
  linkToHistory?(db: number, key: string): string;
  /** Missing for a recording. */
  readonly live?: LiveSource;
}

/** A source that is a running server, not a recording. */
export interface LiveSource extends KeySource {
  /** Runs a reader on the node of a key. @param isSlow - Whether it may take long, and its replies have any size. */
  run<T>(db: number, key: string, begin: () => Reading<T>, isSlow?: boolean): Promise<T>;
  apply(db: number, change: Change, write: Write): Promise<void>;
  /**
   * Sends a request about each key to its node, and yields the replies as they arrive.
   *
   * @param write - Required if the requests change data.
   */
  askEach(
    db: number,
    keys: readonly string[],
    ask: (key: string) => CommandWords,
    write?: Write,
  ): AsyncIterable<readonly [key: string, reply: Reply]>;
  /** Waits a moment if the node of a key is busy with other clients. */
  pace(key: string): Promise<unknown>;
  /** The names of the changes of a key that the user may make. */
  allowed<Name extends string>(
    db: number,
    key: string,
    changes: Partial<Record<Name, Change | undefined>>,
  ): Promise<ReadonlySet<Name>>;
}
