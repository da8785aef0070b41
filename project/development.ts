/**
 * The directory in which `valkey-ts up` keeps the data of a project, and the files there by which other programs find and stop it.
 * This file must not import the engine.
 */
import { mkdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, dirname, join, resolve } from 'node:path';
import { replaceFile } from '../persistence/replace-file.js';
import { SystemDisk } from '../persistence/system-disk.js';
import { hasLocks, isLocked, takeLock } from '../persistence/system-lock.js';
import { byteString } from '../protocol/bytes/bytes.js';
import type { Address } from '../redirect/address.js';
import { mayBeTaken } from '../redirect/local-servers.js';
import type { NamedServer, Routes } from '../redirect/routes.js';
import { isThere, orElse } from '../runtime/probes.js';
import { projectAt, UP_DIRECTORY } from './directories.js';

/** It stays after the servers have stopped, and marks the directory. It is locked while they answer. */
const RECORD = 'up.json';
/** The lock of the one process that may start or serve them, or delete their data. */
export const OWNER_LOCK = 'up';
/** Asks them to stop. Unlike a signal, that reaches no stranger, and lets them save on Windows too. */
const STOP_REQUEST = 'up.stop';

/** What the last `up` has recorded. Paths start at its directory. */
export interface UpRecord {
  readonly pid: number;
  /** Where it listens. */
  readonly addresses: readonly Address[];
  /** Version 3.0.0 has not recorded these three. */
  readonly servers?: readonly NamedServer[];
  readonly consolePorts?: Readonly<Record<string, number>>;
  /** See cli/up/dumps.ts. */
  readonly dumps?: Readonly<Record<string, string>>;
  /** A line for each server and console. */
  readonly lines: readonly string[];
  readonly data: string;
  /** Set if it runs in the background. */
  readonly log?: string | undefined;
  /** Whether a client has shut one of its servers down. */
  readonly isPartial: boolean;
  /** Whether it lasts only as long as a command. */
  readonly hasCommand: boolean;
  /** Hashes of the project file, and of the command line if that had settings; and the address in each variable. */
  readonly settings: {
    readonly project: string;
    readonly given?: string | undefined;
    readonly variables: Readonly<Record<string, string>>;
  };
  /** For a command that joins it. */
  readonly routes: Pick<Routes, 'ips' | 'listening' | 'ports'> & {
    readonly own: readonly string[];
  };
  readonly exitCode?: number;
}

/** Creates the directory, and keeps it out of git. @throws {Error} The system's error. */
export function makeDevelopmentDirectory(directory: string): void {
  mkdirSync(directory, { recursive: true });
  const ignored = join(directory, '.gitignore');
  // A full disk may have left it empty.
  if (!statSync(ignored, { throwIfNoEntry: false })?.size) writeFileSync(ignored, '*\n');
}

/** Whether a directory has data of `up`: that of one server, or of another beside it. */
export function isOfUp(path: string): boolean {
  const full = resolve(path);
  return [full, dirname(full)].some(
    (one) => basename(one) === UP_DIRECTORY && isThere(join(one, RECORD)),
  );
}

/** Undefined if no `up` has served there, or only that of 2.0.0. */
export function lastUp(directory: string): UpRecord | undefined {
  const record = readRecord(directory);
  return record?.routes ? (record as UpRecord) : undefined;
}

function readRecord(directory: string): Partial<UpRecord> | null {
  return orElse(null, () => JSON.parse(readFileSync(join(directory, RECORD), 'utf8')));
}

/** The `up` of a directory, if its servers answer. One that was killed has left its record, but not its lock. */
export function runningUp(directory: string): UpRecord | undefined {
  return orElse(false, () => isLocked(directory, RECORD)) ? lastUp(directory) : undefined;
}

/** Whether an `up` starts, serves or stops there. */
export function hasOwner(directory: string): boolean {
  return isLocked(directory, OWNER_LOCK);
}

/** @throws {Error} When the file system has no locks, by which `up`, `down` and `status` find each other. */
export function requireLocks(directory: string): void {
  if (!hasLocks(directory))
    throw new Error(
      `the file system of ${directory} has no locks, which up needs. Use a project directory on a local disk, or make ${UP_DIRECTORY} a link to one`,
    );
}

/** Makes this process the only `up` of the directory until it exits. @returns False if another one is. */
export function becomeOwner(directory: string): boolean {
  const lock = takeLock(directory, OWNER_LOCK);
  if (lock === null) return false;
  rmSync(join(directory, STOP_REQUEST), { force: true });
  process.once('exit', lock.release);
  return true;
}

/** @throws {Error} The system's, with the path. */
export function writeRecord(path: string, text: string): void {
  try {
    replaceFile(new SystemDisk(), path, byteString(text));
  } catch (cause) {
    throw new Error(`${path}: ${(cause as Error).message}`, { cause });
  }
}

/** That of 2.0.0 has no lock, but its record has a process and an address while it runs. @throws {Error} When it does. */
export function rejectOlderUp(directory: string): void {
  const { addresses, pid, routes } = readRecord(directory) ?? {};
  const [address] = Array.isArray(addresses) && !routes ? addresses : [];
  if (address && orElse(false, () => process.kill(pid as number, 0)) && mayBeTaken(address))
    throw new Error(
      `an older valkey-ts up serves ${directory}. Stop it with Ctrl+C in its terminal, or with: kill ${pid}`,
    );
}

/**
 * Call it as the owner, when the servers answer.
 *
 * @returns A function that brings the record up to date.
 * @throws {Error} When it cannot be written.
 */
export function recordUp(directory: string, current: () => UpRecord): () => void {
  let [record, written] = [current(), ''];
  const write = (more = {}): void => {
    const text = JSON.stringify({ ...record, ...more });
    if (text !== written) writeRecord(join(directory, RECORD), text);
    written = text;
  };
  write();
  const lock = takeLock(directory, RECORD);
  const signs = portsOf(record).map(signOf);
  // A sign only improves messages, and that of another user cannot be replaced.
  const removeSigns = (): void => {
    for (const path of signs) orElse(undefined, () => rmSync(path));
  };
  removeSigns();
  for (const path of signs) orElse(undefined, () => writeFileSync(path, directory, { flag: 'wx' }));
  process.prependOnceListener('exit', (exitCode) => {
    removeSigns();
    if (isThere(join(directory, RECORD)))
      orElse(undefined, () => write({ ...current(), exitCode }));
    lock?.release();
  });
  return () => {
    record = current();
    orElse(undefined, write);
  };
}

/** All of its TCP ports, also those for TLS and `http-port`. */
function portsOf({ addresses, routes }: UpRecord): number[] {
  const own = routes.own.map((key) => Number(/^localhost:(\d+)$/.exec(key)?.[1]));
  return [...new Set([...addresses.map(({ port }) => port), ...own])].filter(Boolean);
}

/** The file that names the directory of the `up` at a port, for programs of other projects, whose `TMPDIR` may differ. */
const signOf = (port: number): string => join(sharedDirectory(), `valkey-ts-up-${port}`);

export const sharedDirectory = (): string => (process.platform === 'win32' ? tmpdir() : '/tmp');

/** The directory of the `up`, of any project, that listens at a local port. */
export function upAt(port: number, cwd: string): string | undefined {
  const named = orElse([], () => [readFileSync(signOf(port), 'utf8')]);
  return [projectAt(cwd).data, ...named].find((directory) => {
    const record = runningUp(directory);
    return record !== undefined && portsOf(record).includes(port);
  });
}

/** @param isDeleting - Whether the directory is about to be deleted. On a full disk, its record can then go first. */
export function requestStop(directory: string, isDeleting: boolean): void {
  try {
    writeFileSync(join(directory, STOP_REQUEST), '');
  } catch (error) {
    if (!isDeleting) throw error;
    rmSync(join(directory, RECORD), { force: true });
  }
}

/** Why the owner must stop; undefined if it need not. Without its directory, nothing could find it. */
export function reasonToStop(directory: string): 'request' | 'deleted' | undefined {
  if (!isThere(join(directory, RECORD))) return 'deleted';
  return isThere(join(directory, STOP_REQUEST)) ? 'request' : undefined;
}
