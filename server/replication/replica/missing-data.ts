/**
 * Knows when a replica lacks data for a reason other than lag, so that no failover chooses it.
 *
 * Promoted, such a replica would hand its loss to all others, the old primary included. Valkey exits when it cannot load
 * a full sync, and goes on after a write that failed. This server stays up and asks for a full resync, and until that
 * succeeds it tells Sentinels, its cluster and load balancers that it is unfit. Only an operator can promote it.
 */
import { existsSync } from 'node:fs';
import { removeQuietly, withFile } from '../../../persistence/disk.js';
import { systemErrorText } from '../../../persistence/strerror.js';
import { filePath } from '../../config/file-path.js';
import type { ServerContext } from '../../context/context.js';
import { usesScratchFiles } from '../../persistence/scratch-file.js';

const WRITE_FAILED = 'it could not apply a write of the primary';

export interface MissingDataParts {
  /** Constructed after this part. */
  readonly primaryLink: { readonly hasSynced: boolean };
}

export class MissingData {
  /** Set when a cluster node joins another shard: until it has synced, it has none of that shard's data. */
  isNewInShard = false;
  /** Called when a sync has made the replica fit for a failover. */
  onSynced: () => void = () => {};

  private readonly context: ServerContext;
  private readonly parts: MissingDataParts;
  private cause: string | null = null;
  /** The empty file that makes a failed write known after a restart; null while there is none. */
  private marker: string | null = null;

  constructor(context: ServerContext, parts: MissingDataParts) {
    this.context = context;
    this.parts = parts;
  }

  /** Why this replica lacks data; null if it does not, or is a primary. */
  get reason(): string | null {
    return this.context.isReplica ? this.cause : null;
  }

  /** Whether an automatic failover must pass it over: also while it loads, and while it is empty before its first sync. */
  get isUnfit(): boolean {
    const { dataset, keyspace } = this.context;
    if (this.reason !== null || this.isNewInShard || dataset.isLoading) return true;
    return !this.parts.primaryLink.hasSynced && keyspace.size === 0;
  }

  /** A full sync has failed after the old data was dropped. The files keep that data. */
  datasetDropped(): void {
    this.context.dataset.isDropped = true;
    this.begin('it dropped its dataset for a full sync that failed');
  }

  /** @param detail - For INFO. The log has it already. */
  writeFailed(detail: string): void {
    const { disk, log } = this.context;
    this.begin(WRITE_FAILED);
    this.cause = `${WRITE_FAILED} (${detail})`;
    this.marker ??= this.markerPath;
    try {
      if (this.marker !== null) withFile(disk, this.marker, 'w', () => {});
    } catch (error) {
      log.warning(`Cannot create ${this.marker}: ${systemErrorText(error)}`);
    }
  }

  /** Called when the server has started in its role. Returns whether it lacked a write when it ended. */
  recall(): boolean {
    const path = this.markerPath;
    if (path === null || !existsSync(path)) return false;
    this.marker = path;
    if (this.context.isReplica) this.begin(`${WRITE_FAILED} before its restart`);
    else this.clear();
    return this.context.isReplica;
  }

  /** The link to the primary is up, after a full or a partial sync. */
  synced(): void {
    this.isNewInShard = false;
    this.onSynced();
  }

  /** A full sync has succeeded, or an operator has declared the data good by promoting the replica. */
  clear(): void {
    this.context.dataset.isDropped = false;
    this.cause = null;
    this.isNewInShard = false;
    if (this.marker !== null) removeQuietly(this.context.disk, this.marker);
    this.marker = null;
  }

  private begin(cause: string): void {
    this.cause = cause;
    this.context.log.warning(
      `This replica lacks data: ${cause}. No failover chooses it until a full sync succeeds.`,
    );
  }

  private get markerPath(): string | null {
    const { config } = this.context;
    if (usesScratchFiles(config)) return null;
    return filePath(config.values, `${config.values.dbfilename}.incomplete`);
  }
}
