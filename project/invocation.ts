/** How a message or a script starts this program. */
import { join } from 'node:path';
import shell from 'shell-quote';
import { IS_EXECUTABLE, ownPath } from '../runtime/own-files.js';
import { isThere } from '../runtime/probes.js';
import { parentsOf } from './directories.js';

/** The library would also escape `=` and `:`, which makes a command in a message hard to read. */
export const shellWord = (text: string): string =>
  /^[\w@%+=:,./-]+$/.test(text) ? text : shell.quote([text]);

/** The words that start this program. */
export function ownCommand(): string[] {
  return [
    process.execPath,
    ...(process.versions.deno ? ['run', '-A'] : []),
    ...(IS_EXECUTABLE ? [] : [ownPath('main.js')]),
  ];
}

/** What a user types in a directory. Where the package is not installed, a runner would download whatever has its name. */
export function invocationAt(directory: string, runner = 'npx'): string {
  const isInstalled = parentsOf(directory).some((one) =>
    ['node_modules/.bin/valkey-ts', '.pnp.cjs'].some((name) => isThere(join(one, name))),
  );
  return isInstalled ? `${runner} valkey-ts` : ownCommand().map(shellWord).join(' ');
}
