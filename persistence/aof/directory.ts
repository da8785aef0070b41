/**
 * The directory of the AOF: the manifest and the files it lists. They are replaced so that a crash at any time leaves
 * either the old state or the new one.
 *
 * A method that cannot read the directory or a file throws the system's error.
 */

import { hash } from 'node:crypto';
import { basename, join } from 'node:path';
import { byteString, fromByteString, latin1 } from '../../protocol/bytes/bytes.js';
import {
  type Disk,
  type DiskFolder,
  existing,
  inheritAccess,
  makeFolders,
  readWholeFile,
  removeQuietly,
  unlessMissing,
  withFile,
  withFileAsync,
  writeWhole,
} from '../disk.js';
import { DiskAppendFile } from './append-file.js';
import { unusedPath } from './backup.js';
import { type AofFile, AofManifest, fileNamed, ManifestError } from './manifest.js';

/** Settings that name the directory and its files. All are byte strings. */
export interface AofNames {
  /** The working directory of the server, an absolute path. */
  readonly directory: string;
  /** `appenddirname` */
  readonly folder: string;
  /** `appendfilename` */
  readonly prefix: string;
}

const TEMPORARY = 'temp-';
/** Names that `stagedName` returns. Those of 0.8.0 have no owner. */
const STAGED = /^temp-next-(?:(?<owner>[0-9a-f]{8})-)?\d+(?<labels>(?:-[bi]\d+)*)\.manifest$/;
/** Names that `setAside` gives. */
const SET_ASIDE = /^(.+)\.unlisted(?:\.\d+)?$/;

export class AofDirectory {
  readonly names: AofNames;
  /** The path in UTF-8. */
  readonly path: string;
  private readonly disk: Disk;
  private readonly warn: (message: string) => void;

  /** @param warn - Is told of each file that is renamed to keep its data. */
  constructor(disk: Disk, names: AofNames, warn: (message: string) => void = () => {}) {
    this.warn = warn;
    this.disk = disk;
    this.names = names;
    this.path = join(names.directory, fromByteString(names.folder));
  }

  get manifestName(): string {
    return `${this.names.prefix}.manifest`;
  }

  get temporaryManifestName(): string {
    return `${TEMPORARY}${this.manifestName}`;
  }

  /**
   * Temporary name of the next manifest. Each number gives another name.
   *
   * @param added - New files that will have data before it is adopted. While a file of this name exists, they are known
   *   to be unfinished, and not those of a manifest that has lost a line.
   */
  stagedName(number: number, added: readonly AofFile[] = []): string {
    return `temp-next-${[this.owner, number, ...added.map(labelOf)].join('-')}.manifest`;
  }

  /** Distinguishes servers that share the directory. It is a hash, because `appendfilename` itself may be too long. */
  private get owner(): string {
    return hash('sha256', Buffer.from(this.names.prefix), 'hex').slice(0, 8);
  }

  /** The names of the staged manifests of this AOF. */
  private staged(): string[] {
    return this.entries().filter((name) => this.isStaged(name));
  }

  private isStaged(name: string): boolean {
    const parts = STAGED.exec(name)?.groups;
    return parts !== undefined && (parts.owner === undefined || parts.owner === this.owner);
  }

  /** An empty file of this name tells the next startup that an fsync has failed. */
  get unsyncedName(): string {
    return `${this.names.prefix}.unsynced`;
  }

  /** An empty file of this name tells the next startup that the RDB file was saved while the AOF was off. */
  get outdatedName(): string {
    return `${this.names.prefix}.outdated`;
  }

  /** The name of the lock on these files, in `names.directory`. */
  get lockName(): string {
    return `${this.names.folder}.${this.names.prefix}`;
  }

  /** Name of the incremental file that is written until the first rewrite after `appendonly yes` is complete. */
  get temporaryIncrementName(): string {
    return `${TEMPORARY}${this.names.prefix}.incr`;
  }

  /** Path of a file in the directory. */
  pathOf(name: string): string {
    return join(this.path, fromByteString(name));
  }

  /** Creates the directory if it does not exist. @param syncsExisting - See `makeFolders`. */
  make(syncsExisting: boolean): void {
    makeFolders(this.disk, this.path, { mode: 0o755, syncsExisting });
  }

  has(name: string): boolean {
    return this.disk.stat(this.pathOf(name))?.isFile === true;
  }

  /** Size of a file, in bytes. */
  sizeOf(name: string): number {
    return existing(this.disk, this.pathOf(name)).size;
  }

  /**
   * Path of an AOF from a version without manifests, which is beside the directory, not in it. Null when there is
   * none.
   */
  get oldFile(): string | null {
    const path = join(this.names.directory, fromByteString(this.names.prefix));
    return this.disk.stat(path)?.isFile ? path : null;
  }

  /**
   * Reads the manifest; an empty one if there is no file.
   *
   * @throws {ManifestError} When its contents are invalid.
   * @throws {Error} When it cannot be read.
   */
  readManifest(): AofManifest {
    const bytes = unlessMissing(() => readWholeFile(this.disk, this.pathOf(this.manifestName)));
    return bytes === null ? new AofManifest() : AofManifest.parse(bytes.toString('latin1'));
  }

  /** The files that have the name of a base or an incremental file, in the order of their numbers. */
  namedFiles(): AofFile[] {
    const files = this.entries().flatMap((name) => fileNamed(name, this.names.prefix) ?? []);
    return files.filter(({ name }) => this.has(name)).sort((a, b) => a.sequence - b.sequence);
  }

  /** The names of those files that have data, but that the manifest on disk does not list, nor a staged one add. */
  unlisted(): string[] {
    const added = this.staged().flatMap(labelsIn);
    const files = this.notListed().filter((file) => !added.includes(labelOf(file)));
    return files.flatMap(({ name }) => (this.sizeOf(name) > 0 ? name : []));
  }

  private notListed(): AofFile[] {
    try {
      const manifest = this.readManifest();
      return this.namedFiles().filter(({ name }) => !manifest.lists(name));
    } catch (error) {
      if (error instanceof ManifestError) return this.namedFiles();
      throw error;
    }
  }

  /**
   * Whether there are files of an AOF without a manifest. A crash before the first manifest is in place does not count:
   * it leaves a staged manifest, or only the first base.
   */
  get hasLostManifest(): boolean {
    if (this.has(this.manifestName) || this.staged().length > 0) return false;
    const isFirstBase = ({ sequence, type }: AofFile) => type === 'b' && sequence === 1;
    return this.namedFiles().some((file) => !isFirstBase(file) && this.sizeOf(file.name) > 0);
  }

  /** Renames an unlisted file, so that no later file replaces it. @throws {StepError} */
  setAside(name: string): void {
    const path = this.pathOf(name);
    const kept = unusedPath(this.disk, `${path}.unlisted`);
    attempt(`Can't rename the unlisted AOF file ${name}`, () => this.disk.rename(path, kept));
    this.sync();
    this.warn(
      `The AOF manifest does not list ${name}, so its data is not loaded. It is kept as ${kept}: see docs/persistence.md.`,
    );
  }

  /** Makes the next files of a manifest follow those that were set aside, because a repair orders files by number. */
  skipUnlistedNumbers(manifest: AofManifest): void {
    for (const entry of this.entries()) {
      const file = fileNamed(SET_ASIDE.exec(entry)?.[1] ?? '', this.names.prefix);
      if (file?.type === 'i') {
        manifest.incrementSequence = Math.max(manifest.incrementSequence, file.sequence);
      } else if (file !== null && !manifest.isEmpty) {
        // The first base keeps the number 1: see `hasLostManifest`.
        manifest.baseSequence = Math.max(manifest.baseSequence, file.sequence);
      }
    }
  }

  /** Returns the path for a new file, after setting aside any unlisted file with that name. @throws {StepError} */
  vacate(name: string): string {
    const isTaken = () => this.has(name) && this.unlisted().includes(name);
    if (attempt(`Can't read the AOF directory ${this.names.folder}`, isTaken)) this.setAside(name);
    return this.pathOf(name);
  }

  private entries(): string[] {
    return this.disk.list(this.path).map(byteString);
  }

  /** Replaces the manifest durably. @throws {StepError} */
  writeManifest(manifest: AofManifest): void {
    const staged = this.temporaryManifestName;
    try {
      this.stageNow(staged, manifest);
      this.adopt(staged);
    } catch (error) {
      this.remove(staged);
      throw error;
    }
    this.sync();
  }

  /**
   * Writes the next manifest and brings it and the names of all files to disk, without blocking. `adopt` puts it in
   * place.
   *
   * @param name - Temporary name that no other manifest uses.
   * @throws {StepError}
   */
  async stage(name: string, manifest: AofManifest): Promise<void> {
    const bytes = latin1(manifest.toString());
    await attemptAsync(openingManifest(name), () =>
      withFileAsync(this.disk, this.pathOf(name), 'w', async (file) => {
        inheritAccess(this.disk, file, this.pathOf(this.manifestName));
        for (let at = 0; at < bytes.length;) at += await file.writeAsync(bytes, at, bytes.length);
        await file.syncAsync();
      }),
    );
    await this.syncAsync();
  }

  /** As `stage`, but blocks. @throws {StepError} */
  stageNow(name: string, manifest: AofManifest): void {
    attempt(openingManifest(name), () =>
      withFile(this.disk, this.pathOf(name), 'w', (file) => {
        inheritAccess(this.disk, file, this.pathOf(this.manifestName));
        writeWhole(file, latin1(manifest.toString()));
        file.sync();
      }),
    );
    // The files it lists must be on disk before it is.
    this.sync();
  }

  /** Creates an empty file. @throws {StepError} */
  touch(name: string): void {
    attempt(`Can't create ${name}`, () => this.disk.open(this.pathOf(name), 'w').close());
  }

  /** Replaces the manifest with a staged one. That is durable after `syncAsync`. @throws {StepError} */
  adopt(name: string): void {
    const { manifestName } = this;
    const step = `Error trying to rename the temporary AOF manifest file ${name} into ${manifestName}`;
    attempt(step, () => this.disk.rename(this.pathOf(name), this.pathOf(manifestName)));
  }

  /** Brings the names of all files in the directory to disk. @throws {StepError} */
  sync(): void {
    attempt(this.syncing, () => this.disk.syncFolder(this.path));
  }

  /** As `sync`, without blocking. @throws {StepError} */
  async syncAsync(): Promise<void> {
    await attemptAsync(this.syncing, () => this.disk.syncFolderAsync(this.path));
  }

  /** For a later sync, which then needs no free descriptor. @throws {StepError} */
  open(): DiskFolder {
    return attempt(this.syncing, () => this.disk.openFolder(this.path));
  }

  /** Syncs the files of a manifest and all names, which a process that was killed, or a copy, has left unsynced. */
  syncAll({ files }: AofManifest): void {
    for (const { name } of [...files, { name: this.manifestName }])
      this.disk.syncFile(this.pathOf(name));
    this.disk.syncFolder(this.path);
  }

  private get syncing(): string {
    return `Fail to fsync AOF directory ${this.names.folder}`;
  }

  /** Opens an incremental file; `w` makes a new one, with the permissions of `replaces`. @throws {StepError} */
  openIncrement(name: string, flags: 'a' | 'w', replaces?: string): DiskAppendFile {
    if (flags === 'w') this.vacate(name);
    return attempt(
      `Can't open the append-only file ${name}`,
      () => new DiskAppendFile(this.disk, this.pathOf(name), flags, replaces),
    );
  }

  /** Moves a file into the directory, or renames one there. @throws {StepError} */
  moveIn(path: string, name: string): void {
    const step = `Error trying to rename the temporary AOF file ${basename(path)} into ${name}`;
    const target = this.vacate(name);
    attempt(step, () => this.disk.rename(path, target));
  }

  /** Deletes what unfinished drafts have left behind. Returns whether all of that is gone. */
  removeUnfinished(): boolean {
    const others = [this.temporaryManifestName, this.temporaryIncrementName];
    const left = this.entries().filter((name) => this.isStaged(name) || others.includes(name));
    const added = left.flatMap(labelsIn);
    const files = added.length === 0 ? [] : this.notListed();
    const unfinished = files.flatMap((file) => (added.includes(labelOf(file)) ? file.name : []));
    return this.removeDraft(unfinished, left);
  }

  /** Returns whether all are gone. The staged manifests come last, also on disk, because they mark the files as unfinished. */
  removeDraft(files: readonly string[], staged: readonly string[]): boolean {
    if (!files.every((name) => this.remove(name))) return false;
    try {
      if (files.length > 0) this.sync();
    } catch {
      return false;
    }
    return staged.every((name) => this.remove(name));
  }

  /** Deletes a file. Returns whether it is gone. */
  remove(name: string): boolean {
    return removeQuietly(this.disk, this.pathOf(name));
  }
}

/** How the name of a staged manifest refers to a file. */
const labelOf = ({ sequence, type }: AofFile) => `${type}${sequence}`;
const labelsIn = (name: string) => STAGED.exec(name)?.groups?.labels?.split('-').slice(1) ?? [];

const openingManifest = (name: string) => `Can't open the AOF manifest file ${name}`;

/** A disk operation failed. The message names it; the cause is the system's error. */
export class StepError extends Error {}

function attempt<T>(step: string, work: () => T): T {
  try {
    return work();
  } catch (cause) {
    throw new StepError(step, { cause });
  }
}

async function attemptAsync(step: string, work: () => Promise<void>): Promise<void> {
  try {
    await work();
  } catch (cause) {
    throw new StepError(step, { cause });
  }
}
