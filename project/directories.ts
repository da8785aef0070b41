/** Finds the directories of a project, and the `.env` files in them. */

import { type Dirent, readdirSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { isThere, orElse } from '../runtime/probes.js';

export const PROJECT_FILE = 'valkey-ts.config.json';

const ENV_FILE =
  /^(?!.*(example|sample|template|dist|vault|keys))(\.env(\..+)?|.+\.env|\.flaskenv)$/;
const NOT_SEARCHED = /^(\.|(node_modules|vendor|venv|target|dist|build|coverage|__pycache__)$)/;
/** Enough for `packages/api/test`, and little enough for a run in a home directory. */
const MAX_DEPTH = 3;
const MAX_DIRECTORIES = 500;

/** The directory, and then its parents. */
export function parentsOf(cwd: string): string[] {
  return dirname(cwd) === cwd ? [cwd] : [cwd, ...parentsOf(dirname(cwd))];
}

/** From the root of the project down to the working directory. */
export function directoriesOf(cwd: string): string[] {
  const parents = parentsOf(cwd);
  const rootBy = (name: string): number => parents.findIndex((one) => isThere(join(one, name)));
  return parents.slice(0, Math.max(0, rootBy('.git'), rootBy(PROJECT_FILE)) + 1).reverse();
}

/** Those that may be packages of a workspace, the nearest first. */
export function subdirectoriesOf(root: string): string[] {
  const queue = [{ path: root, depth: 0 }];
  for (const { depth, path } of queue) {
    const names = depth < MAX_DEPTH ? entriesOf(path).filter((one) => one.isDirectory()) : [];
    for (const { name } of names.filter((one) => !NOT_SEARCHED.test(one.name)))
      if (queue.length < MAX_DIRECTORIES) queue.push({ path: join(path, name), depth: depth + 1 });
  }
  return queue.slice(1).map(({ path }) => path);
}

export function envFilesIn(directory: string): string[] {
  const entries = entriesOf(directory).filter(
    (one) => !one.isDirectory() && ENV_FILE.test(one.name),
  );
  return entries.map(({ name }) => join(directory, name));
}

const entriesOf = (path: string): Dirent[] =>
  orElse([], () => readdirSync(path, { withFileTypes: true }));
