/**
 * The directory in which `valkey-ts up` keeps the data of a project, and the record there by which other programs recognize it.
 * This file must not import the engine.
 */
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';
import { directoriesOf, PROJECT_FILE } from '../../persistence/project/env-paths.js';
import { isLocked, takeLock } from '../../persistence/system-lock.js';
import type { Address } from '../../redirect/address.js';
import { isThere, orElse } from '../../runtime/probes.js';

const DIRECTORY = '.valkey';
/** It stays after the server has stopped, and marks the directory. */
const RECORD = 'up.json';

export interface RunningUp {
  readonly pid: number;
  /** Where it listens. The first address is a plain port of the first server. */
  readonly addresses: readonly Address[];
}

/** The directory of the project file, if there is one. */
export function projectDirectory(cwd: string): string | undefined {
  return directoriesOf(cwd).findLast((one) => isThere(join(one, PROJECT_FILE)));
}

export function developmentDirectory(cwd: string): string {
  return join(projectDirectory(cwd) ?? cwd, DIRECTORY);
}

/** Creates the directory, and keeps it out of git. @throws {Error} The system's error. */
export function makeDevelopmentDirectory(directory: string): void {
  mkdirSync(directory, { recursive: true });
  const ignored = join(directory, '.gitignore');
  if (!existsSync(ignored)) writeFileSync(ignored, '*\n');
}

/** Records an `up` until its process ends. If another one of the project runs, the record stays that one's. */
export function recordUp(directory: string, running: RunningUp): void {
  const lock = takeLock(directory, RECORD);
  if (lock === null) return;
  const write = (record: RunningUp | null): void =>
    writeFileSync(
      join(directory, RECORD),
      JSON.stringify(record, ['pid', 'addresses', 'host', 'port']),
    );
  process.once('exit', () => {
    orElse(undefined, () => write(null));
    lock.release();
  });
  write(running);
}

/** Whether a directory has data of `up`: that of its first server, or of a later one. */
export function isOfUp(path: string): boolean {
  const full = resolve(path);
  return [full, dirname(full)].some(
    (one) => basename(one) === DIRECTORY && isThere(join(one, RECORD)),
  );
}

/** The `up` of the project, if it runs. One that was killed has left its record, but not its lock. */
export function runningUp(cwd: string): RunningUp | undefined {
  const directory = developmentDirectory(cwd);
  return orElse(undefined, () => {
    const record: RunningUp | null = JSON.parse(readFileSync(join(directory, RECORD), 'utf8'));
    return Array.isArray(record?.addresses) && isLocked(directory, RECORD) ? record : undefined;
  });
}
