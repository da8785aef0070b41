/**
 * The two Lua states of a server: one for EVAL, one for functions. They share no values.
 *
 * The environment of functions is an empty table whose metatable refers to the globals. While a library is being
 * loaded, it refers to a smaller set of globals instead, with `register_function` but without `call`.
 */
import type { HasRoom } from '../../runtime/heap.js';
import { register } from '../../scripting/auxiliary/arguments.js';
import { LuaError, type ScriptHost } from '../../scripting/engine.js';
import { globalsMetatable, protect, protectGlobals } from '../../scripting/library/globals.js';
import { openLibraries } from '../../scripting/library/libraries.js';
import type { ScriptRandom } from '../../scripting/library/script-random.js';
import { LuaEngine } from '../../scripting/lua-engine.js';
import { Table } from '../../scripting/machine/table.js';
import type { Closure } from '../../scripting/machine/values.js';
import type { LibraryFunction } from './function-library.js';
import { errorTable } from './redis-call.js';
import {
  makeLogFunction,
  openRedisLibrary,
  type RedisLibraryParts,
  registerConstants,
} from './redis-library.js';
import { makeRegisterFunction } from './registration.js';

/**
 * Measured memory of a new Lua state with its libraries, in bytes. The memory of values that scripts create cannot be
 * measured separately from the rest of the process.
 */
export const LUA_STATE_BYTES = 64 * 1024;

/** Time limit for loading a library. */
const LOAD_LIMIT_MS = 500;

export interface LuaStateParts {
  readonly api: RedisLibraryParts;
  readonly host: ScriptHost;
  readonly hasRoom: HasRoom;
  readonly random: ScriptRandom;
  /** `lua-enable-insecure-api`. */
  readonly insecure: boolean;
  readonly elapsedMs: () => number;
  /**
   * Hides the globals that the pinned version lacks.
   *
   * @param isReloading - Whether a library from a file or a primary is being loaded, which may use all of them.
   */
  readonly restrict: (globals: Table, isReloading?: () => boolean) => void;
}

function openEngine(parts: LuaStateParts, isEval: boolean, host: ScriptHost): LuaEngine {
  const { api, hasRoom, insecure, random } = parts;
  const engine = new LuaEngine({ hasRoom, host, insecure });
  const { machine } = engine;
  machine.errorObject = (value) => (typeof value === 'string' ? errorTable(`ERR ${value}`) : value);
  openLibraries(machine, { random, cpuSeconds: () => process.cpuUsage().user / 1e6 });
  openRedisLibrary(machine, isEval, api);
  if (isEval) engine.setArguments(new Table(), new Table());
  protectGlobals(machine);
  parts.restrict(machine.globals);
  return engine;
}

/** Creates the Lua state for EVAL. */
export function openEvalEngine(parts: LuaStateParts): LuaEngine {
  return openEngine(parts, true, parts.host);
}

/** The Lua state for functions. */
export class FunctionState {
  readonly engine: LuaEngine;
  private readonly environment = new Table();
  private readonly environmentMetatable = new Table();
  private readonly loadingGlobals = new Table();
  private readonly elapsedMs: () => number;
  /** Functions registered by the library that is being loaded; null when none is. */
  private registered: LibraryFunction[] | null = null;
  private loadEndsAtMs = 0;

  constructor(parts: LuaStateParts) {
    this.elapsedMs = parts.elapsedMs;
    const tick = (): boolean => {
      if (this.registered === null) return parts.host.tick();
      this.checkLoadTime();
      return false;
    };
    this.engine = openEngine(parts, false, { tick });
    const library = new Table();
    registerConstants(library, parts.api);
    register(library, {
      log: makeLogFunction(parts.api),
      register_function: makeRegisterFunction((made) => this.addFunction(made)),
    });
    const missing = globalsMetatable();
    library.metatable = missing;
    this.loadingGlobals.metatable = missing;
    this.loadingGlobals.set('redis', library);
    this.loadingGlobals.set('server', library);
    protect(this.loadingGlobals);
    parts.restrict(
      this.loadingGlobals,
      () => this.registered !== null && this.loadEndsAtMs === Infinity,
    );
    this.useGlobals(this.engine.globals);
    this.environment.metatable = this.environmentMetatable;
    protect(this.environment);
  }

  /**
   * Compiles and runs the code of a library. Returns the functions that it registered.
   *
   * @param isTimed - Whether there is a time limit.
   * @throws {ScriptSyntaxError}
   * @throws {LuaError} When the code fails, or exceeds the time limit.
   */
  load(code: string, isTimed = true): readonly LibraryFunction[] {
    const closure = this.compile(code);
    const registered: LibraryFunction[] = [];
    this.registered = registered;
    this.loadEndsAtMs = isTimed ? this.elapsedMs() + LOAD_LIMIT_MS : Infinity;
    this.useGlobals(this.loadingGlobals);
    try {
      this.engine.start(closure, []);
    } finally {
      this.registered = null;
      this.useGlobals(this.engine.globals);
    }
    return registered;
  }

  private compile(code: string): Closure {
    const closure = this.engine.compile(code, 'user_function');
    closure.environment = this.environment;
    return closure;
  }

  private addFunction(made: LibraryFunction): boolean {
    this.registered?.push(made);
    return this.registered !== null;
  }

  /** Sets the table in which functions find global variables. */
  private useGlobals(table: Table): void {
    this.environmentMetatable.set('__index', table);
  }

  private checkLoadTime(): void {
    if (this.elapsedMs() < this.loadEndsAtMs) return;
    throw new LuaError(errorTable('ERR FUNCTION LOAD timeout'), true);
  }
}
