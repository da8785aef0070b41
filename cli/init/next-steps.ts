/** What `init` suggests: other files to read, and the command that runs the project's tests. */
import { readdirSync } from 'node:fs';
import { dirname, join, posix, resolve } from 'node:path';
import { subdirectoriesOf } from '../../project/directories.js';
import { invocationAt } from '../../project/invocation.js';
import { isFile, readSmallFile, resetTextCount } from '../../project/small-files.js';
import { orElse } from '../../runtime/probes.js';
import { ComposeProject } from './compose-project.js';
import { LOOKS_RELATED, translate } from './translate.js';
import { asMap, type YamlMap } from './yaml-file.js';

/** Their subdirectories are searched too. */
const USUAL_PLACES = ['test', 'tests', 'docker', '.docker', '.devcontainer', '.github'];
const CANDIDATE = /compose[^/]*\.ya?ml$|^(\.?docker|\.github\/workflows)\/[^/]+\.ya?ml$/;
const OTHER_MANIFEST =
  /^(pyproject\.toml|requirements.*\.txt|setup\.(py|cfg)|Pipfile|go\.(mod|work)|Cargo\.toml|Gemfile|composer\.json|pom\.xml|build\.(gradle(\.kts)?|sbt|zig)|mix\.exs|rebar\.config|deps\.edn|project\.clj|pubspec\.yaml|Package\.swift|CMakeLists\.txt|cpanfile|stack\.yaml|bun\.lockb?|bunfig\.toml|deno\.(jsonc?|lock)|nx\.json|.+\.([cf]sproj|sln|gemspec|cabal|rockspec))$/;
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

/** Whether all clients are likely to run in Node with the preload: see `"listen": false`. nx drops it for its tasks. */
export function isNodeProject(cwd: string): boolean {
  const names = [...readdirSync(cwd), ...[...subdirectoriesOf(cwd).values()].flat()];
  return isFile(join(cwd, 'package.json')) && !names.some((name) => OTHER_MANIFEST.test(name));
}

interface Commands {
  /** How the project starts `valkey-ts`. */
  readonly program: string;
  /** The command line that runs its tests with a server. */
  readonly test: string;
}

/** @param hasProjectFile - Whether `valkey-ts.config.json` decides about `--listen`, which clients outside Node need. */
export function commandsFor(cwd: string, hasProjectFile = true): Commands {
  const program = invocationAt(resolve(cwd), MANAGERS[managerOf(resolve(cwd))][0]);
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
