/** `npm run bench`: runs each benchmark on this server and on Valkey. */

import { availableParallelism, cpus } from 'node:os';
import { appendOnly } from './append-only.js';
import { applications, realistic, variedWorkloads } from './applications.js';
import { cache } from './cache.js';
import { cacheChurn } from './cache-churn.js';
import { cacheMemory } from './cache-memory.js';
import { cluster } from './cluster.js';
import { clusterCost } from './cluster-cost.js';
import { collectionMemory } from './collection-memory.js';
import { COLLECTION_ROWS, collections } from './collections.js';
import { container } from './container.js';
import { defaultRun } from './default-run.js';
import { encrypted } from './encrypted.js';
import { fullSync } from './full-sync.js';
import { gossip } from './gossip.js';
import { growthCommands } from './growth-commands.js';
import { growthCost } from './growth-cost.js';
import { growthStall } from './growth-stall.js';
import { inATest } from './in-a-test.js';
import { kilobyteValues } from './kilobyte-values.js';
import { largeValues } from './large-values.js';
import { limitedUser } from './limited-user.js';
import { longPipelines } from './long-pipelines.js';
import { memoryPerKey } from './memory-per-key.js';
import { modules } from './modules.js';
import { oneAtATime } from './one-at-a-time.js';
import { readOptions } from './options.js';
import { pauses } from './pauses.js';
import { pipelined } from './pipelined.js';
import { publishing } from './publishing.js';
import { replication } from './replication.js';
import { rest } from './rest.js';
import { restart } from './restart.js';
import { saveLoad } from './save-load.js';
import { SCRIPT_ROWS, scripts } from './scripts.js';
import { searchHybrid, searchText, searchVectors } from './search.js';
import { searchPeers } from './search-peers.js';
import { startUp } from './start-up.js';
import { suite } from './suite.js';
import { snapshot, tails } from './tails.js';
import { threads } from './threads.js';
import { wakingClients } from './waking-clients.js';

const BENCHMARKS = {
  applications,
  workloads: variedWorkloads,
  realistic,
  'default-run': defaultRun,
  pipelined,
  'one-at-a-time': oneAtATime,
  threads,
  'kilobyte-values': kilobyteValues,
  'large-values': largeValues,
  cache,
  'cache-churn': cacheChurn,
  'cache-memory': cacheMemory,
  container,
  encrypted,
  'memory-per-key': memoryPerKey,
  'collection-memory': collectionMemory,
  'growth-commands': growthCommands,
  'growth-cost': growthCost,
  'growth-stall': growthStall,
  pauses,
  snapshot,
  tails,
  'save-load': saveLoad,
  restart,
  'append-only': appendOnly,
  replication,
  cluster,
  'cluster-cost': clusterCost,
  gossip,
  'full-sync': fullSync,
  'start-up': startUp,
  suite,
  'in-a-test': inATest,
  publishing,
  'waking-clients': wakingClients,
  'long-pipelines': longPipelines,
  'limited-user': limitedUser,
  modules,
  rest,
  'search-vectors': searchVectors,
  'search-hybrid': searchHybrid,
  'search-text': searchText,
  'search-peers': searchPeers,
} as const;

const names = [
  ...Object.keys(BENCHMARKS),
  'collections',
  ...COLLECTION_ROWS,
  'scripts',
  ...SCRIPT_ROWS,
];
const { options, selected } = readOptions(names);
const isSelected = (name: string) => selected.length === 0 || selected.includes(name);
console.log(`${cpus()[0]?.model.trim()}, ${availableParallelism()} cores; Node ${process.version}`);
console.log(`${options.rounds} rounds of ${options.requests.toLocaleString('en')} requests`);
for (const [name, run] of Object.entries(BENCHMARKS)) {
  if (isSelected(name)) await run(options);
}
await collections(options, (row) => isSelected('collections') || isSelected(row));
await scripts(options, (row) => isSelected('scripts') || isSelected(row));
options.summary.print();
