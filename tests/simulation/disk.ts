/**
 * The disk of one process. Files are real, so that loaders can read them, but asynchronous calls take virtual time, changes
 * fail on demand, and a power cut takes what was not synced.
 */
import fs from 'node:fs';
import { join } from 'node:path';
import {
  type DiskFile,
  type DiskFolder,
  type DiskLock,
  type OpenFlags,
  TEMPORARY_NAME,
} from '../../persistence/disk.js';
import { SystemDisk } from '../../persistence/system-disk.js';
import type { Random } from '../../runtime/random.js';
import type { Timeline } from './clock.js';

const ERROR_CODES = ['ENOSPC', 'EIO'];

export class SimulatedDisk extends SystemDisk {
  /** The longest time that an asynchronous call takes, in ms. */
  latencyMs = 2;
  /** Whether a call has failed. */
  hasFailed = false;
  private readonly timeline: Timeline;
  private readonly random: Random;
  private isDead = false;
  private callsBeforeFailure = 0;
  private failuresLeft = 0;
  private readonly descriptors = new Set<number>();
  /** For the files that were opened, by path: how many bytes would survive a power cut. */
  private readonly files = new Map<string, { syncedBytes: number }>();

  constructor(timeline: Timeline, random: Random) {
    super();
    this.timeline = timeline;
    this.random = random;
  }

  /** After `calls` more calls, the next `count` fail. */
  fail(calls: number, count: number): void {
    this.callsBeforeFailure = calls;
    this.failuresLeft = count;
  }

  /** The process has ended: what it still tries has no effect. */
  end(cutsPower: boolean): void {
    this.isDead = true;
    for (const descriptor of this.descriptors) fs.closeSync(descriptor);
    this.descriptors.clear();
    if (!cutsPower) return;
    for (const [path, { syncedBytes }] of this.files) {
      const size = fs.statSync(path, { throwIfNoEntry: false })?.size ?? 0;
      if (size > syncedBytes)
        fs.truncateSync(path, syncedBytes + this.random.int(size - syncedBytes));
    }
  }

  private call<T>(work: () => T, ifDead?: T): T {
    if (this.isDead) return ifDead;
    if (this.failuresLeft > 0 && this.callsBeforeFailure-- <= 0) {
      this.failuresLeft--;
      this.hasFailed = true;
      const code = ERROR_CODES[this.random.int(ERROR_CODES.length)];
      throw Object.assign(new Error(`injected ${code}`), { code });
    }
    return work();
  }

  /** As in a thread: the work is done at one time, and its end is heard of later. */
  private async later<T>(work: () => T): Promise<T> {
    const wait = () =>
      new Promise<void>((resolve) => {
        this.timeline.after(this.random.unit() * this.latencyMs, () => this.isDead || resolve());
      });
    await wait();
    try {
      return work();
    } finally {
      await wait();
    }
  }

  open(path: string, flags: OpenFlags): DiskFile {
    if (flags === 'r') return super.open(path, flags);
    const descriptor = this.call(() => fs.openSync(path, flags), -1);
    const size = () => (this.descriptors.has(descriptor) ? fs.fstatSync(descriptor).size : 0);
    if (descriptor >= 0) this.descriptors.add(descriptor);
    const file = (flags !== 'w' && this.files.get(path)) || { syncedBytes: size() };
    if (descriptor >= 0) this.files.set(path, file);
    let busy = 0;
    let isClosed = false;
    const release = () => {
      if (isClosed && busy === 0 && this.descriptors.delete(descriptor)) fs.closeSync(descriptor);
    };
    const close = () => {
      if (isClosed) return;
      isClosed = true;
      release();
    };
    const during = <T>(work: () => T) => {
      busy++;
      return this.later(work).finally(() => {
        busy--;
        release();
      });
    };
    const write = (bytes: Uint8Array, start: number, end: number) => {
      // Sometimes the system takes only a part.
      const length = this.random.int(16) === 0 ? 1 + this.random.int(end - start) : end - start;
      return this.call(() => fs.writeSync(descriptor, bytes, start, length), end - start);
    };
    const sync = (bytes = size()) =>
      this.call(() => {
        file.syncedBytes = Math.max(file.syncedBytes, Math.min(bytes, size()));
      });
    return {
      get size() {
        return size();
      },
      write,
      copyAccess() {},
      writeAsync: (bytes, start, end) => during(() => write(bytes, start, end)),
      truncate: (bytes) =>
        this.call(() => {
          fs.ftruncateSync(descriptor, bytes);
          file.syncedBytes = Math.min(file.syncedBytes, bytes);
        }),
      sync: () => sync(),
      syncAsync: () => {
        const bytes = size();
        return during(() => sync(bytes));
      },
      close,
      closeAsync: async () => close(),
    };
  }

  openAsync(path: string, flags: OpenFlags): Promise<DiskFile> {
    return this.later(() => this.open(path, flags));
  }

  rename(from: string, to: string): void {
    this.call(() => {
      fs.renameSync(from, to);
      const file = this.files.get(from);
      this.files.delete(from);
      this.files.delete(to);
      if (file !== undefined) this.files.set(to, file);
    });
  }

  renameAsync(from: string, to: string): Promise<void> {
    return this.later(() => this.rename(from, to));
  }

  remove(path: string): void {
    this.call(() => {
      fs.unlinkSync(path);
      this.files.delete(path);
    });
  }

  /** Each machine has one server, so only the temporary files of this process are locked. */
  lock(directory: string, name: string): DiskLock | null {
    const isOwn = TEMPORARY_NAME.test(name) && this.files.has(join(directory, name));
    return isOwn ? null : { renew: () => true, release() {} };
  }

  isLocked(): boolean {
    return false;
  }

  makeFolder(path: string): void {
    this.call(() => fs.mkdirSync(path));
  }

  openFolder(): DiskFolder {
    return { sync: () => this.syncFolder(), syncAsync: () => this.syncFolderAsync(), close() {} };
  }

  syncFolder(): void {
    this.call(() => {});
  }

  syncFolderAsync(): Promise<void> {
    return this.later(() => this.syncFolder());
  }
}
