/** Simulates a container's memory limit with plain files in a private mount namespace. The kernel does not enforce it. */
import { spawnSync } from 'node:child_process';
import { mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

const UNSHARE = ['unshare', '--map-root-user', '--mount'] as const;
const GROUPS = '/sys/fs/cgroup';

/** Sets the limit of this process's groups in `directory`, or only that of the topmost group, which Node may not see. */
export function writeLimit(directory: string, bytes: number, groups: 'own' | 'top' = 'own'): void {
  const own = readFileSync('/proc/self/cgroup', 'utf8').match(/(?<=:)\/.*/g) ?? [];
  for (const path of ['/', ...(groups === 'own' ? own : [])]) {
    for (const file of [
      join(path, 'memory.max'),
      join(path, 'memory.high'),
      join('memory', path, 'memory.limit_in_bytes'),
      join('memory', path, 'memory.soft_limit_in_bytes'),
    ]) {
      mkdirSync(join(directory, file, '..'), { recursive: true });
      // A server that looks meanwhile must not find an empty file.
      writeFileSync(join(directory, 'next'), `${bytes || 'max'}\n`);
      renameSync(join(directory, 'next'), join(directory, file));
    }
  }
}

/** The words before a command that is to find its control groups in `directory`. */
export function withGroupsIn(directory: string): [string, ...string[]] {
  return [...UNSHARE, 'sh', '-ec', `mount --bind "$0" ${GROUPS}; exec "$@"`, directory];
}

export function needsContainer() {
  const [program, ...args] = withGroupsIn('/tmp');
  return {
    skip: spawnSync(program, [...args, 'true']).status !== 0 && 'it needs mount namespaces',
  };
}
