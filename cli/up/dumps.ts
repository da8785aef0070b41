/**
 * Notices an RDB file that someone has copied among the data of `up`. A server loads its AOF, and would ignore that file.
 * The record of `up` has a stamp for each file that the servers have read or written.
 */
import { hash } from 'node:crypto';
import { join, relative } from 'node:path';
import { readHead } from '../../persistence/disk.js';
import { SystemDisk } from '../../persistence/system-disk.js';
import { lastUp } from '../../project/development.js';
import { isThere } from '../../runtime/probes.js';
import type { ExecArguments } from '../exec/arguments.js';
import { placeData } from '../exec/data-places.js';
import type { RunPlan } from '../exec/run-plan.js';
import type { RunningServer } from '../exec/running-server.js';
import { type ExecSetup, hasNodes } from '../exec/setup.js';
import { shown } from './data.js';

const pathIn = ({ plan: { config } }: ExecSetup, name: 'appenddirname' | 'dbfilename'): string =>
  join(config.path('dir'), config.path(name));

/** The start of a file has the time of its save, and survives a copy of the whole directory. Empty if the file is missing. */
function stampOf(path: string): string {
  const disk = new SystemDisk();
  const size = disk.stat(path)?.size;
  return size === undefined
    ? ''
    : `${size} ${hash('sha256', readHead(disk, path, 4096)).slice(0, 16)}`;
}

/** @throws {Error} When a server would start without reading such a file, or the record cannot tell whose some data is. */
export function checkDumps(home: string, plan: RunPlan, args: ExecArguments): void {
  const stamps = lastUp(home)?.dumps ?? {};
  for (const setup of placeData(plan, args).servers) {
    const [dump, aof] = [pathIn(setup, 'dbfilename'), pathIn(setup, 'appenddirname')];
    const known = stamps[relative(home, dump)];
    if (known === undefined || !isThere(aof) || ['', known].includes(stampOf(dump))) continue;
    throw new Error(
      [
        `up has not written ${shown(dump)}, and would not load it, because the server has data in ${shown(aof)}.`,
        '  To use the file instead of that data:',
        `    mv ${shown(aof)} ${shown(`${aof}.old`)}`,
        '  To keep that data, move the file away.',
      ].join('\n'),
    );
  }
}

/** Call it when the servers have started. @returns A function that gives the current value of `UpRecord.dumps`. */
export function followDumps(
  home: string,
  running: readonly RunningServer[],
): () => Record<string, string> {
  const stamps = { ...lastUp(home)?.dumps };
  const seen = new Map<ExecSetup, string>();
  return () => {
    for (const { deployment, setup } of running.filter((one) => !hasNodes(one.setup))) {
      const { primaryLink, rdbSave } = deployment.primary.engine;
      const writes = `${rdbSave.lastSavedAtMs} ${primaryLink.fullSyncs}`;
      const path = pathIn(setup, 'dbfilename');
      if (seen.get(setup) !== writes) stamps[relative(home, path)] = stampOf(path);
      seen.set(setup, writes);
    }
    return { ...stamps };
  };
}
