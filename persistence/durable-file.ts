/**
 * Writes files so that a crash leaves the whole file or none: under a temporary name, synced, renamed, and the
 * directory synced too.
 *
 * `BlockingFile` blocks the process, for SAVE; `BackgroundFile` writes while the server works.
 */
import { dirname } from 'node:path';
import { isError } from '../runtime/thrown.js';
import {
  closeQuietly,
  type Disk,
  type DiskFile,
  FULL_BYTES,
  inheritAccess,
  withFileAsync,
  writeWhole,
} from './disk.js';
import type { SnapshotSink } from './snapshot.js';

/** The step at which the operating system reported an error. */
export type FileStep = 'open' | 'write' | 'rename' | 'directory';

/** A file could not be written: `cause` is the operating system's error. */
export class FileFailure extends Error {
  readonly step: FileStep;

  constructor(step: FileStep, cause: unknown) {
    super(`Cannot ${step} a file: ${isError(cause) ? cause.message : String(cause)}`, {
      cause,
    });
    this.step = step;
  }
}

/** The file is synced after every so many bytes, so that the last sync does not have to write everything. */
const SYNC_EVERY_BYTES = 4 * 1024 * 1024;
/** Number of buffers kept for reuse, and the least and greatest size of one. */
const MAX_SPARES = 16;
const SMALLEST_SPARE_BYTES = 64 * 1024;
const MAX_SPARE_BYTES = 1024 * 1024;

export interface FileOptions {
  readonly disk: Disk;
  /** Path of the file until it is complete. It is never used again. */
  readonly temporaryPath: string;
  /** The file whose permissions it gets. */
  readonly replaces?: string | undefined;
  /** `rdb-save-incremental-fsync`: sync while writing rather than only at the end. */
  readonly syncsInPieces: boolean;
}

/** What a snapshot in the background is written to. */
export interface SnapshotTarget extends SnapshotSink {
  /** Completes the snapshot, under its final path if it is a file. @throws {FileFailure} */
  commit(path: string): Promise<void>;
  /** Gives up what was written so far. */
  discard(): void;
}

/** Whether the memory around written bytes may be reused. Shorter ones can be a part of Node's pool, which others use too. */
function isSpare({ buffer, length }: Uint8Array): boolean {
  return length >= Buffer.poolSize / 2 && buffer.byteLength >= SMALLEST_SPARE_BYTES;
}

/** Written buffers, kept for reuse. */
export class BufferPool {
  private readonly buffers: Uint8Array[] = [];

  add(bytes: Uint8Array): void {
    const { buffer } = bytes;
    if (!isSpare(bytes) || buffer.byteLength > MAX_SPARE_BYTES) return;
    if (this.buffers.length < MAX_SPARES) this.buffers.push(Buffer.from(buffer));
  }

  take(): Uint8Array | undefined {
    return this.buffers.pop();
  }
}

function attempt<T>(step: FileStep, work: () => T): T {
  try {
    return work();
  } catch (error) {
    throw new FileFailure(step, error);
  }
}

/** Blocks the process while it writes. */
export class BlockingFile implements SnapshotSink {
  readonly isFull = false;
  private readonly options: FileOptions;
  private readonly file: DiskFile;
  /**
   * The buffer written last, of any size: large values would each need new memory, which the system takes time to
   * map.
   */
  private spare: Uint8Array | undefined;
  private unsyncedBytes = 0;

  /** @throws {FileFailure} */
  constructor(options: FileOptions) {
    this.options = options;
    this.file = attempt('open', () => options.disk.open(options.temporaryPath, 'w'));
  }

  /** @throws {FileFailure} */
  write(bytes: Uint8Array): void {
    attempt('write', () => {
      writeWhole(this.file, bytes);
      if (isSpare(bytes)) this.spare = Buffer.from(bytes.buffer);
      this.unsyncedBytes += bytes.length;
      if (!this.options.syncsInPieces || this.unsyncedBytes < SYNC_EVERY_BYTES) return;
      this.file.sync();
      this.unsyncedBytes = 0;
    });
  }

  takeSpare(): Uint8Array | undefined {
    const { spare } = this;
    this.spare = undefined;
    return spare;
  }

  /** Completes the file and gives it its final name. @throws {FileFailure} */
  commit(path: string): void {
    const { disk, replaces, temporaryPath } = this.options;
    attempt('write', () => {
      inheritAccess(disk, this.file, replaces);
      this.file.sync();
      this.file.close();
    });
    attempt('rename', () => disk.rename(temporaryPath, path));
    attempt('directory', () => disk.syncFolder(dirname(path)));
  }

  /** Deletes the file. To be called after any failure. */
  discard(): void {
    closeQuietly(this.file);
    this.options.disk.discard(this.options.temporaryPath);
  }
}

/**
 * Queues bytes and writes them in the background.
 *
 * One function has the file open, `writeAll`. It ends when the file is complete, discarded or cannot be written, so
 * nothing can leave the file open.
 */
export class BackgroundFile implements SnapshotTarget {
  /** Number of bytes that it was given. */
  size = 0;
  private queuedBytes = 0;
  private readonly onFailure: (failure: FileFailure) => void;
  private readonly options: FileOptions;
  private readonly queue: Uint8Array[] = [];
  private readonly spares = new BufferPool();
  private unsyncedBytes = 0;
  /** Whether all bytes were queued. */
  private isEnded = false;
  private isDiscarded = false;
  private failure: FileFailure | null = null;
  /** Wakes the writer, which waits for bytes or for the end. */
  private wake: () => void = () => {};
  /** Resolves when the file is closed, after an error too. */
  private readonly closed: Promise<void>;

  /** @param onFailure - Called with the first error, after which nothing is written. */
  constructor(options: FileOptions, onFailure: (failure: FileFailure) => void) {
    this.options = options;
    this.onFailure = onFailure;
    this.closed = this.writeAll();
  }

  get isFull(): boolean {
    return this.queuedBytes >= FULL_BYTES;
  }

  write(bytes: Uint8Array): void {
    if (this.isDiscarded || this.failure !== null) return;
    this.queue.push(bytes);
    this.size += bytes.length;
    this.queuedBytes += bytes.length;
    this.wake();
  }

  takeSpare(): Uint8Array | undefined {
    return this.spares.take();
  }

  /** Writes the rest and syncs. The file is then complete on disk under its temporary name. @throws {FileFailure} */
  async end(): Promise<void> {
    this.isEnded = true;
    this.wake();
    await this.closed;
    if (this.failure !== null) throw this.failure;
  }

  /** Completes the file and gives it its final name. @throws {FileFailure} */
  async commit(path: string): Promise<void> {
    const { disk, temporaryPath } = this.options;
    await this.end();
    if (this.isDiscarded) return;
    let step: FileStep = 'rename';
    try {
      await disk.renameAsync(temporaryPath, path);
      step = 'directory';
      await disk.syncFolderAsync(dirname(path));
    } catch (error) {
      disk.discard(temporaryPath);
      throw new FileFailure(step, error);
    }
  }

  /** Deletes the file. Its name is free when this returns. */
  discard(): void {
    if (this.isDiscarded) return;
    this.isDiscarded = true;
    this.forgetQueue();
    this.options.disk.discard(this.options.temporaryPath);
    this.wake();
  }

  /** Writes the queue until the file is complete or discarded. */
  private async writeAll(): Promise<void> {
    const { disk, replaces, temporaryPath } = this.options;
    let step: FileStep = 'open';
    try {
      await withFileAsync(disk, temporaryPath, 'w', (file) => {
        step = 'write';
        // Opening may have created the file after `discard` removed it.
        if (this.isDiscarded) disk.discard(temporaryPath);
        inheritAccess(disk, file, replaces);
        return this.writeQueue(file);
      });
    } catch (error) {
      disk.discard(temporaryPath);
      this.fail(new FileFailure(step, error));
    }
  }

  private async writeQueue(file: DiskFile): Promise<void> {
    while (!this.isDiscarded) {
      const bytes = this.queue.shift();
      if (bytes !== undefined) await this.writeChunk(file, bytes);
      else if (this.isEnded) return file.syncAsync();
      else {
        await new Promise<void>((resolve) => {
          this.wake = resolve;
        });
      }
    }
  }

  private async writeChunk(file: DiskFile, bytes: Uint8Array): Promise<void> {
    for (let at = 0; at < bytes.length && !this.isDiscarded;) {
      at += await file.writeAsync(bytes, at, bytes.length);
    }
    this.queuedBytes = Math.max(0, this.queuedBytes - bytes.length);
    this.spares.add(bytes);
    this.unsyncedBytes += bytes.length;
    if (!this.options.syncsInPieces || this.unsyncedBytes < SYNC_EVERY_BYTES) return;
    this.unsyncedBytes = 0;
    await file.syncAsync();
  }

  private fail(failure: FileFailure): void {
    this.failure = failure;
    this.forgetQueue();
    if (!this.isDiscarded) this.onFailure(failure);
  }

  private forgetQueue(): void {
    this.queue.length = 0;
    this.queuedBytes = 0;
  }
}
