/**
 * `redis.call` and `redis.pcall`: run commands for scripts.
 *
 * The arguments are written into a request, like one read from a connection. The reply is written to a separate writer,
 * and then converted to Lua values. All calls use the same request and writer.
 */

import { Destination } from '../../persistence/propagation.js';
import { MAX_DOUBLE, writeDouble } from '../../protocol/bytes/doubles.js';
import { GrowingBytes } from '../../protocol/bytes/growing-bytes.js';
import { isTooLongForText, TOO_LONG_FOR_TEXT } from '../../protocol/misuse.js';
import { OUT_OF_MEMORY } from '../../protocol/refusals/common.js';
import type { Refusal } from '../../protocol/refusals/refusal.js';
import {
  deniedInScript,
  NOT_FROM_SCRIPT,
  READ_ONLY_SCRIPT,
  SCRIPT_ARGUMENT_TYPE,
  SCRIPT_CALL_WITHOUT_COMMAND,
  SCRIPT_UNKNOWN_COMMAND,
  SCRIPT_WRONG_ARITY,
} from '../../protocol/refusals/scripts.js';
import { ReplyWriter } from '../../protocol/reply.js';
import { Request } from '../../protocol/request.js';
import { steadyNow } from '../../runtime/clock.js';
import { LuaError } from '../../scripting/engine.js';
import { formatGeneral } from '../../scripting/machine/numbers.js';
import { Table } from '../../scripting/machine/table.js';
import type { Thread } from '../../scripting/machine/thread.js';
import type { LuaValue } from '../../scripting/machine/values.js';
import { ReplyReader, tagged } from '../../scripting/reply-reader.js';
import type { CallMaker, ClientCall } from '../clients/call.js';
import type { Clients } from '../clients/clients.js';
import { Client } from '../clients/state/client.js';
import type { CommandEntry, CommandTable } from '../command-table/table.js';
import { unknownSubcommandOf } from '../command-table/unknown-command.js';
import type { ServerContext } from '../context/context.js';
import type { Access } from '../execution/access.js';
import type { Executor } from '../execution/executor.js';
import type { ProductionRules } from '../execution/rules.js';
import type { Maxmemory } from '../keyspace/maxmemory.js';
import type { DialectCommands } from '../redis/dialect-commands.js';
import { ScriptFlag } from './script-flags.js';
import type { ScriptLimits } from './script-limits.js';
import type { ScriptRun } from './script-run.js';

const BUFFER_BYTES = 4096;
/** Cost of a call, in units of the Lua machine's budget. Long arguments cost more. */
const TICKS_OF_CALL = 16;

/** The Lua value of an error reply. It is marked as counted, because INFO errorstats counts each error only once. */
export function errorTable(message: string): Table {
  const table = new Table(0, 2);
  table.set('err', message);
  table.set('ignore_error_stats_update', true);
  return table;
}

/** Whether a script may use more memory although `maxmemory` is reached: with `allow-oom`, or after its first write. */
function mayExceedMaxmemory({ flags, hasWritten }: ScriptRun): boolean {
  return hasWritten || (flags !== null && (flags & ScriptFlag.allowOom) !== 0);
}

/** Before this version, a number became an argument with 17 significant digits, as in `1.7e+18`. */
const SHORTEST_NUMBERS = { since: '7.2.0' };

/** Appends a number as an argument: with all digits, and ignoring the sign of NaN. */
function appendDouble(args: GrowingBytes, value: number, isShortest: boolean): void {
  if (isShortest && !Number.isNaN(value)) {
    args.reserve(MAX_DOUBLE);
    args.used = writeDouble(value, args.bytes, args.used);
  } else args.text(formatGeneral(value, 17));
}

export interface ScriptCallsParts {
  readonly clients: Pick<Clients, 'tracer'>;
  readonly commands: CommandTable;
  readonly dialectCommands: Pick<
    DialectCommands,
    'moduleHints' | 'reworded' | 'pinned' | 'pinnedFor'
  >;
  readonly rules: Pick<ProductionRules, 'appliesTo' | 'refuseDisabled'>;
  readonly executor: Executor;
  readonly maxmemory: Maxmemory;
  readonly access: Access;
  readonly limits: ScriptLimits;
  readonly makeCall: CallMaker;
  /** Whether scripts may also call commands with the flag `noscript`. */
  readonly mayCallAll: () => boolean;
}

export class ScriptCalls {
  /** The running script. */
  run: ScriptRun | null = null;

  private readonly context: ServerContext;
  private readonly parts: ScriptCallsParts;
  private readonly client: Client;
  private readonly call: ClientCall;
  private readonly request = new Request();
  private readonly reader = new ReplyReader();
  private readonly reply: ReplyWriter;
  private readonly args = new GrowingBytes(BUFFER_BYTES);
  private failed = false;
  /** The Lua thread that gets the reply. */
  private thread: Thread | null = null;
  private readonly readReply = (bytes: Buffer, start: number, end: number): LuaValue => {
    if (this.run?.watcher?.wantsCalls) this.run.watcher.replied(bytes, start, end);
    this.parts.clients.tracer?.scriptCalled(this.client, this.request, bytes.subarray(start, end));
    this.failed = ReplyReader.isError(bytes, start);
    if (this.failed) return errorTable(ReplyReader.errorOf(bytes, start, end));
    this.thread?.machine.allocate(ReplyReader.memoryOf(bytes, start, end));
    // Most writes are statements, which drop their results.
    if (this.thread?.frame.wanted === 0) return undefined;
    try {
      return this.reader.read(bytes, start);
    } catch (error) {
      if (!isTooLongForText(error)) throw error;
      this.failed = true;
      return errorTable(TOO_LONG_FOR_TEXT.message);
    }
  };

  constructor(context: ServerContext, parts: ScriptCallsParts) {
    this.context = context;
    this.parts = parts;
    const { arena, clock, config, keyspace } = context;
    this.client = new Client({
      id: 0,
      transport: null,
      db: keyspace.databases[0] as (typeof keyspace.databases)[0],
      nowMs: steadyNow(clock),
      authenticated: true,
      maxBulkBytes: config.values.protoMaxBulkLen,
      holder: arena,
    });
    this.reply = new ReplyWriter(arena);
    this.call = parts.makeCall(this.client, this.reply);
    this.call.isFromScript = true;
    this.call.request = this.request;
  }

  /** Called when a script begins. Its commands run on behalf of the caller, in the caller's database. */
  begin(run: ScriptRun): void {
    const { client } = this;
    const caller = run.client;
    this.run = run;
    client.origin = caller;
    client.db = caller.db;
    client.login.user = caller.login.user;
    client.options.noTouch = caller.options.noTouch;
    client.options.isImportSource = caller.options.isImportSource;
    client.options.readonlyMode = caller.options.readonlyMode;
    client.options.isAsking = caller.options.isAsking;
  }

  end(): void {
    this.run = null;
    this.thread = null;
    this.client.origin = this.client;
    this.args.empty();
  }

  /** Runs a command. @param raises - True for `call`, which raises errors; false for `pcall`, which returns them. */
  invoke(thread: Thread, raises: boolean): number {
    const { run } = this;
    if (run === null) throw new Error('Cannot call a command: no script runs');
    const malformed = this.readArguments(thread);
    const watcher = run.watcher?.wantsCalls ? run.watcher : null;
    if (malformed !== null) {
      watcher?.callMalformed(malformed);
      return this.fail(thread, tagged('err', this.reject(malformed)), raises);
    }
    const refused = this.perform(run);
    watcher?.called(this.request, refused);
    if (refused !== null) {
      this.context.stats.countError(refused);
      return this.fail(thread, errorTable(this.reject(refused)), raises);
    }
    return run.isWaiting ? this.answerLater(run, thread, raises) : this.answer(thread, raises);
  }

  /** Returns the error message of a command that was not run. */
  private reject(refused: Refusal): string {
    const error = this.parts.dialectCommands.reworded(refused);
    // Invalid arguments leave the request unfinished.
    this.request.bytes = this.args.bytes;
    this.parts.clients.tracer?.scriptCalled(this.client, this.request, error.bytes);
    return error.message;
  }

  /** Returns the reply of a command to the script. */
  private answer(thread: Thread, raises: boolean): number {
    this.thread = thread;
    const value = this.reply.consume(this.readReply);
    return this.failed ? this.fail(thread, value, raises) : thread.answer(value);
  }

  /** Pauses the script until the command that it called has its reply. */
  private answerLater(run: ScriptRun, thread: Thread, raises: boolean): number {
    run.request = run.request.copy();
    // The machine asks next whether to pause.
    thread.machine.budget = 0;
    return thread.pauseThen((later) => this.answer(later, raises));
  }

  /** Reads the arguments into the request, and returns the command or an error. */
  readCommand(thread: Thread): CommandEntry | Refusal {
    const { commands } = this.parts.dialectCommands.pinnedFor(this.client) ?? this.parts;
    return this.readArguments(thread) ?? commands.resolve(this.request) ?? SCRIPT_UNKNOWN_COMMAND;
  }

  /** Whether the script's user may run the command that `readCommand` has read. */
  mayRun(entry: CommandEntry): boolean {
    return this.parts.access.allows(this.client, entry, this.request);
  }

  private fail(thread: Thread, error: LuaValue, raises: boolean): number {
    return raises ? thread.machine.raise(thread, new LuaError(error)) : thread.answer(error);
  }

  private perform(run: ScriptRun): Refusal | null {
    const { request, call } = this;
    const entry = this.parts.commands.resolve(request);
    const { dialectCommands, rules } = this.parts;
    if (entry === undefined) {
      dialectCommands.moduleHints.note(request, this.client.isVersionChecked);
      return SCRIPT_UNKNOWN_COMMAND;
    }
    const disabled =
      rules.appliesTo(this.client) && rules.refuseDisabled(this.client, { entry, request }, true);
    if (disabled) return disabled;
    const tooNew = dialectCommands.pinnedFor(this.client)?.refuse(entry, request, true);
    if (tooNew) return tooNew;
    if (entry.subcommands !== null && request.argc > 1) return unknownSubcommandOf(request);
    const refused = this.refuse(run, entry);
    if (refused !== null) {
      entry.rejectedCalls++;
      return refused;
    }
    if (entry.isWrite) run.hasWritten = true;
    const { effects } = this.context;
    this.reply.resp = run.resp;
    this.client.resp = run.resp;
    call.entry = entry;
    call.db = this.client.db;
    effects.destinations = run.destinations;
    const { executor } = this.parts;
    executor.runInner(call, entry);
    run.isWaiting = executor.suspended.isSuspending;
    effects.destinations = Destination.all;
    return null;
  }

  /** Returns the error if the script must not run the command, otherwise null. */
  private refuse(run: ScriptRun, entry: CommandEntry): Refusal | null {
    const { request } = this;
    if (!entry.arityFits(request.argc)) return SCRIPT_WRONG_ARITY;
    if (entry.isNoScript && !this.parts.mayCallAll()) return NOT_FROM_SCRIPT;
    const denied = this.parts.access.refuse(this.client, entry, request, 'lua');
    if (denied !== null) return deniedInScript(denied);
    if (entry.isDenyOom && this.parts.maxmemory.isLimitReached && !mayExceedMaxmemory(run))
      return OUT_OF_MEMORY;
    if (run.isReadOnly && entry.mayReplicate) return READ_ONLY_SCRIPT;
    const { limits } = this.parts;
    return limits.refuseCall(run, entry) ?? limits.refuseKeys(run, this.client, { entry, request });
  }

  /** Writes the arguments into the request. Returns an error if they are invalid, otherwise null. */
  private readArguments(thread: Thread): Refusal | null {
    const { args, request } = this;
    const { stack, base, top } = thread;
    request.argc = 0;
    args.used = 0;
    if (top === base) return SCRIPT_CALL_WITHOUT_COMMAND;
    let isShortest: boolean | undefined;
    for (let i = base; i < top; i++) {
      const value = stack[i];
      const start = args.used;
      if (typeof value === 'string') args.text(value);
      else if (typeof value !== 'number') return SCRIPT_ARGUMENT_TYPE;
      else if (Number.isSafeInteger(value)) args.integer(value);
      else if (i > base && value === stack[i - 1]) {
        // Rate limiters repeat a timestamp for each unit of cost.
        args.copy(args.bytes, request.starts[request.argc - 1] as number, start);
      } else {
        isShortest ??= !this.call.predates(SHORTEST_NUMBERS);
        appendDouble(args, value, isShortest);
      }
      request.push(start, args.used);
    }
    request.bytes = args.bytes;
    thread.machine.budget -= TICKS_OF_CALL + (args.used >> 6);
    return null;
  }
}
