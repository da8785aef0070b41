/** Starts one entry of `valkey-ts.config.json`: a server, a cluster, or a primary with replicas and Sentinels. */

import type { ClusterOptions, ServerOptions } from '../api/index.js';
import {
  type DescribedSentinel,
  type DescribedServer,
  sentinelCount,
} from '../project/project-file.js';
import { type Address, addressKey, isLocalhost, localPorts } from '../redirect/address.js';
import { startNodes } from './cluster/start.js';
import {
  createSentinel,
  type ValkeyCluster,
  type ValkeySentinel,
  type ValkeyServer,
} from './index.js';
import type { StartupPlan } from './plan.js';
import { planOfNode } from './plan.js';
import type { Reported } from './report/recording.js';
import { storedPrimary } from './roles.js';
import { clockOf, startPlanned } from './start.js';

/** The ports of the nodes and of the Sentinels, in order. Unless a list is empty, the remaining ones get free ports. */
export interface ListedPorts {
  readonly nodePorts: readonly number[];
  readonly sentinelPorts: readonly number[];
}

export class Deployment {
  readonly described: DescribedServer;
  /** A cluster's primaries come first. `primary` exists immediately, and the others when `ready` has resolved. */
  readonly nodes: [ValkeyServer, ...ValkeyServer[]];
  /** The first node, unless a failover of an earlier run has chosen another. */
  readonly primary: ValkeyServer;
  /** For each node, the number of its directory: see roles.ts. */
  readonly directories: readonly number[] = [];
  readonly sentinels: ValkeySentinel[] = [];
  readonly ready: Promise<void>;
  private readonly ports: ListedPorts;
  private readonly cluster: ValkeyCluster | undefined;

  /** @throws {Error} When an option is invalid. */
  constructor(
    described: DescribedServer,
    options: ClusterOptions,
    plan: StartupPlan,
    ports: ListedPorts = { nodePorts: [], sentinelPorts: [] },
  ) {
    const { sentinel } = described;
    const { replicas, shards } = options;
    this.described = described;
    this.ports = ports;
    if (sentinel === undefined && (shards ?? replicas) !== undefined) {
      const { cluster, ready } = startNodes(plan, options, clockOf(options.clock), ports.nodePorts);
      this.nodes = [...cluster.nodes] as typeof this.nodes;
      this.primary = this.nodes[0];
      this.cluster = cluster;
      this.ready = ready;
      return;
    }
    const stored = storedPrimary(plan);
    const count = 1 + (replicas ?? 0);
    // Without its node, the newest files are those of the first one.
    this.directories = Array.from({ length: count }, (_, i) =>
      i === 0 && stored >= count ? stored : i,
    );
    const first = this.directories.indexOf(stored);
    const start = (index: number, own: ServerOptions) => {
      const port = ports.nodePorts[index] ?? (index === 0 ? options.port : 0) ?? 0;
      return startPlanned(planOfNode(plan, index, this.directories[index] as number), {
        ...options,
        ...own,
        port,
      });
    };
    const { server, ready } = start(first, {});
    this.primary = server;
    this.nodes = [server];
    this.ready = ready.then(async () => {
      for (let i = 0; i < count; i++) {
        if (i === first) continue;
        const replica = start(i, { clock: server.clock, data: {}, replicaOf: server });
        this.nodes.splice(i, 0, replica.server);
        await replica.ready;
      }
      if (sentinel !== undefined) await this.startSentinels(sentinel);
    });
  }

  /** `primary` comes first. */
  get servers(): ValkeyServer[] {
    return [...new Set([this.primary, ...this.nodes, ...this.sentinels])];
  }

  /** Differs from `primary` after a Sentinel's failover in this run. */
  get currentPrimary(): ValkeyServer {
    const isChosen = (node: ValkeyServer) =>
      this.sentinels.some((one) => !one.isClosed && one.isPrimary(node));
    return this.nodes.find((node) => node !== this.primary && isChosen(node)) ?? this.primary;
  }

  /** For a report: the events of all servers, and the data of the primaries. */
  reported(): Reported[] {
    const { cluster, nodes, sentinels } = this;
    if (cluster !== undefined) return cluster.reported();
    if (sentinels.length === 0) return [nodes[0].reported('')];
    const primary = this.currentPrimary;
    return [
      ...nodes.map((node, i) => ({
        ...node.reported(`node ${i}`),
        ...(node !== primary && { client: null }),
      })),
      ...sentinels.map((sentinel, i) => sentinel.reported(`sentinel ${i}`)),
    ];
  }

  /** The server that one of the described addresses leads to. */
  serverAt(address: Address): ValkeyServer {
    const { addresses, hasUsualAddresses, sentinel } = this.described;
    const port = isLocalhost(address) ? address.port : -1;
    const listener = this.servers.find((server) => server.port === port);
    if (listener !== undefined || sentinel === undefined) return listener ?? this.primary;
    if (this.hasSentinelAt(address))
      return (
        this.sentinels[Math.max(0, localPorts(sentinel.addresses).indexOf(port))] ?? this.primary
      );
    return this.nodes[localPorts(hasUsualAddresses ? [] : addresses).indexOf(port)] ?? this.primary;
  }

  hasSentinelAt(address: Address): boolean {
    return (
      this.described.sentinel?.addresses.map(addressKey).includes(addressKey(address)) ?? false
    );
  }

  private async startSentinels({ addresses, name, ...options }: DescribedSentinel): Promise<void> {
    const { primary } = this;
    const count = sentinelCount(addresses);
    for (let i = 0; i < count; i++) {
      const sentinel = await createSentinel({
        emulate: primary.engine.context.config.values.emulate,
        quorum: Math.floor(count / 2) + 1,
        ...options,
        port: this.ports.sentinelPorts[i] ?? 0,
        primaries: { [name]: primary },
      });
      this.sentinels.push(sentinel);
    }
  }
}
