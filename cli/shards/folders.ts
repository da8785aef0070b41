/** The nodes' folders: what is on disk is compared with what was asked for, before any node starts. */
import { basename, dirname, join } from 'node:path';
import { readNodesConf, writeNodesConf } from '../../cluster/format/nodes-conf.js';
import { type NewNode, newCluster, primaryIndex } from '../../cluster/new-cluster.js';
import { NodeFlag } from '../../cluster/packet.js';
import type { SavedNode, SavedState } from '../../cluster/saved-state.js';
import { makeFolders } from '../../persistence/disk.js';
import { replaceFile } from '../../persistence/replace-file.js';
import { SystemDisk } from '../../persistence/system-disk.js';
import { isLocked } from '../../persistence/system-lock.js';
import { readTextFile } from '../../persistence/text-file.js';
import { SystemRandom } from '../../runtime/random.js';
import { systemErrorText } from '../../runtime/strerror.js';
import type { Config } from '../../server/config/config.js';
import { directoryOfNode } from '../../server/startup/nodes.js';
import {
  checkStoredLayout,
  type StoredData,
  storedData,
} from '../../server/startup/stored-data.js';
import { exists, readDisk, type ShardOptions, ShardsRefused } from './options.js';
import type { PlannedNode } from './plan.js';

/** @throws {ShardsRefused} When the files cannot be read. */
export const storedIn = (folder: string, config: Config): StoredData =>
  readDisk((disk) => storedData(disk, folder, config));

/** @throws {ShardsRefused} When the file is missing or damaged. */
export function savedStateOf({ nodesFile }: PlannedNode, config: Config): SavedState {
  try {
    return readNodesConf(readTextFile(nodesFile), config.values.tlsCluster);
  } catch (error) {
    throw new ShardsRefused(`Cannot read ${nodesFile}: ${systemErrorText(error)}`);
  }
}

export function selfIn({ nodes }: SavedState): SavedNode {
  // `readNodesConf` accepts only files with one such line.
  return nodes.find(({ flags }) => flags & NodeFlag.myself) as SavedNode;
}

/** Whether a first startup has ended before it had written the files of all nodes, so that none has run. */
function isUnfinished(
  nodes: readonly PlannedNode[],
  missing: readonly PlannedNode[],
  config: Config,
): boolean {
  const written = nodes.filter((node) => !missing.includes(node));
  const states = written.map((node) => savedStateOf(node, config));
  if (!states.every(({ hasNeverRun }) => hasNeverRun)) return false;
  // Each attempt chooses new IDs.
  const ids = new Set(states.map((state) => selfIn(state).id));
  const lacksNodes = states.some((state) => state.nodes.some(({ id }) => !ids.has(id)));
  return lacksNodes && nodes.every(({ folder }) => storedIn(folder, config).path === undefined);
}

/**
 * Whether these nodes were started before: then they go on with the files that are there.
 *
 * @param warn - Is told of files that the cluster does not use.
 * @throws {ShardsRefused} When the files are those of other nodes, or a new cluster would pass over data.
 */
export function haveRun(
  nodes: readonly PlannedNode[],
  config: Config,
  { join: target }: ShardOptions,
  warn: (text: string) => void,
): boolean {
  const dir = config.path('dir');
  let folders = 0;
  while (exists(directoryOfNode(config, 'shard', folders))) folders++;
  const missing = nodes.filter(({ nodesFile }) => !exists(nodesFile));
  const isNew =
    missing.length === nodes.length ||
    (folders <= nodes.length && isUnfinished(nodes, missing, config));
  if (!isNew && (folders > nodes.length || missing.some(({ folder }) => !exists(folder)))) {
    throw new ShardsRefused(
      `The folders ${join(dir, 'shard-*')} are those of another number of nodes: ${folders}, not ${nodes.length}. ` +
        'Start with the earlier --shards and --replicas. To add nodes, use --join and another dir.',
    );
  }
  const lost = missing.find(({ folder }) => !isNew || storedIn(folder, config).path !== undefined);
  if (lost !== undefined) {
    throw new ShardsRefused(
      `${lost.nodesFile} is missing, so the slots of that node are unknown. Restore the file, check ` +
        'cluster-config-file, or remove all folders shard-* to begin with an empty cluster.',
    );
  }
  if (isNew && /^shard-\d+$/.test(basename(dir)) && exists(join(dir, 'nodes.conf'))) {
    throw new ShardsRefused(
      `dir is ${dir}, the folder of one node, as an earlier CONFIG REWRITE may have left it. ` +
        `Set dir to ${dirname(dir)}, and port and maxmemory to those of the whole cluster.`,
    );
  }
  const single = storedIn(dir, config).path;
  if (single !== undefined && isNew && target === null) {
    throw new ShardsRefused(
      `${single} holds the data of a single server, and the cluster would start empty. Use another dir, ` +
        'or start that server with --cluster-enabled yes and add nodes with --join: see docs/cluster.md.',
    );
  }
  if (single !== undefined)
    warn(`${single} belongs to a single server: these nodes do not load it.`);
  try {
    checkStoredLayout(config, dir, 'shard', warn);
  } catch (error) {
    throw new ShardsRefused((error as Error).message);
  }
  return !isNew;
}

/**
 * Writes `nodes.conf` for each node, so that the cluster is complete as soon as its processes run.
 *
 * @param ip - Under which the nodes find each other, and clients find them.
 */
export function writeFirstState(
  nodes: readonly PlannedNode[],
  { join: target, shards }: ShardOptions,
  ip: string,
): void {
  const secrets = new SystemRandom();
  const ids = nodes.map(() => secrets.hex(40));
  const shardIds = nodes.map(() => secrets.hex(40));
  const planned = nodes.map(({ announcedPorts }, i): NewNode => {
    const primary = primaryIndex(i, shards);
    return {
      id: ids[i] ?? '',
      shardId: shardIds[primary ?? i] ?? '',
      ip,
      ports: announcedPorts,
      primaryId: primary === null ? '' : (ids[primary] ?? ''),
    };
  });
  const states = newCluster(planned, target === null);
  for (const [i, node] of nodes.entries()) save(node, states[i] as SavedState);
}

/**
 * Writes the nodes' present addresses into their files. A node tells others of a new address, but cannot if theirs have
 * changed too.
 *
 * @param ip - Null to keep the one that they have.
 * @returns Whether any had changed.
 * @throws {ShardsRefused} When one of the nodes still runs.
 */
export function updateAddresses(
  nodes: readonly PlannedNode[],
  config: Config,
  ip: string | null,
): boolean {
  for (const { nodesFile } of nodes) {
    if (readDisk(() => isLocked(dirname(nodesFile), basename(nodesFile))))
      throw new ShardsRefused(`Another server still uses ${nodesFile}: stop it first`);
  }
  const states = nodes.map((node) => savedStateOf(node, config));
  const portsById = new Map(states.map((state, i) => [selfIn(state).id, nodes[i]?.announcedPorts]));
  let hasChanged = false;
  for (const [i, state] of states.entries()) {
    const moved = state.nodes.map((node) => {
      const ports = portsById.get(node.id);
      return ports === undefined ? node : { ...node, ip: ip ?? node.ip, ports };
    });
    const updated = { ...state, nodes: moved };
    const isMoved = writeNodesConf(updated) !== writeNodesConf(state);
    // An interrupted first startup may not have synced its last file, which must be on disk before any node runs.
    if (isMoved || state.hasNeverRun) save(nodes[i] as PlannedNode, updated);
    hasChanged ||= isMoved;
  }
  return hasChanged;
}

function save({ logFile, nodesFile }: PlannedNode, state: SavedState): void {
  const disk = new SystemDisk();
  try {
    makeFolders(disk, dirname(nodesFile));
    if (logFile !== '') makeFolders(disk, dirname(logFile));
    replaceFile(disk, nodesFile, writeNodesConf(state));
  } catch (error) {
    const reason = systemErrorText((error as Error).cause ?? error);
    throw new ShardsRefused(`Cannot write ${nodesFile}: ${reason}`);
  }
}
