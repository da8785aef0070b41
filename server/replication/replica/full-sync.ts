/**
 * The replica's side of a full sync: receives the primary's RDB, and replaces the dataset with it.
 *
 * By default the RDB is written to disk and then loaded; with `repl-diskless-load` it is parsed from the socket. The
 * AOF is off during the load, and restarts with the new dataset as its base.
 */

import type { BulkHeader } from '../../../replication/handshake.js';
import { sleep, type Timer } from '../../../runtime/clock.js';
import type { ServerContext } from '../../context/context.js';
import type { Aof } from '../../persistence/aof.js';
import { LoadFailure, type Loading } from '../../persistence/loading.js';
import type { RdbSave } from '../../persistence/rdb-save.js';
import { DiskLoad } from './disk-load.js';
import { DisklessLoad } from './diskless-load.js';
import type { MissingData } from './missing-data.js';
import type { RdbReceiver, RdbReceiverOptions } from './rdb-receiver.js';

const KEEP_ALIVE_MS = 1000;
/** How often to ask the gate again whether the dataset may be replaced. */
const GATE_CHECK_MS = 100;

/** What a sync needs from the link to the primary, and reports to it. */
export interface SyncOwner extends RdbReceiverOptions {
  /** Stops reading from the primary. */
  pause(): void;
  /** Lets the primary know that this server is still there. */
  keepAlive(): void;
  /** The transfer is complete: further bytes are the replication stream. */
  received(): void;
  /** The sync is over. */
  ended(succeeded: boolean): void;
}

export interface FullSyncReceiverParts {
  readonly aof: Aof;
  readonly loading: Loading;
  readonly rdbSave: RdbSave;
  readonly missingData: Pick<MissingData, 'datasetDropped' | 'replaced'>;
}

/** A sync under way. `load` is null until its first bytes are here. */
interface Sync {
  readonly header: BulkHeader;
  /** Whether the RDB is parsed straight from the socket. */
  readonly isDiskless: boolean;
  readonly owner: SyncOwner;
  load: RdbReceiver | null;
}

const NO_BYTES = Buffer.alloc(0);

export class FullSyncReceiver {
  /** Bytes of the RDB received so far. */
  receivedBytes = 0;
  private readonly context: ServerContext;
  private readonly parts: FullSyncReceiverParts;
  private sync: Sync | null = null;
  private timer: Timer | null = null;
  /** Whether the transfer is complete and the load is being finished, which does not need the link. */
  isFinishing = false;

  constructor(context: ServerContext, parts: FullSyncReceiverParts) {
    this.context = context;
    this.parts = parts;
  }

  /** Size of the RDB in bytes: -1 when it is not known, 0 without a sync. */
  get totalBytes(): number {
    return this.sync?.header.size ?? 0;
  }

  /** Whether the next bytes from the primary belong to the RDB. */
  get isReceiving(): boolean {
    return this.sync !== null && !this.isFinishing;
  }

  /** The RDB follows: its bytes go to `receive`. */
  begin(header: BulkHeader, owner: SyncOwner): void {
    const { log } = this.context;
    const source =
      header.size < 0 ? 'streamed RDB from primary with EOF' : `${header.size} bytes from primary`;
    const isDiskless = this.isDiskless();
    const target = isDiskless ? 'to parser' : 'to disk';
    log.notice(`PRIMARY <-> REPLICA sync: receiving ${source} ${target}`);
    this.receivedBytes = 0;
    this.sync = { header, owner, isDiskless, load: null };
  }

  /** Whether a sync that began now would be a diskless load. Valkey: useDisklessLoad. */
  isDiskless(): boolean {
    const { config, keyspace } = this.context;
    const { replDisklessLoad } = config.values;
    if (replDisklessLoad === 'on-empty-db') return keyspace.size === 0;
    return replDisklessLoad !== 'disabled';
  }

  /** Consumes bytes of the RDB. Returns the bytes after its end. */
  receive(bytes: Buffer): Buffer {
    const { sync } = this;
    if (sync === null) return bytes;
    this.receivedBytes += bytes.length;
    this.context.stats.replicationInputBytes += bytes.length;
    try {
      sync.load ??= this.open(sync);
      const rest = sync.load.take(bytes);
      if (rest === null) return NO_BYTES;
      sync.owner.received();
      void this.finish(sync, sync.load);
      return rest;
    } catch (error) {
      this.fail(sync, error);
      return NO_BYTES;
    }
  }

  private open({ header, isDiskless, owner }: Sync): RdbReceiver {
    const { context, parts } = this;
    // While a script is suspended or the server is stopping, the dataset must not change: fall back to disk.
    return isDiskless && context.dataset.isSettled
      ? new DisklessLoad(context, parts.loading, header, owner)
      : new DiskLoad(context, parts, header);
  }

  private async finish(sync: Sync, load: RdbReceiver): Promise<void> {
    const { clock, dataset, log } = this.context;
    this.isFinishing = true;
    sync.owner.pause();
    this.timer = clock.every(
      () => KEEP_ALIVE_MS,
      () => sync.owner.keepAlive(),
    );
    try {
      await load.prepare();
      while (this.sync === sync && !dataset.mayReplace) await sleep(clock, GATE_CHECK_MS);
      if (this.sync !== sync) return;
      await load.finish();
      if (this.sync !== sync) return;
      this.end();
      const path = load.keepFile?.() ?? null;
      this.parts.loading.end();
      this.parts.missingData.replaced(path !== null);
      this.context.effects.dirty++;
      sync.owner.ended(true);
      log.notice('PRIMARY <-> REPLICA sync: Finished with success');
      // Before any of the stream is applied, so that the RDB can serve as the AOF's base.
      this.parts.aof.resume(path);
      if (path !== null && path === load.path) this.context.disk.discard(path);
    } catch (error) {
      this.fail(sync, error);
    }
  }

  private fail(sync: Sync, error: unknown): void {
    if (this.sync !== sync) return;
    if (!(error instanceof LoadFailure)) this.context.unexpected('during a full sync', error);
    if (sync.load?.path !== null) this.logFailure('disk');
    this.cancel();
    sync.owner.ended(false);
  }

  /** Cancels the sync, if there is one, because the link is closed. */
  cancel(): void {
    const { sync } = this;
    this.end();
    // A diskless load fails with its link.
    if (sync?.load?.path === null) this.logFailure('socket');
    if (!sync?.load) return;
    if (sync.load.discard()) this.parts.missingData.datasetDropped();
    this.parts.loading.end();
  }

  private logFailure(source: 'disk' | 'socket'): void {
    this.context.log.warning(
      `Failed trying to load the PRIMARY synchronization DB from ${source}, check server logs.`,
    );
  }

  private end(): void {
    this.timer?.cancel();
    this.timer = null;
    this.isFinishing = false;
    this.sync = null;
  }

  /** Turns the append-only file on again, with the new data as its base. */
  restartAof(): void {
    this.parts.aof.resume();
  }
}
