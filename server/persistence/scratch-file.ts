/** RDB files that only carry data from one step to the next: those of a full sync, and of DEBUG RELOAD. */
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { newTemporaryName } from '../../persistence/disk.js';
import type { Config } from '../config/config.js';
import type { ConfigValues } from '../config/parameters/table.js';
import type { ServerContext } from '../context/context.js';

/** Whether the server keeps its data on disk by itself. */
export function persists({ appendonly, save }: ConfigValues): boolean {
  return appendonly || save.length > 0;
}

/**
 * Whether such files must not be `dbfilename`. A server that keeps no data on disk has no right to that name in a shared
 * folder: it may be a developer's dump, or another server's.
 */
export function usesScratchFiles({ sharedDir, values }: Config): boolean {
  return values.dir === sharedDir && !persists(values);
}

export interface TransitFile {
  readonly path: string;
  /** Whether it is in the system's temporary folder, and for this use alone. */
  readonly isScratch: boolean;
  /** Deletes a scratch file. Whoever has opened it can go on reading. */
  release(): void;
}

/** The file for one sync or reload: the one at `usualPath`, unless the server `usesScratchFiles`. */
export function transitFile(
  { config, disk }: Pick<ServerContext, 'config' | 'disk'>,
  usualPath: string,
): TransitFile {
  if (!usesScratchFiles(config)) return { path: usualPath, isScratch: false, release() {} };
  const path = join(tmpdir(), newTemporaryName('scratch-', 'rdb'));
  return { path, isScratch: true, release: () => disk.discard(path) };
}
