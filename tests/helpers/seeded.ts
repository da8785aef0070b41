/** Reproducible random numbers: each test prints its seed, and the environment variable SEED repeats it. */
import { Random } from '../../datatypes/random.js';

/** The methods of a tap test that are used here. */
interface Test {
  comment(text: string): void;
}

/** Creates a random number generator and prints its seed. */
export function seeded(t: Test): Random {
  const seed = Number(process.env.SEED ?? Date.now() % 1_000_000_000);
  t.comment(`SEED=${seed}`);
  return new Random(seed);
}

/** A random element of a list. */
export function oneOf<T>(random: Random, list: readonly T[]): T {
  return list[random.int(list.length)] as T;
}
