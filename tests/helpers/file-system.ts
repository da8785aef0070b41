/**
 * Intercepts the calls of `node:fs` for the files under one directory. A test can fail any call, end the process at it,
 * and see what a power cut would leave. The files are real, but an fsync only updates the model.
 *
 * As on Linux, a failed fsync drops the pages that it has not written: they stay readable, but never reach the disk.
 */
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { tmpdir } from 'node:os';
import { join, relative, sep } from 'node:path';
import { promisify } from 'node:util';
import { lockedName } from '../../persistence/system-lock.js';
import type { Random } from '../../runtime/random.js';

const real = { ...fs, renamePromise: fs.promises.rename };

/** A file system in memory is several times faster. */
const PARENT = fs.existsSync('/dev/shm') ? '/dev/shm' : tmpdir();

/** The functions that are intercepted, without `Sync`. `exists` and the compound ones are built on these. */
const CALLS = [
  ...['access', 'link', 'lstat', 'mkdir', 'open', 'readdir', 'readlink', 'realpath', 'rename'],
  ...['rmdir', 'stat', 'unlink', 'close', 'fchmod', 'fchown', 'fdatasync', 'fstat', 'fsync'],
  ...['ftruncate', 'read', 'write'],
];
/** Descriptors are never reused, so that a process that has ended cannot reach the files of the next one. */
const FIRST_DESCRIPTOR = 1_000_000;

/** The contents of the files by relative path, and null for a directory. Parents come first. */
export type Image = Map<string, Buffer | null>;

/** What survives besides the synced state: nothing, all names, or a random part of the names and the bytes. */
export type Survivors = 'nothing' | 'names' | Random;

/** A file or a directory, which may be renamed. */
class Inode {
  syncedBytes = Buffer.alloc(0);
  /** How much of the present contents is in `syncedBytes`. */
  syncedLength = 0;
  syncedNames = new Map<string, Inode>();
  dropped: (readonly [start: number, end: number])[] = [];
  readonly isDirectory: boolean;
  /** Keeps the contents readable, and the inode's number taken. */
  readonly descriptor: number;
  /** Where it was first seen. Directories are not renamed. */
  readonly path: string;

  constructor(path: string) {
    this.path = path;
    this.descriptor = real.openSync(path, 'r');
    this.isDirectory = real.fstatSync(this.descriptor).isDirectory();
  }

  get size(): number {
    return real.fstatSync(this.descriptor).size;
  }

  /** The contents as they would be written back. */
  read(): Buffer {
    const bytes = Buffer.alloc(this.size);
    real.readSync(this.descriptor, bytes, 0, bytes.length, 0);
    for (const [start, end] of this.dropped) bytes.fill(0, start, end);
    return bytes;
  }

  truncated(): void {
    const { size } = this;
    this.syncedLength = Math.min(this.syncedLength, size);
    this.dropped = this.dropped.flatMap(([start, end]) =>
      start < size ? [[start, Math.min(end, size)] as const] : [],
    );
  }

  survivingBytes(survivors: Survivors): Buffer {
    if (typeof survivors === 'string') return this.syncedBytes;
    const { syncedLength } = this;
    const end = this.dropped.find(([start]) => start >= syncedLength)?.[1] ?? this.size;
    return this.read().subarray(0, syncedLength + survivors.int(end - syncedLength + 1));
  }
}

export class WatchedFileSystem {
  readonly root = real.realpathSync(real.mkdtempSync(join(PARENT, 'files-')));
  /** Called before each call, with a relative path. Returns an error code to make it fail, or `kill`. */
  before: (call: string, path: string) => string | undefined = () => undefined;
  /** Called when `before` has returned `kill`. */
  onKill = () => {};
  /** Runs each half of an asynchronous call: the work, and then the callback. */
  later: (task: () => void) => unknown = setImmediate;
  /** Whether the process has ended, and the next one has not started. All calls fail. */
  isDead = false;
  private isPaused = false;
  private readonly replaced: string[] = [];
  private processes = 0;
  private nextDescriptor = FIRST_DESCRIPTOR;
  private readonly files = new Map<number, { descriptor: number; inode: Inode; path: string }>();
  private readonly inodes = new Map<number, Inode>();

  constructor() {
    this.install();
  }

  get openPaths(): string[] {
    return [...this.files.values()].map(({ path }) => relative(this.root, path));
  }

  /** The relative paths of all files. */
  get paths(): string[] {
    return [...this.image()].flatMap(([path, bytes]) => (bytes === null ? [] : path));
  }

  /** The process ends: its descriptors are closed, and its unfinished calls never return. */
  kill(): void {
    this.isDead = true;
    this.processes++;
    for (const { descriptor } of this.files.values()) real.closeSync(descriptor);
    this.files.clear();
  }

  /** The page cache is emptied, so that pages which a failed fsync has dropped are gone. */
  remount(): void {
    for (const path of this.paths) {
      const inode = this.inodeAt(join(this.root, path));
      if (inode.dropped.length === 0) continue;
      this.unwatched(() => real.truncateSync(join(this.root, path), inode.dropped[0][0]));
      inode.truncated();
    }
  }

  /** The present files, or what a power cut leaves of them. */
  image(survivors?: Survivors): Image {
    const image: Image = new Map();
    // One choice for each file keeps a rename atomic.
    const choices = new Map<Inode, boolean>();
    const isUndone = (inode: Inode) => {
      if (typeof survivors !== 'object') return survivors === 'nothing';
      if (!choices.has(inode)) choices.set(inode, survivors.int(2) === 0);
      return choices.get(inode);
    };
    const visit = (directory: Inode, prefix: string) => {
      const [present, synced] = [this.namesIn(directory), directory.syncedNames];
      for (const name of [...new Set([...present.keys(), ...synced.keys()])].sort()) {
        const isOld = isUndone(present.get(name) ?? synced.get(name));
        const inode = (isOld ? synced : present).get(name);
        if (inode === undefined) continue;
        const path = prefix + name;
        if (inode.isDirectory) {
          image.set(path, null);
          visit(inode, `${path}/`);
        } else if (survivors === undefined)
          image.set(path, real.readFileSync(join(this.root, path)));
        else image.set(path, inode.survivingBytes(survivors));
      }
    };
    this.unwatched(() => visit(this.inodeAt(this.root), ''));
    return image;
  }

  /** Replaces all files. Call it while no process runs. */
  restore(image: Image): void {
    this.forget();
    this.unwatched(() => {
      for (const name of real.readdirSync(this.root))
        real.rmSync(join(this.root, name), { recursive: true });
      writeImage(image, this.root);
    });
    this.syncAll();
  }

  syncAll(inode = this.inodeAt(this.root)): void {
    this.sync(inode);
    for (const child of inode.syncedNames.values()) this.syncAll(child);
  }

  /** Restores `node:fs`, and deletes the files. */
  close(): void {
    this.kill();
    this.forget();
    // Node's own modules may have kept some of the replacements.
    this.isPaused = true;
    for (const name of this.replaced) fs[name] = real[name];
    fs.promises.rename = real.renamePromise;
    syncBuiltinESMExports();
    real.rmSync(this.root, { recursive: true });
  }

  /** Runs calls of the test itself. */
  unwatched<T>(work: () => T): T {
    const { isPaused } = this;
    this.isPaused = true;
    try {
      return work();
    } finally {
      this.isPaused = isPaused;
    }
  }

  private forget(): void {
    for (const { descriptor } of this.inodes.values()) real.closeSync(descriptor);
    this.inodes.clear();
  }

  private inodeAt(path: string): Inode {
    const { ino } = real.statSync(path);
    if (!this.inodes.has(ino)) this.inodes.set(ino, new Inode(path));
    return this.inodes.get(ino);
  }

  private namesIn({ path }: Inode): Map<string, Inode> {
    const all = real.existsSync(path) ? real.readdirSync(path) : [];
    // Locks do not go through `node:fs`, and their files hold nothing.
    const names = all.filter((name) => lockedName(name) === name);
    return new Map(names.map((name) => [name, this.inodeAt(join(path, name))]));
  }

  private sync(inode: Inode): void {
    if (inode.isDirectory) inode.syncedNames = this.namesIn(inode);
    else inode.syncedBytes = inode.read();
    inode.syncedLength = inode.syncedBytes.length;
  }

  private isWatched(target: unknown): boolean {
    if (this.isPaused) return false;
    if (typeof target === 'number') return target >= FIRST_DESCRIPTOR;
    return typeof target === 'string' && (target + sep).startsWith(this.root + sep);
  }

  private install(): void {
    const replace = (name: string, replacement) => {
      const watched = (...args) => (this.isWatched(args[0]) ? replacement : real[name])(...args);
      this.replaced.push(name);
      // That copies the symbol by which `promisify` names the results.
      fs[name] = Object.defineProperties(watched, Object.getOwnPropertyDescriptors(real[name]));
    };
    for (const call of CALLS) {
      replace(`${call}Sync`, (...args) => this.perform(call, args));
      replace(call, (...args) => this.performLater(call, args.slice(0, -1), args.at(-1)));
    }
    fs.promises.rename = (...args) => promisify(fs.rename)(...args);
    replace('existsSync', (path) => {
      try {
        return this.perform('access', [path]) === undefined;
      } catch {
        return false;
      }
    });
    replace('writeFileSync', (target, bytes) => {
      const descriptor = typeof target === 'number' ? target : fs.openSync(target, 'w');
      fs.writeSync(descriptor, Buffer.from(bytes), 0, Buffer.byteLength(bytes));
      if (descriptor !== target) fs.closeSync(descriptor);
    });
    replace('readFileSync', (...args) => this.perform('readFile', args));
    replace('rmSync', (...args) => this.perform('rm', args));
    syncBuiltinESMExports();
  }

  private performLater(call: string, args: unknown[], done): void {
    const { processes } = this;
    const step = (task: () => void) => this.later(() => processes === this.processes && task());
    if (this.isDead) return;
    step(() => {
      try {
        const result = this.perform(call, args);
        step(() => done(null, result, args[1]));
      } catch (error) {
        step(() => done(error));
      }
    });
  }

  private perform(call: string, [target, ...rest]): unknown {
    const file = typeof target === 'number' ? this.files.get(target) : null;
    if (this.isDead || file === undefined) throw systemError('EIO', call);
    const path = file?.path ?? target;
    const fault = this.before(call, relative(this.root, call === 'rename' ? rest[0] : path));
    const run = (...args) => real[`${call}Sync`](file?.descriptor ?? target, ...args);
    if (fault === 'kill') {
      // The system may have taken a part.
      if (call === 'write') run(rest[0], rest[1], rest[2] >> 1);
      this.kill();
      this.onKill();
      throw systemError('EIO', call);
    }
    // The descriptor is free even after an error.
    if (call === 'close') this.files.delete(target);
    if (fault !== undefined) {
      if (call === 'close') run();
      const { inode } = file ?? {};
      if (call.endsWith('sync') && !inode.isDirectory && inode.size > inode.syncedLength)
        inode.dropped.push([inode.syncedLength, inode.size]);
      throw systemError(fault, call, file ? undefined : path);
    }
    if (call.endsWith('sync')) return this.sync(file.inode);
    const result = this.unwatched(() => run(...rest));
    if (call === 'ftruncate') file.inode.truncated();
    if (call !== 'open') return result;
    const inode = this.inodeAt(path);
    inode.truncated();
    this.files.set(this.nextDescriptor, { descriptor: result, inode, path });
    return this.nextDescriptor++;
  }
}

export function writeImage(image: Image, directory: string): void {
  for (const [path, bytes] of image) {
    if (bytes === null) real.mkdirSync(join(directory, path));
    else real.writeFileSync(join(directory, path), bytes);
  }
}

function systemError(code: string, syscall: string, path?: string): Error {
  return Object.assign(new Error(`${code}: injected, ${syscall}`), { code, syscall, path });
}
