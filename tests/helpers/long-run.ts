/**
 * Tests have three sizes: the usual one, that of the long run (`--long`, which `.ci/run` uses), and that of the full
 * run before a release (`--full`). A full run is also a long run.
 */
export const IS_FULL_RUN = Boolean(process.env.FULL_RUN);
export const IS_LONG_RUN = IS_FULL_RUN || Boolean(process.env.LONG_RUN);

/** Selects a number of seeds, rounds or keys, or a list of variants, for the current run. */
export function runSize<T>(short: T, long: T, full = long): T {
  if (IS_FULL_RUN) return full;
  return IS_LONG_RUN ? long : short;
}

/** Options of a test that only the long run has time for: `t.test(name, LONG_RUN_ONLY, …)`. */
export const LONG_RUN_ONLY = { skip: IS_LONG_RUN ? false : 'only in the long run' };

/** Options of a test that runs only before a release, such as a variant for another runner or installer. */
export const FULL_RUN_ONLY = { skip: IS_FULL_RUN ? false : 'only in the full run' };
