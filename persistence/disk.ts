/**
 * The disk interface for all files of data: each is opened, written, renamed and deleted through it.
 *
 * A server is given its disk as it is given its clock, so a test can pass one that is full, that fails at any call,
 * or that loses what was not synced.
 */
import fs from 'node:fs';
import { promisify } from 'node:util';
import { codeOf } from '../protocol/thrown.js';

/** `w`: create or truncate. `a`: create or append. `r+`: the file must exist. */
export type OpenFlags = 'w' | 'a' | 'r+';

/**
 * An open file. Methods that end in `Async` work in another thread, the others block the event loop. All throw the
 * system's error.
 */
export interface DiskFile {
  /** Size in bytes. */
  readonly size: number;
  /** Writes `bytes[start, end)` or only a first part of it. Returns how many bytes were written, at least one. */
  write(bytes: Uint8Array, start: number, end: number): number;
  writeAsync(bytes: Uint8Array, start: number, end: number): Promise<number>;
  truncate(size: number): void;
  /** Returns when the contents are on disk. That the file's name is on disk needs `syncFolder`. */
  sync(): void;
  syncAsync(): Promise<void>;
  /** Closes the file, after pending calls in other threads. A second call does nothing. */
  close(): void;
  closeAsync(): Promise<void>;
}

export interface Disk {
  open(path: string, flags: OpenFlags): DiskFile;
  openAsync(path: string, flags: OpenFlags): Promise<DiskFile>;
  rename(from: string, to: string): void;
  renameAsync(from: string, to: string): Promise<void>;
  /** Deletes a file. Its name is free when this returns; its space is freed in another thread. */
  remove(path: string): void;
  makeFolder(path: string): void;
  /**
   * Returns when all names in a folder are on disk, changed and deleted ones too. Does nothing where folders cannot be
   * synced at all (Windows, SMB, some FUSE file systems).
   */
  syncFolder(path: string): void;
  syncFolderAsync(path: string): Promise<void>;
}

/** Node refuses to write 2 GiB at once, and Linux writes a little less than that. */
const MAX_BYTES_AT_ONCE = 2 ** 30;

/** Files of unknown size are read in pieces of this size. */
const PIECE_BYTES = 64 * 1024;

/** Errors of opening a folder that mean "not on this system", or "not without permission to list it". */
const FOLDER_CANNOT_BE_OPENED = ['EISDIR', 'EACCES'];
/** Errors of fsync(2) that mean "not for a folder on this file system". EIO and ENOSPC are failures. */
const FOLDER_CANNOT_BE_SYNCED = ['EINVAL', 'EBADF', 'ENOTSUP', 'ENOSYS'];

const asyncFs = {
  open: promisify(fs.open),
  write: promisify(fs.write),
  fdatasync: promisify(fs.fdatasync),
  close: promisify(fs.close),
};

/** The operating system's disk. */
export class SystemDisk implements Disk {
  private readonly isWindows: boolean;

  constructor(platform: NodeJS.Platform = process.platform) {
    this.isWindows = platform === 'win32';
  }

  open(path: string, flags: OpenFlags): DiskFile {
    return new SystemFile(fs.openSync(path, this.systemFlags(flags)), this.seeksEnd(flags));
  }

  async openAsync(path: string, flags: OpenFlags): Promise<DiskFile> {
    return new SystemFile(await asyncFs.open(path, this.systemFlags(flags)), this.seeksEnd(flags));
  }

  /** Windows cannot truncate a file that is open for appending, which the AOF needs after a short write. */
  private seeksEnd(flags: OpenFlags): boolean {
    return this.isWindows && flags === 'a';
  }

  private systemFlags(flags: OpenFlags): string | number {
    return this.seeksEnd(flags) ? fs.constants.O_WRONLY | fs.constants.O_CREAT : flags;
  }

  rename(from: string, to: string): void {
    fs.renameSync(from, to);
  }

  renameAsync(from: string, to: string): Promise<void> {
    return fs.promises.rename(from, to);
  }

  remove(path: string): void {
    // Freeing a large file takes long. It happens in another thread, when the last descriptor is closed.
    const descriptor = this.holdOpen(path);
    try {
      fs.unlinkSync(path);
    } finally {
      if (descriptor !== null) fs.close(descriptor, () => {});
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

  makeFolder(path: string): void {
    fs.mkdirSync(path, { mode: 0o755 });
  }

  syncFolder(path: string): void {
    const folder = this.openFolder(path);
    if (folder === null) return;
    try {
      fs.fsyncSync(folder);
    } catch (error) {
      if (!FOLDER_CANNOT_BE_SYNCED.includes(codeOf(error))) throw error;
    } finally {
      fs.closeSync(folder);
    }
  }

  async syncFolderAsync(path: string): Promise<void> {
    // To open and close it takes less time than to have another thread do so.
    const folder = this.openFolder(path);
    if (folder === null) return;
    try {
      await promisify(fs.fsync)(folder);
    } catch (error) {
      if (!FOLDER_CANNOT_BE_SYNCED.includes(codeOf(error))) throw error;
    } finally {
      fs.closeSync(folder);
    }
  }

  /** Opens a folder to sync it; null where that is impossible. Windows answers every such fsync with EPERM. */
  private openFolder(path: string): number | null {
    if (this.isWindows) return null;
    try {
      return fs.openSync(path, 'r');
    } catch (error) {
      if (FOLDER_CANNOT_BE_OPENED.includes(codeOf(error))) return null;
      throw error;
    }
  }
}

class SystemFile implements DiskFile {
  private readonly descriptor: number;
  /** Whether each write names the end of the file as its position, in place of O_APPEND. */
  private readonly seeksEnd: boolean;
  /** Number of unfinished calls in other threads. */
  private busy = 0;
  private isClosed = false;

  constructor(descriptor: number, seeksEnd: boolean) {
    this.descriptor = descriptor;
    this.seeksEnd = seeksEnd;
  }

  private get position(): number | null {
    return this.seeksEnd ? this.size : null;
  }

  get size(): number {
    return fs.fstatSync(this.descriptor).size;
  }

  write(bytes: Uint8Array, start: number, end: number): number {
    const length = Math.min(end - start, MAX_BYTES_AT_ONCE);
    return progress(fs.writeSync(this.descriptor, bytes, start, length, this.position), length);
  }

  writeAsync(bytes: Uint8Array, start: number, end: number): Promise<number> {
    const length = Math.min(end - start, MAX_BYTES_AT_ONCE);
    return this.during(async () => {
      const result = await asyncFs.write(this.descriptor, bytes, start, length, this.position);
      return progress(result.bytesWritten, length);
    });
  }

  truncate(size: number): void {
    fs.ftruncateSync(this.descriptor, size);
  }

  sync(): void {
    fs.fdatasyncSync(this.descriptor);
  }

  syncAsync(): Promise<void> {
    return this.during(() => asyncFs.fdatasync(this.descriptor));
  }

  close(): void {
    if (this.isClosed) return;
    this.isClosed = true;
    if (this.busy === 0) fs.closeSync(this.descriptor);
  }

  async closeAsync(): Promise<void> {
    if (this.isClosed) return;
    this.isClosed = true;
    if (this.busy === 0) await asyncFs.close(this.descriptor);
  }

  /** Keeps the descriptor open until `work` is done: after closing, its number may belong to another file. */
  private async during<T>(work: () => Promise<T>): Promise<T> {
    this.busy++;
    try {
      return await work();
    } finally {
      if (--this.busy === 0 && this.isClosed) await asyncFs.close(this.descriptor);
    }
  }
}

/** write(2) may take no byte and report no error. That counts as a full disk, or the caller would retry forever. */
function progress(written: number, length: number): number {
  if (written > 0 || length === 0) return written;
  throw Object.assign(new Error('ENOSPC: no byte was written'), { code: 'ENOSPC' });
}

/** Writes all of `bytes`, in as many calls as needed. */
export function writeWhole(file: DiskFile, bytes: Uint8Array): void {
  for (let at = 0; at < bytes.length; ) at += file.write(bytes, at, bytes.length);
}

/** Opens a file for `work`, and closes it even if that throws. */
export function withFile(
  disk: Disk,
  path: string,
  flags: OpenFlags,
  work: (file: DiskFile) => void,
): void {
  const file = disk.open(path, flags);
  try {
    work(file);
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

/** Deletes a file that may not be there. */
export function removeQuietly(disk: Disk, path: string): void {
  try {
    disk.remove(path);
  } catch {
    // The file does not exist.
  }
}

/**
 * Reads `length` bytes into `bytes` from `start` on; fewer only at the end of the file. Use it in place of
 * `fs.readSync`: read(2) may return a part, or fail with EINTR, which libuv retries for every call but this one.
 *
 * @param position - In the file; null for the descriptor's own.
 * @returns How many bytes were read.
 */
export function readFully(
  descriptor: number,
  bytes: Uint8Array,
  start: number,
  length: number,
  position: number | null,
): number {
  let done = 0;
  while (done < length) {
    const wanted = Math.min(length - done, MAX_BYTES_AT_ONCE);
    const from = position === null ? null : position + done;
    try {
      const count = fs.readSync(descriptor, bytes, start + done, wanted, from);
      if (count === 0) break;
      done += count;
    } catch (error) {
      if (codeOf(error) !== 'EINTR') throw error;
    }
  }
  return done;
}

/** The first `count` bytes of a file as a byte string; fewer if the file is shorter. */
export function readHead(path: string, count: number): string {
  const descriptor = fs.openSync(path, 'r');
  try {
    const bytes = Buffer.alloc(count);
    return bytes.toString('latin1', 0, readFully(descriptor, bytes, 0, count, 0));
  } finally {
    fs.closeSync(descriptor);
  }
}

/** As `fs.readFileSync`, which fails on EINTR. Also reads pipes, and files that do not know their size. */
export function readWholeFile(path: string): Buffer {
  const descriptor = fs.openSync(path, 'r');
  try {
    const pieces: Buffer[] = [];
    for (;;) {
      const piece = Buffer.allocUnsafe(PIECE_BYTES);
      const count = readFully(descriptor, piece, 0, PIECE_BYTES, null);
      pieces.push(piece.subarray(0, count));
      if (count < PIECE_BYTES) return Buffer.concat(pieces);
    }
  } finally {
    fs.closeSync(descriptor);
  }
}
