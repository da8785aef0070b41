/**
 * The disk interface for all files of data: each is opened, written, renamed and deleted through it.
 *
 * A server is given its disk as it is given its clock, so a test can pass one that is full, that fails at any call,
 * or that loses what was not synced.
 */
import fs from 'node:fs';
import { promisify } from 'node:util';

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
  /** Returns when all names in a folder are on disk, changed and deleted ones too. */
  syncFolder(path: string): void;
  syncFolderAsync(path: string): Promise<void>;
}

/** Node refuses to write 2 GiB at once, and Linux writes a little less than that. */
const MAX_BYTES_AT_ONCE = 2 ** 30;

const asyncFs = {
  open: promisify(fs.open),
  write: promisify(fs.write),
  fsync: promisify(fs.fsync),
  fdatasync: promisify(fs.fdatasync),
  close: promisify(fs.close),
};

/** The operating system's disk. */
export class SystemDisk implements Disk {
  open(path: string, flags: OpenFlags): DiskFile {
    return new SystemFile(fs.openSync(path, flags));
  }

  async openAsync(path: string, flags: OpenFlags): Promise<DiskFile> {
    return new SystemFile(await asyncFs.open(path, flags));
  }

  rename(from: string, to: string): void {
    fs.renameSync(from, to);
  }

  renameAsync(from: string, to: string): Promise<void> {
    return fs.promises.rename(from, to);
  }

  remove(path: string): void {
    // Freeing a large file takes long. It happens in another thread, when the last descriptor is closed.
    const descriptor = fs.openSync(path, 'r');
    try {
      fs.unlinkSync(path);
    } finally {
      fs.close(descriptor, () => {});
    }
  }

  makeFolder(path: string): void {
    fs.mkdirSync(path, { mode: 0o755 });
  }

  syncFolder(path: string): void {
    const folder = fs.openSync(path, 'r');
    try {
      fs.fsyncSync(folder);
    } finally {
      fs.closeSync(folder);
    }
  }

  async syncFolderAsync(path: string): Promise<void> {
    // To open and close it takes less time than to have another thread do so.
    const folder = fs.openSync(path, 'r');
    try {
      await asyncFs.fsync(folder);
    } finally {
      fs.closeSync(folder);
    }
  }
}

class SystemFile implements DiskFile {
  private readonly descriptor: number;
  /** Number of unfinished calls in other threads. */
  private busy = 0;
  private isClosed = false;

  constructor(descriptor: number) {
    this.descriptor = descriptor;
  }

  get size(): number {
    return fs.fstatSync(this.descriptor).size;
  }

  write(bytes: Uint8Array, start: number, end: number): number {
    return fs.writeSync(this.descriptor, bytes, start, Math.min(end - start, MAX_BYTES_AT_ONCE));
  }

  writeAsync(bytes: Uint8Array, start: number, end: number): Promise<number> {
    const length = Math.min(end - start, MAX_BYTES_AT_ONCE);
    return this.during(async () => {
      const { bytesWritten } = await asyncFs.write(this.descriptor, bytes, start, length, null);
      return bytesWritten;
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
