/**
 * The interface for all stored state: each file of data or settings is found, read, written and deleted through it.
 * Only ENOENT means that a file is missing. Any other error is thrown.
 *
 * A server is given its disk as it is given its clock, so a test can pass one that is full, that fails at any call,
 * or that loses what was not synced.
 */
import { randomBytes } from 'node:crypto';
import { dirname } from 'node:path';
import { codeOf } from '../runtime/thrown.js';

/** `r`: read. `w`: create or truncate. `wx`: create a new file. `a`: create or append. `r+`: change an existing file. */
export type OpenFlags = 'r' | 'w' | 'wx' | 'a' | 'r+';

export interface FileStats {
  readonly isFile: boolean;
  readonly isDirectory: boolean;
  readonly size: number;
  readonly mode: number;
  readonly uid: number;
  readonly gid: number;
  /** In ms since 1970. */
  readonly modifiedAtMs: number;
  /** The device and the inode: equal for all paths to a file. */
  readonly id: string;
}

/** An open directory. It can be synced when no descriptor is free. */
export interface DiskFolder {
  sync(): void;
  syncAsync(): Promise<void>;
  /** Closes it, after pending calls in other threads. A second call does nothing. */
  close(): void;
}

/**
 * An open file. Methods that end in `Async` work in another thread, the others block the event loop. All throw the
 * system's error, but a file that was only read is closed without one.
 */
export interface DiskFile {
  /** Size in bytes. */
  readonly size: number;
  /**
   * Reads `length` bytes into `bytes` from `start` on; fewer only at the end of the file. Returns their number.
   *
   * @param position - In the file; null continues after the last such read.
   */
  read(bytes: Uint8Array, start: number, length: number, position: number | null): number;
  /** Writes `bytes[start, end)` or only a first part of it. Returns how many bytes were written, at least one. */
  write(bytes: Uint8Array, start: number, end: number): number;
  writeAsync(bytes: Uint8Array, start: number, end: number): Promise<number>;
  truncate(size: number): void;
  /** Gives it the owner, group and mode of another file, as far as this process and the file system allow. */
  copyAccess(other: FileStats): void;
  /**
   * Returns when the contents are on disk. That the file's name is on disk needs `syncFolder`.
   *
   * After an error, a second call proves nothing: Linux drops the pages that it could not write, and reports that once.
   */
  sync(): void;
  syncAsync(): Promise<void>;
  /** Closes the file, after pending calls in other threads. A second call does nothing. */
  close(): void;
  closeAsync(): Promise<void>;
}

export interface DiskLock {
  /** Set if the file system has no locks. Everybody then gets one, and it proves nothing. */
  readonly isVoid?: boolean;
  /**
   * Returns whether the lock is still held. Somebody may have deleted its file. By the rules of POSIX, a process also loses it
   * by reading that file, as a program may do for a backup. This call then takes it again, if it is still free.
   */
  renew(): boolean;
  /** A second call does nothing. */
  release(): void;
}

export interface Disk {
  /** Follows symbolic links. Null if the file is missing. */
  stat(path: string): FileStats | null;
  /** The names in a directory; none if it is missing. */
  list(path: string): string[];
  /** The path without symbolic links. */
  realPath(path: string): string;
  /** See `isSpecialFile`. */
  isSpecial(path: string): boolean;
  /** Throws unless this process may write the file. */
  checkWritable(path: string): void;
  /** Only its owner may read a new file. One with a temporary name is locked until it is renamed or deleted. */
  open(path: string, flags: OpenFlags): DiskFile;
  openAsync(path: string, flags: OpenFlags): Promise<DiskFile>;
  rename(from: string, to: string): void;
  renameAsync(from: string, to: string): Promise<void>;
  /** Deletes a file. Its name is free when this returns; its space is freed in another thread. */
  remove(path: string): void;
  /** Deletes a file whose name is never used again, such as one from `newTemporaryName`. It never throws. */
  discard(path: string): void;
  /** Deletes the files that `discard` could not. */
  discardAgain(): void;
  makeFolder(path: string, mode: number): void;
  /** Deletes an empty directory. */
  removeFolder(path: string): void;
  openFolder(path: string): DiskFolder;
  /**
   * Returns when all names in a folder are on disk, changed and deleted ones too. Does nothing where folders cannot be
   * synced at all (Windows, SMB, some FUSE file systems).
   */
  syncFolder(path: string): void;
  syncFolderAsync(path: string): Promise<void>;
  /** Syncs a file that another process has written, without permission to write it. Does nothing on Windows. */
  syncFile(path: string): void;
  /** Locks a name in a directory against all processes, this one included. Null if somebody holds that lock. */
  lock(directory: string, name: string): DiskLock | null;
  /** Tests a lock without taking it. False if the file system has no locks. */
  isLocked(directory: string, name: string): boolean;
  /** Releases all locks. Call it before the process exits, which would leave their files behind. */
  unlockAll(): void;
}

/** Files of unknown size are read in pieces of this size. */
const PIECE_BYTES = 64 * 1024;

/** Matches the names of `newTemporaryName`. Valkey's have no random part. */
export const TEMPORARY_NAME = /^temp-[a-z-]*\d+\.[0-9a-f]{8}\.\w+$/;

/** A name for a file that will replace another. It is unique even among servers of the same process. */
export function newTemporaryName(kind: string, ending: string): string {
  return `temp-${kind}${process.pid}.${randomBytes(4).toString('hex')}.${ending}`;
}

/** Gives a new file the owner and the permissions of the one that it is going to replace, if that exists. */
export function inheritAccess(disk: Disk, file: DiskFile, replaced: string | undefined): void {
  const stats = replaced === undefined ? null : disk.stat(replaced);
  if (stats?.isFile) file.copyAccess(stats);
}

/** Writes all of `bytes`, in as many calls as needed. */
export function writeWhole(file: DiskFile, bytes: Uint8Array): void {
  for (let at = 0; at < bytes.length;) at += file.write(bytes, at, bytes.length);
}

/** Opens a file for `work`, and closes it even if that throws. */
export function withFile<T>(
  disk: Disk,
  path: string,
  flags: OpenFlags,
  work: (file: DiskFile) => T,
): T {
  const file = disk.open(path, flags);
  try {
    return work(file);
  } finally {
    file.close();
  }
}

/** As `withFile`, without blocking. */
export async function withFileAsync(
  disk: Disk,
  path: string,
  flags: OpenFlags,
  work: (file: DiskFile) => Promise<void>,
): Promise<void> {
  const file = await disk.openAsync(path, flags);
  try {
    await work(file);
  } finally {
    await file.closeAsync();
  }
}

/** Closes a file whose contents are synced, or not needed. The system closes it even if it reports an error. */
export function closeQuietly(file: DiskFile): void {
  try {
    file.close();
  } catch {
    // Nothing depends on the result.
  }
}

/** Deletes a file that may not be there. Returns whether it is gone. */
export function removeQuietly(disk: Disk, path: string): boolean {
  try {
    disk.remove(path);
    return true;
  } catch (error) {
    return codeOf(error) === 'ENOENT';
  }
}

/** The result of `read`; null if the file is missing. */
export function unlessMissing<T>(read: () => T): T | null {
  try {
    return read();
  } catch (error) {
    if (codeOf(error) === 'ENOENT') return null;
    throw error;
  }
}

/** As `Disk.stat`, for a file that must exist. */
export function existing(disk: Disk, path: string): FileStats {
  const stats = disk.stat(path);
  if (stats !== null) return stats;
  throw Object.assign(new Error(`ENOENT: ${path} is missing`), { code: 'ENOENT', path });
}

interface FolderOptions {
  /** Whether to sync the name of an existing directory even if it has files, which may have just been copied. */
  readonly syncsExisting?: boolean;
  readonly mode?: number;
}

/**
 * Creates a directory and its missing parents, and syncs each new name before it creates the next. So after an
 * interruption only the last name may be unsynced, and that directory is empty.
 */
export function makeFolders(disk: Disk, path: string, options: FolderOptions = {}): void {
  const { mode = 0o777, syncsExisting = false } = options;
  const parent = dirname(path);
  const stats = disk.stat(path);
  if (stats === null) {
    if (parent !== path) makeFolders(disk, parent);
    try {
      disk.makeFolder(path, mode);
    } catch (error) {
      // Another process may have been faster.
      if (codeOf(error) !== 'EEXIST' || !disk.stat(path)?.isDirectory) throw error;
    }
    disk.syncFolder(parent);
    return;
  }
  if (!stats.isDirectory) throw Object.assign(new Error(path), { code: 'ENOTDIR', path });
  try {
    if (syncsExisting || disk.list(path).length === 0) disk.syncFolder(parent);
  } catch (error) {
    // Somebody else has made it, perhaps as a mount point.
    if (!['EACCES', 'EPERM', 'EROFS', 'ERR_ACCESS_DENIED'].includes(codeOf(error))) throw error;
  }
}

/** The first `count` bytes of a file; fewer if the file is shorter. */
export function readHead(disk: Disk, path: string, count: number): Buffer {
  const bytes = Buffer.alloc(count);
  const length = withFile(disk, path, 'r', (file) => file.read(bytes, 0, count, 0));
  return bytes.subarray(0, length);
}

/** Also reads pipes, and files that do not know their size. */
export function readWholeFile(disk: Disk, path: string): Buffer {
  return withFile(disk, path, 'r', (file) => {
    const pieces: Buffer[] = [];
    for (;;) {
      const piece = Buffer.allocUnsafe(PIECE_BYTES);
      const count = file.read(piece, 0, PIECE_BYTES, null);
      pieces.push(piece.subarray(0, count));
      if (count < PIECE_BYTES) return Buffer.concat(pieces);
    }
  });
}

/** With this many bytes queued, a file or a replica's connection is full. */
export const FULL_BYTES = 4 * 1024 * 1024;
