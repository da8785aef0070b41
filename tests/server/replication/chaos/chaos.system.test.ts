/**
 * Servers that replicate from each other, while links break and servers are promoted and restarted, in virtual time.
 *
 * Each seed is one run. The environment variables `SEED` and `COUNT` (of seeds) select other runs, as does
 * `npm run fuzz -- replicas`. The steps of a run that fails are shortened, and printed.
 */
import t from 'tap';
import { simulationSeeds } from '../../../helpers/seeded.js';
import { runReplicas } from './run-many.js';
import { faultOf } from './trial.js';

const SEEDS = simulationSeeds(2, 50, 500);

// A run takes half a second, and up to ten on a busy machine. A failing one is repeated many times.
t.setTimeout(300_000 + SEEDS.length * 10_000);

t.test(`replicas agree after each of ${SEEDS.length} runs`, async (t) => {
  const faults: string[] = [];
  await runReplicas(
    (i) => SEEDS[i],
    SEEDS.length,
    (fault) => {
      if (fault !== null) faults.push(fault);
    },
  );
  t.strictSame(faults, []);
});

t.test('a seed that attaches a chain of replicas to a former primary', async (t) => {
  t.equal(await faultOf(7_060_709, 2000, 0), null);
});
