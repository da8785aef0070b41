/**
 * The command log: slow calls, large requests and large replies, for COMMANDLOG and SLOWLOG.
 *
 * Most calls are below all thresholds and cost three comparisons. Only the arguments of logged calls are copied; long
 * ones are shortened like in Valkey.
 */

import Denque from 'denque';
import type { Arena } from '../../datatypes/store/arena.js';
import { copied, ownText } from '../../protocol/bytes/byte-views.js';
import type { Request } from '../../protocol/request.js';
import { OLD_BYTES } from '../../runtime/heap.js';
import type { ConfigValues } from '../config/parameters/table.js';

export const LOG_KINDS = ['slow', 'large-request', 'large-reply'] as const;
export type LogKind = (typeof LOG_KINDS)[number];

const MAX_ARGUMENTS = 32;
const MAX_ARGUMENT_BYTES = 128;
const REDACTED = ownText('(redacted)');
/** Measured memory of an entry without its arguments, and of an argument without its bytes. */
const ENTRY_BYTES = 270;
const ARGUMENT_BYTES = 200;

const MAX_LOG_BYTES = OLD_BYTES / 32;

export interface LogEntry {
  /** Counts from 0 in each log. */
  readonly id: number;
  readonly atSeconds: number;
  /** The duration in µs for `slow`, the size in bytes for the other logs. */
  readonly amount: number;
  readonly args: readonly Uint8Array[];
  /** `ip:port` of the client. */
  readonly address: string;
  readonly clientName: string;
}

/** A call that exceeded a threshold. */
export interface LoggedCall {
  readonly request: Request;
  /** Indexes of secret arguments; null when there are none. */
  readonly redacted: Pick<Set<number>, 'has'> | null;
  readonly address: string;
  readonly clientName: string;
  readonly atMs: number;
}

/** The entries of one kind, the newest first. */
class EntryList {
  readonly entries = new Denque<LogEntry>();
  nextId = 0;
  private readonly arena: Arena;
  private bytes = 0;

  /** @param arena - Counts the memory of the entries. */
  constructor(arena: Arena) {
    this.arena = arena;
  }

  /** Adds an entry and drops the oldest ones beyond `most`. If `most` is 0, nothing changes, as in Valkey. */
  add(call: LoggedCall, amount: number, most: number): void {
    if (most === 0) return;
    const args = shortened(call.request, call.redacted);
    const { address, clientName } = call;
    const atSeconds = Math.floor(call.atMs / 1000);
    const entry = { id: this.nextId++, atSeconds, amount, args, address, clientName };
    this.entries.unshift(entry);
    this.count(bytesOf(entry));
    this.trim(most);
  }

  /** Drops the oldest entries beyond `most`, or beyond the log's share of the heap. */
  trim(most: number): void {
    while (this.entries.length > most || this.bytes > MAX_LOG_BYTES) {
      this.count(-bytesOf(this.entries.pop() as LogEntry));
    }
  }

  private count(bytes: number): void {
    this.bytes += bytes;
    this.arena.outsideBytes += bytes;
  }
}

export class CommandLog {
  private readonly logs: Readonly<Record<LogKind, EntryList>>;
  private readonly values: ConfigValues;

  /** @param arena - Counts the memory of the entries. */
  constructor(values: ConfigValues, arena: Arena) {
    this.values = values;
    this.logs = {
      slow: new EntryList(arena),
      'large-request': new EntryList(arena),
      'large-reply': new EntryList(arena),
    };
  }

  /** Whether a call reaches the threshold of any log. */
  shouldLog(usec: number, requestBytes: number, replyBytes: number): boolean {
    const { values } = this;
    return (
      reaches(usec, values.commandlogExecutionSlowerThan) ||
      reaches(requestBytes, values.commandlogRequestLargerThan) ||
      reaches(replyBytes, values.commandlogReplyLargerThan)
    );
  }

  /** Adds a call to each log whose threshold it reaches. */
  add(call: LoggedCall, usec: number, requestBytes: number, replyBytes: number): void {
    const { logs, values } = this;
    if (reaches(usec, values.commandlogExecutionSlowerThan)) {
      logs.slow.add(call, usec, values.commandlogSlowExecutionMaxLen);
    }
    if (reaches(requestBytes, values.commandlogRequestLargerThan)) {
      logs['large-request'].add(call, requestBytes, values.commandlogLargeRequestMaxLen);
    }
    if (reaches(replyBytes, values.commandlogReplyLargerThan)) {
      logs['large-reply'].add(call, replyBytes, values.commandlogLargeReplyMaxLen);
    }
  }

  length(kind: LogKind): number {
    return this.logs[kind].entries.length;
  }

  /** The latest `count` entries, the newest first. */
  latest(kind: LogKind, count: number): LogEntry[] {
    const { entries } = this.logs[kind];
    const found: LogEntry[] = [];
    for (let i = 0; i < entries.length && i < count; i++) found.push(entries.get(i) as LogEntry);
    return found;
  }

  reset(kind: LogKind): void {
    this.logs[kind].trim(0);
  }
}

function bytesOf({ args, address, clientName }: LogEntry): number {
  const names = address.length + clientName.length;
  return args.reduce((sum, one) => sum + ARGUMENT_BYTES + one.length, ENTRY_BYTES + names);
}

/** A negative threshold is never reached. */
function reaches(amount: number, threshold: number): boolean {
  return amount >= threshold && threshold >= 0;
}

/** Copies the first arguments and cuts off long ones, each with a note such as `... (12 more bytes)`. */
function shortened(request: Request, redacted: Pick<Set<number>, 'has'> | null): Uint8Array[] {
  const { argc } = request;
  const shown = Math.min(argc, MAX_ARGUMENTS);
  const args: Uint8Array[] = [];
  for (let i = 0; i < shown; i++) {
    if (i === shown - 1 && argc > shown) {
      args.push(ownText(`... (${argc - shown + 1} more arguments)`));
    } else if (redacted?.has(i)) args.push(REDACTED);
    else args.push(cut(request.argument(i)));
  }
  return args;
}

function cut(argument: Uint8Array): Uint8Array {
  const left = argument.length - MAX_ARGUMENT_BYTES;
  if (left <= 0) return copied(argument);
  const head = argument.subarray(0, MAX_ARGUMENT_BYTES);
  return copied(Buffer.concat([head, Buffer.from(`... (${left} more bytes)`)]));
}
