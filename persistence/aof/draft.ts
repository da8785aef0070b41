/**
 * The next state of the AOF while it is being made: files that no manifest lists yet.
 *
 * They are on disk, names included, before their manifest replaces the old one. So a crash at any time leaves the old
 * state or the new one. Discarding a draft deletes and closes its files at once, as the next draft may use the same
 * names.
 */

import type { DiskFolder } from '../disk.js';
import type { DiskAppendFile } from './append-file.js';
import type { AofDirectory } from './directory.js';
import type { AofFile, AofManifest } from './manifest.js';

export class AofDraft {
  isDiscarded = false;
  readonly directory: AofDirectory;
  private readonly number: number;
  private readonly names = new Set<string>();
  private file: DiskAppendFile | null = null;
  private folder: DiskFolder | null = null;
  private staged: string;

  /** @param number - It must never have been used before: a discarded manifest may still be on its way to disk. */
  constructor(directory: AofDirectory, number: number) {
    this.directory = directory;
    this.number = number;
    this.staged = directory.stagedName(number);
  }

  /** Marks new files as unfinished, before they get their names. @throws {StepError} */
  announce(files: readonly AofFile[]): void {
    const { directory, names } = this;
    // An unlisted file that cannot be set aside must not be deleted with the draft.
    for (const { name } of files) directory.vacate(name);
    this.staged = directory.stagedName(this.number, files);
    for (const { name } of files) names.add(name);
    names.add(this.staged);
    directory.touch(this.staged);
  }

  /** Creates an empty incremental file, which must be announced, with the permissions of `replaces`. @throws {StepError} */
  createIncrement(name: string, replaces: string | undefined): void {
    this.file = this.directory.openIncrement(name, 'w', replaces);
  }

  /** Opens the directory now, so that its sync after `adopt` cannot fail for lack of a descriptor. @throws {StepError} */
  openFolder(): void {
    this.folder = this.directory.open();
  }

  /** Syncs and closes the directory of `openFolder`. @throws {Error} The system's error. */
  syncFolder(): void {
    const { folder } = this;
    this.folder = null;
    try {
      folder?.sync();
    } finally {
      folder?.close();
    }
  }

  /**
   * Returns the file made by `createIncrement`. The caller must close it.
   *
   * @param onFailure - If the directory is still open, it is synced in the background, and this is told of an error.
   */
  takeIncrement(onFailure: (error: unknown) => void = () => {}): DiskAppendFile {
    const { file, folder } = this;
    if (file === null) throw new Error('Cannot take a file: none was made');
    if (folder !== null) file.syncName(folder, onFailure);
    this.file = null;
    this.folder = null;
    return file;
  }

  /**
   * Brings the manifest and the names of all files to disk, without blocking.
   *
   * @param make - Makes the manifest. It is called again at the end, in case the state it starts from has changed.
   * @throws {StepError}
   */
  async stage(make: () => AofManifest): Promise<void> {
    const { directory, staged } = this;
    this.names.add(staged);
    try {
      for (let written = ''; !this.isDiscarded;) {
        const manifest = make();
        if (manifest.toString() === written) return;
        written = manifest.toString();
        await directory.stage(staged, manifest);
      }
    } finally {
      // The file may have been created after `discard` deleted it.
      if (this.isDiscarded) directory.remove(staged);
    }
  }

  /** As `stage`, but blocks. @throws {StepError} */
  stageNow(manifest: AofManifest): void {
    this.names.add(this.staged);
    this.directory.stageNow(this.staged, manifest);
  }

  /** Replaces the current manifest with the staged one. The draft is now the state. @throws {StepError} */
  adopt(): void {
    this.directory.adopt(this.staged);
    this.names.clear();
    this.staged = this.directory.stagedName(this.number);
  }

  /** Closes and deletes the files. `AofDirectory.removeUnfinished` finds those that cannot be deleted now. */
  discard(): void {
    const { directory, names, staged } = this;
    this.isDiscarded = true;
    this.file?.close();
    this.file = null;
    this.folder?.close();
    this.folder = null;
    if (names.delete(staged)) directory.removeDraft([...names], [staged]);
    names.clear();
  }
}
