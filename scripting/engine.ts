/**
 * The script engine, as the rest of the server sees it.
 *
 * EVAL and FUNCTION use only this interface, so that another engine can be tried behind it. The present one
 * (lua-engine.ts) is a register machine for Lua 5.1: `fengari` parses a chunk (compiler/), our interpreter runs it
 * (machine/), its hot parts become JavaScript (translator/), and native functions are `(thread) => number of results` (auxiliary/arguments.ts explains how to write
 * one).
 *
 * How to run a script:
 *
 * ```ts
 * const engine = new LuaEngine({ host, insecure: false });
 * openMyLibrary(engine.machine);               // register(...) into engine.globals
 * protectGlobals(engine.machine);              // library/globals.ts: scripts cannot change anything now
 * const script = engine.compile(source, 'user_script');   // throws ScriptSyntaxError
 * engine.setArguments(listOf(keys), listOf(args));
 * let done = engine.start(script, []);         // throws LuaError: see `value` and `place`
 * while (!done) done = engine.resume();        // in a later turn of the event loop, see `ScriptHost`
 * reply(engine.result);
 * ```
 *
 * Lua values are plain JavaScript values where possible (machine/values.ts): nil is `undefined`, a string is a
 * JavaScript string with one character per byte.
 *
 * One engine runs one script at a time. The server has two: one for EVAL, one for functions.
 */
import type { LuaError } from './machine/error.js';
import type { Table } from './machine/table.js';
import type { Closure, LuaValue, NativeFunction } from './machine/values.js';

export { ScriptSyntaxError } from './compiler/syntax-error.js';
export { LuaError } from './machine/error.js';

/** Called by the engine while a script runs. */
export interface ScriptHost {
  /**
   * Called after every 100,000 loop iterations and calls: once per millisecond or more often.
   *
   * @returns Whether to pause the script: `start` or `resume` then returns false.
   * @throws {LuaError} With `fatal`, to kill the script. For a paused one see `ScriptEngine.kill`.
   */
  tick(): boolean;
}

export interface ScriptEngine {
  readonly globals: Table;
  /** First result of the script, after `start` or `resume` returned true. */
  readonly result: LuaValue;

  /**
   * Compiles a chunk. The result can be started any number of times.
   *
   * @param source - One character per byte.
   * @param chunk - Name of the chunk in messages, such as `user_script`.
   * @throws {ScriptSyntaxError}
   */
  compile(source: string, chunk: string): Closure;

  /** Sets the globals KEYS and ARGV, even if globals are protected. */
  setArguments(keys: Table, args: Table): void;

  /**
   * Runs a script or function from its start.
   *
   * @returns False when it was paused.
   * @throws {LuaError} An error that the script did not catch.
   */
  start(script: Closure | NativeFunction, args: readonly LuaValue[]): boolean;

  /** Continues a paused script. Returns and throws as `start`. */
  resume(): boolean;

  /** Whether a script is paused. */
  readonly paused: boolean;

  /** Makes the next `resume` raise this error. A script cannot catch a fatal one. */
  kill(error: LuaError): void;

  /** Memory of this engine's scripts in bytes, as far as it can be told. */
  memoryInUse(): number;
}
