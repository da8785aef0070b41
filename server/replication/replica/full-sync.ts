/**
 * A full sync: receives all data of the primary, and replaces the data of this server by it.
 *
 * `repl-diskless-load` says how. By default the data goes to a file first, which is then loaded like any RDB file. It
 * can also be loaded while it comes. Meanwhile the append-only file is off. It begins anew with the new data.
 */
import { sleep, type Timer } from '../../../datatypes/clock.js';
import type { BulkHeader } from '../../../replication/handshake.js';
import type { ServerContext } from '../../context/context.js';
import type { Aof } from '../../persistence/aof.js';
import { LoadFailure, type Loading } from '../../persistence/loading.js';
import { DiskLoad } from './disk-load.js';
import { DisklessLoad } from './diskless-load.js';
import type { RdbReceiver, SyncOptions } from './rdb-receiver.js';

const KEEP_ALIVE_MS = 1000;
/** How often to ask the gate again whether the dataset may be replaced. */
const GATE_CHECK_MS = 100;

/** What the owner of the connection does for a sync, and is told. */
export interface SyncOwner extends SyncOptions {
  /** Stops reading from the primary. */
  pause(): void;
  /** Lets the primary know that this server is still there. */
  keepAlive(): void;
  /** All data has come: what follows is the stream. */
  received(): void;
  /** The sync is over. */
  ended(succeeded: boolean): void;
}

export interface FullSyncReceiverParts {
  readonly aof: Aof;
  readonly loading: Loading;
}

/** A sync under way. `load` is null until its first bytes are here. */
interface Sync {
  readonly header: BulkHeader;
  /** Whether the data is loaded while it comes. */
  readonly isDiskless: boolean;
  readonly owner: SyncOwner;
  load: RdbReceiver | null;
}

const NO_BYTES = Buffer.alloc(0);

export class FullSyncReceiver {
  /** Bytes of the data that have come. */
  receivedBytes = 0;
  private readonly context: ServerContext;
  private readonly parts: FullSyncReceiverParts;
  private sync: Sync | null = null;
  private timer: Timer | null = null;
  /** Whether all data has come, and is put in place: the link is not needed for that. */
  isFinishing = false;

  constructor(context: ServerContext, parts: FullSyncReceiverParts) {
    this.context = context;
    this.parts = parts;
  }

  /** Size of the data in bytes: -1 when it is not known, 0 without a sync. */
  get totalBytes(): number {
    return this.sync?.header.size ?? 0;
  }

  /** Whether the next bytes from the primary are data. */
  get isReceiving(): boolean {
    return this.sync !== null && !this.isFinishing;
  }

  /** The next bytes from the primary are data: `receive` takes them. */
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

  /** Whether data that came now would be loaded while it comes. */
  isDiskless(): boolean {
    const { config, keyspace } = this.context;
    const { replDisklessLoad } = config.values;
    if (replDisklessLoad === 'on-empty-db') return keyspace.size === 0;
    return replDisklessLoad !== 'disabled';
  }

  /** Takes in bytes of the data. Returns those behind it. */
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
    // While a script is halfway or the server is stopping, the data waits in a file.
    return isDiskless && context.dataset.isSettled
      ? new DisklessLoad(context, parts.loading, header, owner)
      : new DiskLoad(context, parts.loading, header);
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
      this.parts.loading.end();
      this.context.effects.dirty++;
      sync.owner.ended(true);
      log.notice('PRIMARY <-> REPLICA sync: Finished with success');
      // Before the stream goes on: the file has the data up to here.
      this.parts.aof.resume(load.path);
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

  /** The link is gone, or is to go: gives up the sync, if there is one. */
  cancel(): void {
    const { sync } = this;
    this.end();
    // Data that is loaded while it comes is lost with the link.
    if (sync?.load?.path === null) this.logFailure('socket');
    if (!sync?.load) return;
    sync.load.discard();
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
