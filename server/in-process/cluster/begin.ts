/** Makes servers of a test's process the nodes of a cluster that is ready at once. */
import { type NewNode, newCluster, primaryIndex } from '../../../cluster/new-cluster.js';
import type { SavedState } from '../../../cluster/saved-state.js';
import { loopIterations } from '../../../datatypes/event-loop.js';
import { LOOPBACK_ADDRESS } from '../../clients/process-transport.js';
import type { ServerCluster } from '../../cluster/cluster.js';
import { noteListening } from '../connection/claimed-addresses.js';
import type { MemoryAddress } from '../network/server-network.js';
import { followFrom } from '../replica.js';
import type { ValkeyServer } from '../valkey-server.js';

/** The bus of the first node. Other programs cannot reach it, so it does not matter whether the port is in use. */
export const FIRST_BUS_PORT = 10_001;
/** The links of a cluster are open after far fewer rounds of the event loop. */
const MAX_ROUNDS = 1000;

/** @returns The part of a server that makes it a node: a server of `createCluster` has it. */
export function clusterOf({ engine: { cluster } }: ValkeyServer): ServerCluster {
  if (cluster === null) throw new Error('The server is no node of a cluster');
  return cluster;
}

/**
 * Starts a cluster of servers that have no data yet.
 *
 * @param servers - First the primaries, then a replica of each, then the next replica of each.
 */
export async function beginCluster(
  servers: readonly ValkeyServer[],
  shards: number,
): Promise<void> {
  const nodes = servers.map((_, i) => newNode(servers, i, shards));
  const saved = newCluster(nodes);
  for (const [i, server] of servers.entries()) {
    start(server, saved[i] ?? null);
    const bus: MemoryAddress = {
      host: LOOPBACK_ADDRESS,
      port: FIRST_BUS_PORT + i,
      isInMemory: true,
    };
    clusterOf(server).bus.listen(bus);
    noteListening(server, { host: LOOPBACK_ADDRESS, port: server.port });
  }
  // Clients are not told of replicas at the offset 0: these have no data yet.
  for (const { engine } of servers)
    engine.replication.resume({ id: engine.context.runId, offset: 1 });
  for (const [i, server] of servers.entries()) {
    const primary = servers[primaryIndex(i, shards) ?? -1];
    if (primary !== undefined) {
      followFrom(primary.engine.replication.placeForReplica(), server, primary);
    }
  }
  await meet(servers);
  await Promise.all(servers.slice(shards).map((replica) => replica.inSync()));
}

function newNode(servers: readonly ValkeyServer[], index: number, shards: number): NewNode {
  const selfOf = (i: number) => clusterOf(servers[i] as ValkeyServer).state.self;
  const { port } = servers[index] as ValkeyServer;
  const primary = primaryIndex(index, shards);
  return {
    id: selfOf(index).id,
    shardId: selfOf(primary ?? index).shardId,
    ip: LOOPBACK_ADDRESS,
    ports: { tcp: port, tls: 0, bus: FIRST_BUS_PORT + index },
    primaryId: primary === null ? '' : selfOf(primary).id,
  };
}

/** Starts a node with what it would have read from its `nodes.conf`. It has no such file. */
function start(server: ValkeyServer, saved: SavedState | null): void {
  const cluster = clusterOf(server);
  cluster.file = {
    load: () => saved,
    save: () => {},
    saveAgain: () => {},
    whenSafe: (work) => work(),
  };
  cluster.load();
  cluster.start(() => ({ tcp: server.port, tls: server.engine.listener.portFor(true) }));
}

/** Lets the nodes open their links, as they do within the first tenth of a second. */
async function meet(servers: readonly ValkeyServer[]): Promise<void> {
  const clusters = servers.map(clusterOf);
  const tick = () => {
    for (const { engine } of servers) {
      engine.context.background.run(() => engine.cluster?.now.tick());
    }
  };
  tick();
  for (let i = 0; i < MAX_ROUNDS && !clusters.every(knowsAll); i++) await loopIterations(1);
}

function knowsAll({ state }: ServerCluster): boolean {
  return [...state.nodes].every(
    ({ contact, isMyself }) =>
      isMyself || (contact.outgoing?.isAnswered === true && contact.incoming !== null),
  );
}
