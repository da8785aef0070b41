/**
 * A disk for tests, which passes all calls on to the system's disk. It counts open files, can make calls fail or write
 * only a few bytes at a time, and can simulate a power cut.
 */
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import type { Random } from '../../datatypes/random.js';
import { type Disk, type DiskFile, type OpenFlags, SystemDisk } from '../../persistence/disk.js';

/** The contents of a file, which may be renamed. */
class Contents {
  bytes = Buffer.alloc(0);
  /** This many bytes would survive a power cut. */
  synced = 0;
}

export class TestDisk implements Disk {
  openFiles = 0;
  /** Called with the method's name before each call, but after `close`. It may throw to make the call fail. */
  before: (method: string, path: string) => void = () => {};
  /** The most bytes that one write takes. */
  mostBytes = Infinity;
  private readonly disk = new SystemDisk();
  private readonly names = new Map<string, Contents>();
  private readonly syncedNames = new Map<string, Contents>();

  /**
   * Writes what a power cut might leave of the folder `from` to the folder `to`. For each name that changed since its
   * folder was synced, the old or the new state is chosen at random; of each file, a random part of the bytes that were
   * not synced is lost.
   */
  cutPower(from: string, to: string, random: Random): void {
    for (const name of new Set([...this.names.keys(), ...this.syncedNames.keys()])) {
      const names = random.int(2) === 0 ? this.names : this.syncedNames;
      const contents = names.get(name);
      if (contents === undefined) continue;
      const { bytes, synced } = contents;
      const target = join(to, relative(from, name));
      mkdirSync(dirname(target), { recursive: true });
      writeFileSync(target, bytes.subarray(0, synced + random.int(bytes.length - synced + 1)));
    }
  }

  open(path: string, flags: OpenFlags): DiskFile {
    this.before('open', path);
    return this.watch(this.disk.open(path, flags), path, flags);
  }

  async openAsync(path: string, flags: OpenFlags): Promise<DiskFile> {
    this.before('openAsync', path);
    return this.watch(await this.disk.openAsync(path, flags), path, flags);
  }

  rename(from: string, to: string): void {
    this.before('rename', to);
    this.disk.rename(from, to);
    this.noteRename(from, to);
  }

  async renameAsync(from: string, to: string): Promise<void> {
    this.before('renameAsync', to);
    await this.disk.renameAsync(from, to);
    this.noteRename(from, to);
  }

  private noteRename(from: string, to: string): void {
    this.names.set(to, this.names.get(from) ?? new Contents());
    this.names.delete(from);
  }

  remove(path: string): void {
    this.before('remove', path);
    this.disk.remove(path);
    this.names.delete(path);
  }

  makeFolder(path: string): void {
    this.before('makeFolder', path);
    this.disk.makeFolder(path);
  }

  syncFolder(path: string): void {
    this.before('syncFolder', path);
    const markSynced = this.beginFolderSync(path);
    this.disk.syncFolder(path);
    markSynced();
  }

  async syncFolderAsync(path: string): Promise<void> {
    this.before('syncFolderAsync', path);
    const markSynced = this.beginFolderSync(path);
    await this.disk.syncFolderAsync(path);
    markSynced();
  }

  /** Returns a function that marks the current names as synced; later changes are not included. */
  private beginFolderSync(path: string): () => void {
    const isInside = (name: string) => dirname(name) === path;
    const names = [...this.names].filter(([name]) => isInside(name));
    return () => {
      for (const name of this.syncedNames.keys()) {
        if (isInside(name)) this.syncedNames.delete(name);
      }
      for (const [name, contents] of names) this.syncedNames.set(name, contents);
    };
  }

  private watch(file: DiskFile, path: string, flags: OpenFlags): DiskFile {
    const contents = this.names.get(path) ?? new Contents();
    this.names.set(path, contents);
    const truncate = (size: number) => {
      contents.bytes = contents.bytes.subarray(0, size);
      contents.synced = Math.min(contents.synced, size);
    };
    if (flags === 'w') truncate(0);
    this.openFiles++;
    let isOpen = true;
    const noteClose = () => {
      if (isOpen) this.openFiles--;
      isOpen = false;
    };
    const limit = (start: number, end: number) => Math.min(end, start + this.mostBytes);
    const noteWrite = (bytes: Uint8Array, start: number, count: number) => {
      contents.bytes = Buffer.concat([contents.bytes, bytes.subarray(start, start + count)]);
      return count;
    };
    const beginSync = () => {
      const { length } = contents.bytes;
      return () => {
        contents.synced = Math.min(contents.bytes.length, Math.max(contents.synced, length));
      };
    };
    return {
      get size() {
        return file.size;
      },
      write: (bytes, start, end) => {
        this.before('write', path);
        return noteWrite(bytes, start, file.write(bytes, start, limit(start, end)));
      },
      writeAsync: async (bytes, start, end) => {
        this.before('writeAsync', path);
        return noteWrite(bytes, start, await file.writeAsync(bytes, start, limit(start, end)));
      },
      truncate: (size) => {
        this.before('truncate', path);
        file.truncate(size);
        truncate(size);
      },
      sync: () => {
        this.before('sync', path);
        const markSynced = beginSync();
        file.sync();
        markSynced();
      },
      syncAsync: async () => {
        this.before('syncAsync', path);
        const markSynced = beginSync();
        await file.syncAsync();
        markSynced();
      },
      close: () => {
        noteClose();
        file.close();
        this.before('close', path);
      },
      closeAsync: async () => {
        noteClose();
        await file.closeAsync();
        this.before('closeAsync', path);
      },
    };
  }
}
