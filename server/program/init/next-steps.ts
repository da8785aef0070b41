/** What `init` suggests: other files to read, and the command that runs the project's tests. */
import { readdirSync } from 'node:fs';
import { dirname, join, posix, resolve } from 'node:path';
import { IS_EXECUTABLE } from '../../context/own-files.js';
import { isFile, readSmallFile } from '../../project/small-files.js';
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
    attempt(() => readdirSync(join(cwd, path)).sort(), []).map((name) => posix.join(path, name));
  const inPlaces = USUAL_PLACES.flatMap(entriesOf).flatMap((one) => [one, ...entriesOf(one)]);
  const found: string[] = [];
  for (const path of [...entriesOf('.'), ...inPlaces].filter((one) => CANDIDATE.test(one))) {
    if (!LOOKS_RELATED.test(attempt(() => readSmallFile(join(cwd, path)), ''))) continue;
    const hasServer = async () =>
      (await translate(new ComposeProject([path], cwd, process.env))).found.length > 0;
    if (await hasServer().catch(() => true)) found.push(path);
  }
  return found;
}

/**
 * @param hasProjectFile - Whether `valkey-ts.config.json` decides about `--listen`, which clients outside Node need.
 * @returns How the project starts `valkey-ts`, and the command line that runs its tests with a server.
 */
export function commandsFor(cwd: string, hasProjectFile = true): { program: string; test: string } {
  const manager = managerOf(resolve(cwd));
  const program = `${IS_EXECUTABLE ? '' : `${MANAGERS[manager][0]} `}valkey-ts`;
  const scripts = asMap(packageIn(cwd).scripts);
  // `npm init` writes a script that only fails.
  const names = Object.keys(scripts).filter(
    (name) => !/no test specified/.test(`${scripts[name]}`),
  );
  const name =
    names.find((one) => one === 'test') ?? names.find((one) => /^test[\w:.-]*$/.test(one));
  // `bun test` is Bun's own runner.
  const run = `${manager} ${name === 'test' && manager !== 'bun' ? '' : 'run '}${name}`;
  const listen = hasProjectFile || isFile(join(cwd, 'package.json')) ? '' : ' --listen';
  if (name === undefined) return { program, test: `${program} exec${listen} -- COMMAND` };
  return {
    program,
    test: /valkey-ts exec/.test(`${scripts[name]}`) ? run : `${program} exec -- ${run}`,
  };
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

function packageIn(directory: string): YamlMap {
  return asMap(attempt(() => JSON.parse(readSmallFile(join(directory, 'package.json'))), {}));
}

/** A file that cannot be read gives no suggestion. */
function attempt<T>(read: () => T, otherwise: T): T {
  try {
    return read();
  } catch {
    return otherwise;
  }
}
