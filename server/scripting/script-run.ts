/** The state of a running script or function. */
import { Destination } from '../../persistence/propagation.js';
import type { Refusal } from '../../protocol/refusals/refusal.js';
import type { ReplyWriter } from '../../protocol/reply.js';
import type { RespVersion } from '../../protocol/reply-values.js';
import type { Request } from '../../protocol/request.js';
import type { ScriptEngine } from '../../scripting/engine.js';
import type { LuaValue } from '../../scripting/machine/values.js';
import type { Client } from '../clients/state/client.js';

export type ScriptKind = 'eval' | 'function';

/** Observes a running script, and can stop it at a line: the debugger. */
export interface ScriptWatcher {
  /** Whether the script is stopped, and waits for the debugger to resume it. */
  readonly isStopped: boolean;
  /** Whether `called` and `replied` are to be called. */
  readonly wantsCalls: boolean;
  /** Called when the script has called a command. @param refused - The error if the command was not run. */
  called(request: Request, refused: Refusal | null): void;
  /** Called when the script has called `redis.call` with invalid arguments. */
  callMalformed(refused: Refusal): void;
  /** Called with the reply of a command: `bytes[start, end)`. */
  replied(bytes: Buffer, start: number, end: number): void;
  /** `redis.breakpoint()`: stop at the next line. */
  breakHere(): void;
  /** `redis.debug(...)`: show these values. */
  debug(values: readonly LuaValue[]): void;
  /** Called when the script has ended, before its reply is sent. */
  ended(): void;
}

export class ScriptRun {
  readonly kind: ScriptKind;
  /** A SHA-1, or a function's name. */
  readonly name: string;
  readonly engine: ScriptEngine;
  readonly client: Client;
  /** The EVAL or FCALL request. Replaced by a copy when the script is suspended. */
  request: Request;
  /** `ScriptFlag` bits; null without a shebang. */
  readonly flags: number | null;
  /** On the scale of `Clock.elapsedMs`. */
  readonly startMs: number;
  /** Whether write commands are refused: for EVAL_RO, FCALL_RO, and scripts with `no-writes`. */
  readonly isReadOnly: boolean;
  readonly watcher: ScriptWatcher | null;
  /** Gets the reply while an append-only file is loaded; null for a script called by a client. */
  readonly loadingReply: ReplyWriter | null;
  /** Whether the script has called a write command. */
  hasWritten = false;
  /** In a cluster: the slot of its keys, as far as it has used or declared any; else null. */
  slot: number | null = null;
  /** Its keys as byte strings, once `require-declared-keys` has needed them. */
  declaredKeys: Pick<ReadonlySet<string>, 'has'> | null = null;
  /** The RESP version of replies to its commands: `redis.setresp`. */
  resp: RespVersion = 2;
  /** The `Destination` bits that its writes are propagated to: `redis.set_repl`. */
  destinations: number = Destination.all;
  /** Whether it exceeded `busy-reply-threshold` or was stopped by the debugger, and is suspended. */
  isBusy = false;
  /** Whether a command that it called has not ended: MIGRATE waits for another server. */
  isWaiting = false;
  /** The script's estimated running time while a manual clock stood still, in ms. */
  workedMs = 0;

  constructor(parts: ScriptRunParts) {
    this.kind = parts.kind;
    this.name = parts.name;
    this.engine = parts.engine;
    this.client = parts.client;
    this.request = parts.request;
    this.flags = parts.flags;
    this.startMs = parts.startMs;
    this.isReadOnly = parts.isReadOnly;
    this.watcher = parts.watcher;
    this.loadingReply = parts.loadingReply;
  }
}

export interface ScriptRunParts {
  readonly kind: ScriptKind;
  readonly name: string;
  readonly engine: ScriptEngine;
  readonly client: Client;
  readonly request: Request;
  readonly flags: number | null;
  readonly startMs: number;
  readonly isReadOnly: boolean;
  readonly watcher: ScriptWatcher | null;
  readonly loadingReply: ReplyWriter | null;
}
