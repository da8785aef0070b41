/**
 * A lock that the kernel holds, and releases when its process ends in whatever way. It belongs to a file, so it works
 * across containers, where a process ID or a socket proves nothing.
 *
 * Node has no flock(2), but its SQLite takes the file system's own lock on each platform. The file stays empty, and its
 * holder deletes it. Valkey does not see the lock.
 */
import fs from 'node:fs';
import { dirname, join } from 'node:path';
import type { DatabaseSync } from 'node:sqlite';
import { blockThread } from '../runtime/event-loop.js';
import { orElse } from '../runtime/probes.js';
import { codeOf } from '../runtime/thrown.js';
import { type DiskLock, unlessMissing } from './disk.js';

/** A test's spies must not see these calls, as they do not see SQLite's. */
const { accessSync, closeSync, opendirSync, openSync, statSync, unlinkSync } = fs;

/** Others hold a part of the lock for some microseconds, while they test it or try to take it. */
const MAX_ATTEMPTS = 200;
/** SQLite follows symbolic links itself, and has a limit of 504 bytes for the result. */
const CANNOT_OPEN = 'Its full path is inaccessible, or too long for a lock';
const TAKE = 'PRAGMA journal_mode = MEMORY; BEGIN EXCLUSIVE';
const READ = 'SELECT count(*) FROM sqlite_schema';
const LOCK_NAME = /^\.valkey-ts-(.+)\.lock$/;

function lockPath(directory: string, name: string): string {
  // The preset of tests loads this file, and seldom needs that module.
  const safe = /^[\w.-]{1,80}$/.test(name)
    ? name
    : process.getBuiltinModule('node:crypto').hash('sha256', name);
  return join(directory, `.valkey-ts-${safe}.lock`);
}

/** The name that the file of a lock stands for. The name of any other file is returned unchanged. */
export const lockedName = (fileName: string): string => LOCK_NAME.exec(fileName)?.[1] ?? fileName;

/** See `Disk.lock`. */
export function takeLock(directory: string, name: string): DiskLock | null {
  const path = lockPath(directory, name);
  for (let attempt = 0; attempt < MAX_ATTEMPTS; attempt++) {
    const lock = tryLock(path);
    if (lock !== null || isLocked(directory, name)) return lock;
    blockThread(1);
  }
  return null;
}

/** Tests a lock without taking it, or changing a file. @throws {Error} The system's error. */
export function isLocked(directory: string, name: string): boolean {
  const database = open(lockPath(directory, name), true);
  try {
    return database !== null && !run(database, READ);
  } finally {
    database?.close();
  }
}

function tryLock(path: string): DiskLock | null {
  const isNew = create(path);
  const id = idOf(path);
  let database: DatabaseSync | null = null;
  try {
    database = id === null ? null : open(path, false);
    // The last holder may have deleted the file meanwhile.
    if (database !== null && run(database, TAKE) && idOf(path) === id)
      return heldLock(database, path, () => orElse(id, () => idOf(path)) === id);
  } catch (error) {
    database?.close();
    if (isNew) remove(path);
    throw error;
  }
  database?.close();
  return null;
}

/** Returns false if the file exists. To open and close that would release a lock of this process. */
function create(path: string): boolean {
  try {
    closeSync(openSync(path, 'wx', 0o600));
    return true;
  } catch (error) {
    if (codeOf(error) === 'EEXIST') return false;
    throw error;
  }
}

const remove = (path: string): void => orElse(undefined, () => unlinkSync(path));

function heldLock(database: DatabaseSync, path: string, hasFile: () => boolean): DiskLock {
  let isHeld = true;
  const renew = (): boolean => {
    isHeld &&= hasFile() && orElse(false, () => lockAgain(database));
    return isHeld;
  };
  const release = (): void => {
    if (!database.isOpen) return;
    // Only the holder may delete the file. Windows deletes it only when nobody has it open.
    const isWindows = process.platform === 'win32';
    if (!isWindows && renew()) remove(path);
    database.close();
    if (isWindows) remove(path);
    isHeld = false;
  };
  return { release, renew };
}

/** An unfinished read keeps a shared lock between the two transactions, so that nobody else can get in. */
function lockAgain(database: DatabaseSync): boolean {
  const reading = database.prepare(READ).iterate();
  try {
    reading.next();
    database.exec('ROLLBACK');
    for (let attempt = 0; attempt < MAX_ATTEMPTS; attempt++) {
      if (run(database, 'BEGIN EXCLUSIVE')) return true;
      blockThread(1);
    }
    return false;
  } finally {
    reading.return?.();
  }
}

/** Null if the file is missing. It tries again because the file may be deleted and created at any time. */
function open(path: string, readOnly: boolean, attempts = 3): DatabaseSync | null {
  const { R_OK, W_OK } = fs.constants;
  return unlessMissing(() => {
    // SQLite gives no reason if it cannot open a file, and takes only a shared lock on one that it may not write.
    accessSync(path, readOnly ? R_OK : R_OK | W_OK);
    try {
      return new (process.getBuiltinModule('node:sqlite').DatabaseSync)(path, { readOnly });
    } catch (cause) {
      if (attempts > 1) return open(path, readOnly, attempts - 1);
      // Without a free descriptor, this throws the true reason.
      opendirSync(dirname(path)).closeSync();
      throw Object.assign(new Error(CANNOT_OPEN, { cause }), { path });
    }
  });
}

/** Returns false if another connection's lock prevents it. */
function run(database: DatabaseSync, sql: string): boolean {
  try {
    database.exec(sql);
    return true;
  } catch (error) {
    // Deno's errors have no `errcode`.
    if (`${error}`.includes('database is locked')) return false;
    throw error;
  }
}

/** The number of an inode alone is soon given to the next file. */
function idOf(path: string): string | null {
  const stats = unlessMissing(() => statSync(path, { bigint: true }));
  return stats && `${stats.ino} ${stats.mtimeNs}`;
}
