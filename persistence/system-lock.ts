/**
 * A lock that the kernel holds, and releases when its process ends in whatever way. It belongs to a file, so it works
 * across containers, where a process ID or a socket proves nothing.
 *
 * Node has no flock(2), but its SQLite takes the file system's own lock on each platform. The file stays empty, and its
 * holder deletes it. Valkey does not see the lock.
 *
 * SQLite says "database is locked" also if the file system has denied the lock. So nobody counts as its holder before a lock has
 * worked on a new file that no other process knows.
 */
import fs from 'node:fs';
import { dirname, join } from 'node:path';
import type { DatabaseSync } from 'node:sqlite';
import { pathToFileURL } from 'node:url';
import { blockThread } from '../runtime/event-loop.js';
import { orElse } from '../runtime/probes.js';
import { systemErrorText } from '../runtime/strerror.js';
import { codeOf } from '../runtime/thrown.js';
import { type DiskLock, newTemporaryName, unlessMissing } from './disk.js';

/** A test's spies must not see these calls, as they do not see SQLite's. */
const { accessSync, closeSync, fchmodSync, fchownSync, fstatSync } = fs;
const { opendirSync, openSync, statSync, unlinkSync } = fs;

/** Others hold a part of the lock for some microseconds, while they test it or try to take it. */
const MAX_ATTEMPTS = 200;
/** SQLite follows symbolic links itself, and has a limit of 504 bytes for the result. */
const CANNOT_OPEN = 'Its full path is inaccessible, or too long for a lock';
const TAKE = 'PRAGMA journal_mode = MEMORY; BEGIN EXCLUSIVE';
const READ = 'SELECT count(*) FROM sqlite_schema';
const LOCK_NAME = /^\.valkey-ts-(.+)\.lock$/;

/**
 * SQLite usually turns a read lock into a write lock, which also lets `renew` take it again without a gap. SMB does not allow
 * that, and gets the write lock directly. Each of the two excludes the other.
 */
type Method = 'upgrade' | 'direct';

/** What a file system without locks gives to everybody. */
const VOID_LOCK: DiskLock = { isVoid: true, renew: () => true, release() {} };

/** The file of a lock exists, but this process cannot use it. It may be abandoned, but that would be a guess. */
export class UnusableLock extends Error {
  constructor(path: string, cause: unknown) {
    const advice = 'If no server uses that directory, remove the file';
    super(`Can't use the lock ${path}: ${systemErrorText(cause)}. ${advice}`, { cause });
  }
}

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
  const first = tryLock(path, 'upgrade');
  if (first.lock !== null) return first.lock;
  const method = methodIn(directory);
  if (method === null) {
    if (first.isNew) remove(path);
    return VOID_LOCK;
  }
  for (let attempt = 0; attempt < MAX_ATTEMPTS; attempt++) {
    const { lock } = tryLock(path, method);
    if (lock !== null || seemsLocked(path)) return lock;
    blockThread(1);
  }
  return null;
}

/** See `Disk.isLocked`. */
export function isLocked(directory: string, name: string): boolean {
  return seemsLocked(lockPath(directory, name)) && hasLocks(directory);
}

/** Whether the file system of a directory has locks. */
export const hasLocks = (directory: string): boolean => methodIn(directory) !== null;

/** How a new file can be locked; null if not at all. Where none can be created, the usual method is assumed. */
function methodIn(directory: string): Method | null {
  const works = (method: Method): boolean => {
    const path = join(directory, `.valkey-ts-${newTemporaryName('probe', 'tmp')}`);
    try {
      const { lock } = tryLock(path, method);
      lock?.release();
      return lock !== null;
    } catch {
      return true;
    } finally {
      remove(path);
    }
  };
  if (works('upgrade')) return 'upgrade';
  return process.platform !== 'win32' && works('direct') ? 'direct' : null;
}

function seemsLocked(path: string): boolean {
  const database = open(path, 'read');
  try {
    return database !== null && !run(database, READ, path);
  } finally {
    database?.close();
  }
}

function tryLock(path: string, method: Method): { lock: DiskLock | null; isNew: boolean } {
  const isNew = create(path);
  const id = idOf(path);
  let database: DatabaseSync | null = null;
  try {
    database = id === null ? null : open(path, method);
    // The last holder may have deleted the file meanwhile.
    if (database !== null && run(database, TAKE, path) && idOf(path) === id) {
      const hasFile = (): boolean => orElse(id, () => idOf(path)) === id;
      return { isNew, lock: heldLock(database, path, method, hasFile) };
    }
  } catch (error) {
    database?.close();
    if (isNew) remove(path);
    // A file that may only be read still shows whether it has a holder.
    if (error instanceof UnusableLock && seemsLocked(path)) return { isNew, lock: null };
    throw error;
  }
  database?.close();
  return { isNew, lock: null };
}

/** Returns false if the file exists. To open and close that would release a lock of this process. */
function create(path: string): boolean {
  let file: number;
  try {
    file = openSync(path, 'wx', 0o600);
  } catch (error) {
    if (codeOf(error) === 'EEXIST') return false;
    throw error;
  }
  // Some file systems have no owners or modes.
  orElse(undefined, () => shareWithWriters(file, statSync(dirname(path))));
  closeSync(file);
  return true;
}

/** Gives a file to those who may write its directory, because it stays if its holder is killed. */
function shareWithWriters(file: number, { gid, mode, uid }: fs.Stats): void {
  const own = fstatSync(file);
  const mayChange = (...ids: [number, number]): boolean =>
    orElse(false, () => fchownSync(file, ...ids) === undefined);
  const writers = mode & 0o022;
  const hasGroup = (writers & 0o020) === 0 || own.gid === gid || mayChange(-1, gid);
  const hasOwner = uid === 0 || own.uid === uid || mayChange(uid, -1);
  const shared = hasGroup && hasOwner ? writers : 0o022;
  if (shared !== 0) fchmodSync(file, 0o600 | shared | (shared << 1));
}

const remove = (path: string): void => orElse(undefined, () => unlinkSync(path));

function heldLock(
  database: DatabaseSync,
  path: string,
  method: Method,
  hasFile: () => boolean,
): DiskLock {
  let isHeld = true;
  const renew = (): boolean => {
    isHeld &&= hasFile() && (method === 'direct' || orElse(false, () => lockAgain(database, path)));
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
function lockAgain(database: DatabaseSync, path: string): boolean {
  const reading = database.prepare(READ).iterate();
  try {
    reading.next();
    database.exec('ROLLBACK');
    for (let attempt = 0; attempt < MAX_ATTEMPTS; attempt++) {
      if (run(database, 'BEGIN EXCLUSIVE', path)) return true;
      blockThread(1);
    }
    return false;
  } finally {
    reading.return?.();
  }
}

/** Null if the file is missing. It tries again because the file may be deleted and created at any time. */
function open(path: string, use: Method | 'read', attempts = 3): DatabaseSync | null {
  const { R_OK, W_OK } = fs.constants;
  const readOnly = use === 'read';
  return unlessMissing(() => {
    try {
      // SQLite gives no reason if it cannot open a file, and takes only a shared lock on one that it may not write.
      accessSync(path, readOnly ? R_OK : R_OK | W_OK);
    } catch (error) {
      const isClosed = codeOf(error) === 'EACCES' && idOf(path) !== null;
      throw isClosed ? new UnusableLock(path, error) : error;
    }
    try {
      const name = use === 'direct' ? `${pathToFileURL(path)}?vfs=unix-excl` : path;
      return new (process.getBuiltinModule('node:sqlite').DatabaseSync)(name, { readOnly });
    } catch (cause) {
      if (attempts > 1) return open(path, use, attempts - 1);
      // Without a free descriptor, this throws the true reason.
      opendirSync(dirname(path)).closeSync();
      throw Object.assign(new Error(CANNOT_OPEN, { cause }), { path });
    }
  });
}

/** SQLite's codes for a lock that the system has neither given nor called busy, as with ENOTSUP. */
const LOCK_ERRORS: readonly unknown[] = [2314, 3594, 3850];

/** Returns false if the lock is denied. */
function run(database: DatabaseSync, sql: string, path: string): boolean {
  try {
    database.exec(sql);
    return true;
  } catch (error) {
    // Deno's errors have no `errcode`.
    if (`${error}`.includes('database is locked')) return false;
    if (LOCK_ERRORS.includes((error as { errcode?: number }).errcode)) return false;
    throw `${error}`.includes('not a database')
      ? new UnusableLock(path, new Error('It is not empty'))
      : error;
  }
}

/** The number of an inode alone is soon given to the next file. */
function idOf(path: string): string | null {
  const stats = unlessMissing(() => statSync(path, { bigint: true }));
  return stats && `${stats.ino} ${stats.mtimeNs}`;
}
