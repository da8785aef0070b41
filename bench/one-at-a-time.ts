/** How fast are short values, when each client waits for its reply? Runs a quarter of the requests. */
import { compareWithReference, USUAL } from './compare.js';
import { fill, GET, SET } from './load.js';
import type { BenchOptions } from './options.js';

export async function oneAtATime({ rounds, requests, summary }: BenchOptions): Promise<void> {
  const load = {
    ...USUAL,
    rounds,
    summary,
    requests: Math.ceil(requests / 4),
    pipeline: 1,
    valueBytes: 32,
  };
  await compareWithReference('SET, 32 bytes, one at a time', { ...load, command: SET });
  const prepare = (port: number) => fill(port, load.keys, load.valueBytes);
  await compareWithReference('GET, 32 bytes, one at a time', { ...load, command: GET, prepare });
}
