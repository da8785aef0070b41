/** Looks at the data in a directory without loading it. */
import { join } from 'node:path';
import type { Disk } from '../../persistence/disk.js';
import { type DumpHead, headOf } from '../../persistence/rdb-head.js';
import { SystemDisk } from '../../persistence/system-disk.js';
import { StartRefused } from '../../runtime/failures.js';
import { fileErrorText } from '../../runtime/strerror.js';
import type { Config } from '../config/config.js';
import type { StoredLayout } from './nodes.js';

export interface StoredData {
  /** Null without an RDB file. */
  readonly dump: DumpHead | null;
  readonly hasAof: boolean;
  /** Where the data is; undefined if there is none. An RDB file without keys does not count. */
  readonly path: string | undefined;
}

/** @throws {Error} The disk's error. */
export function storedData(disk: Disk, folder: string, config: Config): StoredData {
  const dumpPath = join(folder, config.path('dbfilename'));
  const dump = headOf(disk, dumpPath);
  const exists = (path: string): boolean => disk.stat(path) !== null;
  const name = config.path('appendfilename');
  const [aofDir, aofFile] = [join(folder, config.path('appenddirname')), join(folder, name)];
  const hasAof = [join(aofDir, `${name}.manifest`), aofFile].some(exists);
  const path = dump?.isEmpty === false ? dumpPath : [aofDir, aofFile].find(exists);
  return { dump, hasAof, path };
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
 */
export function checkStoredLayout(
  config: Config,
  dir: string,
  own: StoredLayout | null,
  warn: (text: string) => void,
): void {
  const disk = new SystemDisk();
  const attempt = <T>(look: () => T): T | undefined => {
    try {
      return look();
    } catch (error) {
      warn(`Cannot look for data that is not loaded: ${fileErrorText(error)}`);
      return undefined;
    }
  };
  const dataIn = (folder: string): string | undefined =>
    attempt(() => storedData(disk, folder, config).path);
  const find = (layout: keyof typeof WRITERS): string | undefined => {
    if (layout === 'single') return dataIn(dir);
    const folderOf = (index: number): string => join(dir, `${layout}-${index}`);
    for (let i = 0; attempt(() => disk.stat(folderOf(i))); i++)
      if (dataIn(folderOf(i))) return folderOf(i);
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
