/**
 * The disk of an in-process server that keeps no data. Its `dir` is a temporary directory, which exists from the first
 * write until the server closes. Most servers never write, and so work on a read-only file system too.
 */
import { randomBytes } from 'node:crypto';
import { mkdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, dirname, join, resolve } from 'node:path';
import type { DiskFile, DiskLock, FileStats, OpenFlags } from '../persistence/disk.js';
import { copyFiles, SystemDisk } from '../persistence/system-disk.js';
import { orElse } from '../runtime/probes.js';
import { onExit } from '../runtime/process-end.js';
import { forEachAbandoned } from '../server/persistence/stale-files.js';

const NAME = /^valkey-ts-data-[0-9a-f]{24}$/;
const NO_LOCK: DiskLock = { renew: () => true, release() {} };
/** Where this thread has looked for abandoned directories. To test all locks for each server would take quadratic time. */
let searched = '';

export class PrivateDisk extends SystemDisk {
  readonly path = resolve(tmpdir(), `valkey-ts-data-${randomBytes(12).toString('hex')}`);
  /** Null while the directory does not exist. */
  private cancelRemovalAtExit: (() => void) | null = null;

  get exists(): boolean {
    return this.cancelRemovalAtExit !== null;
  }

  /** Copies those of the files and directories that exist. @throws {Error} The system's error. */
  copyFrom(directory: string, names: readonly string[]): void {
    this.create();
    copyFiles(directory, this.path, names);
  }

  /** The lock of the directory covers its files. */
  override lock(directory: string, name: string): DiskLock | null {
    return directory === this.path ? NO_LOCK : super.lock(directory, name);
  }

  /** `makeFolders` asks before it creates the AOF's directory. */
  override stat(path: string): FileStats | null {
    if (path === this.path) this.create();
    return super.stat(path);
  }

  override open(path: string, flags: OpenFlags): DiskFile {
    if (flags !== 'r') this.create();
    return super.open(path, flags);
  }

  override async openAsync(path: string, flags: OpenFlags): Promise<DiskFile> {
    if (flags !== 'r') this.create();
    return super.openAsync(path, flags);
  }

  /** Deletes the directory. The next write creates it again. */
  readonly clear = (): void => {
    if (!this.exists) return;
    this.cancelRemovalAtExit?.();
    this.cancelRemovalAtExit = null;
    removeDirectory(this.path);
    this.unlockAll();
  };

  private create(): void {
    if (this.exists) return;
    const parent = dirname(this.path);
    mkdirSync(parent, { mode: 0o700, recursive: true });
    // Test runners kill their workers, which then cannot clean up. The parent may forbid listing, and still be writable.
    const remove = (name: string): void => removeDirectory(join(parent, name));
    if (searched !== parent) orElse(undefined, () => forEachAbandoned(this, parent, NAME, remove));
    searched = parent;
    // Where no lock can be taken, nobody deletes the directory as abandoned either.
    orElse(null, () => this.lock(parent, basename(this.path)));
    mkdirSync(this.path, { mode: 0o700 });
    this.cancelRemovalAtExit = onExit(this.clear);
  }
}

function removeDirectory(path: string): void {
  try {
    rmSync(path, { force: true, recursive: true });
  } catch {
    // It belongs to another user, or Windows still has a file open. A later process tries again.
  }
}
