/** A Lua engine for tests, without commands. */
import { LuaError } from '../../scripting/engine.js';
import { protectGlobals } from '../../scripting/library/globals.js';
import { openLibraries } from '../../scripting/library/libraries.js';
import { ScriptRandom } from '../../scripting/library/script-random.js';
import { LuaEngine } from '../../scripting/lua-engine.js';
import { Table } from '../../scripting/machine/table.js';

export type { LuaEngine };

export interface EngineWishes {
  /** The script fails after this many ticks, which are its regular interruptions. */
  readonly ticks?: number;
  /** Steps between two ticks. If it is given, each tick also suspends the script, where that is possible. */
  readonly leaveEvery?: number;
  /** See `Machine.hotEntries`; with 0, nothing is interpreted that can be translated. */
  readonly hotEntries?: number;
  /** `lua-enable-insecure-api`. */
  readonly insecure?: boolean;
}

/** Creates an engine with the libraries and protected globals of the server's. */
export function protectedEngine(wishes: EngineWishes = {}): LuaEngine {
  const { ticks = 500, leaveEvery, hotEntries, insecure = false } = wishes;
  let left = ticks;
  const tick = (): boolean => {
    left--;
    if (left < 0) throw new LuaError('too many ticks', true);
    return leaveEvery !== undefined;
  };
  const engine = new LuaEngine({ host: { tick }, insecure });
  if (leaveEvery !== undefined) engine.machine.interval = leaveEvery;
  if (hotEntries !== undefined) engine.machine.hotEntries = hotEntries;
  engine.machine.errorObject = (value) => {
    const object = new Table();
    object.set('err', `ERR ${typeof value === 'string' ? value : 'unknown error'}`);
    return object;
  };
  openLibraries(engine.machine, { random: new ScriptRandom(), cpuSeconds: () => 1 });
  protectGlobals(engine.machine);
  return engine;
}
