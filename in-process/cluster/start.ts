/** Starts the servers of a test's cluster, each with its own ports and files. */

import type * as Api from '../../api/index.js';
import type { ClusterOptions } from '../../api/index.js';
import { DEFAULT_SHARDS } from '../../project/data-options.js';
import type { Clock } from '../../runtime/clock.js';
import { settingsOfNode } from '../../server/startup/nodes.js';
import type { StartupPlan } from '../../server/startup/plan.js';
import { LocalNetwork } from '../network/local-network.js';
import { planIn, planWith } from '../plan-settings.js';
import { checkLayout } from '../storage.js';
import { ClusterDirectory } from './cluster-directory.js';
import { ClusterMember } from './cluster-member.js';
import { newLayout } from './layout.js';
import { ValkeyCluster } from './valkey-cluster.js';

/** The bus of the first node. Other programs cannot reach it, so it does not matter whether the port is in use. */
const FIRST_BUS_PORT = 10_001;

export interface StartedCluster extends Api.StartedCluster {
  readonly cluster: ValkeyCluster;
}

/** @param listed - The ports of the first nodes. Unless there are none, the remaining nodes get free ports. */
export function startNodes(
  plan: StartupPlan,
  options: ClusterOptions,
  clock: Clock,
  listed: readonly number[] = [],
): StartedCluster {
  const { addresses = [], data = {}, port, replicas = 0, shards = DEFAULT_SHARDS } = options;
  const { recordCommands, seed, tls } = options;
  const network = new LocalNetwork(clock);
  const count = shards * (1 + replicas);
  const dir = plan.isTemporary ? plan.sourceDir : plan.config.path('dir');
  const unused: string[] = [];
  if (dir !== undefined) checkLayout(plan.config, dir, 'node', (text) => unused.push(text));
  const directory =
    dir === undefined ? null : new ClusterDirectory(dir, !plan.isTemporary, shards, count);
  const ports = Array.from({ length: count }, (_, i) =>
    listed.length > 0 ? listed[i] : port && port + i,
  );
  const setupOf = (i: number) => {
    const settings = settingsOfNode(plan.config, i, count);
    let busPort = FIRST_BUS_PORT + i;
    while (ports.includes(busPort)) busPort += count;
    // An in-process server takes its port from its options.
    settings.set('cluster-port', busPort).delete('port');
    return {
      clock,
      plan: planWith(planIn(plan, `node-${i}`), settings),
      recordCommands,
      seed,
      tls,
    };
  };
  const nodes: ClusterMember[] = [];
  try {
    for (let i = 0; i < count; i++) {
      nodes.push(new ClusterMember({ ...setupOf(i), network, port: ports[i] }));
    }
    // The latest claim of an address wins.
    for (const node of nodes.toReversed()) node.listenAt(...[addresses].flat());
  } catch (error) {
    for (const node of nodes) void node.close();
    directory?.removeUnused();
    throw error;
  }
  for (const text of unused) nodes[0]?.warnings.urgent(text);
  const cluster = new ValkeyCluster(nodes, clock, network, data);
  const readerOf = (i: number) =>
    new ClusterMember({ ...setupOf(i), listen: false, network: new LocalNetwork(clock) });
  const begin = async () => {
    try {
      if (directory !== null) await directory.open(readerOf);
      if (nodes.some(({ isClosed }) => isClosed))
        throw new Error('Cannot start a cluster: it is closed');
      const results = await Promise.allSettled(nodes.map((node) => node.begin()));
      for (const result of results) if (result.status === 'rejected') throw result.reason;
      directory?.attach(nodes);
      await cluster.begin(directory?.layout ?? newLayout(shards, count));
    } catch (error) {
      await cluster.close({ save: false });
      directory?.removeUnused();
      throw error;
    }
  };
  return { cluster, ready: begin() };
}
