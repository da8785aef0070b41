/** `--shards`: which nodes there are, with what settings each of them starts, and what they know of each other. */
import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { isIP } from 'node:net';
import { networkInterfaces } from 'node:os';
import { join } from 'node:path';
import { writeNodesConf } from '../../cluster/format/nodes-conf.js';
import { type NewNode, newCluster, primaryIndex } from '../../cluster/new-cluster.js';
import { SystemRandom } from '../../datatypes/random.js';
import { LOOPBACK_ADDRESS } from '../clients/process-transport.js';
import { busPort } from '../cluster/own-settings.js';
import type { ConfigValues } from '../config/parameters/table.js';

export interface JoinAddress {
  readonly host: string;
  readonly port: number;
  /** The port of its cluster bus, if it is not the usual one. */
  readonly bus: number | null;
}

/** What the command line says of the cluster. */
export interface ShardOptions {
  readonly shards: number;
  /** Of each primary. */
  readonly replicas: number;
  /** A node of another cluster, which these nodes join; null: they are a cluster of their own. */
  readonly join: JoinAddress | null;
  /** All other arguments: settings for each of the nodes. */
  readonly rest: readonly string[];
}

/** Why no cluster can be started. */
export class ShardsRefused extends Error {}

const MAX_NODES = 1000;

/** @throws {ShardsRefused} When a value is missing or wrong. */
export function readShardOptions(args: readonly string[]): ShardOptions {
  const rest = [...args];
  const take = (name: string) => {
    const at = rest.indexOf(name);
    return at < 0 ? undefined : (rest.splice(at, 2)[1] ?? '');
  };
  const count = (name: string, least: number) => {
    const text = take(name) ?? '0';
    const value = /^\d+$/.test(text) ? Number(text) : -1;
    if (value >= least && value <= MAX_NODES) return value;
    throw new ShardsRefused(`${name} must be a number from ${least} to ${MAX_NODES}`);
  };
  const shards = count('--shards', 1);
  const replicas = count('--replicas', 0);
  const target = take('--join');
  if (rest.includes('-')) {
    throw new ShardsRefused('With --shards, settings cannot be read from standard input');
  }
  return { shards, replicas, join: target === undefined ? null : joinAddress(target), rest };
}

/** Reads `host:port`, or `host:port@bus` as in CLUSTER NODES. */
function joinAddress(text: string): JoinAddress {
  const [, host, port, bus] = /^(.+):(\d+)(?:@(\d+))?$/.exec(text) ?? [];
  if (host === undefined)
    throw new ShardsRefused('--join must be the address of a node: host:port');
  return { host, port: Number(port), bus: bus === undefined ? null : Number(bus) };
}

/** One node: a process. */
export interface PlannedNode {
  /** What is added to the arguments that all have. */
  readonly args: readonly string[];
  readonly port: number;
  readonly folder: string;
}

/** The nodes have ports from the configured one up, and share `maxmemory`. */
export function planNodes(
  values: ConfigValues,
  { join: target, replicas, shards }: ShardOptions,
): readonly PlannedNode[] {
  const count = shards * (1 + replicas);
  const { clusterPort, dir, maxmemory, port, replDisklessSyncMaxReplicas, tlsPort } = values;
  return Array.from({ length: count }, (_, i) => {
    const folder = join(dir, `shard-${i}`);
    const settings: Record<string, string | number> = {
      ...{ 'cluster-enabled': 'yes', daemonize: 'no', pidfile: '', dir: folder },
      ...(port > 0 && { port: port + i }),
      ...(tlsPort > 0 && { 'tls-port': tlsPort + i }),
      ...(clusterPort > 0 && { 'cluster-port': clusterPort + i }),
      // Nodes that have joined others keep the address under which these know them.
      ...(target === null && { 'cluster-announce-ip': announcedIp(values) }),
      // A primary need not wait for more replicas than it has.
      ...(replDisklessSyncMaxReplicas === 0 && { 'repl-diskless-sync-max-replicas': replicas }),
      ...(maxmemory > 0 && { maxmemory: Math.floor(maxmemory / count) }),
    };
    const args = Object.entries(settings).flatMap(([name, value]) => [`--${name}`, `${value}`]);
    return { args, port: (port || tlsPort) + i, folder };
  });
}

const fileOf = ({ folder }: PlannedNode, { clusterConfigFile }: ConfigValues) =>
  join(folder, clusterConfigFile);

/**
 * Whether these nodes were started before: then they go on with the files that are there.
 *
 * @throws {ShardsRefused} When there are files of another number of nodes.
 */
export function haveRun(nodes: readonly PlannedNode[], values: ConfigValues): boolean {
  const known = nodes.filter((node) => existsSync(fileOf(node, values))).length;
  const isWithoutMore = !existsSync(join(values.dir, `shard-${nodes.length}`));
  if (known === nodes.length && isWithoutMore) return true;
  if (known === 0) return false;
  throw new ShardsRefused(
    `The folders ${join(values.dir, 'shard-*')} are those of another number of nodes. To add nodes, use --join and another folder.`,
  );
}

/**
 * Writes `nodes.conf` for each node, so that the cluster is complete as soon as its processes run.
 *
 * @param ip - Under which the nodes find each other, and clients find them.
 */
export function writeFirstState(
  nodes: readonly PlannedNode[],
  values: ConfigValues,
  { join: target, shards }: ShardOptions,
  ip: string,
): void {
  const secrets = new SystemRandom();
  const ids = nodes.map(() => secrets.hex(40));
  const shardIds = nodes.map(() => secrets.hex(40));
  const planned = nodes.map((_, i): NewNode => {
    const primary = primaryIndex(i, shards);
    const tcp = values.port > 0 ? values.port + i : 0;
    const tls = values.tlsPort > 0 ? values.tlsPort + i : 0;
    const bus = busPort(values, { tcp, tls }) + (values.clusterPort > 0 ? i : 0);
    return {
      ...{ id: ids[i] ?? '', shardId: shardIds[primary ?? i] ?? '', ip, ports: { tcp, tls, bus } },
      primaryId: primary === null ? '' : (ids[primary] ?? ''),
    };
  });
  for (const [i, state] of newCluster(planned, target === null).entries()) {
    const node = nodes[i];
    if (node === undefined) continue;
    mkdirSync(node.folder, { recursive: true });
    writeFileSync(fileOf(node, values), writeNodesConf(state));
  }
}

/** The address that all nodes listen at, if the settings name one: else they listen at all. */
export function boundIp({ bind }: ConfigValues): string | undefined {
  return bind.find((word) => isIP(word) !== 0 && word !== '0.0.0.0' && word !== '::');
}

/**
 * The address of this machine for clients and other nodes. While only clients of this machine are let in, it is the one
 * that only they can use.
 */
export function announcedIp(values: ConfigValues): string {
  const { clusterAnnounceIp, protectedMode, requirepass } = values;
  const known = clusterAnnounceIp || boundIp(values);
  if (known !== undefined) return known;
  if (protectedMode && requirepass === '') return LOOPBACK_ADDRESS;
  const found = Object.values(networkInterfaces())
    .flat()
    .find((one) => one?.family === 'IPv4' && !one.internal);
  return found?.address ?? LOOPBACK_ADDRESS;
}
