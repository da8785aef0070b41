/** A file that is only ever appended to. */
import { closeQuietly, type Disk, type DiskFile, type DiskFolder, inheritAccess } from '../disk.js';

export interface AppendFile {
  /**
   * Appends `bytes[start, end)` or only a first part of it. Returns the number of bytes written. @throws {Error} When
   * none were.
   */
  write(bytes: Uint8Array, start: number, end: number): number;
  /** Truncates the file. */
  truncate(size: number): void;
  /** Returns when everything written is on disk. */
  sync(): void;
  /** Starts bringing everything written so far to disk. `done` receives the error, or null. */
  syncInBackground(done: (error: Error | null) => void): void;
  /** Closes the file, after a sync in progress. */
  close(): void;
}

export class DiskAppendFile implements AppendFile {
  /** Its size when it was opened. */
  readonly initialBytes: number;
  private readonly file: DiskFile;
  /** Set until the manifest that lists the file is on disk. Without that, its contents are lost. */
  private naming: { readonly folder: DiskFolder; readonly synced: Promise<void> } | null = null;

  /**
   * @param flags - `a` to append, `w` to truncate first.
   * @param replaces - The file whose permissions it gets.
   * @throws {Error} When the file cannot be opened.
   */
  constructor(disk: Disk, path: string, flags: 'a' | 'w', replaces?: string) {
    // Opened for appending in either case, so that writing after a truncation leaves no hole.
    this.file = disk.open(path, 'a');
    try {
      inheritAccess(disk, this.file, replaces);
      if (flags === 'w') this.truncate(0);
      this.initialBytes = flags === 'w' ? 0 : this.file.size;
    } catch (error) {
      this.close();
      throw error;
    }
  }

  /**
   * Syncs the file's directory in the background, and closes that. Until then, each sync of the file includes it.
   *
   * @param onFailure - Is called before such a sync ends.
   */
  syncName(folder: DiskFolder, onFailure: (error: unknown) => void): void {
    const synced = folder
      .syncAsync()
      .catch(onFailure)
      .then(() => {
        this.naming = null;
        folder.close();
      });
    this.naming = { folder, synced };
  }

  write(bytes: Uint8Array, start: number, end: number): number {
    return this.file.write(bytes, start, end);
  }

  truncate(size: number): void {
    this.file.truncate(size);
  }

  sync(): void {
    this.naming?.folder.sync();
    this.file.sync();
  }

  syncInBackground(done: (error: Error | null) => void): void {
    Promise.all([this.naming?.synced, this.file.syncAsync()]).then(() => done(null), done);
  }

  close(): void {
    closeQuietly(this.file);
  }
}
