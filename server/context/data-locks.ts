/** The disk, for the locks of a server's own files. It warns once if the file system has no locks. */
import type { Disk, DiskLock, FileStats } from '../../persistence/disk.js';
import type { LogWriter } from '../log/log.js';

export class DataLocks {
  private readonly disk: Disk;
  private readonly log: Pick<LogWriter, 'warning'>;
  private hasWarned = false;

  constructor(disk: Disk, log: Pick<LogWriter, 'warning'>) {
    this.disk = disk;
    this.log = log;
  }

  stat(path: string): FileStats | null {
    return this.disk.stat(path);
  }

  lock(directory: string, name: string): DiskLock | null {
    const lock = this.disk.lock(directory, name);
    if (lock?.isVoid && !this.hasWarned) {
      this.hasWarned = true;
      this.log.warning(
        `The file system of ${directory} has no locks, so nothing prevents another server from using the same files.`,
      );
    }
    return lock;
  }
}
