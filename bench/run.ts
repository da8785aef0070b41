/** `npm run bench`: runs each benchmark on this server and on Valkey. */

import { availableParallelism, cpus } from 'node:os';
import { appendOnly } from './append-only.js';
import { applications, realistic, variedWorkloads } from './applications.js';
import { cacheChurn } from './cache-churn.js';
import { cluster } from './cluster.js';
import { clusterCost } from './cluster-cost.js';
import { container } from './container.js';
import { defaultRun } from './default-run.js';
import { encrypted } from './encrypted.js';
import { gossip } from './gossip.js';
import { growthCommands } from './growth-commands.js';
import { growthCost } from './growth-cost.js';
import { interfaces } from './interfaces/interfaces.js';
import { largeValues } from './large-values.js';
import { latency } from './latency.js';
import { limitedUser } from './limited-user.js';
import { limits } from './limits.js';
import { longPipelines } from './long-pipelines.js';
import { memoryPerKey } from './memory-per-key.js';
import { modules } from './modules.js';
import { readOptions } from './options.js';
import { pauses } from './pauses.js';
import { pipelined } from './pipelined.js';
import { repeatedReads } from './repeated-reads.js';
import { replication } from './replication.js';
import { rest } from './rest.js';
import { restart } from './restart.js';
import { searchHybrid, searchText, searchVectors } from './search.js';
import { searchPeers } from './search-peers.js';
import { startUp } from './start-up.js';
import { suite } from './suite.js';
import { snapshot, tails } from './tails.js';
import { threads } from './threads.js';
import { tools } from './tools.js';
import { waitingSuite } from './waiting-suite.js';

const BENCHMARKS = {
  applications,
  workloads: variedWorkloads,
  realistic,
  'repeated-reads': repeatedReads,
  'default-run': defaultRun,
  pipelined,
  threads,
  'large-values': largeValues,
  'cache-churn': cacheChurn,
  container,
  encrypted,
  'memory-per-key': memoryPerKey,
  'growth-commands': growthCommands,
  'growth-cost': growthCost,
  limits,
  latency,
  pauses,
  snapshot,
  tails,
  restart,
  'append-only': appendOnly,
  replication,
  cluster,
  'cluster-cost': clusterCost,
  gossip,
  'start-up': startUp,
  suite,
  'waiting-suite': waitingSuite,
  interfaces,
  tools,
  'long-pipelines': longPipelines,
  'limited-user': limitedUser,
  modules,
  rest,
  'search-vectors': searchVectors,
  'search-hybrid': searchHybrid,
  'search-text': searchText,
  'search-peers': searchPeers,
} as const;

const { options, selected, update } = readOptions(Object.keys(BENCHMARKS));
const isSelected = (name: string) => selected.length === 0 || selected.includes(name);
console.log(`${cpus()[0]?.model.trim()}, ${availableParallelism()} cores; Node ${process.version}`);
console.log(`${options.rounds} rounds of ${options.requests.toLocaleString('en')} requests`);
for (const [name, run] of Object.entries(BENCHMARKS)) {
  if (!isSelected(name)) continue;
  await run(options);
  if (update) options.figures.save();
}
options.summary.print();
