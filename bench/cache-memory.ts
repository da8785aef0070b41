/** How large does a process with `maxmemory 500mb` get, while values of ever other types and sizes drive out the old? */
import { USUAL } from './compare.js';
import { NUMBER, runLoad, VALUE } from './load.js';
import { report, title } from './report.js';
import { type MeasuredServer, withBoth } from './servers.js';

const SETTINGS = ['--maxmemory', '500mb', '--maxmemory-policy', 'allkeys-lru'] as const;
const VALUE_BYTES = [100, 5000, 700, 60_000, 30];
/** The values of one load are this large together, unless that takes too many requests. */
const LOAD_BYTES = 400 * 2 ** 20;
const MAX_REQUESTS = 1_000_000;
/** The mean number of requests that go to each collection. */
const ELEMENTS = 4;

const COMMANDS = [
  ['SET', `string:${NUMBER}`, VALUE],
  ['HSET', `hash:${NUMBER}`, NUMBER, VALUE],
  ['RPUSH', `list:${NUMBER}`, VALUE],
  ['SADD', `set:${NUMBER}`, NUMBER, VALUE],
  ['ZADD', `zset:${NUMBER}`, '1', NUMBER, '2', VALUE],
  ['XADD', `stream:${NUMBER}`, '*', 'field', VALUE],
] as const;

async function peakMegabytes(server: MeasuredServer): Promise<number> {
  for (const valueBytes of VALUE_BYTES) {
    const requests = Math.min(Math.ceil(LOAD_BYTES / valueBytes), MAX_REQUESTS);
    const load = { clients: USUAL.clients, pipeline: 16, valueBytes, requests };
    const keys = Math.ceil(requests / ELEMENTS);
    for (const command of COMMANDS) await runLoad(server.port, { ...load, command, keys });
  }
  return server.peakResidentBytes() / 2 ** 20;
}

export async function cacheMemory(): Promise<void> {
  title('A cache of 500 MB with values of all types and sizes');
  await withBoth(
    async (ours, real) => {
      const peaks = { ours: [await peakMegabytes(ours)], real: [await peakMegabytes(real)] };
      report({ name: 'most resident MB', ...peaks, digits: 0 });
    },
    () => SETTINGS,
  );
}
