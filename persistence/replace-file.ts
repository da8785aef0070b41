/** Replaces a file of settings or a backup, which may hold secrets: atomically, durably, and with the access rights it had. */
import { dirname, join } from 'node:path';
import { closeQuietly, type Disk, type DiskFile, newTemporaryName, writeWhole } from './disk.js';
import { FileFailure, type FileStep } from './durable-file.js';
import { NOT_A_REGULAR_FILE } from './special-file.js';

/** Replaces or creates a file in one step: see `FileReplacement`. @param text - A byte string. */
export function replaceFile(disk: Disk, path: string, text: string): void {
  const file = new FileReplacement(disk, path);
  file.write(Buffer.from(text, 'latin1'));
  file.commit();
}

/**
 * A temporary file that `commit` renames. Through a symbolic link, it replaces the file that the link points to.
 *
 * A step that fails discards it and throws `FileFailure`. The old file is then unchanged, unless only the sync of the
 * directory failed.
 */
export class FileReplacement {
  private readonly disk: Disk;
  private target: string;
  private temporary: { readonly path: string; readonly file: DiskFile } | null = null;

  constructor(disk: Disk, path: string) {
    this.disk = disk;
    this.target = path;
    this.attempt('open', () => {
      const before = disk.stat(path);
      if (disk.isSpecial(path) || (before && !before.isFile && !before.isDirectory))
        throw new Error(NOT_A_REGULAR_FILE);
      if (before) this.target = disk.realPath(path);
      const name = join(dirname(this.target), newTemporaryName('', 'tmp'));
      this.temporary = { path: name, file: disk.open(name, 'wx') };
      if (before) this.temporary.file.copyAccess(before);
    });
  }

  write(bytes: Uint8Array): void {
    this.attempt('write', () => writeWhole(this.opened.file, bytes));
  }

  commit(): void {
    const { disk, opened, target } = this;
    this.attempt('write', () => {
      opened.file.sync();
      opened.file.close();
    });
    this.attempt('rename', () => disk.rename(opened.path, target));
    this.temporary = null;
    this.attempt('directory', () => disk.syncFolder(dirname(target)));
  }

  /** Has no effect after `commit`. */
  discard(): void {
    const { temporary } = this;
    if (temporary === null) return;
    this.temporary = null;
    closeQuietly(temporary.file);
    this.disk.discard(temporary.path);
  }

  private get opened(): { readonly path: string; readonly file: DiskFile } {
    if (this.temporary === null) throw new Error('The file is committed or discarded');
    return this.temporary;
  }

  private attempt(step: FileStep, work: () => void): void {
    try {
      work();
    } catch (error) {
      this.discard();
      throw new FileFailure(step, error);
    }
  }
}
