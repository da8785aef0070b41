/** Keeps `valkey-ts up` from starting without data that the user expects it to have. */
import { dirname, join, relative, resolve } from 'node:path';
import { hasData } from '../../project/data-directory.js';
import { lastUp, makeDevelopmentDirectory, requireLocks } from '../../project/development.js';
import {
  isWorktree,
  PROJECT_FILE,
  parentsOf,
  projectAt,
  subdirectoriesOf,
  UP_DIRECTORY,
} from '../../project/directories.js';
import { shellWord } from '../../project/invocation.js';
import { byteString } from '../../protocol/bytes/bytes.js';
import { isThere } from '../../runtime/probes.js';
import { systemErrorText } from '../../runtime/strerror.js';
import type { ExecArguments } from '../exec/arguments.js';

export const shown = (path: string): string => shellWord(relative('.', path) || '.');
/** Only a server in a subdirectory may have data, after others were removed. */
export const keepsData = (directory: string): boolean => hasData(directory, [], /^server-/);

/**
 * Gives `up` its directory, unless `--dir` names one. That of a file is a real server's, or belongs to the tests.
 *
 * @throws {Error} When it would start empty beside the data of an earlier run.
 */
export function withDevelopmentDirectory(args: ExecArguments, directory: string): ExecArguments {
  if (!args.hasDir && !isThere(directory)) checkNeighbours(directory);
  try {
    if (!args.explains) makeDevelopmentDirectory(directory);
  } catch (cause) {
    throw new Error(`cannot create ${directory}: ${systemErrorText(cause)}`, { cause });
  }
  if (!args.explains) requireLocks(directory);
  if (args.hasDir) return args;
  if (args.explains) args.config.moveData(directory);
  else args.config.override('dir', byteString(directory));
  return { ...args, hasDir: true, parameters: [...args.parameters, 'dir'] };
}

/** A project file that was added or moved changes the directory. Version 3.0.0 had one for each package, but none for a submodule. */
function checkNeighbours(directory: string): void {
  const { checkout } = projectAt(dirname(directory));
  const hasFile = (one: string): boolean => isThere(join(one, PROJECT_FILE));
  const below = [...subdirectoriesOf(checkout)].flatMap(([path, names]) =>
    names.includes(UP_DIRECTORY) ? path : [],
  );
  const inside = [checkout, ...below].filter(
    (one) => !hasFile(one) && projectAt(one).checkout === checkout,
  );
  const isNested = !hasFile(dirname(directory)) && !isWorktree(checkout);
  const outer = isNested ? parentsOf(checkout).filter(hasFile).slice(0, 1) : [];
  const earlier = [...inside, ...outer].map((one) => join(one, UP_DIRECTORY)).filter(keepsData);
  if (earlier.length === 0) return;
  throw new Error(
    [
      `an earlier run has kept data in ${earlier.join(' and ')}, but the project's directory is now ${directory}.`,
      '  To use that data, stop its servers and move one directory:',
      ...earlier.map((one) => `    mv ${shown(one)} ${shown(directory)}`),
      '  To start empty, and leave it where it is:',
      `    mkdir ${shown(directory)}`,
    ].join('\n'),
  );
}

/** For a run without `--dir`. @throws {Error} When the last one has kept its data elsewhere. */
export function checkLastDirectory(directory: string): void {
  const last = resolve(directory, lastUp(directory)?.data ?? '');
  if (last === directory || !keepsData(last)) return;
  throw new Error(
    `the last run has kept its data in ${last}. To use it, pass --dir ${shown(last)}. To leave it there, pass --dir ${shown(directory)} once`,
  );
}
