/** Starts this program again, whether it is a script of Node or the executable. */
import { type ChildProcess, type SpawnOptions, spawn } from 'node:child_process';
import { IS_EXECUTABLE, ownPath } from './own-files.js';

/** The path by which the program was called: its name may make it a Sentinel. */
export const PROGRAM_PATH = IS_EXECUTABLE ? process.argv0 : (process.argv[1] ?? process.execPath);

/** Starts another process of the program, under the same name and with the same options of Node. */
export function startAgain(args: readonly string[], options: SpawnOptions): ChildProcess {
  const before = IS_EXECUTABLE ? [] : [...process.execArgv, PROGRAM_PATH];
  return spawn(process.execPath, [...before, ...args], {
    ...options,
    argv0: IS_EXECUTABLE ? PROGRAM_PATH : process.execPath,
  });
}

/** The arguments of `process.execPath` that start the program without options of Node, which would only delay a helper. */
export function helperArguments(): readonly string[] {
  return IS_EXECUTABLE ? [] : [ownPath('main.js')];
}
