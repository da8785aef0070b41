/** A whole cluster inside a test's process. */

import type * as Api from '../../api/index.js';
import type {
  CloseOptions,
  DataOptions,
  OpenConsole,
  PlainData,
  PlainValue,
  ReportOptions,
  ResetOptions,
} from '../../api/index.js';
import type { ReplyValue } from '../../protocol/reply-decoder.js';
import type { RequestArgument } from '../../protocol/request-writer.js';
import { keySlot, SLOT_COUNT, type SlotRange } from '../../protocol/slots.js';
import {
  A_STRING,
  AN_ARRAY,
  check,
  checkOptions,
  type Requirement,
  wholeNumber,
} from '../../runtime/checks.js';
import type { Clock } from '../../runtime/clock.js';
import { Checkpoint } from '../checkpoint.js';
import { checkData } from '../load.js';
import type { LocalNetwork } from '../network/local-network.js';
import { withoutSyncDelay } from '../replica.js';
import type { Reported } from '../report/recording.js';
import { writeReport } from '../report/report.js';
import { RESET_OPTIONS } from '../reset.js';
import { TestConsole } from '../test-console.js';
import type { ValkeyServer } from '../valkey-server.js';
import { waitUntil } from '../wait.js';
import { clusterOf, disagreement, idOf, patienceOf, settle, viewOf } from './agreement.js';
import { beginCluster } from './begin.js';
import type { ClusterMember } from './cluster-member.js';
import type { ClusterLayout } from './layout.js';
import { moveSlots } from './move-slots.js';
import { Router } from './router.js';

function slotOf(key: string): number {
  const bytes = Buffer.from(key);
  return keySlot(bytes, 0, bytes.length);
}

const A_RANGE: Requirement = {
  what: 'a key, or a pair of a first and a last slot',
  fits: Array.isArray,
};

export class ValkeyCluster<C extends Clock = Clock> implements Api.ValkeyCluster<C> {
  readonly nodes: readonly ValkeyServer<C>[];
  readonly clock: C;
  readonly network: LocalNetwork;
  private readonly members: readonly ClusterMember<C>[];
  private readonly data: PlainData;
  /** The part of `data` that each primary had at the start. */
  private shares: [ValkeyServer, PlainData][] = [];
  private initialLayout: ClusterLayout = [];
  private readonly router: Router;
  /** Who served what at the start. */
  private initialView = '';
  /** Calls of `moveSlots` run one after the other. */
  private lastMove: Promise<unknown> = Promise.resolve();

  constructor(
    nodes: readonly ClusterMember<C>[],
    clock: C,
    network: LocalNetwork,
    data: PlainData,
  ) {
    this.nodes = nodes;
    this.members = nodes;
    this.clock = clock;
    this.network = network;
    this.data = data;
    this.router = new Router(nodes);
    for (const node of nodes) node.nodes = nodes;
  }

  /** Joins nodes that have just started, and loads the initial data unless one of them has stored data. */
  async begin(layout: ClusterLayout): Promise<void> {
    this.initialLayout = layout;
    await this.join();
    if (this.members.some((node) => node.hadStoredData)) await this.replicasInSync();
    else await this.loadInitialData();
  }

  private async join(): Promise<void> {
    await beginCluster(this.members, this.initialLayout);
    this.initialView = viewOf(this.router.informed);
    this.shares = this.sharesOf(this.data);
  }

  private async loadInitialData(): Promise<void> {
    for (const [node, share] of this.shares) node.loadInitial(share);
    await this.replicasInSync();
  }

  private async replicasInSync(): Promise<void> {
    const replicas = this.nodes.filter((_, i) => this.initialLayout[i]?.replicaOf !== null);
    await Promise.all(replicas.map((replica) => replica.inSync()));
  }

  get url(): string {
    return this.entrance.url;
  }

  get tlsUrl(): string {
    return this.entrance.tlsUrl;
  }

  private get entrance(): ValkeyServer {
    return (this.router.open[0] ?? this.nodes[0]) as ValkeyServer;
  }

  call(...args: readonly RequestArgument[]): Promise<ReplyValue> {
    return this.router.call(args);
  }

  load(data: PlainData, options: DataOptions = {}): void {
    for (const [node, share] of this.sharesOf(data)) node.load(share, options);
  }

  private sharesOf(data: PlainData): [ValkeyServer, PlainData][] {
    for (const { engine } of this.nodes.slice(0, 1)) checkData(engine.context.keyspace, data);
    const shares = new Map<ValkeyServer, [string, PlainValue][]>();
    for (const node of this.router.primaries('load data')) shares.set(node, []);
    for (const entry of Object.entries(data)) shares.get(this.primaryOf(entry[0]))?.push(entry);
    return [...shares].map(([node, entries]) => [node, Object.fromEntries(entries)]);
  }

  dump(options: Api.DumpOptions = {}): PlainData {
    const primaries = this.router.primaries('dump data');
    const entries = primaries.flatMap((node) => Object.entries(node.dump(options)));
    entries.sort(([a], [b]) => Buffer.compare(Buffer.from(a), Buffer.from(b)));
    return Object.fromEntries(entries);
  }

  async reset(options: ResetOptions = {}): Promise<void> {
    checkOptions('reset the cluster', options, RESET_OPTIONS);
    this.router.reset();
    this.network.heal();
    const { isAsAtStart } = this;
    for (const node of this.members) if (!node.isClosed) node.resetState(options);
    if (isAsAtStart) return this.loadInitialData();
    for (const node of this.members) if (node.isClosed) await node.lifetime.endOutage();
    await Promise.all(this.members.map((node) => node.lifetime.stop()));
    await Promise.all(this.members.map((node) => node.lifetime.startAnew()));
    await this.join();
    await this.loadInitialData();
  }

  /** One checkpoint for each node. */
  checkpoints(): Checkpoint[] {
    if (this.nodes.some((node) => viewOf(node) !== this.initialView)) {
      throw new Error(
        "Cannot use reset: 'snapshot': a hook has changed the cluster's roles or slots. Use reset: false",
      );
    }
    return this.nodes.map(({ engine }) => new Checkpoint(engine));
  }

  /** As `reset`, but to the result of `checkpoints`. */
  async resetTo(checkpoints: readonly Checkpoint[]): Promise<void> {
    if (!this.isAsAtStart) await this.reset();
    this.router.reset();
    this.network.heal();
    for (const [i, node] of this.members.entries())
      node.resetState({}, { checkpoint: checkpoints[i] });
    await this.replicasInSync();
  }

  private get isAsAtStart(): boolean {
    const isCalm = (node: ValkeyServer) => {
      const { manualFailover, slots } = clusterOf(node).state;
      const isBusy = slots.migrating.size + slots.importing.size > 0 || manualFailover !== null;
      return !node.isClosed && !isBusy && viewOf(node) === this.initialView;
    };
    return this.nodes.every(isCalm) && disagreement(this.nodes) === null;
  }

  primaryOf(key: string): ValkeyServer<C> {
    check('find a node', 'the key', A_STRING, key);
    const slot = slotOf(key);
    const owner = clusterOf(this.router.informed).state.slots.ownerOf(slot);
    const found = this.nodes.find((node) => idOf(node) === owner?.id);
    if (found === undefined) throw new Error(`No node serves the slot ${slot} of ${key}`);
    return found;
  }

  replicasOf(primary: ValkeyServer): readonly ValkeyServer<C>[] {
    check('find replicas', 'the primary', this.aNode, primary);
    const id = idOf(primary);
    return this.nodes.filter(
      (node) => !node.isClosed && clusterOf(node).state.myself.primary?.id === id,
    );
  }

  async failover(node: ValkeyServer): Promise<ValkeyServer<C>> {
    check('fail over', 'the node', this.aNode, node);
    const isReplica = clusterOf(node).state.myself.isReplica;
    const [replica] = isReplica ? [node as ValkeyServer<C>] : this.replicasOf(node);
    if (replica === undefined) throw new Error('Cannot fail over: the primary has no replica');
    await replica.call('CLUSTER', 'FAILOVER');
    const obstacle = () => {
      const { manualFailover, myself } = clusterOf(replica).state;
      if (myself.isPrimary) return null;
      if (manualFailover !== null && !replica.isClosed) return 'the replica has not taken over';
      throw new Error(
        'Cannot fail over: the replica had no answer from its primary, or no majority',
      );
    };
    await waitUntil('fail over', obstacle, patienceOf(replica));
    await settle('fail over', this.router.open);
    return replica;
  }

  async moveSlots(slots: readonly (SlotRange | string)[], to: ValkeyServer): Promise<void> {
    check('move slots', 'the target', this.aNode, to);
    check('move slots', 'the slots', AN_ARRAY, slots);
    const chosen = new Set<number>();
    for (const one of slots) {
      const range = typeof one === 'string' ? ([slotOf(one), slotOf(one)] as const) : one;
      check('move slots', 'each element', A_RANGE, range);
      const [first, last] = range;
      check('move slots', 'the first slot', wholeNumber(0, SLOT_COUNT - 1), first);
      check('move slots', 'the last slot', wholeNumber(first, SLOT_COUNT - 1), last);
      for (let slot = first; slot <= last; slot++) chosen.add(slot);
    }
    const move = this.lastMove.then(async () => {
      // A primary that loses its last slot becomes a replica of the target, by a full sync.
      await withoutSyncDelay([to.engine], async () => {
        await moveSlots(this.router.open, chosen, to);
        await settle('move slots', this.router.open);
      });
    });
    this.lastMove = move.catch(() => {});
    await move;
  }

  async settled(nodes: readonly ValkeyServer[] = this.router.open): Promise<void> {
    check('wait for nodes', 'the nodes', AN_ARRAY, nodes);
    for (const node of nodes) check('wait for nodes', 'each node', this.aNode, node);
    const { clusterRequireFullCoverage } = this.router.informed.engine.context.config.values;
    const isLost = (node: ValkeyServer) =>
      node.isDown && this.ownsSlots(node) && this.replicasOf(node).length === 0;
    const lost = clusterRequireFullCoverage ? this.nodes.find(isLost) : undefined;
    if (lost !== undefined) {
      throw new Error(
        `Cannot wait for the cluster: the primary at port ${lost.port} is closed, and has no replica`,
      );
    }
    await settle('wait for the cluster', nodes);
  }

  private ownsSlots(node: ValkeyServer): boolean {
    return (clusterOf(this.router.informed).state.nodes.get(idOf(node))?.slotCount ?? 0) > 0;
  }

  private get aNode(): Requirement {
    const { nodes } = this;
    return {
      what: 'a node of the cluster',
      fits: (value) => nodes.includes(value as ValkeyServer<C>),
    };
  }

  console(): Promise<OpenConsole> {
    return TestConsole.open(this.nodes);
  }

  report(path: string, options: ReportOptions = {}): string {
    return writeReport(path, this.reported(), options);
  }

  reported(): Reported[] {
    const isDown = this.nodes.every(({ isClosed }) => isClosed);
    return this.nodes.map((node, i) => {
      const reported = node.reported(`node ${i}`);
      const hasData = !node.engine.context.isReplica && (isDown || this.ownsSlots(node));
      return hasData ? reported : { ...reported, client: null };
    });
  }

  async close(options: CloseOptions = {}): Promise<void> {
    await Promise.all(this.nodes.map((node) => node.close(options)));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }
}
