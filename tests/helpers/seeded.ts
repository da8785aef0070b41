/** Reproducible random numbers. `npm test` has fixed seeds, the long run new ones, and `SEED=123` repeats a run. */
import { Random } from '../../datatypes/random.js';
import { runSize } from './long-run.js';

/** The methods of a tap test that are used here. */
interface Test {
  comment(text: string): void;
}

/** The seed of this process. */
export const SEED = Number(process.env.SEED ?? runSize(1, Date.now() % 1_000_000_000));

/** Creates a random number generator and prints its seed. */
export function seeded(t: Test): Random {
  t.comment(`SEED=${SEED}`);
  return new Random(SEED);
}

/** A random element of a list. */
export function oneOf<T>(random: Random, list: readonly T[]): T {
  return list[random.int(list.length)] as T;
}
