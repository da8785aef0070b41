/** Finds the root of a project, its other directories, and the `.env` files in them. */

import { type Dirent, readdirSync, readFileSync } from 'node:fs';
import { dirname, join, sep } from 'node:path';
import { SystemDisk } from '../persistence/system-disk.js';
import { orElse } from '../runtime/probes.js';
import { codeOf } from '../runtime/thrown.js';

export const PROJECT_FILE = 'valkey-ts.config.json';
export const UP_DIRECTORY = '.valkey';

const ENV_FILE =
  /^(?!.*(example|sample|template|dist|vault|keys))(\.env(\..+)?|.+\.env|\.flaskenv)$/;
const NOT_SEARCHED = /^(\.|(node_modules|vendor|venv|target|dist|build|coverage|__pycache__)$)/;
/** Enough for `packages/api/test`, and little enough for a run in a home directory. */
const MAX_DEPTH = 3;

export interface ProjectDirectories {
  /** It has the project file, if there is one. */
  readonly root: string;
  /** The root of the repository. Without one, it is `root`. */
  readonly checkout: string;
  /** Where `up` keeps the data. */
  readonly data: string;
}

/** The directory, and then its parents. */
export function parentsOf(cwd: string): string[] {
  return dirname(cwd) === cwd ? [cwd] : [cwd, ...parentsOf(dirname(cwd))];
}

export function projectAt(cwd: string): ProjectDirectories {
  const parents = parentsOf(cwd);
  const nearest = (...names: string[]): string | undefined =>
    parents.find((one) => names.some((name) => mayExist(join(one, name))));
  const root = nearest(PROJECT_FILE, '.git') ?? nearest('package.json') ?? cwd;
  const used = nearest(UP_DIRECTORY) ?? root;
  const data = join(used.length > root.length ? used : root, UP_DIRECTORY);
  return { root, checkout: nearest('.git') ?? root, data };
}

/** Without its project file, a server would not get its `dir`. So after an error of the disk, reading the file decides. */
export function mayExist(path: string): boolean {
  try {
    return new SystemDisk().stat(path) !== null;
  } catch (error) {
    // The search also passes directories that this process may not enter.
    return codeOf(error) === 'EIO';
  }
}

/** From the root of the checkout down to the working directory. */
export function directoriesOf(cwd: string): string[] {
  const parents = parentsOf(cwd);
  return parents.slice(0, parents.indexOf(projectAt(cwd).checkout) + 1).reverse();
}

export function isWorktree(directory: string): boolean {
  const link = orElse('', () => readFileSync(join(directory, '.git'), 'utf8'));
  return /[\\/]worktrees[\\/][^\\/]+$/.test(link.trim());
}

/** Those that may be packages of a workspace, the nearest first, each with the names of its entries. */
export function subdirectoriesOf(root: string): Map<string, string[]> {
  const found = new Map<string, string[]>();
  const queue = [{ path: root, depth: 0 }];
  for (const { depth, path } of queue) {
    const entries = entriesOf(path);
    const names = entries.map(({ name }) => name);
    if (depth > 0 && names.includes('.git') && isWorktree(path)) continue;
    if (depth > 0) found.set(path, names);
    for (const one of depth < MAX_DEPTH ? entries : [])
      if (one.isDirectory() && !NOT_SEARCHED.test(one.name))
        queue.push({ path: (path.endsWith(sep) ? path : path + sep) + one.name, depth: depth + 1 });
  }
  return found;
}

/** A virtual environment of Python may be among them, as a directory. @param names - Those of its entries. */
export function envFilesIn(
  directory: string,
  names = entriesOf(directory).map(({ name }) => name),
): string[] {
  return names.filter((name) => ENV_FILE.test(name)).map((name) => join(directory, name));
}

const entriesOf = (path: string): Dirent[] =>
  orElse([], () => readdirSync(path, { withFileTypes: true }));
