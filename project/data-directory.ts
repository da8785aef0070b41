/** Decides where a relative `dir` of `valkey-ts.config.json` starts. */
import { dirname, resolve } from 'node:path';
import { SystemDisk } from '../persistence/system-disk.js';
import { fileErrorText } from '../runtime/strerror.js';
import { codeOf } from '../runtime/thrown.js';
import { DATA_NAMES } from '../server/config/file-path.js';
import { isOfUp } from './development.js';

/** What a server or a cluster stores in `dir` by default. */
const DATA_NAME = /\.(rdb|aof)$|^(appendonlydir|node-0|replica-\d+)$/;

/**
 * Makes `dir` start at the project file. Version 0.5.0 started it at the working directory, so data there takes priority.
 *
 * @param config - The parameters of a server, which are changed in place.
 * @param otherNames - The values of `DATA_NAMES` on the command line.
 * @returns A warning if the data under the working directory is used, or if `dir` is that of `up`, which no test may use.
 */
export function anchorDir(
  config: Record<string, unknown>,
  file: string,
  otherNames: readonly string[],
): string | undefined {
  const keyOf = (name: string) =>
    Object.keys(config).findLast((key) => key.toLowerCase() === name) ?? name;
  const dir = config[keyOf('dir')];
  if (typeof dir !== 'string' || dir === '') return undefined;
  const atFile = resolve(dirname(file), dir);
  const here = resolve(dir);
  const names = [...otherNames, ...DATA_NAMES.map((name) => config[keyOf(name)])];
  const staysHere = here !== atFile && hasData(here, names);
  const used = staysHere ? here : atFile;
  if (isOfUp(used)) {
    delete config[keyOf('dir')];
    return `${used} has the data of valkey-ts up, so the dir of ${file} is not used. Remove it there`;
  }
  config[keyOf('dir')] = used;
  if (!staysHere) return undefined;
  return `${here} has data, so it is used instead of ${atFile}, the dir of ${file}. Move that data to use one directory everywhere`;
}

/** @param names - Further names of data files. */
export function hasData(directory: string, names: readonly unknown[], pattern?: RegExp): boolean {
  try {
    return new SystemDisk()
      .list(directory)
      .some((name) => DATA_NAME.test(name) || names.includes(name) || pattern?.test(name));
  } catch (cause) {
    // A file has that name.
    if (codeOf(cause) === 'ENOTDIR') return false;
    throw new Error(`Cannot read ${fileErrorText(cause)}`, { cause });
  }
}
