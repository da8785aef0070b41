/** What differs between the nodes of a cluster that starts as a whole: with `--shards`, `exec --shards` or `createCluster`. */
import { join } from 'node:path';
import { fileErrorText } from '../../persistence/strerror.js';
import { SystemDisk } from '../../persistence/system-disk.js';
import type { Config } from '../config/config.js';
import type { ParameterName } from '../config/parameters/table.js';

/**
 * How the nodes store their data, by the prefix of their directories. A `shard` is a process, and has a `nodes.conf`. A
 * `node` runs inside a program, and `cluster-layout.json` has the slots of all.
 *
 * @internal
 */
export type StoredLayout = 'shard' | 'node';

/** @internal */
export type OwnSettings = Map<ParameterName, string | number>;

/** Each node has the next one of these, unless it is 0. @internal */
export const NODE_PORTS: readonly ParameterName[] = [
  'port',
  'tls-port',
  'http-port',
  'cluster-port',
  'cluster-announce-port',
  'cluster-announce-tls-port',
  'cluster-announce-bus-port',
  'cluster-announce-client-port',
  'cluster-announce-client-tls-port',
  'replica-announce-port',
];

/** @internal */
export function directoryOfNode(config: Config, layout: StoredLayout, index: number): string {
  return join(config.path('dir'), `${layout}-${index}`);
}

/** @internal */
export function portsOfNode(config: Config, index: number, names = NODE_PORTS): OwnSettings {
  const used = names.filter((name) => config.text(name) !== '0');
  return new Map(used.map((name) => [name, Number(config.text(name)) + index]));
}

/** @param layout - Null if the nodes store nothing. @internal */
export function settingsOfNode(
  config: Config,
  layout: StoredLayout | null,
  index: number,
  count: number,
): OwnSettings {
  const { httpOrigins, httpPort } = config.values;
  const settings = portsOfNode(config, index).set('cluster-enabled', 'yes');
  if (layout !== null) settings.set('dir', directoryOfNode(config, layout, index));
  if (httpPort === 0) return settings;
  // The console of each node connects to those of the others.
  const origins = Array.from({ length: count }, (_, i) => `:${httpPort + i}`);
  return settings.set('http-origins', [...httpOrigins, ...origins].join(' '));
}

/**
 * The warnings for data in `dir` that was stored in another layout.
 *
 * @param own - Null for a single server, and `none` for a cluster that stores nothing.
 * @internal
 */
export function unloadedData(config: Config, own: StoredLayout | 'none' | null): string[] {
  const [shard, node] = [directoryOfNode(config, 'shard', 0), directoryOfNode(config, 'node', 0)];
  const warnings: string[] = [];
  const exists = (path: string) => {
    try {
      return new SystemDisk().stat(path) !== null;
    } catch (error) {
      warnings.push(`Cannot look for data that is not loaded: ${fileErrorText(error)}`);
      return false;
    }
  };
  if (own !== 'shard' && exists(shard)) {
    warnings.push(
      own === null
        ? `${shard} belongs to a cluster: without --shards, its data is not loaded.`
        : `${shard} is from the standalone server's --shards, and is not loaded.`,
    );
  }
  if (own !== 'node' && exists(node)) {
    const origin = own === 'shard' ? 'exec --shards or createCluster' : 'a run with --shards';
    const reason = own === 'none' ? ', because neither save nor appendonly is set' : '';
    warnings.push(`${node} is from ${origin}, and is not loaded${reason}.`);
  }
  // `--shards` rejects a single server's files, or warns, by itself.
  const names = own === 'node' ? [config.path('dbfilename'), config.path('appenddirname')] : [];
  const single = names.map((name) => join(config.path('dir'), name)).find(exists);
  if (single !== undefined)
    warnings.push(`${single} is from a run without --shards, and is not loaded.`);
  return warnings;
}
