/** Whole life cycles on a simulated disk, clock and network. `npm run fuzz` runs seeds without end. */
import t from 'tap';
import { simulationSeeds } from '../helpers/seeded.js';
import { runTrial } from './trial.js';

const SEEDS = simulationSeeds(1, 10, 30);

t.setTimeout(1_800_000);

t.test(`files, replicas and the ledger agree in ${SEEDS.length} runs`, async (t) => {
  t.setTimeout(0);
  for (const seed of SEEDS) t.equal((await runTrial(seed)).fault, null, `SEED=${seed}`);
});
