// Turns the argument of `--seeds` into values of `TREE_SEED`.

/** A simulation uses hundreds of consecutive seeds, so the runs of `--seeds` start this far apart. It is odd, to vary the parity. */
const SPACING = 10_001;

/** The tree seeds for an argument of `--seeds`, such as `7` or `1-20`. */
export function treeSeedsIn(range) {
  const [, first, last = first] = /^(\d{1,5})(?:-(\d{1,5}))?$/.exec(range) ?? [];
  const length = Number(last) - Number(first) + 1;
  if (!(length > 0)) throw new Error('--seeds takes a range between 0 and 99999, such as 1-20');
  if (process.env.SEED !== undefined) throw new Error('--seeds cannot be combined with SEED');
  return Array.from({ length }, (_, i) => (Number(first) + i) * SPACING);
}
