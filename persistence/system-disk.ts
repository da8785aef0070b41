/** The operating system's disk. */

import fs from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { blockThread } from '../runtime/event-loop.js';
import { orElse } from '../runtime/probes.js';
import { onExit } from '../runtime/process-end.js';
import { renameFile, renameFileAsync } from '../runtime/rename.js';
import { codeOf } from '../runtime/thrown.js';
import {
  type Disk,
  type DiskFile,
  type DiskFolder,
  type DiskLock,
  type FileStats,
  type OpenFlags,
  removeQuietly,
  TEMPORARY_NAME,
  unlessMissing,
} from './disk.js';
import { isSpecialFile } from './special-file.js';
import { isLocked, takeLock } from './system-lock.js';

/** Node refuses to write 2 GiB at once, and Linux writes a little less than that. */
const MAX_BYTES_AT_ONCE = 2 ** 30;
const OWNER_ONLY = 0o600;
/** Further files that cannot be deleted are left to the next startup. */
const MAX_UNDELETED = 100;
/** How long an exit waits for another thread to create an unwanted file. It cannot see whether that has failed. */
const MAX_CREATION_MS = 2000;

/** Errors of opening a folder that mean "not on this system", or "not without permission to list it". */
const FOLDER_CANNOT_BE_OPENED = ['EISDIR', 'EACCES'];
/** Errors of fsync(2) that mean "not for a folder on this file system". EIO and ENOSPC are failures. */
const FOLDER_CANNOT_BE_SYNCED = ['EINVAL', 'EBADF', 'ENOTSUP', 'ENOSYS'];
/** Errors of fchown(2) and fchmod(2) that mean that the disk has failed. Others mean "not allowed" or "not supported". */
const ACCESS_FAILURES = ['EIO', 'ENOSPC'];

const UNSYNCABLE_FOLDER: DiskFolder = { sync() {}, async syncAsync() {}, close() {} };

export class SystemDisk implements Disk {
  private readonly isWindows: boolean;
  private readonly undeleted = new Set<string>();
  /** Files that another thread is creating. One is `unwanted` if `remove` came before it existed. */
  private readonly creating = new Map<string, 'wanted' | 'unwanted'>();
  /** A lock that is garbage collected would be released. */
  private readonly locks = new Set<DiskLock>();
  /** By the path of a temporary file. */
  private readonly temporaryLocks = new Map<string, DiskLock>();

  constructor(platform: NodeJS.Platform = process.platform) {
    this.isWindows = platform === 'win32';
  }

  stat(path: string): FileStats | null {
    // `throwIfNoEntry` would hide other errors too.
    const stats = unlessMissing(() => fs.statSync(path, { bigint: true }));
    if (stats === null) return null;
    return {
      isFile: stats.isFile(),
      isDirectory: stats.isDirectory(),
      size: Number(stats.size),
      mode: Number(stats.mode),
      uid: Number(stats.uid),
      gid: Number(stats.gid),
      modifiedAtMs: Number(stats.mtimeNs) / 1e6,
      id: `${stats.dev} ${stats.ino}`,
    };
  }

  list(path: string): string[] {
    return unlessMissing(() => fs.readdirSync(path)) ?? [];
  }

  realPath(path: string): string {
    return fs.realpathSync(path);
  }

  isSpecial(path: string): boolean {
    return isSpecialFile(path);
  }

  checkWritable(path: string): void {
    fs.accessSync(path, fs.constants.W_OK);
  }

  open(path: string, flags: OpenFlags): DiskFile {
    if (flags.startsWith('w')) this.beforeCreating(path);
    try {
      return this.fileOf(fs.openSync(path, this.systemFlags(flags), OWNER_ONLY), path, flags);
    } catch (error) {
      if (flags.startsWith('w')) this.unlockTemporary(path);
      throw error;
    }
  }

  async openAsync(path: string, flags: OpenFlags): Promise<DiskFile> {
    if (flags.startsWith('w')) this.beforeCreating(path);
    this.creating.set(path, 'wanted');
    const cancel = onExit(() => this.removeUnwanted(path));
    try {
      const descriptor = await promisify(fs.open)(path, this.systemFlags(flags), OWNER_ONLY);
      return this.fileOf(descriptor, path, flags);
    } finally {
      cancel();
      this.creating.delete(path);
    }
  }

  private beforeCreating(path: string): void {
    this.discardAgain();
    if (!TEMPORARY_NAME.test(basename(path))) return;
    // Where no lock can be taken, nobody deletes the file as abandoned either.
    const lock = orElse(null, () => this.lock(dirname(path), basename(path)));
    if (lock !== null) this.temporaryLocks.set(path, lock);
  }

  private unlockTemporary(path: string): void {
    this.temporaryLocks.get(path)?.release();
    this.temporaryLocks.delete(path);
  }

  lock(directory: string, name: string): DiskLock | null {
    const lock = takeLock(directory, name);
    if (lock === null) return null;
    this.locks.add(lock);
    return { ...lock, release: () => void (this.locks.delete(lock) && lock.release()) };
  }

  isLocked(directory: string, name: string): boolean {
    return isLocked(directory, name);
  }

  unlockAll(): void {
    for (const lock of this.locks) lock.release();
    this.locks.clear();
    this.temporaryLocks.clear();
  }

  /** Node's threads finish their calls at exit, but the caller of `openAsync` no longer gets to delete the file. */
  private removeUnwanted(path: string): void {
    for (let ms = 0; ms < MAX_CREATION_MS && this.creating.get(path) === 'unwanted'; ms++) {
      blockThread(1);
      if (!removeQuietly(this, path)) return;
    }
  }

  private fileOf(descriptor: number, path: string, flags: OpenFlags): DiskFile {
    return new SystemFile(new Descriptor(descriptor, flags !== 'r'), path, this.seeksEnd(flags));
  }

  /** Windows cannot truncate a file that is open for appending, which the AOF needs after a short write. */
  private seeksEnd(flags: OpenFlags): boolean {
    return this.isWindows && flags === 'a';
  }

  private systemFlags(flags: OpenFlags): string | number {
    return this.seeksEnd(flags) ? fs.constants.O_WRONLY | fs.constants.O_CREAT : flags;
  }

  rename(from: string, to: string): void {
    renameFile(from, to, { isWindows: this.isWindows });
    this.unlockTemporary(from);
  }

  async renameAsync(from: string, to: string): Promise<void> {
    await renameFileAsync(from, to, { isWindows: this.isWindows });
    this.unlockTemporary(from);
  }

  remove(path: string): void {
    // Freeing a large file takes long. It happens in another thread, when the last descriptor is closed.
    const descriptor = this.holdOpen(path);
    if (this.creating.has(path)) this.creating.set(path, 'unwanted');
    try {
      fs.unlinkSync(path);
      this.creating.delete(path);
    } finally {
      if (descriptor !== null) fs.close(descriptor, () => {});
      this.unlockTemporary(path);
    }
  }

  /** Null on Windows, where an open file keeps its name, and without a free descriptor or permission to read. */
  private holdOpen(path: string): number | null {
    if (this.isWindows) return null;
    try {
      return fs.openSync(path, fs.constants.O_RDONLY | fs.constants.O_NONBLOCK);
    } catch {
      return null;
    }
  }

  discard(path: string): void {
    if (!removeQuietly(this, path) && this.undeleted.size < MAX_UNDELETED) this.undeleted.add(path);
  }

  discardAgain(): void {
    for (const path of this.undeleted) {
      this.undeleted.delete(path);
      this.discard(path);
      if (this.undeleted.has(path)) return;
    }
  }

  makeFolder(path: string, mode: number): void {
    fs.mkdirSync(path, { mode });
  }

  removeFolder(path: string): void {
    fs.rmdirSync(path);
  }

  /** Windows answers every fsync of a descriptor that is not open for writing with EPERM. */
  openFolder(path: string): DiskFolder {
    if (this.isWindows) return UNSYNCABLE_FOLDER;
    try {
      return new SystemFolder(new Descriptor(fs.openSync(path, 'r'), false));
    } catch (error) {
      if (FOLDER_CANNOT_BE_OPENED.includes(codeOf(error))) return UNSYNCABLE_FOLDER;
      throw error;
    }
  }

  syncFolder(path: string): void {
    const folder = this.openFolder(path);
    try {
      folder.sync();
    } finally {
      folder.close();
    }
  }

  async syncFolderAsync(path: string): Promise<void> {
    // To open and close it takes less time than to have another thread do so.
    const folder = this.openFolder(path);
    try {
      await folder.syncAsync();
    } finally {
      folder.close();
    }
  }

  syncFile(path: string): void {
    this.syncFolder(path);
  }
}

/** Copies those of the files and directories that exist. @throws {Error} The system's error. */
export function copyFiles(from: string, to: string, names: readonly string[]): void {
  for (const name of names.filter((one) => unlessMissing(() => fs.statSync(join(from, one))))) {
    // A copied link would lead the server's writes back to the original.
    const options = { dereference: true, mode: fs.constants.COPYFILE_FICLONE, recursive: true };
    fs.cpSync(join(from, name), join(to, name), { ...options, preserveTimestamps: true });
  }
}

/** Stays open until the calls in other threads are done: after closing, its number may belong to another file. */
class Descriptor {
  readonly number: number;
  /** Only then can an error of close(2) mean that something is lost. */
  private readonly isWritable: boolean;
  /** Number of unfinished calls in other threads. */
  private busy = 0;
  private isClosed = false;

  constructor(number: number, isWritable: boolean) {
    this.number = number;
    this.isWritable = isWritable;
  }

  async during<T>(work: (descriptor: number) => Promise<T>): Promise<T> {
    this.busy++;
    try {
      return await work(this.number);
    } finally {
      // Whoever has closed it has not waited for the result.
      if (--this.busy === 0 && this.isClosed) fs.close(this.number, () => {});
    }
  }

  close(): void {
    try {
      if (this.mayClose()) fs.closeSync(this.number);
    } catch (error) {
      if (this.isWritable) throw error;
    }
  }

  async closeAsync(): Promise<void> {
    if (this.mayClose()) await promisify(fs.close)(this.number);
  }

  private mayClose(): boolean {
    if (this.isClosed) return false;
    this.isClosed = true;
    return this.busy === 0;
  }
}

class SystemFolder implements DiskFolder {
  private readonly descriptor: Descriptor;

  constructor(descriptor: Descriptor) {
    this.descriptor = descriptor;
  }

  sync(): void {
    try {
      fs.fsyncSync(this.descriptor.number);
    } catch (error) {
      throwUnlessUnsupported(error);
    }
  }

  syncAsync(): Promise<void> {
    return this.descriptor.during(promisify(fs.fsync)).catch(throwUnlessUnsupported);
  }

  close(): void {
    this.descriptor.close();
  }
}

function throwUnlessUnsupported(error: unknown): void {
  if (!FOLDER_CANNOT_BE_SYNCED.includes(codeOf(error))) throw error;
}

class SystemFile implements DiskFile {
  private readonly descriptor: Descriptor;
  private readonly path: string;
  /** Whether each write names the end of the file as its position, in place of O_APPEND. */
  private readonly seeksEnd: boolean;

  constructor(descriptor: Descriptor, path: string, seeksEnd: boolean) {
    this.descriptor = descriptor;
    this.path = path;
    this.seeksEnd = seeksEnd;
  }

  private get position(): number | null {
    return this.seeksEnd ? this.size : null;
  }

  get size(): number {
    try {
      return fs.fstatSync(this.descriptor.number).size;
    } catch (error) {
      throw this.withPath(error);
    }
  }

  /** Node adds the path only to the errors of calls that take one. */
  private withPath(error: unknown): unknown {
    return Object.assign(error as Error, { path: this.path });
  }

  read(bytes: Uint8Array, start: number, length: number, position: number | null): number {
    let done = 0;
    while (done < length) {
      const wanted = Math.min(length - done, MAX_BYTES_AT_ONCE);
      const from = position === null ? null : position + done;
      try {
        const count = fs.readSync(this.descriptor.number, bytes, start + done, wanted, from);
        if (count === 0) break;
        done += count;
      } catch (error) {
        // libuv retries every call but this one.
        if (codeOf(error) !== 'EINTR') throw this.withPath(error);
      }
    }
    return done;
  }

  write(bytes: Uint8Array, start: number, end: number): number {
    const length = Math.min(end - start, MAX_BYTES_AT_ONCE);
    const { descriptor, position } = this;
    return progress(fs.writeSync(descriptor.number, bytes, start, length, position), length);
  }

  writeAsync(bytes: Uint8Array, start: number, end: number): Promise<number> {
    const length = Math.min(end - start, MAX_BYTES_AT_ONCE);
    return this.descriptor.during(async (descriptor) => {
      const result = await promisify(fs.write)(descriptor, bytes, start, length, this.position);
      return progress(result.bytesWritten, length);
    });
  }

  truncate(size: number): void {
    fs.ftruncateSync(this.descriptor.number, size);
  }

  copyAccess({ uid, gid, mode }: FileStats): void {
    const file = this.descriptor.number;
    const own = fs.fstatSync(file);
    const hasGroup = own.gid === gid || isAllowed(() => fs.fchownSync(file, own.uid, gid));
    // If the group could not be set, the file's new group gets no access. FAT and SMB may have no modes at all.
    isAllowed(() => fs.fchmodSync(file, hasGroup ? mode & 0o777 : mode & 0o707));
    if (own.uid !== uid) isAllowed(() => fs.fchownSync(file, uid, -1));
  }

  sync(): void {
    fs.fdatasyncSync(this.descriptor.number);
  }

  syncAsync(): Promise<void> {
    return this.descriptor.during(promisify(fs.fdatasync));
  }

  close(): void {
    this.descriptor.close();
  }

  closeAsync(): Promise<void> {
    return this.descriptor.closeAsync();
  }
}

function isAllowed(changeAccess: () => void): boolean {
  try {
    changeAccess();
    return true;
  } catch (error) {
    if (ACCESS_FAILURES.includes(codeOf(error))) throw error;
    return false;
  }
}

/** write(2) may take no byte and report no error. That counts as a full disk, or the caller would retry forever. */
function progress(written: number, length: number): number {
  if (written > 0 || length === 0) return written;
  throw Object.assign(new Error('ENOSPC: no byte was written'), { code: 'ENOSPC' });
}
