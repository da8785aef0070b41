/**
 * Compiles a large script whose compiled code is kept beside it. V8 takes longer to compile the server than the
 * server takes to start, so only the first start does it.
 */

import { createHash } from 'node:crypto';
import { accessSync, constants, renameSync, rmSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import vm from 'node:vm';
import { threadId } from 'node:worker_threads';
import { startTimer } from '../../datatypes/true-timers.js';
import { IS_EXECUTABLE, ownPath, readOwnFile } from '../context/own-files.js';

export interface CompiledScript {
  readonly script: vm.Script;
  /**
   * Keeps the code that has been compiled by now, if there is none yet. To be called once everything has run that is
   * usually needed.
   */
  keep(): void;
  /** As `keep`, for a process that may end at any time and without notice, as vitest ends its workers. */
  keepSoon(): void;
}

/** Each write has more of the code that tests use. In ms after the one before. */
const WRITE_DELAYS_MS = [20, 100, 500];

/**
 * Compiles `text`, which is that of the own file `name`.
 *
 * V8 does not notice if compiled code is of another file with the same name and length: so the name must change with
 * the contents.
 */
export function compileScript(name: string, text: string, suffix = '.cache'): CompiledScript {
  const path = ownPath(name);
  const cachedData = readCode(`${name}${suffix}`);
  const script = new vm.Script(text, { filename: path, ...(cachedData && { cachedData }) });
  // V8 refuses what another version of it has written.
  let isWanted = script.cachedDataRejected !== false && !IS_EXECUTABLE;
  const keep = () => {
    isWanted &&= writeCode(`${path}${suffix}`, script);
  };
  const keepAfter = ([delayMs, ...later]: readonly number[]) => {
    if (!isWanted || delayMs === undefined) return;
    const write = () => {
      keep();
      keepAfter(later);
    };
    startTimer(write, delayMs, false);
  };
  const keepSoon = () => {
    keepAfter(WRITE_DELAYS_MS);
  };
  return { script, keep, keepSoon };
}

/**
 * V8 notices neither damage nor code of the same version for another system, and would crash: so a digest of the code
 * and of Node's build stands before the code. Windows and WSL, or a host and its container, may share `node_modules`.
 */
const DIGEST_BYTES = 20;
const BUILD = JSON.stringify([process.platform, process.arch, process.versions, process.config]);
const digestOf = (code: Buffer) => createHash('sha1').update(BUILD).update(code).digest();

function readCode(name: string): Buffer | undefined {
  try {
    const file = readOwnFile(name);
    const code = file.subarray(DIGEST_BYTES);
    return digestOf(code).equals(file.subarray(0, DIGEST_BYTES)) ? code : undefined;
  } catch {
    return undefined;
  }
}

/** Several processes may start at the same time: the file appears whole. Returns whether it was written. */
function writeCode(path: string, script: vm.Script): boolean {
  const temporary = `${path}.${process.pid}.${threadId}`;
  try {
    // Collecting the code takes long, which a read-only package would pay at each start.
    accessSync(dirname(path), constants.W_OK);
    const code = script.createCachedData();
    writeFileSync(temporary, Buffer.concat([digestOf(code), code]));
    renameSync(temporary, path);
    return true;
  } catch {
    // The package is read-only, or the disk is full: then each start compiles the code.
    removeIfPossible(temporary);
    return false;
  }
}

function removeIfPossible(path: string): void {
  try {
    rmSync(path, { force: true });
  } catch {
    // Yarn's zip files and Node's permission model refuse this too. An error would change the host's exit code.
  }
}
