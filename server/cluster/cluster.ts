/**
 * The cluster's logic in a running server: tells it what happens, and carries out what it decides.
 *
 * What it decides about replication, clients and keys is handed on to `ClusterEffects`.
 */

import { Cluster } from '../../cluster/cluster.js';
import { updateClusterState } from '../../cluster/health.js';
import type { ClusterHost } from '../../cluster/host.js';
import type { Link } from '../../cluster/node.js';
import { NodeFlag, type NodePorts, type Packet } from '../../cluster/packet.js';
import { restoreState, savedState } from '../../cluster/saved-state.js';
import type { ClusterState } from '../../cluster/state.js';
import { slotsWithKeys } from '../../datatypes/keyspace/slot-keys.js';
import type { ServerContext } from '../context/context.js';
import type { ShutdownOptions } from '../context/lifecycle.js';
import { Bus } from './bus.js';
import { replicationPortOf } from './endpoint.js';
import { LogicTime } from './logic-time.js';
import { NodesFile } from './nodes-file.js';
import { guardOwnTexts, ownExtensions, ownPorts, settingsOf } from './own-settings.js';
import { SlotCleaner } from './slot-cleaner.js';

const TICK_MS = 100;

type ClientPorts = Omit<NodePorts, 'bus'>;

export interface ClusterEffects extends HostEffects {
  /** SHUTDOWN FAILOVER: sends CLUSTER FAILOVER FORCE to a replica that has caught up. */
  failOverOnShutdown(isEligible: (nodeId: string) => boolean): void;
  areWritesPaused(): boolean;
  /** The primary is PFAIL or FAIL: aborts a full sync that has stalled for `cluster-node-timeout`. */
  endStalledSync(): void;
  /** Calls `listener` whenever the link to the primary comes up. */
  whenSynced?(listener: () => void): void;
  readonly modules: ModuleTraffic;
}

/** The events of the bus for modules that work across the cluster. */
export interface ModuleTraffic {
  /** An outbound link is open. Its first PING follows. */
  linkOpened(link: Link): void;
  /** Called with a module's packet, and after the logic has handled any other. */
  packetReceived(link: Link, packet: Packet): void;
  /** A link has closed, nodes or slots have changed, or a tick has passed. */
  clusterChanged(): void;
}

type HostEffects = Pick<
  ClusterHost,
  | 'replicateFrom'
  | 'promote'
  | 'replicationOffset'
  | 'isStreamSettled'
  | 'lacksData'
  | 'primarySilentMs'
  | 'pauseWrites'
  | 'resumeWrites'
  | 'deliver'
>;

export class ServerCluster {
  readonly bus: Bus<Link>;
  /** Where the configuration is kept; a test keeps it in memory. */
  file: Pick<NodesFile, 'lastSave' | 'load' | 'save' | 'saveAgain' | 'whenSafe'>;
  /** The modules' files by their names, for a test's cluster, whose files and bus are in memory. Otherwise null. */
  inMemory: Map<string, string> | null = null;
  readonly cleaner: SlotCleaner;

  private readonly context: ServerContext;
  private readonly effects: ClusterEffects;
  private readonly logic: Cluster;
  /** Where clients reach this server; null until `start`. */
  private clientPorts: (() => ClientPorts) | null = null;
  /** Whether no other node can have taken its place while it was not running. */
  private isIrreplaceable = false;
  /** `Config.revision` when the settings were last taken over. */
  private settingsRevision = -1;
  /** The `ClusterState.changes` that were last reported to the lifecycle. */
  private reportedChanges = -1;
  private readonly time: LogicTime;

  constructor(context: ServerContext, effects: ClusterEffects) {
    this.context = context;
    this.time = new LogicTime(context, TICK_MS);
    context.peerClock.maxJumpMs = () => context.config.values.clusterNodeTimeout;
    context.peerClock.timeoutMs = context.peerClock.maxJumpMs;
    this.effects = effects;
    this.bus = new Bus(context, {
      accepted: () => this.now.accepted(),
      connected: (link) => {
        effects.modules.linkOpened(link);
        this.now.connected(link);
      },
      closed: (link) => {
        this.now.closed(link);
        effects.modules.clusterChanged();
      },
      healthyIds: () => this.logic.state.healthIndex.healthyIds,
      received: (link, packet) => {
        if (packet.type !== 'module') this.now.received(link, packet);
        effects.modules.packetReceived(link, packet);
        if (this.hasChanges) context.background.run(() => this.reportChanges());
      },
    });
    this.cleaner = new SlotCleaner(context, () => effects.areWritesPaused());
    this.file = new NodesFile(context, () => savedState(this.logic.state));
    this.logic = new Cluster(this.hostWith(effects));
    guardOwnTexts(context.config, (message) => context.log.warning(message));
  }

  private hostWith(effects: ClusterEffects): ClusterHost {
    const { bus, context } = this;
    return {
      replicateFrom: (primary, needsFullSync) => effects.replicateFrom(primary, needsFullSync),
      promote: () => effects.promote(),
      replicationOffset: () => effects.replicationOffset(),
      isLoading: () => context.dataset.phase === 'loading',
      lacksData: () => effects.lacksData(),
      isStreamSettled: () => effects.isStreamSettled(),
      primarySilentMs: () => effects.primarySilentMs(),
      pauseWrites: (forMs) => effects.pauseWrites(forMs),
      resumeWrites: () => effects.resumeWrites(),
      slotsWithKeys: () => slotsWithKeys(context.keyspace.databases),
      deleteKeys: (slots) => this.cleaner.clean(slots),
      deliver: (packet) => effects.deliver(packet),
      open: (link) => bus.open(link),
      close: (link) => bus.close(link),
      send: (link, packet) => this.send(link, packet),
      peerIp: (link) => bus.peerIp(link),
      ownIp: (link) => bus.ownIp(link),
      save: (durability) => {
        const { myself, slots } = this.logic.state;
        this.cleaner.cleanNow(
          (slot) => slots.ownerOf(slot) === myself || slots.importing.has(slot),
        );
        this.file.save(durability);
      },
      log: (level, message) => context.log[level](message),
      randomInt: (limit) => context.random.int(limit),
      randomId: () => context.secrets.hex(40),
    };
  }

  send(link: Link, packet: Packet): void {
    // A light packet says nothing that has to be on disk.
    if (packet.sender === null) this.bus.send(link, packet);
    else this.file.whenSafe(() => this.bus.send(link, packet));
  }

  /** The state for callers that only read it. Its time is not brought up to date. */
  get state(): ClusterState {
    this.applySettings();
    return this.logic.state;
  }

  /** The logic, with the time of now: commands ask and change it. */
  get now(): Cluster {
    const { clock } = this.context;
    this.applySettings();
    // The date is that of this moment too: times that are reported as dates would shift with the time since the last
    // `refresh`.
    return this.logic.at(this.time.nowMs, clock.nowMicros() / 1000);
  }

  /** Whether this primary has paused writes for a manual failover. */
  get isHandingOver(): boolean {
    const { manualFailover, myself } = this.logic.state;
    return myself.isPrimary && manualFailover !== null;
  }

  /**
   * Reads `nodes.conf`, before the data is loaded: that of a replica has a place in its primary's stream.
   *
   * @throws {StartRefused} When the file is damaged.
   */
  load(): void {
    const { context, file, logic } = this;
    const saved = file.load();
    const { myself } = logic.state;
    if (saved === null) {
      context.log.notice(`No cluster configuration found, I'm ${myself.id}`);
      file.save('synced');
      return;
    }
    restoreState(logic.state, saved);
    context.log.notice(`Node configuration loaded, I'm ${myself.id}`);
    this.isIrreplaceable = saved.hasNeverRun === true || saved.nodes.length === 1;
    // From now on it has run, also if it crashes before it hears from anybody.
    if (saved.hasNeverRun) file.save('synced');
    const { primary } = myself;
    if (primary !== null) {
      context.config.override(
        'replicaof',
        `${primary.ip} ${replicationPortOf(primary, context.config.values)}`,
      );
    }
  }

  /**
   * Goes on with what `load` found, or begins as a new node. Other nodes can reach it once the bus listens.
   *
   * @param clientPorts - Where clients reach this server; 0: not at all.
   */
  start(clientPorts: () => ClientPorts): void {
    const { context } = this;
    this.clientPorts = clientPorts;
    this.now.start(this.isIrreplaceable);
    // Keys may have been deleted.
    context.effects.endBackgroundUnit();
    // The flag `nofailover` must not outlast a sync until the next tick: SHUTDOWN FAILOVER may follow immediately.
    this.effects.whenSynced?.(() => context.background.run(() => this.now.change(() => {})));
    const tick = () => {
      this.bus.enforceSendBufferLimit();
      this.now.tick();
      const { primary } = this.logic.state.myself;
      if (primary?.isPfailOrFail) this.effects.endStalledSync();
      // PSYNC FAILOVER has promoted this server. Its role in a cluster is not changed that way.
      if (primary?.ip && !context.isReplica) this.effects.replicateFrom(primary, false);
      this.reportChanges();
      this.effects.modules.clusterChanged();
    };
    context.cron.every('the cluster', tick, TICK_MS, true);
  }

  get areWritesPaused(): boolean {
    return this.effects.areWritesPaused();
  }

  get isStarted(): boolean {
    return this.clientPorts !== null;
  }

  private get hasChanges(): boolean {
    return this.logic.state.changes !== this.reportedChanges;
  }

  private reportChanges(): void {
    if (!this.hasChanges) return;
    this.reportedChanges = this.logic.state.changes;
    this.context.lifecycle.clusterChanged();
    this.effects.modules.clusterChanged();
  }

  /** SHUTDOWN SAFE refuses to stop a voting primary, unless FORCE is given too. */
  mayShutDown(options: ShutdownOptions): boolean {
    const { myself } = this.state;
    if (!options.has('safe') || !myself.isPrimary || myself.slotCount === 0) return true;
    const isForced = options.has('force');
    this.context.log.warning(
      `This is a voting primary. Shutting down may cause the cluster to go down. ${isForced ? 'Exit anyway.' : "Can't exit."}`,
    );
    return isForced;
  }

  beforeShutdown(options: ShutdownOptions): Promise<boolean> {
    const { nodes, myself } = this.state;
    if (options.has('failover') && myself.isPrimary) {
      this.effects.failOverOnShutdown((id) => nodes.get(id)?.has(NodeFlag.noFailover) === false);
    }
    this.context.log.notice('Saving the cluster configuration file before exiting.');
    this.file.saveAgain();
    return new Promise((resolve) => this.file.whenSafe(() => resolve(true)));
  }

  /** Applies changed settings. Other nodes learn of them with the next PING. */
  private applySettings(): void {
    const { config } = this.context;
    if (this.clientPorts === null || this.settingsRevision === config.revision) return;
    this.settingsRevision = config.revision;
    const { values } = config;
    const { state } = this.logic;
    const { myself, settings } = state;
    const describe = () =>
      JSON.stringify([myself.ip, myself.ports, myself.extensions, myself.flags]);
    const before = describe();
    // Without an announced address, the next node that connects tells its own.
    if (settings.announceIp !== values.clusterAnnounceIp) myself.ip = values.clusterAnnounceIp;
    const { requireFullCoverage } = settings;
    Object.assign(settings, settingsOf(values));
    if (requireFullCoverage !== settings.requireFullCoverage && state.nowMs > 0)
      updateClusterState(state);
    const clientPorts = this.clientPorts();
    myself.ports = ownPorts(values, clientPorts);
    myself.extensions = ownExtensions(values);
    myself.setFlag(NodeFlag.noFailover, state.declinesFailover);
    if (describe() !== before) state.changed();
  }
}
