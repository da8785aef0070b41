/**
 * Servers that replicate from each other, while links break and servers are promoted and restarted, in virtual time.
 *
 * Each seed is one run. The environment variables `SEED` and `COUNT` (of seeds) select other runs, as does
 * `npm run fuzz -- replicas`. The steps of a run that fails are shortened, and printed.
 */
import t from 'tap';
import { runSize } from '../../../helpers/long-run.js';
import { runReplicas } from './run-many.js';

const SEED = Number(process.env.SEED ?? 1);
const COUNT = Number(process.env.COUNT ?? runSize(4, 500));

// A run takes half a second, and up to ten on a busy machine. A failing one is repeated many times.
t.setTimeout(300_000 + COUNT * 10_000);

t.test(`replicas agree after each of ${COUNT} runs, SEED=${SEED}`, async (t) => {
  const faults: string[] = [];
  await runReplicas(SEED, COUNT, (fault) => {
    if (fault !== null) faults.push(fault);
  });
  t.strictSame(faults, []);
});
