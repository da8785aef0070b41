/**
 * The arithmetic of t-digests. A centroid is the mean of some neighboring observations, and their number: its weight.
 * Only operations that all engines round alike are used, so that replicas agree.
 *
 * Source: Dunning, Ertl, "Computing Extremely Accurate Quantiles Using t-Digests" (2019).
 */

/** Means and weights in turn, sorted by mean. The first and the last centroid are single observations. */
export type Centroids = Float64Array;

const meanAt = (centroids: Centroids, at: number) => centroids[at] as number;
const weightAt = (centroids: Centroids, at: number) => centroids[at + 1] as number;

export function totalWeight(centroids: Centroids): number {
  let total = 0;
  for (let at = 0; at < centroids.length; at += 2) total += weightAt(centroids, at);
  return total;
}

export function centroidsOf(observations: Float64Array): Centroids {
  const [sorted, centroids] = [
    observations.toSorted(),
    new Float64Array(2 * observations.length).fill(1),
  ];
  for (let i = 0; i < sorted.length; i++) centroids[2 * i] = sorted[i] as number;
  return centroids;
}

export function joined(one: Centroids, other: Centroids): Centroids {
  const all = new Float64Array(one.length + other.length);
  for (let [i, j] = [0, 0]; i + j < all.length; ) {
    const takesOne = (one[i] ?? Infinity) <= (other[j] ?? Infinity);
    all[i + j] = takesOne ? meanAt(one, i) : meanAt(other, j);
    all[i + j + 1] = takesOne ? weightAt(one, i) : weightAt(other, j);
    if (takesOne) i += 2;
    else j += 2;
  }
  return all;
}

/** The point at `share` of the way from `low` to `high`, whose difference may be too large for a double. */
function between(low: number, high: number, share: number): number {
  return Math.min(Math.max(low * (1 - share) + high * share, low), high);
}

/**
 * Merges neighbors in place, into about twice `compression` centroids. One at the quantile q may have the share
 * `2 * sqrt(q * (1 - q)) / compression` of all observations, which is the shape of the paper's scale function k1.
 */
export function compressed(centroids: Centroids, compression: number): Centroids {
  const total = totalWeight(centroids);
  const limitAt = (rank: number) => (2 * Math.sqrt(rank * (total - rank))) / compression;
  let [last, before] = [0, 0];
  for (let at = 2; at < centroids.length; at += 2) {
    const weight = weightAt(centroids, last) + weightAt(centroids, at);
    if (weight <= Math.min(limitAt(before), limitAt(before + weight))) {
      const share = weightAt(centroids, at) / weight;
      centroids[last] = between(meanAt(centroids, last), meanAt(centroids, at), share);
      centroids[last + 1] = weight;
    } else {
      before += weightAt(centroids, last);
      last += 2;
      centroids.copyWithin(last, at, at + 2);
    }
  }
  return centroids.subarray(0, last + 2);
}

/** The number of elements of a sorted array for which `holds`, as it does for the first ones. */
function countWhile(sorted: Float64Array, holds: (element: number) => boolean): number {
  let [low, high] = [0, sorted.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (holds(sorted[middle] as number)) low = middle + 1;
    else high = middle;
  }
  return low;
}

/**
 * Values by rank, as a line through two points for each centroid. A single observation is a level step, so that small
 * digests are exact. Both points of a heavier centroid are at its middle.
 */
export class Distribution {
  readonly total: number = 0;
  readonly min: number;
  readonly max: number;
  private readonly centroids: Centroids;
  private readonly ranks: Float64Array;
  private readonly values: Float64Array;

  constructor(centroids: Centroids) {
    this.centroids = centroids;
    this.ranks = new Float64Array(centroids.length);
    this.values = centroids.map((_, at) => meanAt(centroids, at & ~1));
    for (let at = 0; at < centroids.length; at += 2) {
      const weight = weightAt(centroids, at);
      this.ranks[at] = this.total + (weight === 1 ? 0 : weight / 2);
      this.ranks[at + 1] = this.total + (weight === 1 ? 1 : weight / 2);
      this.total += weight;
    }
    this.min = this.values[0] ?? NaN;
    this.max = this.values.at(-1) ?? NaN;
  }

  /** @param rank - From 0 to `total`. */
  valueAt(rank: number): number {
    const next = countWhile(this.ranks, (one) => one <= rank);
    if (next === 0 || next === this.ranks.length) return next === 0 ? this.min : this.max;
    const [[from, low], [to, high]] = [this.point(next - 1), this.point(next)];
    return between(low, high, (rank - from) / (to - from));
  }

  /** The number of observations below a value, and half of those that equal it. */
  rankOf(value: number): number {
    const below = countWhile(this.values, (one) => one < value);
    const upTo = countWhile(this.values, (one) => one <= value);
    if (below < upTo) return (this.point(below)[0] + this.point(upTo - 1)[0]) / 2;
    if (below === 0 || below === this.values.length) return below === 0 ? 0 : this.total;
    const [[from, low], [to, high]] = [this.point(below - 1), this.point(below)];
    const scale = Number.isFinite(high - low) ? 1 : 0.5;
    return between(from, to, (value * scale - low * scale) / (high * scale - low * scale));
  }

  /** The mean of the observations from one rank up to another. */
  meanBetween(first: number, end: number): number {
    const { centroids } = this;
    // The sum could overflow, and a power of two changes no digit.
    const scale = Math.max(-this.min, this.max) > 2 ** 960 ? 2 ** -64 : 1;
    let [rank, sum] = [0, 0];
    for (let at = 0; at < centroids.length; rank += weightAt(centroids, at), at += 2) {
      const within = Math.min(rank + weightAt(centroids, at), end) - Math.max(rank, first);
      if (within > 0) sum += within * scale * meanAt(centroids, at);
    }
    return sum / (end - first) / scale;
  }

  private point(i: number): [rank: number, value: number] {
    return [this.ranks[i] as number, this.values[i] as number];
  }
}
