/** All function libraries of a server. */
import type { HeapGuard } from '../../datatypes/heap.js';
import { NameMap } from '../../protocol/bytes/name-map.js';
import { TextMap, TextSet } from '../../protocol/bytes/text-map.js';
import {
  FUNCTION_TWICE,
  functionExists,
  LIBRARY_NOT_FOUND,
  libraryDoesNotCompile,
  libraryExists,
  libraryFailed,
  restoredLibraryExists,
} from '../../protocol/refusals/functions.js';
import { Refusal } from '../../protocol/refusals/refusal.js';
import { LuaError, ScriptSyntaxError } from '../../scripting/engine.js';
import { Table } from '../../scripting/machine/table.js';
import { Library, type LibraryFunction, readLibrarySource } from './function-library.js';
import { type FunctionState, LUA_STATE_BYTES } from './lua-states.js';
import { showError } from './script-errors.js';

/** How FUNCTION RESTORE treats existing libraries. */
export type RestorePolicy = 'flush' | 'append' | 'replace';

export class Functions {
  private readonly openState: () => FunctionState;
  private readonly heap: HeapGuard;
  private luaState: FunctionState | null = null;
  private byName = new NameMap<string, Library>();
  /** By lower-case name: FCALL ignores case. */
  private readonly functions = new NameMap<string, LibraryFunction>();
  functionCount = 0;
  private bytes = 0;

  constructor(openState: () => FunctionState, heap: HeapGuard) {
    this.heap = heap;
    this.openState = openState;
  }

  /** The Lua state of all functions. Created when it is first needed. */
  get state(): FunctionState {
    this.luaState ??= this.openState();
    return this.luaState;
  }

  get libraries(): Iterable<Library> {
    return this.byName.values();
  }

  get libraryCount(): number {
    return this.byName.size;
  }

  get memoryBytes(): number {
    return this.bytes;
  }

  /** Estimated memory of the Lua state, in bytes; 0 before it is created. */
  get stateBytes(): number {
    return this.luaState === null ? 0 : LUA_STATE_BYTES + this.bytes;
  }

  find(name: string): LibraryFunction | undefined {
    return this.functions.get(name) ?? this.functions.get(name.toLowerCase());
  }

  /**
   * Loads a library.
   *
   * @param source - One character per byte.
   * @param replaces - Whether it may replace a library of the same name.
   * @param isTimed - Whether its code has a time limit. Not if it was loaded before: by the primary, or before a save.
   * @param ignoresCase - Whether two of its functions must not have names that differ only in case. Stored libraries may.
   * @returns The library's name.
   * @throws {Refusal} When it cannot be loaded. Nothing has changed then.
   */
  load(source: string, replaces: boolean, isTimed = true, ignoresCase = false): string {
    const { name, code } = readLibrarySource(source);
    const former = this.byName.get(name);
    if (former !== undefined && !replaces) throw libraryExists(name);
    const library = this.read(name, source, code, isTimed);
    const names = new TextSet();
    for (const { name } of ignoresCase ? library.functions : []) {
      if (names.has(name.toLowerCase())) throw FUNCTION_TWICE;
      names.add(name.toLowerCase());
    }
    this.checkNames([library], former === undefined ? [] : [former]);
    if (former !== undefined) this.remove(former);
    this.add(library);
    return name;
  }

  /**
   * FUNCTION RESTORE: loads all libraries, or none.
   *
   * @param sources - One character per byte.
   * @param isTimed - See `load`.
   * @throws {Refusal} When one of them cannot be loaded. Nothing has changed then.
   */
  restore(sources: Iterable<string>, policy: RestorePolicy, isTimed = true): void {
    const loaded = new TextMap<string, Library>();
    const names = new TextSet();
    for (const source of sources) {
      const { name, code } = readLibrarySource(source);
      if (loaded.has(name)) throw libraryExists(name);
      const library = this.read(name, source, code, isTimed);
      checkAmong(library, names);
      loaded.set(name, library);
    }
    const replaced = this.replacedBy(loaded, policy);
    this.checkNames([...loaded.values()], replaced);
    for (const library of replaced) this.remove(library);
    for (const library of loaded.values()) this.add(library);
  }

  /** @throws {Refusal} When there is no such library. */
  delete(name: string): void {
    const library = this.byName.get(name);
    if (library === undefined) throw LIBRARY_NOT_FOUND;
    this.remove(library);
  }

  /** The source code of each library, for RDB files. */
  get sources(): Uint8Array[] {
    return [...this.byName.values()].map(({ source }) => Buffer.from(source, 'latin1'));
  }

  /** Loads a library from an RDB file. Returns null, or an error message for the log. */
  loadFromFile(code: Uint8Array, replaces: boolean): string | null {
    try {
      this.load(Buffer.from(code).toString('latin1'), replaces, false);
      return null;
    } catch (thrown) {
      if (thrown instanceof Refusal) return thrown.message.slice(thrown.code.length + 1);
      throw thrown;
    }
  }

  /** Puts libraries from an RDB file in place of all others. Returns an error message, or null. */
  replaceFromFile(sources: readonly string[]): string | null {
    try {
      this.restore(sources, 'flush', false);
      return null;
    } catch (thrown) {
      if (thrown instanceof Refusal) return thrown.message.slice(thrown.code.length + 1);
      throw thrown;
    }
  }

  /** Deletes all libraries and the Lua state. */
  flush(): void {
    this.byName = new NameMap();
    this.functions.clear();
    this.functionCount = 0;
    this.bytes = 0;
    this.luaState = null;
  }

  /** Returns the existing libraries that `loaded` replaces. */
  private replacedBy(loaded: ReadonlyMap<string, Library>, policy: RestorePolicy): Library[] {
    if (policy === 'flush') return [...this.byName.values()];
    const same: Library[] = [];
    for (const name of loaded.keys()) {
      const library = this.byName.get(name);
      if (library === undefined) continue;
      if (policy === 'append') throw restoredLibraryExists(name);
      same.push(library);
    }
    return same;
  }

  private read(name: string, source: string, code: string, isTimed: boolean): Library {
    let registered: readonly LibraryFunction[];
    try {
      registered = this.state.load(code, isTimed);
    } catch (thrown) {
      throw loadRefusal(thrown);
    }
    const library = new Library(name, source, registered);
    this.heap.retain(library.memoryBytes);
    return library;
  }

  /** @throws {Refusal} When a function of `loaded` exists in a library that is not replaced. */
  private checkNames(loaded: readonly Library[], replaced: readonly Library[]): void {
    const replacedFunctions = new Set(replaced.flatMap((library) => library.functions));
    for (const library of loaded) {
      for (const { name } of library.functions) {
        const existing = this.find(name);
        if (existing !== undefined && !replacedFunctions.has(existing)) throw functionExists(name);
      }
    }
  }

  private add(library: Library): void {
    this.byName.set(library.name, library);
    this.functionCount += library.functions.length;
    this.bytes += library.memoryBytes;
    for (const each of library.functions) {
      const name = each.name.toLowerCase();
      // If two names of a library differ only in case, FCALL finds the first.
      if (!this.functions.has(name)) this.functions.set(name, each);
    }
  }

  private remove(library: Library): void {
    this.byName.delete(library.name);
    this.functionCount -= library.functions.length;
    this.bytes -= library.memoryBytes;
    for (const { name } of library.functions) this.functions.delete(name.toLowerCase());
  }
}

/** Adds the lower-case names of a library's functions to `names`. @throws {Refusal} When one is in there already. */
function checkAmong({ functions }: Library, names: TextSet): void {
  for (const { name } of functions) if (names.has(name.toLowerCase())) throw functionExists(name);
  for (const { name } of functions) names.add(name.toLowerCase());
}

/** Converts an error of the Lua engine into the error reply of FUNCTION LOAD. */
function loadRefusal(thrown: unknown): Refusal | unknown {
  if (thrown instanceof ScriptSyntaxError) return libraryDoesNotCompile(thrown.text);
  if (thrown instanceof LuaError) {
    const { value } = thrown;
    const text = value instanceof Table ? value.getString('err') : undefined;
    return libraryFailed(typeof text === 'string' ? text : showError(value));
  }
  return thrown;
}
