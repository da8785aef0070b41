/** Where the Keys page gets its data: from servers, or from the recording of a test. */
import type { Change } from '../data/edits.js';
import type { KeyFacts, Value } from '../data/values.js';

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
}

export interface KeySource {
  databases(): Promise<Databases>;
  scan(query: KeyQuery): AsyncIterable<ScanStep>;
  /** As TYPE names them; null where ACL forbids it. */
  types(db: number, keys: readonly string[]): Promise<(string | null)[]>;
  facts(db: number, key: string): Promise<KeyFacts>;
  value(db: number, key: string, type: string, cursor: string): Promise<Value>;
  /** Missing where the data cannot be changed. */
  apply?(db: number, change: Change): Promise<void>;
}
