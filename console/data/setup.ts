/** What the server puts into the page: the other consoles, or the recording of a test. Keys and values are byte strings. */
import type { KeyFacts, Value } from './values.js';

export type Setup = Served | { readonly report: Report };

interface Served {
  readonly origins: readonly string[];
  /** Whether a test waits until this tab is closed. The page then keeps a WebSocket to `/tab` open. */
  readonly isAwaited: boolean;
  /** 32 bytes in base64 that only this run of the server knows. They encrypt what a tab keeps for a reload. */
  readonly storageKey: string;
}

export interface Report {
  /** Text, such as the name of the test. */
  readonly title: string;
  /** Text: why the test failed. Null for a report that was asked for without a failure. */
  readonly failure: string | null;
  /** Null when commands were not recorded. */
  readonly events: readonly ReportEvent[] | null;
  /** Older events that were not kept. */
  readonly droppedEvents: number;
  /** By the server's clock, in ms since 1970. */
  readonly startMs: number;
  readonly endMs: number;
  /** Whether time passed only when the test moved the clock. */
  readonly isClockManual: boolean;
  readonly keys: readonly RecordedKey[];
  /** Keys for which there was no room. */
  readonly droppedKeys: number;
}

interface Origin {
  /** Which server or cluster, if the report has several with separate keyspaces. */
  readonly server?: string;
}

interface Moment extends Origin {
  readonly atMs: number;
  /** Which server, and which of its nodes; empty for a single server. */
  readonly node: string;
}

export interface CommandEvent extends Moment {
  readonly kind: 'command';
  readonly client: string;
  readonly db: number;
  readonly words: readonly string[];
  /** Bytes of the request that are not in `words`. */
  readonly cutBytes: number;
  readonly keys: readonly string[];
  /** RESP: the reply, and the pushes that the client got before its next request. */
  readonly reply: string;
  readonly cutReplyBytes: number;
  /** The effect of an injected fault on the request; empty if there was none. */
  readonly fault: string;
}

/** An expiry, a restart, the start or end of a fault, or the version that a rejected request needs. */
export interface NoteEvent extends Moment {
  readonly kind: 'note';
  readonly text: string;
  readonly db: number;
  readonly keys: readonly string[];
}

export type ReportEvent = CommandEvent | NoteEvent;

export interface RecordedKey extends KeyFacts, Origin {
  readonly db: number;
  readonly name: string;
  readonly value: Value;
}
