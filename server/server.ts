/**
 * One server: makes its parts and ties them together. Servers in one process have their own data, clock
 * and settings, but share V8's heap and its limits, compiled Lua, and claimed addresses.
 *
 * Each part says in an interface of its own which other parts it uses. A server has them all, so it hands itself over;
 * a test can hand over just those few. What several parts do in a fixed order is in lifecycle.ts.
 */

import type { KeyWait } from '../datatypes/command/call.js';
import type { Refusal } from '../protocol/refusals/refusal.js';
import type { ReplyWriter } from '../protocol/reply.js';
import { versionNumber } from '../protocol/versions.js';
import { loopIterations } from '../runtime/event-loop.js';
import type { Crash } from '../runtime/failures.js';
import { Acl } from './acl/acl.js';
import { Tracking } from './client-tracking/tracking.js';
import { Accounts } from './clients/accounts.js';
import { Authentication } from './clients/authentication.js';
import { ClientCall } from './clients/call.js';
import { Clients } from './clients/clients.js';
import { Denials } from './clients/denials.js';
import { ClientEviction } from './clients/eviction.js';
import { ClientPause } from './clients/pause.js';
import { Replies } from './clients/replies.js';
import type { Client } from './clients/state/client.js';
import { ServerCluster } from './cluster/cluster.js';
import { clusterEffects } from './cluster/effects.js';
import { Redirects } from './cluster/redirects.js';
import { SlotMigrations } from './cluster/slot-migration/migrations.js';
import { SlotStats } from './cluster/slot-stats.js';
import type { CommandTable } from './command-table/table.js';
import { refuseTooManyClients } from './config/startup-checks.js';
import { type ContextParts, ServerContext } from './context/context.js';
import { Access } from './execution/access.js';
import { Accounting } from './execution/accounting.js';
import { Acknowledgements } from './execution/acknowledgements.js';
import { BlockedClients } from './execution/blocked-clients.js';
import { Executor } from './execution/executor.js';
import { Gate } from './execution/gate.js';
import { HotKeys } from './execution/hot-keys.js';
import { ProductionRules } from './execution/rules.js';
import { UnitTime } from './execution/unit-time.js';
import { WatchedKeys } from './execution/watched-keys.js';
import type { IoThreads } from './io-threads/io-threads.js';
import type { Defragmentation } from './keyspace/defragmentation.js';
import { makeDefragmentation } from './keyspace/defragmentation-schedule.js';
import { ExpiryPolicy } from './keyspace/expiry-policy.js';
import { GarbageCollection } from './keyspace/garbage-collection.js';
import { heapOwnerOf } from './keyspace/heap-owner.js';
import { KeyspaceHooks } from './keyspace/hooks.js';
import { Maxmemory } from './keyspace/maxmemory.js';
import { MemoryUsage } from './keyspace/memory-usage.js';
import { Notifications } from './keyspace/notifications.js';
import { SnapshotWait } from './keyspace/snapshot-wait.js';
import { ServerLifecycle, type ServerProcess } from './lifecycle.js';
import { cachedTemplate } from './metrics/cached-template.js';
import { CommandLog } from './metrics/command-log.js';
import { Rates } from './metrics/rates.js';
import { Migrations } from './migrate/migrations.js';
import { Modules } from './modules/modules.js';
import { ClientCron } from './network/client-cron.js';
import { Listener } from './network/listener.js';
import { rebindOnChange } from './network/rebind.js';
import { Turns } from './network/turns.js';
import { Aof } from './persistence/aof.js';
import { Loading } from './persistence/loading.js';
import { RdbSave } from './persistence/rdb-save.js';
import { Monitors } from './pubsub/monitor.js';
import { Pubsub } from './pubsub/pubsub.js';
import { PushQueue } from './pubsub/push-queue.js';
import { DialectCommands } from './redis/dialect-commands.js';
import { Failover } from './replication/failover.js';
import { FullSyncReceiver } from './replication/replica/full-sync.js';
import { ReplicaLimits } from './replication/replica/limits.js';
import { MissingData } from './replication/replica/missing-data.js';
import { PrimaryLink } from './replication/replica/primary-link.js';
import { PrimaryStream } from './replication/replica/primary-stream.js';
import { WritableReplicaExpiry } from './replication/replica/writable-expiry.js';
import { Replication } from './replication/replication.js';
import { ShutdownWait } from './replication/shutdown-wait.js';
import { Debugging } from './scripting/debugger/debugging.js';
import { Scripts } from './scripting/scripts.js';
import type { SentinelService } from './sentinel/service.js';

export interface ServerParts extends ContextParts {
  readonly commands: CommandTable;
  readonly process?: ServerProcess;
}

/** The call of a command about the server itself. */
export class ServerCall extends ClientCall {
  readonly server: Server;

  constructor(server: Server, client: Client, reply: ReplyWriter) {
    super(server.context, client, reply);
    this.server = server;
  }

  /** The commands as they are described to this client. */
  get commands(): CommandTable {
    const { client, server } = this;
    const commands = server.dialectCommands.pinnedFor(client)?.commands ?? server.commands;
    return server.rules.appliesTo(client) ? server.rules.withoutDisabled(commands) : commands;
  }

  override get originVersion(): number {
    if (!this.mustObey) return super.originVersion;
    const { context, loading } = this.server;
    // valkey-ts 1.0.0 wrote that version too, and appended requests that it had run with the fixes.
    const mayBeOwn = context.dataset.isLoading && loading.valkeyVersion === versionNumber('9.1.2');
    return mayBeOwn ? super.originVersion : loading.valkeyVersion;
  }

  override get isFromForeignPrimary(): boolean {
    return this.client.isPrimary && !this.server.primaryLink.handshake.isPrimaryOwn;
  }

  override resultVaries(): void {
    super.resultVaries();
    const { log, stats } = this.server.context;
    if (this.mustObey && stats.inexactWrites++ === 0)
      log.warning(
        `The result of a '${this.entry?.fullName}' may differ from that on the server that first ran it. INFO counts such writes in inexact_replayed_writes.`,
      );
  }

  override checkDerivedKeys(name: Uint8Array, slotError: Refusal | null): void {
    const { client, entry, isFromScript, server } = this;
    // With this rule on, it reports and throws the error of a cluster too.
    if (!server.context.config.values.requireSameSlot) super.checkDerivedKeys(name, slotError);
    if (entry !== null && server.rules.appliesTo(client))
      server.rules.checkDerivedKeys(entry, isFromScript, name, slotError);
    else super.checkDerivedKeys(name, slotError);
  }

  override get mayReadAllKeys(): boolean {
    const { client, entry, request, server } = this;
    return entry === null || server.access.mayReadAll(client, entry, request);
  }

  override blockForKeys(wait: KeyWait): void {
    this.server.blockedClients.block(this, wait);
  }
}

export class Server {
  readonly context: ServerContext;
  readonly lifecycle: ServerLifecycle;
  readonly commands: CommandTable;
  readonly dialectCommands: DialectCommands;
  readonly rules: ProductionRules;
  readonly commandLog: CommandLog;
  readonly rates = new Rates();
  /** The tag of INFO's template strings. */
  readonly infoLines = cachedTemplate();

  readonly clients: Clients;
  readonly replies: Replies;
  readonly acl: Acl;
  readonly denials: Denials;
  readonly authentication: Authentication;
  readonly accounts: Accounts;
  readonly pause: ClientPause;
  readonly clientEviction: ClientEviction;

  readonly memoryUsage: MemoryUsage;
  readonly maxmemory: Maxmemory;
  readonly snapshotWait: SnapshotWait;
  readonly keyspaceHooks: KeyspaceHooks;
  readonly expiryPolicy: ExpiryPolicy;
  readonly garbage: GarbageCollection;
  readonly defragmentation: Defragmentation;

  readonly loading: Loading;
  readonly rdbSave: RdbSave;
  readonly aof: Aof;

  readonly replication: Replication;
  /** Set when this server watches others; it has no data then. */
  sentinel: SentinelService | null = null;
  /** This server as a node of a cluster; null without `cluster-enabled yes`. */
  cluster: ServerCluster | null = null;
  /** Moves of slots from and to this server; null without a cluster. */
  slotMigrations: SlotMigrations | null = null;
  readonly missingData: MissingData;
  readonly fullSync: FullSyncReceiver;
  readonly primaryStream: PrimaryStream;
  readonly primaryLink: PrimaryLink;
  readonly replicaLimits: ReplicaLimits;
  readonly writableReplicaExpiry: WritableReplicaExpiry;
  readonly failover: Failover;
  readonly shutdownWait: ShutdownWait;

  readonly pushes: PushQueue;
  readonly pubsub: Pubsub;
  readonly monitors: Monitors;
  readonly tracking: Tracking;

  readonly watchedKeys: WatchedKeys;
  readonly access: Access;
  /** Set for a node of a cluster: sends clients to the node that serves their keys. */
  redirects: Redirects | null = null;
  readonly gate: Gate;
  readonly accounting: Accounting;
  readonly hotKeys: HotKeys;
  readonly acknowledgements: Acknowledgements;
  readonly unitTime: UnitTime;
  readonly executor: Executor;
  readonly blockedClients: BlockedClients;
  readonly migrations: Migrations;
  readonly scripts: Scripts;
  readonly debugging: Debugging;
  readonly modules: Modules;

  readonly turns: Turns;
  readonly clientCron: ClientCron;
  readonly listener: Listener;
  /** Set where the server is a program of its own: `io-threads` has no effect elsewhere. */
  ioThreads: IoThreads | null = null;

  /** The service manager that the program reports to. */
  supervisedBy: 'no' | 'systemd' = 'no';

  /** Reports a crash, and ends the process by the signal; null where the server runs inside another program. */
  crash: ((crash: Crash, signal: NodeJS.Signals) => void) | null = null;
  /** Restarts the server after `downMs`, or rejects and leaves it running. Null in the standalone server. */
  interrupt: ((isCrash: boolean, downMs: number) => Promise<void>) | null = null;

  constructor(parts: ServerParts) {
    this.lifecycle = new ServerLifecycle(this, parts.process);
    const context = new ServerContext(parts, this.lifecycle);
    this.context = context;
    this.commands = parts.commands;
    this.dialectCommands = new DialectCommands(context, parts.commands);
    this.rules = new ProductionRules(context, this);
    this.commandLog = new CommandLog(context.config.values, context.arena);

    this.clients = new Clients(context, this);
    this.replies = new Replies(context, this.clients);
    this.acl = new Acl(context, parts.commands);
    this.denials = new Denials(context, this.clients, this.acl.log);
    this.authentication = new Authentication(context.config, this);
    this.accounts = new Accounts(this);
    this.pause = new ClientPause(context, this);

    this.memoryUsage = new MemoryUsage(context, this);
    this.maxmemory = new Maxmemory(context, this);
    this.snapshotWait = new SnapshotWait(context, this);
    this.clientEviction = new ClientEviction(context, this.clients);
    this.keyspaceHooks = new KeyspaceHooks(context, this);
    this.expiryPolicy = new ExpiryPolicy(context, this.maxmemory);
    this.garbage = new GarbageCollection(context);
    this.defragmentation = makeDefragmentation(context, this.maxmemory, this.garbage);

    this.loading = new Loading(context, this);
    this.rdbSave = new RdbSave(context, this);
    this.aof = new Aof(context, this);

    this.replication = new Replication(context, this);
    this.missingData = new MissingData(context, this);
    this.fullSync = new FullSyncReceiver(context, this);
    this.primaryStream = new PrimaryStream(context, this);
    this.primaryLink = new PrimaryLink(context, this);
    this.replicaLimits = new ReplicaLimits(context, this);
    this.writableReplicaExpiry = new WritableReplicaExpiry(context, this.clients);
    this.failover = new Failover(context, this);
    this.shutdownWait = new ShutdownWait(context, this);
    this.acknowledgements = new Acknowledgements(context, this);
    this.pushes = new PushQueue(this.clients, this.replies);
    this.tracking = new Tracking(context, this);
    this.pubsub = new Pubsub(context, this.clients, this.pushes);
    this.monitors = new Monitors(context.clock, this.clients, this.replies);

    this.watchedKeys = new WatchedKeys(context, this.clients);
    this.access = new Access(this.acl.permissions, this.denials);
    this.gate = new Gate(context, this);
    this.accounting = new Accounting(context, this.commandLog);
    this.hotKeys = new HotKeys(context);
    this.unitTime = new UnitTime(context, () => this.scripts.workedMs);
    this.executor = new Executor(context, this);
    this.blockedClients = new BlockedClients(context, this);
    this.migrations = new Migrations(context, this);
    this.modules = new Modules(context, this);
    this.scripts = new Scripts(context, this);
    this.debugging = new Debugging(this, (copy) => new Server(copy));
    this.turns = new Turns(context, this);
    this.clientCron = new ClientCron(context, this.clients, this.replies);
    this.listener = new Listener(context, this);
    this.finishSetup();
  }

  private finishSetup(): void {
    const { clock, config, cron, stats } = this.context;
    new Notifications(this.context, this.pubsub);
    if (config.values.clusterEnabled) this.makeClusterParts();
    this.context.keyspace.heap.owner = heapOwnerOf(this.context, this);
    refuseTooManyClients(config);
    config.onChange('rest-token', () => this.accounts.closeWithdrawn());
    rebindOnChange(this.context, this.listener);
    cron.every('rates', () => this.rates.sample(stats, clock.elapsedMs()), Rates.PERIOD_MS);
    cron.start();
  }

  readonly makeCall = (client: Client, reply = this.clients.reply): ServerCall =>
    new ServerCall(this, client, reply);

  private makeClusterParts(): void {
    const { context } = this;
    const cluster = new ServerCluster(context, clusterEffects(this));
    this.cluster = cluster;
    this.slotMigrations = new SlotMigrations(context, { ...this, cluster });
    this.redirects = new Redirects(context, { ...this, cluster });
    context.config.onChange('cluster-slot-stats-enabled', () => this.measureSlots(cluster));
    this.measureSlots(cluster);
  }

  /** Begins or ends to measure the time and traffic of slots, as the setting says. */
  private measureSlots(cluster: ServerCluster): undefined {
    const { accounting, clients, context, executor, pubsub, replication } = this;
    executor.timing.thresholdsChanged();
    accounting.slotStats?.stop();
    const isOn = context.config.values.clusterSlotStatsEnabled;
    const parts = { cluster, clients, pubsub, replication };
    accounting.slotStats = isOn ? new SlotStats(context, parts) : null;
  }

  /** CONFIG RESETSTAT. */
  resetStats(): void {
    const { keyspace, stats } = this.context;
    stats.reset();
    this.maxmemory.resetStats();
    this.replication.resetStats();
    this.defragmentation.resetStats();
    this.rates.reset();
    this.accounting.slotStats?.reset();
    this.cluster?.bus.resetStats();
    this.clients.replyBuffers.resetStats();
    this.ioThreads?.resetStats();
    this.scripts.cache.evicted = 0;
    for (const entry of this.commands.all) entry.resetStats();
    keyspace.activeExpiry.resetStats();
    Object.assign(keyspace.stats, {
      hits: 0,
      misses: 0,
      expired: 0,
      expiredFields: 0,
      memoHits: 0,
    });
  }

  /** Stops listening, and all work in the background. Clients stay, and their requests still run. */
  async stop(): Promise<void> {
    this.context.dataset.stop();
    this.loading.cancel();
    this.executor.interceptor?.stop();
    this.scripts.stop();
    await this.debugging.stop();
    this.sentinel?.stop();
    this.slotMigrations?.stop();
    this.cluster?.bus.stop();
    this.cluster?.cleaner.stop();
    this.primaryLink.stop();
    this.aof.stop();
    this.rdbSave.stop();
    this.shutdownWait.stop();
    this.migrations.stop();
    this.pause.stop();
    this.blockedClients.stop();
    this.context.cron.stop();
    this.maxmemory.stop();
    this.defragmentation.stop();
    this.keyspaceHooks.stop();
    this.context.keyspace.stop();
    await this.listener.close();
  }

  async close(): Promise<void> {
    this.clients.isClosed = true;
    await this.stop();
    for (const client of [...this.clients.values()]) this.clients.closeNow(client);
    this.modules.close();
    // The heap guard's weak reference may keep the cache until the next task, and its scripts refer to this server.
    this.scripts.cache.clear();
    await this.ioThreads?.stop();
    this.context.arena.pool.close(this.context.arena.reservedBytes);
    // Node releases closed sockets at the end of a round.
    await loopIterations(2);
  }
}
