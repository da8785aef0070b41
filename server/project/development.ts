/**
 * The directory in which `valkey-ts up` keeps the data of a project, and the record there by which other programs recognize it.
 * This file must not import the engine.
 */
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';
import { codeOf } from '../../protocol/thrown.js';
import type { Address } from '../redirect/address.js';
import { directoriesOf, orElse, PROJECT_FILE } from './env-paths.js';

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
  return directoriesOf(cwd).findLast((one) =>
    orElse(false, () => existsSync(join(one, PROJECT_FILE))),
  );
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

/** @param running - Null once it has stopped. */
export function recordUp(directory: string, running: RunningUp | null): void {
  writeFileSync(
    join(directory, RECORD),
    JSON.stringify(running, ['pid', 'addresses', 'host', 'port']),
  );
}

/** Whether a directory has data of `up`: that of its first server, or of a later one. */
export function isOfUp(path: string): boolean {
  const full = resolve(path);
  return [full, dirname(full)].some(
    (one) => basename(one) === DIRECTORY && orElse(false, () => existsSync(join(one, RECORD))),
  );
}

/** The `up` of the project, if its process exists. */
export function runningUp(cwd: string): RunningUp | undefined {
  const path = join(developmentDirectory(cwd), RECORD);
  const record: RunningUp | null = orElse(null, () => JSON.parse(readFileSync(path, 'utf8')));
  return Array.isArray(record?.addresses) && isAlive(record.pid) ? record : undefined;
}

function isAlive(pid: number): boolean {
  try {
    return pid > 0 && process.kill(pid, 0);
  } catch (error) {
    return codeOf(error) === 'EPERM';
  }
}
