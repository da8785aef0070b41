import type { Refusal } from '../../protocol/refusals/refusal.js';

/** Why a user was denied something, as ACL LOG names it: the password was wrong, a right is missing, and so on. */
export type DenialReason = 'auth' | 'command' | 'key' | 'channel' | 'tls-cert' | 'database';

const NO_DENIALS = { auth: 0, command: 0, key: 0, channel: 0, 'tls-cert': 0, database: 0 } as const;

/** Counters of one server, which INFO shows and CONFIG RESETSTAT clears. */
export class Stats {
  connectionsReceived = 0;
  rejectedConnections = 0;
  rejectedPriorityConnections = 0;
  commandsProcessed = 0;
  netInputBytes = 0;
  netOutputBytes = 0;
  /** The bytes from the primary, and those to replicas: the snapshot as well as the stream. */
  replicationInputBytes = 0;
  replicationOutputBytes = 0;
  /** The bytes of slot migrations from other nodes, and to them. */
  slotImportBytes = 0;
  slotExportBytes = 0;
  readsProcessed = 0;
  writesProcessed = 0;
  /** Turns of the event loop in which requests arrived. */
  turns = 0;
  turnsUsec = 0;
  /** The part of `turnsUsec` that commands took. */
  commandsUsec = 0;
  longestTurnUsec = 0;
  mostCommandsInTurn = 0;
  cronUsec = 0;
  /** Snapshots in the background for which Valkey would fork a child process. */
  snapshots = 0;
  errorReplies = 0;
  /** Exceptions that nobody foresaw. */
  unexpectedErrors = 0;
  /** Errors for requests of a primary, a replica or the append-only file, none of which expects a reply. */
  errorRepliesToPeers = 0;
  /** Writes of a primary or the append-only file that may have had another result there: see `Call.resultVaries`. */
  inexactWrites = 0;
  evictedKeys = 0;
  evictedClients = 0;
  queryBufferLimitDisconnections = 0;
  outputBufferLimitDisconnections = 0;
  /** How often a user was denied something, by what it was. */
  denials: Readonly<Record<DenialReason, number>> = NO_DENIALS;
  /** Error replies by their first word, such as `WRONGTYPE`. */
  readonly errorsByCode = new Map<string, number>();
  /** The same for metrics, where all words that scripts made up are `SCRIPT`: such a word may be a key. */
  readonly errorsByLabel = new Map<string, number>();

  /** All that came from clients and other servers, and all that went to them. */
  get allInputBytes(): number {
    return this.netInputBytes + this.replicationInputBytes + this.slotImportBytes;
  }

  get allOutputBytes(): number {
    return this.netOutputBytes + this.replicationOutputBytes + this.slotExportBytes;
  }

  /** Counts a turn of the event loop that ran `commands` commands in `usec` microseconds. */
  countTurn(usec: number, commands: number): void {
    this.turns++;
    this.turnsUsec += usec;
    if (usec > this.longestTurnUsec) this.longestTurnUsec = usec;
    if (commands > this.mostCommandsInTurn) this.mostCommandsInTurn = commands;
  }

  countDenial(reason: DenialReason): void {
    this.denials = { ...this.denials, [reason]: this.denials[reason] + 1 };
  }

  /**
   * Counts an error reply by its first word. Scripts can make up words: when there are 128 words, new ones from scripts
   * share a counter.
   */
  countError({ code, isFromScript }: Refusal): void {
    const { errorsByCode, errorsByLabel } = this;
    this.errorReplies++;
    const label = !isFromScript || COMMON_CODES.has(code) ? code : 'SCRIPT';
    errorsByLabel.set(label, (errorsByLabel.get(label) ?? 0) + 1);
    const count = errorsByCode.get(code);
    if (count === undefined && isFromScript && errorsByCode.size >= MAX_ERROR_CODES) {
      errorsByCode.set(OVERFLOW, (errorsByCode.get(OVERFLOW) ?? 0) + 1);
    } else errorsByCode.set(code, (count ?? 0) + 1);
  }

  reset(): void {
    const fresh = new Stats();
    this.errorsByCode.clear();
    Object.assign(this, { ...fresh, errorsByCode: this.errorsByCode });
  }
}

/** Codes of the server that scripts pass on. */
const COMMON_CODES: ReadonlySet<string> = new Set(
  'ERR WRONGTYPE OOM NOPERM READONLY NOSCRIPT MISCONF NOREPLICAS NOGROUP BUSYGROUP BUSYKEY'.split(
    ' ',
  ),
);
const MAX_ERROR_CODES = 128;
const OVERFLOW = 'ERRORSTATS_OVERFLOW';
