/** The long run (`--long`) is that of `.ci/run`. The full run (`--full`) is also a long run. */
export const IS_FULL_RUN = Boolean(process.env.FULL_RUN);
export const IS_LONG_RUN = IS_FULL_RUN || Boolean(process.env.LONG_RUN);
/** Whether this run searches for old bugs: the full run, or a long run with a chosen seed, as under `--seeds`. */
export const IS_SEARCH = IS_FULL_RUN || (IS_LONG_RUN && Boolean(process.env.TREE_SEED));

/** The name of the part, if the full run has only one: see scripts/test-parts.mjs. */
export const PART = process.env.FULL_RUN?.replace(/^1$/, '') || undefined;
/** From 0 to 3. The runner derives it from the commit, so that successive long runs take other runs of the sweeps and comparisons. */
export const QUARTER = IS_SEARCH ? 0 : Number(process.env.QUARTER ?? 0);

/** The rows of a matrix that belong to this long run's quarter: at least one. Other runs take all, as does one with a chosen count. */
export function quarterOf<T>(rows: readonly T[]): readonly T[] {
  if (!IS_LONG_RUN || IS_SEARCH || process.env.COUNT || process.env.SIMULATIONS) return rows;
  const stride = Math.min(4, rows.length);
  return rows.filter((_, i) => i % stride === QUARTER % stride);
}

/** Selects a number of seeds, rounds or keys. Only a search uses the large ones. */
export function runSize<T>(usual: T, large: T, full = large): T {
  return IS_SEARCH ? longRunSize(usual, large, full) : usual;
}

/** Like `runSize`, but large in every long run: for differential tests and lists of variants, where size adds coverage. */
export function longRunSize<T>(usual: T, large: T, full = large): T {
  if (IS_FULL_RUN) return full;
  return IS_LONG_RUN ? large : usual;
}

/** Options of a test that only the long run has time for: `t.test(name, LONG_RUN_ONLY, …)`. */
export const LONG_RUN_ONLY = { skip: IS_LONG_RUN ? false : 'only in the long run' };

/** Options of a test that only the full run has, such as a variant for another runner or installer. */
export const FULL_RUN_ONLY = { skip: IS_FULL_RUN ? false : 'only in the full run' };
