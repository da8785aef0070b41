/** Writes the primary's RDB to a temporary file, renames that to `dbfilename`, and loads it. */
import { closeSync, openSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { type DiskFile, removeQuietly, writeWhole } from '../../../persistence/disk.js';
import { systemErrorText } from '../../../persistence/strerror.js';
import { type BulkHeader, EOF_MARK_BYTES } from '../../../replication/handshake.js';
import { filePath, newTemporaryName } from '../../config/file-path.js';
import type { ServerContext } from '../../context/context.js';
import { LoadFailure, type Loading } from '../../persistence/loading.js';
import { scratchPath } from '../../persistence/scratch-file.js';
import { deletesSyncFiles } from '../sync-files.js';
import type { RdbReceiver } from './rdb-receiver.js';

const IN_SYNC = 'in PRIMARY <-> REPLICA synchronization';

export class DiskLoad implements RdbReceiver {
  readonly path: string;
  private readonly context: ServerContext;
  private readonly loading: Loading;
  private readonly header: BulkHeader;
  private readonly temporaryPath: string;
  /** Whether `path` is for this sync alone: see `scratchPath`. */
  private readonly isScratch: boolean;
  private readonly file: DiskFile;
  private writtenBytes = 0;
  /** The last bytes received, to find the EOF mark. */
  private tail = '';
  /** Whether the old data is gone, at least in part. */
  private hasReplaced = false;

  constructor(context: ServerContext, loading: Loading, header: BulkHeader) {
    this.context = context;
    this.loading = loading;
    this.header = header;
    const { values } = context.config;
    const scratch = scratchPath(context.config);
    this.isScratch = scratch !== null;
    this.path = scratch ?? filePath(values, values.dbfilename);
    this.temporaryPath = join(dirname(this.path), newTemporaryName('', 'rdb'));
    this.file = this.attempt(
      'Opening the temp file needed for PRIMARY <-> REPLICA synchronization',
      () => context.disk.open(this.temporaryPath, 'w'),
    );
  }

  take(bytes: Buffer): Buffer | null {
    const { size, eofMark } = this.header;
    const ofData = size < 0 ? bytes.length : Math.min(bytes.length, size - this.writtenBytes);
    this.attempt(
      'Write error or short write writing to the DB dump file needed for PRIMARY <-> REPLICA synchronization',
      () => writeWhole(this.file, bytes.subarray(0, ofData)),
    );
    this.writtenBytes += ofData;
    if (size >= 0) return this.writtenBytes < size ? null : bytes.subarray(ofData);
    // The primary sends nothing after the EOF mark until this server's first REPLCONF ACK.
    this.tail = (
      this.tail + bytes.toString('latin1', Math.max(0, bytes.length - EOF_MARK_BYTES))
    ).slice(-EOF_MARK_BYTES);
    return this.tail === eofMark ? Buffer.alloc(0) : null;
  }

  async prepare(): Promise<void> {
    const { context, file, header } = this;
    try {
      if (header.size < 0) file.truncate(this.writtenBytes - EOF_MARK_BYTES);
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
    const descriptor = this.openAndRename();
    context.log.notice('PRIMARY <-> REPLICA sync: Loading DB in memory');
    this.hasReplaced = true;
    try {
      const rules = { empties: true, replaces: false, dropsExpired: false };
      await loading.load(rules, false, descriptor);
    } catch (error) {
      // The version of the file is not supported: the old data is still there.
      if (error instanceof LoadFailure && error.isHarmless) this.hasReplaced = false;
      throw error;
    } finally {
      this.removeUnwanted(path);
    }
  }

  /** Opens the file before it has its final name, under which another server in the same folder may replace it. */
  private openAndRename(): number {
    const { context, path, temporaryPath } = this;
    const name = context.config.values.dbfilename;
    const descriptor = this.attempt(`Failed trying to open the temp DB ${IN_SYNC}`, () =>
      openSync(temporaryPath, 'r'),
    );
    try {
      this.attempt(`Failed trying to rename the temp DB into ${name} ${IN_SYNC}`, () =>
        context.disk.rename(temporaryPath, path),
      );
      this.attempt(`Failed trying to sync DB directory ${name} ${IN_SYNC}`, () =>
        context.disk.syncFolder(dirname(path)),
      );
    } catch (error) {
      closeSync(descriptor);
      throw error;
    }
    return descriptor;
  }

  /** `rdb-del-sync-files`: a server that keeps no data on disk keeps none of its primary's. */
  private removeUnwanted(path: string): void {
    const { config, disk, log } = this.context;
    if (!this.isScratch && !deletesSyncFiles(config.values)) return;
    log.notice(
      'Removing the RDB file obtained from the primary. This replica has persistence disabled',
    );
    removeQuietly(disk, path);
  }

  discard(): void {
    const { context, loading } = this;
    this.file.close();
    removeQuietly(context.disk, this.temporaryPath);
    if (this.isScratch) removeQuietly(context.disk, this.path);
    if (!this.hasReplaced) return;
    context.log.notice('PRIMARY <-> REPLICA sync: Discarding the half-loaded data');
    loading.empty();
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
