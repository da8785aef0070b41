/** What `init` suggests: other files to read, and the command that runs the project's tests. */
import { readdirSync } from 'node:fs';
import { dirname, join, posix, resolve } from 'node:path';
import { isFile, readSmallFile, resetTextCount } from '../../project/small-files.js';
import { IS_EXECUTABLE } from '../../runtime/own-files.js';
import { orElse } from '../../runtime/probes.js';
import { ComposeProject } from './compose-project.js';
import { LOOKS_RELATED, translate } from './translate.js';
import { asMap, type YamlMap } from './yaml-file.js';

/** Their subdirectories are searched too. */
const USUAL_PLACES = ['test', 'tests', 'docker', '.docker', '.devcontainer', '.github'];
const CANDIDATE = /compose[^/]*\.ya?ml$|^(\.?docker|\.github\/workflows)\/[^/]+\.ya?ml$/;
/** For each package manager: how it runs a package's program, and its lock files. */
const MANAGERS = {
  pnpm: ['pnpm exec', 'pnpm-lock.yaml'],
  yarn: ['yarn', 'yarn.lock'],
  bun: ['bunx', 'bun.lock', 'bun.lockb'],
  npm: ['npx', 'package-lock.json'],
};

/** The files in the usual places that have a server, or that may have one but need more than their name. */
export async function candidatesIn(cwd: string): Promise<string[]> {
  const entriesOf = (path: string) =>
    orElse([], () => readdirSync(join(cwd, path)).sort()).map((name) => posix.join(path, name));
  const inPlaces = USUAL_PLACES.flatMap(entriesOf).flatMap((one) => [one, ...entriesOf(one)]);
  const found: string[] = [];
  for (const path of [...entriesOf('.'), ...inPlaces].filter((one) => CANDIDATE.test(one))) {
    if (!LOOKS_RELATED.test(orElse('', () => readSmallFile(join(cwd, path))))) continue;
    const hasServer = async () =>
      (await translate(new ComposeProject([path], cwd, process.env))).found.length > 0;
    if (await hasServer().catch(() => true)) found.push(path);
  }
  return found;
}

interface Commands {
  /** How the project starts `valkey-ts`. */
  readonly program: string;
  /** The command line that runs its tests with a server. */
  readonly test: string;
}

/** @param hasProjectFile - Whether `valkey-ts.config.json` decides about `--listen`, which clients outside Node need. */
export function commandsFor(cwd: string, hasProjectFile = true): Commands {
  const manager = managerOf(resolve(cwd));
  const runner = IS_EXECUTABLE ? '' : `${MANAGERS[manager][0]} `;
  const program = `${runner}valkey-ts`;
  const listen = hasProjectFile || isFile(join(cwd, 'package.json')) ? '' : ' --listen';
  return { program, test: `${program} exec${listen} -- COMMAND` };
}

function packageIn(directory: string): YamlMap {
  // The limit is for one Compose project.
  resetTextCount();
  return asMap(orElse({}, () => JSON.parse(readSmallFile(join(directory, 'package.json')))));
}

/** A workspace has its lock file in a parent directory. */
function managerOf(directory: string): keyof typeof MANAGERS {
  const names = Object.keys(MANAGERS) as (keyof typeof MANAGERS)[];
  const declared = `${packageIn(directory).packageManager}`;
  const found =
    names.find((name) => declared.startsWith(`${name}@`)) ??
    names.find((name) => MANAGERS[name].slice(1).some((file) => isFile(join(directory, file))));
  return found ?? (dirname(directory) === directory ? 'npm' : managerOf(dirname(directory)));
}
