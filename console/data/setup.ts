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
  /** The process of its run, and hashes of the machine's name and the test's file. Only a report in `VALKEY_TS_REPORT` has it. */
  readonly writer?: string;
  /** By the real clock, in ms since 1970. */
  readonly writtenMs: number;
  /** Text, such as the name of the test. */
  readonly title: string;
  /** Text: why the test failed. Null for a report that was asked for without a failure. */
  readonly failure: string | null;
  readonly errors: readonly ErrorGroup[];
  /** Null when commands were not recorded. */
  readonly events: readonly ReportEvent[] | null;
  /** Older events that were not kept. */
  readonly droppedEvents: number;
  /** All times count from the start of the test, or else of the timeline, by the server's clock. */
  readonly endMs: number;
  /** Whether time passed only when the test moved the clock. */
  readonly isClockManual: boolean;
  /** Whether it covers one test, whose start and failure are known. */
  readonly isOfTest: boolean;
  /** The keys that were read, the last read first. */
  readonly histories: readonly KeyHistory[];
  readonly keys: readonly RecordedKey[];
  /** Keys for which there was no room or time. */
  readonly droppedKeys: number;
}

/** Error replies to one command that differ only in their arguments. */
export interface ErrorGroup {
  readonly command: string;
  /** Of the first one. */
  readonly text: string;
  /** `script` or `EXEC` if that has run the command, and otherwise empty. */
  readonly origin: string;
  /** Whether clients usually handle it themselves, as they do NOSCRIPT. */
  readonly isRoutine: boolean;
  /** Includes those whose events were dropped. */
  readonly count: number;
}

interface Origin {
  /** Which server or cluster, if the report has several with separate keyspaces. */
  readonly server?: string | undefined;
}

export interface KeyName extends Origin {
  readonly db: number;
  readonly name: string;
}

/** A command that has run, without its reply. */
export interface Deed extends Pick<CommandEvent, 'words' | 'cutBytes'> {
  readonly within: '' | 'script' | 'transaction';
}

export interface KeyState extends Pick<KeyFacts, 'type' | 'ttlMs'> {
  /** Of a short string. */
  readonly value?: string;
  /** For a missing key, the databases that had one of that name. */
  readonly otherDbs?: readonly number[];
}

export interface KeyHistory extends KeyName {
  /** By the last read. */
  readonly found: KeyState;
  readonly steps: readonly KeyStep[];
  /** For a missing key, other keys of its database. */
  readonly similar: readonly string[];
}

export interface KeyStep {
  /** The last three concern its whole database. `evicted` includes the keys of a slot that has moved. */
  readonly kind:
    | ('read' | 'written' | 'seeded' | 'expired' | 'fieldsExpired' | 'evicted')
    | ('emptied' | 'swapped' | 'restarted');
  /** Null if no client's command has done it. */
  readonly deed: Deed | null;
  /** Text, such as `a hook`. */
  readonly author: string;
  readonly atMs: number;
  /** Whether it came after the first error of the test. */
  readonly isLate: boolean;
  readonly found?: KeyState | undefined;
  readonly left?: KeyState | undefined;
  /** The number of steps that were dropped just before this one. */
  readonly gap?: number | undefined;
}

interface Moment extends Origin {
  readonly atMs: number;
  /** Which server, and which of its nodes; empty for a single server. */
  readonly node: string;
  /** The number of events of that node that were dropped just before this one. */
  readonly gap?: number;
  /** For a row that stands for several events: how many, and the time of the last. Nothing new happened until then. */
  readonly repeats?: { readonly count: number; readonly untilMs: number };
}

export interface CommandEvent extends Moment {
  readonly kind: 'command';
  readonly client: string;
  readonly db: number;
  readonly words: readonly string[];
  /** Bytes of the request that are not in `words`. */
  readonly cutBytes: number;
  readonly keys: readonly string[];
  /** In RESP. */
  readonly reply: string;
  readonly cutReplyBytes: number;
  /** The effect of an injected fault on the request; empty if there was none. */
  readonly fault: string;
  /** Whether it has changed data, or is a write that a transaction has queued. */
  readonly hasWritten: boolean;
  /** The request was blocked or held back. If it has got a reply, that is a later event, with `waitedMs`. */
  readonly isWaiting?: true;
  readonly waitedMs?: number;
  /** The index of its error in `Report.errors`. */
  readonly error?: number;
  /** The commands that its scripts have run, and those that have failed in its transaction. Their `client` is the origin. */
  readonly calls?: readonly CommandEvent[];
}

/** A push message to a client, such as that of a channel. `reply` has it. */
export interface MessageEvent
  extends Moment,
    Pick<CommandEvent, 'client' | 'db' | 'keys' | 'reply' | 'cutReplyBytes'> {
  readonly kind: 'message';
}

/** An expiry, a move of the clock, a restart, the start or end of a fault, or the version that a rejected request needs. */
export interface NoteEvent extends Moment {
  readonly kind: 'note';
  readonly text: string;
  readonly db: number;
  /** The key that has expired. */
  readonly keys: readonly string[];
  /** How far the test moves a manual clock, starting at `atMs`. */
  readonly clockMs?: number;
}

export type ReportEvent = CommandEvent | MessageEvent | NoteEvent;

export interface RecordedKey extends KeyFacts, KeyName {
  readonly value: Value;
}
