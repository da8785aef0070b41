/** Replaces a file of settings or a backup, which may hold secrets: atomically, durably, and with the access rights it had. */
import { randomUUID } from 'node:crypto';
import {
  closeSync,
  fchmodSync,
  fchownSync,
  fstatSync,
  fsyncSync,
  openSync,
  realpathSync,
  renameSync,
  rmSync,
  type Stats,
  statSync,
  writeFileSync,
} from 'node:fs';
import { dirname } from 'node:path';
import { SystemDisk } from './disk.js';
import { FileFailure, type FileStep } from './durable-file.js';
import { isSpecialFile, NOT_A_REGULAR_FILE } from './special-file.js';

/** Replaces or creates a file in one step: see `FileReplacement`. @param text - A byte string. */
export function replaceFile(path: string, text: string): void {
  const file = new FileReplacement(path);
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
  private target: string;
  private temporary: string | undefined;
  /** -1 unless the temporary file is open. */
  private descriptor = -1;

  constructor(path: string) {
    this.target = path;
    this.attempt('open', () => {
      if (isSpecialFile(path)) throw new Error(NOT_A_REGULAR_FILE);
      const before = statSync(path, { throwIfNoEntry: false });
      if (before) this.target = realpathSync(path);
      const name = `${this.target}-${randomUUID()}.tmp`;
      this.descriptor = openSync(name, 'wx', before ? 0o600 : 0o644);
      this.temporary = name;
      if (before) copyAccess(this.descriptor, before);
    });
  }

  write(bytes: Uint8Array): void {
    this.attempt('write', () => writeFileSync(this.descriptor, bytes));
  }

  commit(): void {
    this.attempt('write', () => {
      fsyncSync(this.descriptor);
      this.close();
    });
    this.attempt('rename', () => renameSync(this.temporary as string, this.target));
    this.attempt('directory', () => new SystemDisk().syncFolder(dirname(this.target)));
  }

  /** Has no effect after `commit`. */
  discard(): void {
    succeeds(() => this.close());
    if (this.temporary !== undefined) rmSync(this.temporary, { force: true });
  }

  private close(): void {
    const { descriptor } = this;
    this.descriptor = -1;
    if (descriptor >= 0) closeSync(descriptor);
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

/** Gives a file the owner, group and mode of another, as far as this process and the file system allow. */
export function copyAccess(file: number, { uid, gid, mode }: Stats): void {
  const own = fstatSync(file);
  const hasGroup = own.gid === gid || succeeds(() => fchownSync(file, own.uid, gid));
  // If the group could not be set, the file's new group gets no access. FAT and SMB may have no modes at all.
  succeeds(() => fchmodSync(file, hasGroup ? mode & 0o777 : mode & 0o707));
  if (own.uid !== uid) succeeds(() => fchownSync(file, uid, -1));
}

function succeeds(work: () => void): boolean {
  try {
    work();
    return true;
  } catch {
    return false;
  }
}
