/** How fast is a server with `maxmemory` and `allkeys-lru`: while it has room, and when each new key evicts another? */
import { compareWithReference, USUAL } from './compare.js';
import { fill, GET, SET } from './load.js';
import type { BenchOptions } from './options.js';

/** The usual number of keys takes about 85 MB. */
const LIMITS = { 'with room': '1gb', full: '40mb' } as const;

export async function cache({ rounds, requests, summary }: BenchOptions): Promise<void> {
  const load = { ...USUAL, pipeline: 16, valueBytes: 32, rounds, summary, requests };
  const prepare = (port: number) => fill(port, load.keys, load.valueBytes);
  for (const [state, limit] of Object.entries(LIMITS)) {
    const settings = () => ['--maxmemory', limit, '--maxmemory-policy', 'allkeys-lru'];
    for (const command of [SET, GET]) {
      const name = `${command[0]} in a cache, ${state}, pipeline 16`;
      await compareWithReference(name, { ...load, command, prepare, settings });
    }
  }
}
