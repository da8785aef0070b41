/**
 * The server's sequences: what happens at its start, after a command, before it sleeps, when its role changes and at its
 * end. Parts report an event to `context.lifecycle`. Who acts on it, and in which order, is written here and nowhere else.
 */
import { openSlotsText, readOpenSlots } from '../cluster/format/open-slots.js';
import type { FileMetadata, ImportedSlots } from '../persistence/rdb-encoder.js';
import type { OverflowRoom } from '../persistence/snapshot-overflow.js';
import { StartRefused } from '../runtime/failures.js';
import { fileErrorText } from '../runtime/strerror.js';
import type {
  DatasetExtras,
  Lifecycle,
  ShutdownOptions,
  ShutdownSteps,
} from './context/lifecycle.js';
import { removeStaleFiles } from './persistence/stale-files.js';
import type { Server } from './server.js';

const LOCK_PERIOD_MS = 1000;

/** The program around a server. A server inside another program has none. */
export interface ServerProcess {
  exit(code: number): void;
  roleChanged(): void;
}

export class ServerLifecycle implements Lifecycle {
  private readonly server: Server;
  private readonly process: ServerProcess | undefined;

  constructor(server: Server, process: ServerProcess | undefined) {
    this.server = server;
    this.process = process;
  }

  /**
   * Loads the AOF or the RDB file, and then serves. Until then clients get LOADING. Valkey: loadDataFromDisk.
   *
   * @throws {LoadFailure} When the data cannot be loaded. The reason is logged.
   * @throws {StartRefused} When another file cannot be read, or the AOF cannot be written.
   */
  async startFromDisk(): Promise<void> {
    const { aof, context, keyspaceHooks, loading, missingData, primaryLink, rdbSave } = this.server;
    rdbSave.ownership.claim.noteRead();
    // Before the AOF, whose repair is the first change: a startup that cannot read a file changes none.
    const { appendonly } = context.config.values;
    rdbSave.ownership.startedAsGuest = context.isReplica && !appendonly;
    if (appendonly) missingData.readMarker();
    if (!(await aof.loadAtStart())) aof.noteStartFromRdb(await loading.loadAtStart());
    // After the RDB file, so that an unreadable directory gets Valkey's message.
    if (!appendonly) missingData.readMarker();
    removeStaleFiles(context);
    primaryLink.recallMissingData();
    this.start();
    // Valkey's first cron tick comes before any client, and deletes what expired while the server was down.
    if (context.dataset.isSettled) context.background.run(() => keyspaceHooks.expireSome());
  }

  /** Begins to serve the data that is in memory. @throws {StartRefused} When a rule is invalid, or the AOF cannot be written. */
  start(): void {
    const { aof, context } = this.server;
    if (context.dataset.phase === 'stopping') return;
    const invalid = this.server.rules.invalidSetting();
    if (invalid !== undefined) throw new StartRefused(`Invalid disabled-commands: ${invalid}`);
    context.dataset.started();
    context.cron.every('file locks', () => this.keepLocks(), LOCK_PERIOD_MS);
    aof.start();
  }

  /** See `DiskLock.renew`. A loss is reported once. The next save or rewrite tries again. */
  private keepLocks(): void {
    const { aof, context, rdbSave } = this.server;
    for (const claim of [rdbSave.ownership.claim, aof.files.claim]) {
      try {
        if (claim.isHeld) claim.take();
      } catch (error) {
        context.log.warning(`The lock on a data file is lost: ${fileErrorText(error)}`);
      }
    }
  }

  afterExecutionUnit(): void {
    const { acknowledgements, blockedClients, modules, tracking } = this.server;
    acknowledgements.unitEnded();
    modules.reportKeyChanges();
    // Clients hear of changes before blocked clients are served.
    tracking.unitEnded();
    blockedClients.unitEnded();
  }

  /**
   * After a failed propagation the AOF and the replicas may lack anything, so the AOF is rewritten and replicas get a
   * full resync.
   */
  propagationFailed(): void {
    const { aof, primaryLink, replication, slotMigrations } = this.server;
    aof.changeLost();
    replication.changeLost();
    slotMigrations?.changeLost();
    primaryLink.changeLost();
  }

  newerSyntaxUsed(isPropagated: boolean, isOwn = false): void {
    const { clients, context, replication } = this.server;
    // The stream of a replica is that of its primary, whatever is propagated here.
    const isInStream = context.isReplica ? clients.executing?.isPrimary : isPropagated;
    const isOfRedis = context.isReplica && context.emulation.followsRedis;
    if (isInStream) replication.olderReplicas.streamGetsNewerRequest(isOwn || isOfRedis);
  }

  /** No reply before its write is in the AOF. */
  beforeReply(): boolean {
    return this.server.aof.flush();
  }

  beforeSleep(): void {
    const { clientEviction, context, replication, replies, slotMigrations, tracking, turns } =
      this.server;
    if (!this.beforeReply()) return;
    tracking.sendBroadcasts();
    replication.feedAll();
    turns.roundRobin.urgency = Math.max(
      context.dataset.roundUrgency,
      replication.streamUrgency,
      slotMigrations?.streamUrgency ?? 0,
    );
    replies.writeSockets();
    clientEviction.check();
  }

  snapshotBegins(): OverflowRoom {
    return this.server.snapshotWait.begin();
  }

  snapshotFullness(): number {
    const { context, replication, slotMigrations } = this.server;
    const overflowBytes = context.keyspace.snapshot?.overflowBytes ?? 0;
    return Math.max(
      replication.snapshotFullness,
      slotMigrations?.snapshotFullness ?? 0,
      // The snapshot's own queue has a limit only in a container.
      overflowBytes / context.arena.pool.reserveBytes / 4,
    );
  }

  /** Replies that are ready do not wait for the timer's work. */
  beforeBackgroundWork(): void {
    this.server.replies.flushEarly();
  }

  afterBackgroundWork(): void {
    this.server.turns.afterBackgroundWork();
  }

  clientsUnblocked(): void {
    this.server.turns.resumeIfIdle();
  }

  pauseChanged(isPaused: boolean): void {
    const { expiryPolicy, replication, replies } = this.server;
    expiryPolicy.hold('pause', isPaused);
    // Writes that the pause kept out of the replication stream go with the next flush.
    if (!isPaused && replication.buffer !== null) replies.flushSoon();
  }

  aofSynced(): void {
    this.server.blockedClients.acknowledged();
  }

  datasetStored(kind: 'aof' | 'rdb'): void {
    const { aof, missingData, rdbSave } = this.server;
    missingData.stored(kind);
    const isBehind = aof.state === 'off' && !aof.isCurrent && !rdbSave.ownership.isGuest;
    if (kind === 'aof' || isBehind) aof.files.markOutdated(kind === 'rdb');
  }

  /** Replicas that wait for a full sync go before scheduled saves. */
  backgroundSaveEnded(): void {
    this.server.replication.startSyncs();
  }

  roleChanged(): void {
    const { context, expiryPolicy, writableReplicaExpiry, primaryLink, rdbSave } = this.server;
    expiryPolicy.roleChanged();
    rdbSave.ownership.roleChanged();
    writableReplicaExpiry.update();
    // In a failover, blocked clients wait until another server has taken over.
    if (context.isReplica && !primaryLink.isFailoverInProgress) this.disconnectBlockedClients();
    this.process?.roleChanged();
  }

  failoverCompleted(): void {
    this.disconnectBlockedClients();
  }

  private disconnectBlockedClients(): void {
    const { blockedClients, redirects, replicaLimits } = this.server;
    blockedClients.disconnectAll(
      (blocked) => redirects?.refuseToWait(blocked) ?? replicaLimits.redirection(blocked.client),
    );
  }

  clusterChanged(): void {
    this.server.slotMigrations?.ownersChanged();
  }

  datasetExtras(): DatasetExtras {
    const { cluster, primaryStream, scripts, slotMigrations } = this.server;
    return {
      functionLibraries: scripts.functions.sources,
      importedSlots: slotMigrations?.importedSlots ?? [],
      openSlots: cluster === null ? '' : openSlotsText(cluster.state),
      replication: primaryStream.position,
    };
  }

  beforeDatasetReplaced(): void {
    const { aof, context, primaryLink } = this.server;
    const { size } = context.keyspace;
    if (size > 0)
      context.log.notice(`PRIMARY <-> REPLICA sync: Replacing the ${size} keys of this server`);
    aof.suspend();
    primaryLink.discardCachedPrimary('all data is replaced');
  }

  beforeRdbLoaded(): void {
    this.server.slotMigrations?.dropImports();
  }

  loadEnded(): void {
    this.server.modules.reportLoaded();
  }

  positionLoaded(position: NonNullable<FileMetadata['replication']>): void {
    this.server.primaryLink.resume(position);
  }

  openSlotsLoaded(text: string): void {
    this.server.cluster?.now.change((state) => readOpenSlots(state, text));
  }

  slotImportLoaded(slots: ImportedSlots): void {
    this.server.slotMigrations?.importLoaded(slots);
  }

  /** Valkey: prepareForShutdown and finishShutdown. */
  *prepareForShutdown(options: ShutdownOptions): ShutdownSteps {
    const { aof, cluster, context, pause, rdbSave, sentinel, shutdownWait } = this.server;
    // A Sentinel has no data.
    if (sentinel !== null) return;
    if (cluster?.isStarted) yield cluster.mayShutDown(options);
    yield shutdownWait.wait(options);
    context.dataset.stop();
    pause.begin('shutdown', 'all');
    // Before the RDB file, because an incomplete AOF may cancel the shutdown.
    yield aof.beforeShutdown(options);
    yield rdbSave.beforeShutdown(options);
    if (cluster?.isStarted) yield cluster.beforeShutdown(options);
  }

  shutdownAborted(): void {
    const { context, pause, rdbSave, shutdownWait } = this.server;
    shutdownWait.stop();
    rdbSave.abortFinalSave();
    context.dataset.resume();
    pause.end('shutdown');
  }

  beforeExit(): void {
    const { aof, ioThreads, listener, rdbSave, replication, sentinel } = this.server;
    aof.writePosition();
    // A large process takes long to end. The next server at this port must not find the file locked.
    rdbSave.stop();
    // The process ends before this iteration of the event loop does.
    replication.feedAll();
    // Clients must not reconnect between the close of their connection and the exit of the process.
    void listener.close();
    sentinel?.stop();
    ioThreads?.finish();
  }

  exit(code: number): void {
    if (this.process === undefined) void this.server.close();
    else this.process.exit(code);
  }
}
