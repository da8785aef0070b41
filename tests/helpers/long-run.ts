/**
 * The switch between the usual size of a test and its full size, in `npm run test:long`, which sets `LONG_RUN`. Besides
 * the system tier, the long run takes the quick files that import this module, seeded.ts or properties.ts.
 */
export const IS_LONG_RUN = Boolean(process.env.LONG_RUN);

/** A number of seeds, rounds or keys: `short` as a rule, `long` in the long run. */
export function runSize<T>(short: T, long: T): T {
  return IS_LONG_RUN ? long : short;
}

/** Options of a test that only the long run has time for: `t.test(name, LONG_RUN_ONLY, …)`. */
export const LONG_RUN_ONLY = { skip: IS_LONG_RUN ? false : 'only in the long run' };
