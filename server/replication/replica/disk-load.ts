/**
 * Writes the primary's RDB to a temporary file, loads it, and renames it to `dbfilename`. Valkey renames it first, and so
 * loses its old file to one that it cannot load.
 */
import { dirname } from 'node:path';
import {
  closeQuietly,
  type DiskFile,
  inheritAccess,
  newTemporaryName,
  removeQuietly,
  writeWhole,
} from '../../../persistence/disk.js';
import { BulkReader } from '../../../replication/bulk-reader.js';
import type { BulkHeader } from '../../../replication/handshake.js';
import { systemErrorText } from '../../../runtime/strerror.js';
import { filePath } from '../../config/file-path.js';
import type { ServerContext } from '../../context/context.js';
import { LoadFailure, type Loading } from '../../persistence/loading.js';
import type { RdbSave } from '../../persistence/rdb-save.js';
import { deletesSyncFiles } from '../sync-files.js';
import type { RdbReceiver } from './rdb-receiver.js';

const IN_SYNC = 'in PRIMARY <-> REPLICA synchronization';

export class DiskLoad implements RdbReceiver {
  readonly path: string;
  private readonly context: ServerContext;
  private readonly loading: Loading;
  private readonly rdbSave: RdbSave;
  private readonly reader: BulkReader;
  /** Where the file stays once it is loaded. */
  private readonly finalPath: string;
  private readonly file: DiskFile;
  /** Whether the old data is gone, at least in part. */
  private hasReplaced = false;

  constructor(
    context: ServerContext,
    { loading, rdbSave }: { loading: Loading; rdbSave: RdbSave },
    header: BulkHeader,
  ) {
    this.context = context;
    this.loading = loading;
    this.rdbSave = rdbSave;
    this.reader = new BulkReader(header, (bytes) => writeWhole(this.file, bytes));
    const { values } = context.config;
    this.path = filePath(values, newTemporaryName('', 'rdb'));
    this.finalPath = filePath(values, values.dbfilename);
    this.file = this.attempt(
      'Opening the temp file needed for PRIMARY <-> REPLICA synchronization',
      () => context.disk.open(this.path, 'w'),
    );
  }

  take(bytes: Buffer): Buffer | null {
    return this.attempt(
      'Write error or short write writing to the DB dump file needed for PRIMARY <-> REPLICA synchronization',
      () => this.reader.take(bytes),
    );
  }

  async prepare(): Promise<void> {
    const { context, file } = this;
    try {
      inheritAccess(context.disk, file, this.finalPath);
      await file.syncAsync();
      file.close();
    } catch (error) {
      context.log.warning(
        `Failed trying to sync the temp DB to disk ${IN_SYNC}: ${systemErrorText(error)}`,
      );
      throw new LoadFailure();
    }
  }

  async finish(): Promise<void> {
    const { context, loading, path } = this;
    context.dataset.beginReplace();
    const file = this.attempt(`Failed trying to open the temp DB ${IN_SYNC}`, () =>
      context.disk.open(path, 'r'),
    );
    context.log.notice('PRIMARY <-> REPLICA sync: Loading DB in memory');
    this.hasReplaced = true;
    try {
      const rules = { empties: true, replaces: false, dropsExpired: false };
      await loading.load(rules, false, file);
    } catch (error) {
      // If the version of the file is not supported, the old data is still there.
      this.hasReplaced = loading.hasEmptied;
      throw error;
    }
  }

  keepFile(): string | null {
    const { context, finalPath, path } = this;
    const { config, disk, log } = context;
    const { ownership } = this.rdbSave;
    // `rdb-del-sync-files`: a server that keeps no data on disk keeps none of its primary's.
    if (deletesSyncFiles(config.values)) {
      log.notice(
        'Removing the RDB file obtained from the primary. This replica has persistence disabled',
      );
      disk.discard(path);
      if (ownership.obstacle() === undefined) removeQuietly(disk, finalPath);
      return null;
    }
    // It becomes the base of the AOF. To pass through `dbfilename` would delete that file, and with it its permissions.
    if (config.values.appendonly && config.values.aofUseRdbPreamble) return path;
    if (ownership.staysInMemory()) {
      disk.discard(path);
      return null;
    }
    try {
      ownership.take();
      disk.rename(path, finalPath);
      disk.syncFolder(dirname(finalPath));
      return finalPath;
    } catch (error) {
      const name = config.values.dbfilename;
      log.warning(
        `Failed trying to rename the temp DB into ${name} ${IN_SYNC}: ${systemErrorText(error)}`,
      );
      disk.discard(path);
      return null;
    }
  }

  discard(): boolean {
    const { context, loading } = this;
    closeQuietly(this.file);
    context.disk.discard(this.path);
    if (!this.hasReplaced) return false;
    context.log.notice('PRIMARY <-> REPLICA sync: Discarding the half-loaded data');
    loading.empty();
    return true;
  }

  private attempt<T>(what: string, work: () => T): T {
    try {
      return work();
    } catch (error) {
      this.context.log.warning(`${what}: ${systemErrorText(error)}`);
      throw new LoadFailure();
    }
  }
}
