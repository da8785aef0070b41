/**
 * The disk of one server in a test. It counts the files that are open for writing, and can make changes fail or write
 * only a few bytes at a time. For reads, kills and power cuts, see `WatchedFileSystem`.
 */
import { readdirSync } from 'node:fs';
import type { DiskFile, OpenFlags } from '../../persistence/disk.js';
import { SystemDisk } from '../../persistence/system-disk.js';
import { lockedName } from '../../persistence/system-lock.js';

/** The names in a directory, without the lock files of running or killed servers. */
export const dataFilesIn = (dir: string): string[] =>
  readdirSync(dir)
    .filter((name) => lockedName(name) === name)
    .sort();

const CHANGES = ['remove', 'makeFolder', 'syncFolder', 'syncFolderAsync', 'rename', 'renameAsync'];

export class TestDisk extends SystemDisk {
  openFiles = 0;
  /** Called with the method's name before each change, but after `close`. It may throw to make the call fail. */
  before: (method: string, path: string) => void = () => {};
  /** The most bytes that one write takes. */
  mostBytes = Infinity;

  constructor() {
    super();
    this.intercept(this, CHANGES, (method, args) => args[method.startsWith('rename') ? 1 : 0]);
  }

  override open(path: string, flags: OpenFlags): DiskFile {
    if (flags === 'r') return super.open(path, flags);
    this.before('open', path);
    return this.watch(super.open(path, flags), path);
  }

  override async openAsync(path: string, flags: OpenFlags): Promise<DiskFile> {
    this.before('openAsync', path);
    return this.watch(await super.openAsync(path, flags), path);
  }

  private intercept(target, methods: readonly string[], pathOf): void {
    for (const method of methods) {
      const original = target[method].bind(target);
      const call = (...args) => {
        this.before(method, pathOf(method, args));
        if (method.startsWith('write')) args[2] = Math.min(args[2], args[1] + this.mostBytes);
        return original(...args);
      };
      target[method] = method.endsWith('Async') ? async (...args) => call(...args) : call;
    }
  }

  private watch(file: DiskFile, path: string): DiskFile {
    this.intercept(file, ['write', 'writeAsync', 'truncate', 'sync', 'syncAsync'], () => path);
    this.openFiles++;
    let isOpen = true;
    const noteClose = () => {
      if (isOpen) this.openFiles--;
      isOpen = false;
    };
    const [close, closeAsync] = [file.close.bind(file), file.closeAsync.bind(file)];
    file.close = () => {
      noteClose();
      close();
      this.before('close', path);
    };
    file.closeAsync = async () => {
      noteClose();
      await closeAsync();
      this.before('closeAsync', path);
    };
    return file;
  }
}
