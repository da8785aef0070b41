/**
 * Runs scripts and functions for EVAL, FCALL and similar commands.
 *
 * A script normally runs to its end within the command that called it. A script that exceeds `busy-reply-threshold` is
 * suspended: the event loop continues, other clients get the error BUSY, and the script runs in short slices. Until it
 * ends, its changes are not propagated, no key expires, and its client is blocked. See `SuspendedCommands`.
 */

import { HEAP_FULL } from '../../protocol/refusals/common.js';
import type { Refusal } from '../../protocol/refusals/refusal.js';
import {
  BUSY_WITH_FUNCTION,
  BUSY_WITH_SCRIPT,
  NOT_BUSY,
  SCRIPT_MAY_WRITE,
  scriptDoesNotCompile,
  UNKILLABLE,
} from '../../protocol/refusals/scripts.js';
import type { ReplyWriter } from '../../protocol/reply.js';
import type { Request } from '../../protocol/request.js';
import { RequestWriter } from '../../protocol/request-writer.js';
import { nextIteration } from '../../runtime/event-loop.js';
import { registerCache } from '../../runtime/heap.js';
import { ScriptArgumentReader } from '../../scripting/argument-list.js';
import { LuaError, type ScriptHost, ScriptSyntaxError } from '../../scripting/engine.js';
import { ScriptRandom } from '../../scripting/library/script-random.js';
import type { LuaEngine } from '../../scripting/lua-engine.js';
import type { Closure, LuaValue, NativeFunction } from '../../scripting/machine/values.js';
import { ReplyValues } from '../../scripting/reply-values.js';
import type { CallMaker, ClientCall } from '../clients/call.js';
import type { Clients } from '../clients/clients.js';
import type { Replies } from '../clients/replies.js';
import type { Client } from '../clients/state/client.js';
import type { CommandEntry, CommandTable } from '../command-table/table.js';
import { bytesWithin } from '../config/parameters/types.js';
import type { ServerContext } from '../context/context.js';
import type { Access } from '../execution/access.js';
import type { Executor } from '../execution/executor.js';
import type { UnitTime } from '../execution/unit-time.js';
import type { ExpiryPolicy } from '../keyspace/expiry-policy.js';
import type { Maxmemory } from '../keyspace/maxmemory.js';
import type { CommandLog } from '../metrics/command-log.js';
import type { Loading } from '../persistence/loading.js';
import type { LibraryFunction } from './function-library.js';
import { Functions } from './functions.js';
import {
  FunctionState,
  LUA_STATE_BYTES,
  type LuaStateParts,
  openEvalEngine,
} from './lua-states.js';
import { ScriptCalls, type ScriptCallsParts } from './redis-call.js';
import { makeScript, type Script, ScriptCache } from './script-cache.js';
import { ScriptDemands } from './script-demands.js';
import { scriptFailure } from './script-errors.js';
import { ScriptFlag } from './script-flags.js';
import { ScriptLimits, type ScriptLimitsParts } from './script-limits.js';
import { type ScriptKind, ScriptRun, type ScriptWatcher } from './script-run.js';
import { flagsOfScript, readScript } from './shebang.js';

/**
 * Length of a slice of a suspended script. ms.
 * With a manual clock it is also the estimated time between two calls of `tick`, i.e. of 100,000 steps.
 */
const SLICE_MS = 20;
/** Since this version, scripts can return big numbers and verbatim strings. */
const ALL_REPLY_TYPES = { since: '7.0.0' };
const INSECURE_SETTING = 'lua-enable-insecure-api';
/** Length of the reply of CONFIG GET for this setting, when it is `no` and `yes`. */
const SETTING_REPLY_BYTES = [42, 43] as const;

/** A script or function to run. */
export interface Runnable {
  readonly kind: ScriptKind;
  /** A SHA-1, or a function's name. */
  readonly name: string;
  readonly callee: Closure | NativeFunction;
  readonly args: readonly LuaValue[];
  readonly flags: number | null;
  readonly watcher?: ScriptWatcher;
}

/** Before this version, each script got the same numbers from `math.random`. */
const VARYING_RANDOM = { since: '7.0.0' };

export interface ScriptsParts extends ScriptLimitsParts {
  readonly commands: CommandTable;
  readonly dialectCommands: ScriptCallsParts['dialectCommands'];
  readonly clients: Clients;
  readonly replies: Replies;
  readonly executor: Executor;
  readonly access: Access;
  readonly unitTime: UnitTime;
  readonly maxmemory: Maxmemory;
  readonly expiryPolicy: ExpiryPolicy;
  readonly loading: Loading;
  readonly commandLog: CommandLog;
  readonly makeCall: CallMaker;
  /** `runFor` runs `work` in a turn of a client that has sent nothing new. */
  readonly turns: { runFor(client: Client, work: () => void): void };
}

export class Scripts implements ScriptHost {
  readonly cache = new ScriptCache();
  /** Returns the body of a script that the reset of a test server has flushed, if this client may rely on it. */
  findFlushed: ((client: Client, sha: string) => string | undefined) | null = null;
  readonly args = new ScriptArgumentReader();
  readonly functions: Functions;

  /** Whether scripts may call commands with the flag `noscript`: DEBUG SET-DISABLE-DENY-SCRIPTS. */
  mayCallAll = false;

  private readonly context: ServerContext;
  private readonly parts: ScriptsParts;
  private readonly limits: ScriptLimits;
  private readonly random = new ScriptRandom();
  private scriptCalls: ScriptCalls | null = null;
  private evalState: LuaEngine | null = null;
  private run: ScriptRun | null = null;
  /** End of the current slice of a suspended script. On the scale of `elapsedMs`. */
  private sliceEndsAtMs = 0;
  private isClosed = false;

  constructor(context: ServerContext, parts: ScriptsParts) {
    this.context = context;
    this.parts = parts;
    this.limits = new ScriptLimits(context, parts);
    context.config.onChange('maxmemory-scripts', () => void this.limitCache());
    const { commands } = parts;
    const demands = new ScriptDemands((entry, request) => this.flagsOf(entry, request));
    for (const entry of commands.all) {
      if (entry.runsScript) entry.demandsOfRequest = (entry, request) => demands.of(entry, request);
    }
    this.functions = new Functions(
      () => new FunctionState(this.stateParts()),
      context.keyspace.heap,
    );
    registerCache(this.cache);
    context.config.onChange(INSECURE_SETTING, () => this.flushScripts());
  }

  /** The running or suspended script; null without one. */
  get running(): ScriptRun | null {
    return this.run;
  }

  /** Estimated running time of the script while a manual clock stood still. ms. */
  get workedMs(): number {
    return this.run?.workedMs ?? 0;
  }

  /**
   * The time for scripts, on the scale of `Clock.elapsedMs`. With a manual clock, time passes for a script as it runs:
   * otherwise it would never be suspended, and an endless loop could not be killed.
   */
  get elapsedMs(): number {
    return this.context.clock.elapsedMs() + this.workedMs;
  }

  /** The error for other clients while a slow script is unfinished. */
  private get busyRefusal(): Refusal {
    return this.run?.kind === 'function' ? BUSY_WITH_FUNCTION : BUSY_WITH_SCRIPT;
  }

  /** Estimated memory of the Lua state for EVAL, in bytes; 0 before it is created. */
  get evalStateBytes(): number {
    return this.evalState === null ? 0 : LUA_STATE_BYTES + this.cache.codeBytes;
  }

  /** As in Valkey, a new script is added afterwards, so that EVALSHA finds it however large it is. */
  limitCache(): void {
    const { maxmemory, maxmemoryScripts } = this.context.config.values;
    this.cache.limitFromEval(bytesWithin(maxmemoryScripts, maxmemory));
  }

  /** Returns the cached script for `body`, compiling it if necessary. @param isPinned - True for SCRIPT LOAD. */
  findOrCompile(body: string, isPinned: boolean, isRest: boolean): Script {
    const cached = this.cache.findByBody(body);
    if (cached?.closure) {
      if (isPinned && !cached.isPinned) this.cache.add({ ...cached, isPinned });
      return cached;
    }
    // A cached script was accepted before, perhaps from the REST API.
    const { code, flags } = readScript(body, isRest || cached !== undefined);
    const closure = this.compiled(() => this.evalEngine.compile(code, 'user_script'));
    const script = makeScript(body, closure, flags, isPinned);
    const { heap } = this.context.keyspace;
    if (!isPinned && cached === undefined) this.limitCache();
    // EVAL runs its script even if there is no room to cache it.
    if (heap.mayRetain(script.sourceBytes + script.codeBytes)) this.cache.add(script);
    else if (isPinned) throw HEAP_FULL;
    return script;
  }

  /** For EVALSHA of a script that is not cached: see `findFlushed`. */
  recompile(client: Client, sha: string): Script | undefined {
    const body = this.findFlushed?.(client, sha);
    return body === undefined ? undefined : this.findOrCompile(body, false, client.isRest);
  }

  flushScripts(): undefined {
    this.findFlushed = null;
    this.cache.clear();
    this.evalState = null;
    this.countSettingRead();
  }

  flushFunctions(): void {
    this.functions.flush();
    this.countSettingRead();
  }

  /** Counts a call of CONFIG GET, which Valkey makes when it creates a Lua state, in the statistics. */
  private countSettingRead(): void {
    const { clock, config, stats } = this.context;
    const { commandLog, commands } = this.parts;
    const entry = commands.named('config|get');
    if (entry === undefined) return;
    entry.calls++;
    stats.commandsProcessed++;
    if (config.values.latencyTracking) entry.recordLatency(0);
    const request = new RequestWriter().write(['CONFIG', 'GET', INSECURE_SETTING]);
    const logged = { request, redacted: null, address: '', clientName: '', atMs: clock.now() };
    commandLog.add(logged, 0, 0, SETTING_REPLY_BYTES[config.values.luaEnableInsecureApi ? 1 : 0]);
  }

  /** Runs a script for EVAL, and writes the reply. */
  runScript(call: ClientCall, script: Script, keyCount: number, isReadOnly: boolean): void {
    const { sha: name, body, closure, flags } = script;
    const callee = closure ?? (this.findOrCompile(body, false, call.isRest).closure as Closure);
    const runnable = { kind: 'eval', name, callee, args: [], flags } as const;
    this.runEval(call, runnable, keyCount, isReadOnly);
  }

  /** Like `runScript`, with a debugger, which `begin` creates for the Lua state and a newly compiled script. */
  debugScript(
    call: ClientCall,
    { sha: name, body, flags }: Script,
    keyCount: number,
    isReadOnly: boolean,
    begin: (engine: LuaEngine, script: Closure) => ScriptWatcher,
  ): void {
    const { code } = readScript(body, false);
    const callee = this.compiled(() => this.evalEngine.compileUnshared(code, 'user_script'));
    const watcher = begin(this.evalEngine, callee);
    const runnable = { kind: 'eval', name, callee, args: [], flags, watcher } as const;
    this.runEval(call, runnable, keyCount, isReadOnly);
  }

  /** Resumes a script stopped by the debugger. Called in a turn of its client. */
  resumeDebugged(client: Client): void {
    const { run } = this;
    if (run === null) return;
    this.parts.executor.suspended.resume(client, () => this.resume(run));
  }

  private runEval(
    call: ClientCall,
    runnable: Runnable,
    keyCount: number,
    isReadOnly: boolean,
  ): void {
    const engine = this.evalEngine;
    const keysEnd = 3 + keyCount;
    engine.setArguments(
      this.args.list(call.request, 3, keysEnd),
      this.args.list(call.request, keysEnd, call.argc),
    );
    this.start(call, engine, runnable, isReadOnly);
  }

  /** Runs a function for FCALL, and writes the reply. */
  runFunction(
    call: ClientCall,
    found: LibraryFunction,
    keyCount: number,
    isReadOnly: boolean,
  ): void {
    const keysEnd = 3 + keyCount;
    const { callback: callee, flags } = found;
    const args = [
      this.args.list(call.request, 3, keysEnd),
      this.args.list(call.request, keysEnd, call.argc),
    ];
    const runnable = { kind: 'function', name: found.name, callee, args, flags } as const;
    this.start(call, this.functions.state.engine, runnable, isReadOnly);
  }

  /** SCRIPT KILL and FUNCTION KILL. @throws {Refusal} When there is no such script, or it has written data. */
  kill(kind: ScriptKind): void {
    const { run } = this;
    if (run === null) throw NOT_BUSY;
    if (run.hasWritten) throw UNKILLABLE;
    if (run.kind !== kind) throw this.busyRefusal;
    const command = run.kind === 'eval' ? 'SCRIPT' : 'FUNCTION';
    run.engine.kill(new LuaError(`Script killed by user with ${command} KILL.`, true));
  }

  /** Called when the server closes: a suspended script is not resumed. */
  stop(): void {
    this.isClosed = true;
  }

  tick(): boolean {
    const { run } = this;
    if (run === null || this.parts.loading.blocksEventLoop) return false;
    if (run.isWaiting) return true;
    const { clock, config } = this.context;
    if (clock.isMovedByHand) run.workedMs += SLICE_MS;
    const nowMs = this.elapsedMs;
    if (run.isBusy) return nowMs >= this.sliceEndsAtMs;
    const threshold = config.values.busyReplyThreshold;
    if (threshold <= 0 || nowMs - run.startMs < threshold) return false;
    this.becomeBusy(run, nowMs);
    return true;
  }

  private get calls(): ScriptCalls {
    this.scriptCalls ??= new ScriptCalls(this.context, {
      ...this.parts,
      limits: this.limits,
      mayCallAll: () => this.mayCallAll,
    });
    return this.scriptCalls;
  }

  private get evalEngine(): LuaEngine {
    this.evalState ??= openEvalEngine(this.stateParts());
    return this.evalState;
  }

  private stateParts(): LuaStateParts {
    const { clock, config, log } = this.context;
    return {
      api: {
        emulation: this.context.emulation,
        calls: this.calls,
        log,
        run: () => this.current,
      },
      host: this,
      random: this.random,
      hasRoom: (bytes) => this.context.keyspace.heap.hasRoom(bytes),
      insecure: config.values.luaEnableInsecureApi,
      elapsedMs: () => clock.elapsedMs(),
      restrict: (globals, isReloading) => {
        const isExempt = () => isReloading?.() || this.run?.client.isVersionChecked === false;
        this.parts.dialectCommands.pinned?.restrictLua(globals, isExempt);
      },
    };
  }

  private get current(): ScriptRun {
    if (this.run === null) throw new Error('Cannot ask about the script that runs: none does');
    return this.run;
  }

  /** @throws {Refusal} When the script has a syntax error. */
  private compiled(compile: () => Closure): Closure {
    try {
      return compile();
    } catch (thrown) {
      if (thrown instanceof ScriptSyntaxError) throw scriptDoesNotCompile(thrown.text);
      throw thrown;
    }
  }

  /** Returns the flags of the script or function that a request would run; null if it has none, or does not exist. */
  private flagsOf(entry: CommandEntry, request: Request): number | null {
    const text = this.args.text(request, 1);
    if (entry.fullName.startsWith('fcall')) return this.functions.find(text)?.flags ?? null;
    if (entry.fullName.startsWith('evalsha')) {
      return this.cache.peek(text.toLowerCase())?.flags ?? null;
    }
    try {
      return flagsOfScript(text);
    } catch {
      // An invalid shebang: EVAL itself will reply with the error.
      return null;
    }
  }

  private start(
    call: ClientCall,
    engine: LuaEngine,
    runnable: Runnable,
    readOnlyCall: boolean,
  ): void {
    const { flags } = runnable;
    const refused = call.mustObey ? null : this.limits.refuseStart(call, flags);
    if (refused !== null) throw refused;
    const neverWrites = flags !== null && (flags & ScriptFlag.noWrites) !== 0;
    if (readOnlyCall && flags !== null && !neverWrites) throw SCRIPT_MAY_WRITE;
    const run = new ScriptRun({
      kind: runnable.kind,
      name: runnable.name,
      engine,
      client: call.client,
      request: call.request,
      flags,
      startMs: this.parts.executor.timing.lastReadMs,
      isReadOnly: readOnlyCall || neverWrites,
      watcher: runnable.watcher ?? null,
      loadingReply: call.mustObey && !call.client.isPrimary ? call.reply : null,
    });
    this.run = run;
    this.parts.unitTime.begin(run.startMs);
    this.calls.begin(run);
    if (call.predates(VARYING_RANDOM)) this.random.seed(0);
    this.runSlice(run, () => engine.start(runnable.callee, runnable.args));
    // The commands of the script are propagated instead.
    if (this.run === null) call.effects.propagateNothing();
    else if (run.loadingReply === null) this.parts.executor.suspended.suspend();
  }

  /** Runs the script until it ends or is suspended. Writes the reply and returns true if it has ended. */
  private runSlice(run: ScriptRun, step: () => boolean): boolean {
    try {
      if (!step()) {
        if (run.isWaiting) return false;
        if (run.watcher?.isStopped) {
          if (!run.isBusy) this.suspend(run);
        } else if (run.loadingReply === null) this.resumeSoon();
        return false;
      }
    } catch (thrown) {
      this.end(run);
      if (!(thrown instanceof LuaError)) throw thrown;
      this.writeReply(run, (reply) => this.writeFailure(run, reply, thrown));
      return true;
    }
    const hasBooleans = run.resp === 3;
    const { result } = run.engine;
    this.end(run);
    this.writeReply(run, (reply) => {
      const values = new ReplyValues(
        reply,
        hasBooleans,
        this.context.emulation.has(ALL_REPLY_TYPES),
      );
      values.write(result);
      // The last error is counted by the executor, as the failure of EVAL.
      for (let i = 0; i < values.errors.length - 1; i++) {
        this.context.stats.countError(values.errors[i] as Refusal);
      }
      return values.errorsCountedBefore;
    });
    return true;
  }

  /** Writes the error reply of a script. Returns 1 if the error is already counted, otherwise 0. */
  private writeFailure(run: ScriptRun, reply: ReplyWriter, error: LuaError): number {
    const name = this.context.emulation.profile.namesScripts ? run.name : undefined;
    const { refusal: newest, isCounted } = scriptFailure(error, name);
    const refusal = this.parts.dialectCommands.pinned?.reworded(newest) ?? newest;
    // The loader of an AOF must see every error, in order to log it.
    if (isCounted && run.loadingReply === null) reply.raw(refusal.bytes);
    else reply.error(refusal);
    return isCounted ? 1 : 0;
  }

  /** @param write - Writes the reply. Returns the number of errors in it that are already counted. */
  private writeReply(run: ScriptRun, write: (reply: ReplyWriter) => number): void {
    const { running } = this.parts.executor;
    const reply = run.loadingReply ?? this.parts.replies.outputOf(run.client);
    const countedBefore = write(reply);
    if (running !== null) running.failedCalls += countedBefore;
  }

  private end(run: ScriptRun): void {
    this.run = null;
    if (run.isBusy) this.context.busy = null;
    this.parts.unitTime.end();
    this.scriptCalls?.end();
    run.watcher?.ended();
    if (run.isBusy) this.parts.expiryPolicy.hold('script', false);
  }

  private becomeBusy(run: ScriptRun, nowMs: number): void {
    const command = run.kind === 'eval' ? 'SCRIPT KILL' : 'FUNCTION KILL';
    const ms = Math.floor(nowMs - run.startMs);
    this.context.log.warning(
      `Slow script detected: still in execution after ${ms} milliseconds. You can try killing the script using the ${command} command. Script name is: ${run.name}.`,
    );
    this.suspend(run);
  }

  /** Suspends the script: other clients get the error BUSY until it ends. */
  private suspend(run: ScriptRun): void {
    run.isBusy = true;
    run.request = run.request.copy();
    this.context.busy = this.busyRefusal;
    this.parts.expiryPolicy.hold('script', true);
  }

  private resumeSoon(): void {
    nextIteration(() => {
      if (!this.isClosed) this.resumeInTurn();
    });
  }

  /** Runs a slice of a suspended script while an append-only file is loaded. */
  resumeLoading(): void {
    if (this.run !== null) this.resume(this.run);
  }

  /** Runs a slice of the suspended script in a turn of its client. */
  resumeInTurn(): void {
    const { run, parts } = this;
    if (run === null) return;
    parts.turns.runFor(run.client, () => {
      parts.executor.suspended.resume(run.client, () => this.resume(run));
    });
  }

  /** Goes on with a script whose command had to wait, and has its reply now. Returns whether the script has ended. */
  resumeCaller(): boolean {
    const { run } = this;
    if (run === null) return true;
    run.isWaiting = false;
    return this.resume(run);
  }

  /** Runs a slice. Returns whether the script has ended. */
  private resume(run: ScriptRun): boolean {
    this.sliceEndsAtMs = this.elapsedMs + SLICE_MS;
    return this.runSlice(run, () => run.engine.resume());
  }
}
