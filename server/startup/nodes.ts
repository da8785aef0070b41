/** What differs between the nodes of a cluster that starts as a whole: with `--shards`, `exec --shards` or `createCluster`. */
import { join } from 'node:path';
import { fileErrorText } from '../../persistence/strerror.js';
import { SystemDisk } from '../../persistence/system-disk.js';
import type { Config } from '../config/config.js';
import { DATA_NAMES } from '../config/file-path.js';
import type { ParameterName } from '../config/parameters/table.js';
import { StartRefused } from '../context/failures.js';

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

/** @internal */
export function settingsOfNode(config: Config, index: number, count: number): OwnSettings {
  const { httpOrigins, httpPort } = config.values;
  const settings = portsOfNode(config, index).set('cluster-enabled', 'yes');
  if (httpPort === 0) return settings;
  // The console of each node connects to those of the others.
  const origins = Array.from({ length: count }, (_, i) => `:${httpPort + i}`);
  return settings.set('http-origins', [...httpOrigins, ...origins].join(' '));
}

const WRITERS = {
  single: 'a single server',
  shard: "the standalone server's --shards",
  node: 'exec --shards or createCluster',
};

/**
 * Looks for data that was stored in another layout.
 *
 * @param own - Null for a single server.
 * @param warn - Is told of such data if the directory also has some in the server's own layout.
 * @throws {StartRefused} When the server would start empty beside it.
 * @internal
 */
export function checkStoredLayout(
  config: Config,
  dir: string,
  own: StoredLayout | null,
  warn: (text: string) => void,
): void {
  const exists = (path: string): boolean => {
    try {
      return new SystemDisk().stat(path) !== null;
    } catch (error) {
      warn(`Cannot look for data that is not loaded: ${fileErrorText(error)}`);
      return false;
    }
  };
  const dataIn = (folder: string): string | undefined =>
    DATA_NAMES.map((name) => join(folder, config.path(name))).find(exists);
  const find = (layout: keyof typeof WRITERS): string | undefined => {
    if (layout === 'single') return dataIn(dir);
    const folderOf = (index: number): string => join(dir, `${layout}-${index}`);
    for (let i = 0; exists(folderOf(i)); i++) if (dataIn(folderOf(i))) return folderOf(i);
    return undefined;
  };
  for (const layout of ['shard', 'node', 'single'] as const) {
    // `--shards` can join a single server, and checks that itself.
    if (layout === (own ?? 'single') || (layout === 'single' && own === 'shard')) continue;
    const path = find(layout);
    if (path === undefined) continue;
    const text = `${path} is from ${WRITERS[layout]}, and is not loaded.`;
    if (find(own ?? 'single') !== undefined) warn(text);
    else
      throw new StartRefused(
        `${text} To use that data, start as before. To start empty, choose another dir.`,
      );
  }
}
