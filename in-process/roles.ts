/**
 * Which node of a server with Sentinels is the primary. Each node keeps its own files, so the next startup has to know whose are
 * the newest. One file says so for all nodes, because a crash must not leave two primaries.
 */
import { join } from 'node:path';
import { replaceFile } from '../persistence/replace-file.js';
import { SystemDisk } from '../persistence/system-disk.js';
import { readTextFile } from '../persistence/text-file.js';
import { hasData } from '../project/data-directory.js';
import { orElse } from '../runtime/probes.js';
import type { StartupPlan } from './plan.js';

const ROLES = 'roles.json';
/** Version 2.0.0 has left this file if it was killed after a failover. It holds only the number. */
const PROMOTED = 'promoted';

/** The number of the node whose files the primary loads: 0 for `dir` itself, or that of `replica-N`. @throws {Error} When they are missing. */
export function storedPrimary({ config, isTemporary, sourceDir }: StartupPlan): number {
  const dir = isTemporary ? sourceDir : config.path('dir');
  const paths = dir === undefined ? [] : [PROMOTED, ROLES].map((name) => join(dir, name));
  const path = paths.find((one) => new SystemDisk().stat(one) !== null);
  if (path === undefined) return 0;
  const text = readTextFile(path);
  const stored = orElse(undefined, () => JSON.parse(text));
  const primary: unknown = stored?.primary ?? stored;
  if (!Number.isSafeInteger(primary)) throw new Error(`${path} must hold {"primary": number}`);
  const names = [config.path('dbfilename'), config.path('appenddirname')];
  // An empty primary would erase its replicas.
  if (primary !== 0 && !hasData(join(dir as string, `replica-${primary}`), names))
    throw new Error(
      `${path} names replica-${primary}, which has no data. Restore that directory, or name another node there`,
    );
  return primary as number;
}

/** @throws {Error} The system's. */
export function storePrimary({ config }: StartupPlan, primary: number): void {
  const [disk, dir] = [new SystemDisk(), config.path('dir')];
  replaceFile(disk, join(dir, ROLES), `${JSON.stringify({ primary })}\n`);
  if (disk.stat(join(dir, PROMOTED)) === null) return;
  disk.remove(join(dir, PROMOTED));
  disk.syncFolder(dir);
}
