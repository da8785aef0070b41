/**
 * Sends all data to replicas that wait for it: a snapshot goes straight to their connections, or through the RDB file.
 */
import { removeQuietly } from '../../../persistence/disk.js';
import { OLDER_RDB_VERSION, type RdbContents } from '../../../persistence/rdb-encoder.js';
import { MARK_BYTES } from '../../../replication/handshake.js';
import type { Replica, Replicas, SyncWay } from '../../../replication/replicas.js';
import type { Clients } from '../../clients/clients.js';
import type { Client } from '../../clients/state/client.js';
import { filePath } from '../../config/file-path.js';
import type { ServerContext } from '../../context/context.js';
import type { RdbSave } from '../../persistence/rdb-save.js';
import { deletesSyncFiles } from '../sync-files.js';
import { ConnectionsTarget, type PayloadLink, sendFile } from './rdb-transfer.js';
import type { ProcessStop } from '../pause-after-fork.js';

export interface FullSyncParts {
  readonly clients: Clients;
  readonly rdbSave: RdbSave;
}

export interface FullSyncOwner {
  readonly processStop: ProcessStop;
  readonly replicas: Replicas;
  nameOf(replica: Client): string;
}

export class FullSync {
  private readonly context: ServerContext;
  private readonly parts: FullSyncParts;
  private readonly replicas: Replicas;
  private readonly processStop: ProcessStop;
  private readonly nameOf: (replica: Client) => string;
  /** The connections for which a snapshot is being made. */
  private links: PayloadLink[] = [];
  /** How the snapshot for them is used while it is made; null without one. */
  private way: SyncWay | null = null;
  /** The connections to which the RDB file is being sent. */
  private readonly fileLinks = new Set<PayloadLink>();
  /** Whether the RDB file was written for replicas, and it is not yet decided whether it stays. */
  private hasOwnFile = false;

  constructor(context: ServerContext, parts: FullSyncParts, owner: FullSyncOwner) {
    this.context = context;
    this.parts = parts;
    this.replicas = owner.replicas;
    this.processStop = owner.processStop;
    this.nameOf = (replica) => owner.nameOf(replica);
  }

  /** Starts the snapshot. `DatasetGate.maySnapshot` must hold. */
  begin(links: PayloadLink[], way: SyncWay, contents: RdbContents): void {
    const { context, parts, replicas } = this;
    const { rdbSave } = parts;
    // Others may join until the file is saved.
    const served = () => links.flatMap(({ client }) => replicas.get(client.id) ?? []);
    this.logStart(served(), way);
    this.links = links;
    this.way = way;
    const snapshotEnded = (isComplete: boolean) => {
      this.links = [];
      this.way = null;
      if (!isComplete) replicas.syncFailed(served());
    };
    if (way === 'socket') {
      const skipsChecksum = served().every(({ terms }) => terms.skipsChecksum);
      const how = skipsChecksum ? ' while skipping RDB checksum for this transfer' : '';
      context.log.notice(`Background RDB transfer started by pid ${process.pid} to replicas${how}`);
      const { isWanted: stops } = this.processStop;
      for (const link of links) link.blocks = stops;
      const mark = context.secrets.hex(MARK_BYTES);
      rdbSave.sendTo(
        new ConnectionsTarget(links, mark),
        { ...contents, skipsChecksum },
        (isSent) => {
          if (isSent) this.logTransfer();
          else context.log.warning('Background RDB transfer error');
          snapshotEnded(isSent);
          if (isSent) for (const link of links) this.sent(link);
        },
      );
      if (stops) rdbSave.hurry();
      this.processStop.stopIfWanted();
      return;
    }
    const path = rdbSave.start((isSaved) => {
      snapshotEnded(isSaved);
      if (!isSaved) return;
      this.hasOwnFile = true;
      replicas.fileSaved(served());
      for (const link of links) void this.sendFile(path, link);
    }, contents);
    this.processStop.stopIfWanted();
  }

  private logStart(replicas: readonly Replica[], way: SyncWay): void {
    const target = way === 'disk' ? 'disk' : 'replicas sockets';
    const kind = replicas.some(({ terms }) => terms.isDataChannel) ? 'dual-channel' : 'normal sync';
    this.context.log.notice(`Starting BGSAVE for SYNC with target: ${target} using: ${kind}`);
  }

  /** Whether a snapshot goes straight to replicas: nobody can join them any more. */
  get isClosed(): boolean {
    return this.way === 'socket';
  }

  /** One more replica gets the RDB file that is being written. */
  join(link: PayloadLink): void {
    this.links.push(link);
  }

  /** Each replica gets the file at its own pace, and the next snapshot may begin meanwhile. */
  private async sendFile(path: string, link: PayloadLink): Promise<void> {
    this.fileLinks.add(link);
    try {
      await sendFile(path, link);
      this.sent(link);
    } catch (error) {
      this.context.unexpected('while the RDB file was sent to a replica', error);
      this.parts.clients.closeNow(link.client);
    } finally {
      this.fileLinks.delete(link);
    }
  }

  /** The network has taken all data for a replica. */
  private sent({ client }: PayloadLink): void {
    const replica = this.replicas.get(client.id);
    if (replica === undefined) return;
    this.replicas.dataSent(replica, this.context.clock.elapsedMs());
    const { isDataChannel, wantsDataOnly } = replica.terms;
    const name = this.nameOf(client);
    this.context.log.notice(
      wantsDataOnly
        ? `RDB transfer completed, rdb only replica (${name}) should be disconnected asap`
        : `Synchronization with replica ${name} succeeded`,
    );
    // The second connection of a replica is closed by that one.
    if (wantsDataOnly && !isDataChannel) client.transport?.end();
  }

  private get path(): string {
    const { values } = this.context.config;
    return filePath(values, values.dbfilename);
  }

  /** `rdb-del-sync-files`: a server that keeps no data on disk deletes the file when its replicas have it. */
  removeUnwantedFile(): void {
    if (!this.hasOwnFile || this.way === 'disk' || this.fileLinks.size > 0) return;
    this.hasOwnFile = false;
    const { config, disk, log } = this.context;
    if (!deletesSyncFiles(config.values)) return;
    log.notice('Removing the RDB file used to feed replicas in a persistence-less instance');
    removeQuietly(disk, this.path);
  }

  /** How many of the replicas that get all data are still connected. */
  private get linkCount(): number {
    return this.links.filter(({ client }) => this.replicas.get(client.id) !== undefined).length;
  }

  private logTransfer(): void {
    this.context.log.notice(
      `Diskless rdb transfer, done reading from pipe, ${this.linkCount} replicas still up.`,
    );
  }

  /** Gives up the snapshot in progress if nobody is left who needs it: the next one can then begin. */
  endIfUseless(): void {
    if (this.way === null || this.linkCount > 0) return;
    const { config, log } = this.context;
    if (this.way === 'socket') {
      log.notice('Diskless rdb transfer, last replica dropped, killing fork child.');
    } else if (config.values.save.length > 0) return;
    else {
      log.notice(
        'Background saving, persistence disabled, last replica dropped, killing fork child.',
      );
    }
    this.way = null;
    this.parts.rdbSave.abort();
  }

  /** Whether all data can be written in this RDB version. If not, the replicas wait, and the log says so once. */
  fits({ parts, version }: RdbContents, replicas: readonly Replica[]): boolean {
    const { clock, config, keyspace, log } = this.context;
    if (version !== OLDER_RDB_VERSION || parts !== 'all') return true;
    const database = keyspace.databases.find((one) => one.keysWithVolatileFields.size > 0);
    if (database === undefined) return true;
    for (const { link } of this.replicas.syncRefused(replicas, clock.elapsedMs())) {
      const ref = database.keysWithVolatileFields.random(keyspace.random);
      const key = Buffer.from(keyspace.entries.key(ref)).toString('latin1');
      const shown = config.values.hideUserDataFromLog ? '' : ` '${key}'`;
      const client = this.parts.clients.get(link);
      log.warning(
        `Can't store key${shown} (db ${database.id}) in RDB version ${version}, as its fields expire: replica ${client && this.nameOf(client)} waits`,
      );
    }
    return false;
  }

  /** Replicas that have taken none of the data for `timeoutMs`: they would hold up the snapshot for ever. */
  stuckReplicas(timeoutMs: number): readonly Replica[] {
    const nowMs = this.context.clock.elapsedMs();
    return [...this.links, ...this.fileLinks]
      .filter(({ takenAtMs, unsentBytes }) => unsentBytes > 0 && nowMs - takenAtMs > timeoutMs)
      .flatMap(({ client }) => this.replicas.get(client.id) ?? []);
  }
}
