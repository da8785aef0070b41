/** `valkey-ts exec --programs`: scripts that start this program under the names of Valkey's and Redis' own. */
import { accessSync, constants, mkdirSync, writeFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { ownCommand, shellWord } from '../../project/invocation.js';
import { isInArchive } from '../../redirect/node-options.js';
import { programsDirectory } from '../../redirect/run-directory.js';
import { NAME_OPTION, ownPath } from '../../runtime/own-files.js';

export const PROGRAMS = ['cli', 'server', 'sentinel', 'check-aof', 'check-rdb'].flatMap((name) => [
  `redis-${name}`,
  `valkey-${name}`,
]);
const IS_WINDOWS = process.platform === 'win32';
/** Where programs are looked up without `PATH`. */
const DEFAULT_PATH = '/usr/bin:/bin';

/**
 * Puts the clients at the start of `PATH`, because an installed one is not redirected. With `hasAll`, the other scripts go to its end.
 *
 * @param flag - The option that loads the preload. It replaces the caller's `NODE_OPTIONS`, which may be missing it, or
 *   may load a test runner's hooks.
 * @returns A warning if the scripts cannot be run.
 */
export function addPrograms(
  env: NodeJS.ProcessEnv,
  run: string,
  flag: string,
  hasAll: boolean,
): string | undefined {
  const [clients, others] = [join(run, 'clients'), programsDirectory(run)];
  const main = ownPath('main.js');
  const options = isInArchive(main) ? (env.NODE_OPTIONS as string) : flag;
  if (run.includes(delimiter)) return cannotRun(run);
  for (const name of PROGRAMS.filter((one) => hasAll || one.endsWith('-cli'))) {
    const directory = name.endsWith('-cli') ? clients : others;
    mkdirSync(directory, { recursive: true });
    const path = join(directory, IS_WINDOWS ? `${name}.cmd` : name);
    const words = [...ownCommand(), NAME_OPTION + name];
    const script = IS_WINDOWS ? inAscii(inBatch(options, words), env) : inShell(options, words);
    writeFileSync(path, script, { mode: 0o755 });
    try {
      accessSync(path, constants.X_OK);
    } catch {
      return cannotRun(run);
    }
  }
  const name = Object.keys(env).find((one) => IS_WINDOWS && /^path$/i.test(one)) ?? 'PATH';
  env[name] = [clients, env[name] ?? DEFAULT_PATH, ...(hasAll ? [others] : [])].join(delimiter);
  return undefined;
}

function cannotRun(directory: string): string {
  return `redis-cli and redis-server are not on PATH, because programs cannot be run from ${directory}. Set TMPDIR to another directory`;
}

function inShell(options: string, words: readonly string[]): string {
  return `#!/bin/sh\nexport NODE_OPTIONS=${shellWord(options)}\nexec ${words.map(shellWord).join(' ')} "$@"\n`;
}

function inBatch(options: string, words: readonly string[]): string {
  const literal = (text: string): string => text.replaceAll('%', '%%');
  const value = literal(options).replace(/["&<>^|]/g, '^$&');
  return `@setlocal\r\n@set NODE_OPTIONS=${value}\r\n@"${words.map(literal).join('" "')}" %*\r\n`;
}

/** cmd.exe reads a script in the console's code page, but variables in Unicode. So each other character gets a variable. */
function inAscii(script: string, env: NodeJS.ProcessEnv): string {
  return script.replace(/\P{ASCII}/gu, (character) => {
    const name = `VALKEY_TS_CHARACTER_${character.codePointAt(0)}`;
    env[name] = character;
    return `%${name}%`;
  });
}
