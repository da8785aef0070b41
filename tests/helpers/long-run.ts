/**
 * The switch between the short run (`npm test`) and the long one (`npm run test:long`, which sets `LONG_RUN`).
 * The long run takes the test files that import this module.
 */
export const IS_LONG_RUN = Boolean(process.env.LONG_RUN);

/** A number of seeds, rounds or keys: `short` in `npm test`, `long` in the long run. */
export function runSize<T>(short: T, long: T): T {
  return IS_LONG_RUN ? long : short;
}

/** Options of a test that only the long run has time for: `t.test(name, LONG_RUN_ONLY, …)`. */
export const LONG_RUN_ONLY = { skip: IS_LONG_RUN ? false : 'only in the long run' };
