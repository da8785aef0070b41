/** Which nodes there are, and which settings each has for itself. */

import { isIP } from 'node:net';
import { devNull, networkInterfaces } from 'node:os';
import { basename, join, resolve, sep } from 'node:path';
import type { NodePorts } from '../../cluster/packet.js';
import { isSpecialFile } from '../../persistence/special-file.js';
import { LOOPBACK_ADDRESS } from '../../protocol/connection.js';
import { systemErrorText } from '../../runtime/strerror.js';
import { busPort, ownPorts } from '../../server/cluster/own-settings.js';
import type { Config } from '../../server/config/config.js';
import { filePath } from '../../server/config/file-path.js';
import { percentageIn } from '../../server/config/parameters/memory-share.js';
import type { ConfigValues, ParameterName } from '../../server/config/parameters/table.js';
import type { Resolver } from '../../server/context/resolver.js';
import { resolveBindAddresses } from '../../server/network/bind-addresses.js';
import { directoryOfNode, NODE_PORTS, settingsOfNode } from '../../server/startup/nodes.js';
import { exists, type ShardOptions, ShardsRefused } from './options.js';

/** One node: a process. */
export interface PlannedNode {
  /** The node's own arguments, after those that all nodes have. */
  readonly args: readonly string[];
  /** The node's port for clients, by which messages name it. */
  readonly port: number;
  /** Where it listens, and what it tells others. */
  readonly ports: NodePorts;
  readonly announcedPorts: NodePorts;
  readonly folder: string;
  readonly nodesFile: string;
  /** Empty for standard output. */
  readonly logFile: string;
}

const MAX_PORT = 65_535;

/** Files that all nodes share. A relative name begins at `dir`, unless the node's folder has a file of that name. */
const SHARED_FILES: readonly ParameterName[] = [
  'aclfile',
  'tls-alt-cert-file',
  'tls-alt-key-file',
  'tls-ca-cert-dir',
  'tls-ca-cert-file',
  'tls-cert-file',
  'tls-client-cert-file',
  'tls-client-key-file',
  'tls-dh-params-file',
  'tls-key-file',
];

/**
 * The nodes have ports from the configured one up, and share `maxmemory`. With TLS alone, `config` gets `tls-cluster`
 * and `tls-replication`.
 *
 * @param bound - The result of `boundIp`.
 * @throws {ShardsRefused} When a setting does not fit several nodes.
 */
export function planNodes(
  config: Config,
  options: ShardOptions,
  bound: string | undefined,
): readonly PlannedNode[] {
  const { values } = config;
  if (values.unixsocket !== '') throw new ShardsRefused('Several nodes cannot share a unixsocket');
  if (values.replicaof !== '') throw new ShardsRefused('replicaof is not allowed with --shards');
  if (values.port === 0 && values.tlsPort === 0) {
    throw new ShardsRefused('--shards needs a port or a tls-port');
  }
  for (const name of SHARED_FILES) {
    const path = filePath(values, config.text(name));
    // The first node would empty a pipe, and the others would start without its users or certificates.
    if (path !== devNull && isSpecialFile(path)) {
      throw new ShardsRefused(`With --shards, ${name} must be a regular file`);
    }
  }
  if (values.port === 0) {
    config.override('tls-cluster', 'yes');
    config.override('tls-replication', 'yes');
  }
  const count = options.shards * (1 + options.replicas);
  const nodes = Array.from({ length: count }, (_, i) => planNode(config, options, i, bound));
  const used = nodes.flatMap(({ ports }) => Object.values(ports)).filter((port) => port > 0);
  if (values.httpPort !== 0) used.push(...nodes.map((_, i) => values.httpPort + i));
  const highest = Math.max(...used);
  if (highest > MAX_PORT) {
    throw new ShardsRefused(`A node would need port ${highest}: use a lower port or cluster-port`);
  }
  if (new Set(used).size < used.length) {
    const names = `port, ${values.httpPort === 0 ? '' : 'http-port, '}tls-port and cluster-port`;
    throw new ShardsRefused(`${names} must be at least ${count} apart`);
  }
  return nodes;
}

function planNode(
  config: Config,
  options: ShardOptions,
  index: number,
  bound: string | undefined,
): PlannedNode {
  const { values } = config;
  const folder = directoryOfNode(config, 'shard', index);
  const nodesFile = nodesFileIn(folder, config.path('cluster-config-file'));
  const settings = ownSettings(config, options, index);
  // Nodes that have joined others keep the address under which these know them.
  if (options.join === null) settings.set('cluster-announce-ip', announcedIp(values, bound));
  if (nodesFile !== resolve(folder, config.path('cluster-config-file'))) {
    settings.set('cluster-config-file', basename(nodesFile));
  }
  const pairs = [...settings].flatMap(([name, value]) => [`--${name}`, `${value}`]);
  const first = { tcp: values.port, tls: values.tlsPort };
  const shifted = ({ bus, tcp, tls }: NodePorts): NodePorts => ({
    tcp: tcp && tcp + index,
    tls: tls && tls + index,
    bus: bus + index,
  });
  const names = [...settings.keys(), ...NODE_PORTS];
  return {
    args: [...pairs, '--shard-node', ...new Set(names)],
    port: (values.port || values.tlsPort) + index,
    ports: shifted({ ...first, bus: busPort(values, first) }),
    announcedPorts: shifted(ownPorts(values, first)),
    folder,
    nodesFile,
    logFile: values.logfile && resolve(folder, config.path('logfile')),
  };
}

/** No two nodes can share this file, so a path that leads out of the folder counts by its last part. */
function nodesFileIn(folder: string, name: string): string {
  const path = resolve(folder, name);
  return path.startsWith(folder + sep) && path === join(folder, name)
    ? path
    : join(folder, basename(name));
}

function ownSettings(config: Config, { replicas, shards }: ShardOptions, index: number) {
  const { values } = config;
  const folder = directoryOfNode(config, 'shard', index);
  const count = shards * (1 + replicas);
  const settings = settingsOfNode(config, index, count).set('dir', folder);
  settings.set('daemonize', 'no').set('supervised', 'no').set('pidfile', '');
  for (const name of SHARED_FILES) {
    const path = config.path(name);
    if (path !== '' && !exists(resolve(folder, path))) {
      settings.set(name, resolve(config.path('dir'), path));
    }
  }
  if (values.port === 0) settings.set('tls-cluster', 'yes').set('tls-replication', 'yes');
  // A primary need not wait for more replicas than it has.
  if (values.replDisklessSyncMaxReplicas === 0) {
    settings.set('repl-diskless-sync-max-replicas', replicas);
  }
  if (values.maxmemory > 0) {
    settings.set('maxmemory', percentageIn(config) ?? Math.ceil(values.maxmemory / count));
  }
  return settings;
}

/** The address that all nodes listen at, if the settings name one: else they listen at all. */
export async function boundIp(
  { bind }: ConfigValues,
  resolver: Resolver,
): Promise<string | undefined> {
  const isSpecific = (host: string): boolean =>
    isIP(host) !== 0 && host !== '0.0.0.0' && host !== '::';
  const listed = bind.find(isSpecific);
  if (listed !== undefined) return listed;
  const addresses = await resolveBindAddresses(bind, resolver);
  const failed = addresses.find(({ error }) => error !== undefined);
  if (failed !== undefined)
    throw new ShardsRefused(
      `Cannot resolve ${failed.text} in bind: ${systemErrorText(failed.error)}`,
    );
  if (addresses.some(({ host }) => host === '0.0.0.0')) return undefined;
  return addresses.find(({ host, optional }) => !optional && isSpecific(host))?.host;
}

/**
 * The address of this machine for clients and other nodes. While protected mode lets in only clients of this machine, it
 * is the loopback address.
 */
export function announcedIp(values: ConfigValues, bound: string | undefined): string {
  const { clusterAnnounceIp, protectedMode, requirepass } = values;
  const known = clusterAnnounceIp || bound;
  if (known !== undefined) return known;
  if (protectedMode && requirepass === '') return LOOPBACK_ADDRESS;
  try {
    const all = Object.values(networkInterfaces()).flat();
    return all.find((one) => one?.family === 'IPv4' && !one.internal)?.address ?? LOOPBACK_ADDRESS;
  } catch {
    throw new ShardsRefused("This machine's addresses cannot be listed: set cluster-announce-ip");
  }
}
