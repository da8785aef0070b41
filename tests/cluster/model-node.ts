/** A node of the simulation: the real logic, with a bus, a disk, replication and a date of the model. */
import { Cluster } from '../../cluster/cluster.js';
import type { ClusterHost, Durability } from '../../cluster/host.js';
import type { ClusterNode, Link } from '../../cluster/node.js';
import { type GossipEntry, type Packet, PFAIL_OR_FAIL } from '../../cluster/packet.js';
import { restoreState, type SavedState, savedState } from '../../cluster/saved-state.js';
import type { ClusterSettings } from '../../cluster/state.js';
import { type Bus, type BusProcess, Connection } from './model-bus.js';

const TICK_MS = 100;
const SLOWEST_WRITE_MS = 60;
const SYNC_MS = 300;

/** A run of the server, from start to stop. */
export class ModelProcess implements BusProcess, ClusterHost {
  /** When a packet of each node last arrived, by node ID. */
  readonly heardAtMs = new Map<string, number>();
  readonly ip: string;
  isUp = true;
  readonly cluster: Cluster;
  private readonly node: ModelNode;
  private readonly bus: Bus;
  private readonly connections = new Map<Link, Connection>();
  /** How often the file was to be written, and how often it is. */
  private saves = 0;
  private saved = 0;
  private latestSaveMs = 0;
  private mustSave = false;
  /** Packets leave once so many saves are done. */
  private urgentSaves = 0;
  private readonly held: { readonly saves: number; readonly send: () => void }[] = [];
  private waiting: ((cluster: Cluster) => void)[] | null = null;
  isPaused = false;

  constructor(node: ModelNode, bus: Bus) {
    this.node = node;
    this.bus = bus;
    this.ip = node.ip;
    bus.processes.set(node.ip, this);
    this.cluster = new Cluster(this);
  }

  start(): void {
    this.do((cluster) => {
      restoreState(cluster.state, this.node.file);
      Object.assign(cluster.state.settings, this.node.settings);
      cluster.start();
    });
    this.tickAfter(this.randomInt(TICK_MS));
  }

  private tickAfter(ms: number): void {
    this.bus.time.after(ms, () => {
      if (!this.isUp) return;
      this.do((cluster) => cluster.tick());
      this.tickAfter(TICK_MS);
    });
  }

  /** Stands still, as a process that gets no time. What happens meanwhile waits. */
  sleep(ms: number): void {
    this.waiting ??= [];
    this.bus.time.after(ms, () => {
      const events = this.waiting ?? [];
      this.waiting = null;
      for (const event of events) if (this.isUp) this.do(event);
    });
  }

  get isAsleep(): boolean {
    return this.waiting !== null;
  }

  /** Tells the logic of an event, and writes the file if it wants that. */
  do(event: (cluster: Cluster) => void): void {
    const { time } = this.bus;
    if (this.waiting !== null) {
      this.waiting.push(event);
      return;
    }
    event(this.cluster.at(time.nowMs, time.nowMs + this.node.dateErrorMs));
    this.node.onEvent();
    if (!this.mustSave) return;
    this.mustSave = false;
    const file = savedState(this.cluster.state);
    const save = ++this.saves;
    const takesMs = this.bus.random.int(SLOWEST_WRITE_MS);
    this.latestSaveMs = Math.max(this.latestSaveMs, time.nowMs + takesMs);
    time.after(this.latestSaveMs - time.nowMs, () => {
      if (!this.isUp) return;
      this.node.file = file;
      this.saved = save;
      this.sendHeld();
    });
  }

  private sendHeld(): void {
    while ((this.held[0]?.saves ?? Number.POSITIVE_INFINITY) <= this.saved) {
      this.held.shift()?.send();
    }
  }

  stop(): void {
    this.isUp = false;
    for (const [link, connection] of this.connections) connection.close(link);
    this.connections.clear();
  }

  accepted(connection: Connection): Link {
    const link = this.cluster.accepted();
    this.connections.set(link, connection);
    return link;
  }

  connected(link: Link): void {
    this.hear(link, (cluster) => cluster.connected(link));
  }

  closed(link: Link): void {
    this.hear(link, (cluster) => {
      this.connections.delete(link);
      cluster.closed(link);
    });
  }

  received(link: Link, packet: Packet): void {
    this.hear(link, (cluster) => {
      if (packet.sender) this.heardAtMs.set(packet.sender.id, this.bus.time.nowMs);
      cluster.received(link, this.newsIn(packet));
    });
  }

  /** Leaves out the gossip that the reader of packets would leave out. */
  private newsIn(packet: Packet): Packet {
    if (!('gossip' in packet)) return packet;
    const { healthyIds } = this.cluster.state.healthIndex;
    const isNews = ({ flags, id }: GossipEntry) =>
      (flags & PFAIL_OR_FAIL) !== 0 || !healthyIds.has(this.bus.bytesOf(id), 0);
    return { ...packet, gossip: packet.gossip.filter(isNews) };
  }

  /** Something happens to a connection, unless the logic has closed it by the time that it can listen. */
  private hear(link: Link, event: (cluster: Cluster) => void): void {
    this.do((cluster) => {
      if (this.connections.has(link)) event(cluster);
    });
  }

  open(link: Link): void {
    const ip = link.node?.ip ?? '';
    this.connections.set(link, new Connection(this.bus, this, link, ip));
  }

  close(link: Link): void {
    this.connections.get(link)?.close(link);
    this.connections.delete(link);
  }

  send(link: Link, packet: Packet): void {
    const connection = this.connections.get(link);
    if (connection === undefined) throw new Error('A packet for a link that is closed');
    this.held.push({
      saves: this.urgentSaves,
      send: () => {
        this.node.onPacket(packet, connection.peerOf(link));
        connection.send(link, packet);
      },
    });
    this.sendHeld();
  }

  peerIp(link: Link): string {
    return this.connections.get(link)?.peerOf(link) ?? '';
  }

  ownIp(): string {
    return this.ip;
  }

  save(safety: Durability): void {
    this.mustSave = true;
    if (safety !== 'none') this.urgentSaves = this.saves + 1;
  }

  replicateFrom(primary: ClusterNode, needsFullSync: boolean): void {
    this.node.follow(primary.ip, needsFullSync);
  }

  promote(): void {
    this.node.follows = '';
  }

  replicationOffset(): number {
    return this.node.isSynced || this.node.follows === '' ? this.node.offset : 0;
  }

  lacksData(): boolean {
    return false;
  }

  isLoading(): boolean {
    return false;
  }

  isStreamSettled(): boolean {
    return true;
  }

  primarySilentMs(): number {
    return this.node.follows === '' ? 0 : this.bus.time.nowMs - this.node.primaryHeardAtMs;
  }

  pauseWrites(): void {
    this.isPaused = true;
  }

  resumeWrites(): void {
    this.isPaused = false;
  }

  slotsWithKeys(): readonly number[] {
    return [];
  }

  deleteKeys(slots: readonly number[]): void {
    this.node.deletedSlots += slots.length;
  }

  deliver(): void {}

  log(level: string, message: string): void {
    this.node.onLog(`${level}: ${message}`);
  }

  randomInt(limit: number): number {
    return this.bus.random.int(limit);
  }

  randomId(): string {
    return this.bus.random.hex(40);
  }
}

/** A server that can be stopped and started again. It has an offset instead of data. */
export class ModelNode {
  readonly ip: string;
  readonly settings: Partial<ClusterSettings>;
  file: SavedState;
  process: ModelProcess;
  /** How far its date is from the true one. */
  dateErrorMs = 0;
  /** The address of the primary that it replicates from; empty for none. */
  follows = '';
  offset = 0;
  isSynced = false;
  /** The bytes that the node had written and its successors as primary lacked. */
  lostBytes = 0;
  primaryHeardAtMs = 0;
  /** How many slots had to be emptied because others have them now. */
  deletedSlots = 0;
  onEvent: () => void = () => {};
  onLog: (message: string) => void = () => {};
  /** Called with each packet that leaves. */
  onPacket: (packet: Packet, toIp: string) => void = () => {};
  private readonly bus: Bus;

  constructor(bus: Bus, ip: string, file: SavedState, settings: Partial<ClusterSettings>) {
    this.bus = bus;
    this.ip = ip;
    this.file = file;
    this.settings = settings;
    this.process = new ModelProcess(this, bus);
    this.process.start();
    this.replicate();
  }

  get isUp(): boolean {
    return this.process.isUp;
  }

  get state() {
    return this.process.cluster.state;
  }

  /** Starts with what is in the file, and nothing else. */
  start(): void {
    this.follows = '';
    this.process = new ModelProcess(this, this.bus);
    this.process.start();
  }

  follow(ip: string, needsFullSync: boolean): void {
    if (this.follows === ip) return;
    this.follows = ip;
    if (needsFullSync) this.isSynced = false;
    else if (this.offset > 0) this.isSynced = true;
    this.primaryHeardAtMs = Number.NEGATIVE_INFINITY;
  }

  /** Writes, as a primary that serves clients, or reads what its primary wrote. */
  private replicate(): void {
    const { bus } = this;
    const source = bus.processes.get(this.follows);
    if (!this.isUp || this.process.isAsleep) {
      // Nothing happens.
    } else if (this.follows === '') {
      if (this.state.isOk && !this.process.isPaused) this.offset += bus.random.int(100);
    } else if (source instanceof ModelProcess && source.isUp && bus.areLinked(this.ip, source.ip)) {
      const offset = source.replicationOffset();
      if (this.isSynced && offset < this.offset) this.lostBytes += this.offset - offset;
      this.offset = offset;
      this.isSynced = true;
      this.primaryHeardAtMs = bus.time.nowMs;
    }
    bus.time.after(SYNC_MS, () => this.replicate());
  }
}
