/**
 * The disk of an in-process server. Two copies of an application easily run with the same `dir`, so before a save or a
 * full sync replaces an RDB file that another server has written, that file is kept under another name.
 */
import { constants, copyFileSync, linkSync } from 'node:fs';
import { unusedPath } from '../../persistence/aof/backup.js';
import { removeQuietly } from '../../persistence/disk.js';
import { SystemDisk } from '../../persistence/system-disk.js';

/** Two servers that keep saving in turn must not fill the disk. */
const MAX_COPIES = 10;

/** @internal */
export class GuardedDisk extends SystemDisk {
  /** For each watched path, the versions that this server has loaded or written. A rename in progress adds a second. */
  private readonly known = new Map<string, readonly string[]>();
  /** The path of `watchSaves`, and the version that this server last saved there. */
  private readonly saved: { path: string; version: string | null } = { path: '', version: null };
  private readonly copies: string[] = [];
  private readonly warn: (message: string) => void;

  constructor(warn: (message: string) => void) {
    super();
    this.warn = warn;
  }

  /** Call it before the file is loaded. @throws {Error} The system's error. */
  watch(path: string): void {
    this.known.set(path, [this.versionOf(path)]);
  }

  /** Whether another server has saved the file since this one loaded or saved it. */
  isForeign(path: string): boolean {
    const version = this.versionOf(path);
    return version !== '' && this.known.get(path)?.includes(version) === false;
  }

  /** For a file in a directory that servers share on purpose. It gets no copies. */
  watchSaves(path: string): void {
    this.saved.path = path;
  }

  /** Whether that file is one that this server has saved. Warns once if it was, and no longer is. */
  hasOwnSave(): boolean {
    const { path, version } = this.saved;
    if (version === null) return false;
    if (version === this.versionOf(path)) return true;
    this.saved.version = null;
    this.warn(
      `The server starts empty, because ${path} was replaced or removed since it was saved. Set dir and save to give each server its own files.`,
    );
    return false;
  }

  override rename(from: string, to: string): void {
    this.beforeRename(from, to);
    super.rename(from, to);
  }

  override async renameAsync(from: string, to: string): Promise<void> {
    this.beforeRename(from, to);
    await super.renameAsync(from, to);
  }

  private beforeRename(from: string, to: string): void {
    if (to === this.saved.path) this.saved.version = this.versionOf(from);
    if (!this.known.has(to)) return;
    if (this.isForeign(to)) this.keep(to);
    this.known.set(to, [this.versionOf(to), this.versionOf(from)]);
  }

  /** The file also keeps its name, so that a crash never leaves the directory without one. */
  private keep(path: string): void {
    const copy = unusedPath(this, `${path}.replaced`);
    try {
      linkSync(path, copy);
    } catch {
      copyFileSync(path, copy, constants.COPYFILE_EXCL);
    }
    const oldest = this.copies.push(copy) > MAX_COPIES ? this.copies.shift() : undefined;
    const isDropped = oldest !== undefined && !this.copies.includes(oldest);
    if (isDropped) removeQuietly(this, oldest);
    this.warn(
      `Another server has saved ${path}, and this one replaces it. The other server's data is kept as ${copy}.` +
        (isDropped ? ` The older copy ${oldest} is deleted.` : ''),
    );
  }

  /** Differs for each save, and survives a rename. Empty if there is no such file. */
  private versionOf(path: string): string {
    const stats = this.stat(path);
    return stats?.isFile ? `${stats.id} ${stats.size} ${stats.modifiedAtMs}` : '';
  }
}
