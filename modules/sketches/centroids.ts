/**
 * The arithmetic of t-digests. A centroid stands for adjacent observations: it has their mean, and their count as its
 * weight. This file uses only operations that all JavaScript engines round identically, so that replicas agree.
 *
 * Source: Dunning, Ertl, "Computing Extremely Accurate Quantiles Using t-Digests" (2019).
 */

/** Alternating means and weights, sorted by mean. The first and last centroids are single observations. */
export type Centroids = Float64Array;

const meanAt = (centroids: Centroids, at: number) => centroids[at] as number;
const weightAt = (centroids: Centroids, at: number) => centroids[at + 1] as number;

export function totalWeight(centroids: Centroids): number {
  let total = 0;
  for (let at = 0; at < centroids.length; at += 2) total += weightAt(centroids, at);
  return total;
}

/**
 * Returns the observations in ascending order.
 *
 * @param prefix - The first observations, already sorted. Only the others need sorting.
 */
export function sortObservations(observations: Float64Array, prefix?: Float64Array): Float64Array {
  if (prefix === undefined) return observations.toSorted();
  const added = observations.subarray(prefix.length).toSorted();
  const sorted = new Float64Array(observations.length);
  let i = 0;
  let j = 0;
  while (i + j < sorted.length) {
    const next = added[j] ?? Infinity;
    // Unlike `<`, `Math.min` orders -0 before 0, as `toSorted` does.
    const smallest = Math.min(prefix[i] ?? Infinity, next);
    sorted[i + j] = smallest;
    if (Object.is(smallest, next)) j++;
    else i++;
  }
  return sorted;
}

export function centroidsOf(sorted: Float64Array): Centroids {
  const centroids = new Float64Array(2 * sorted.length).fill(1);
  for (let i = 0; i < sorted.length; i++) centroids[2 * i] = sorted[i] as number;
  return centroids;
}

export function mergeSorted(one: Centroids, other: Centroids): Centroids {
  const all = new Float64Array(one.length + other.length);
  let i = 0;
  let j = 0;
  while (i + j < all.length) {
    const takesOne = (one[i] ?? Infinity) <= (other[j] ?? Infinity);
    all[i + j] = takesOne ? meanAt(one, i) : meanAt(other, j);
    all[i + j + 1] = takesOne ? weightAt(one, i) : weightAt(other, j);
    if (takesOne) i += 2;
    else j += 2;
  }
  return all;
}

/** Interpolates linearly between `low` and `high` without computing their difference, which could overflow. */
function interpolate(low: number, high: number, fraction: number): number {
  return Math.min(Math.max(low * (1 - fraction) + high * fraction, low), high);
}

/**
 * Merges adjacent centroids in place, leaving about `2 * compression`. A centroid at quantile q may hold the fraction
 * `2 * sqrt(q * (1 - q)) / compression` of all observations, which follows the paper's scale function k1.
 */
export function compress(centroids: Centroids, compression: number): Centroids {
  const total = totalWeight(centroids);
  const limitAt = (rank: number) => (2 * Math.sqrt(rank * (total - rank))) / compression;
  let last = 0;
  let before = 0;
  for (let at = 2; at < centroids.length; at += 2) {
    const weight = weightAt(centroids, last) + weightAt(centroids, at);
    if (weight <= Math.min(limitAt(before), limitAt(before + weight))) {
      const fraction = weightAt(centroids, at) / weight;
      centroids[last] = interpolate(meanAt(centroids, last), meanAt(centroids, at), fraction);
      centroids[last + 1] = weight;
    } else {
      before += weightAt(centroids, last);
      last += 2;
      centroids[last] = meanAt(centroids, at);
      centroids[last + 1] = weightAt(centroids, at);
    }
  }
  return centroids.subarray(0, last + 2);
}

/** Binary search: the number of leading indexes below `length` that satisfy `holds`. */
function countWhile(length: number, holds: (index: number) => boolean): number {
  let low = 0;
  let high = length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (holds(middle)) low = middle + 1;
    else high = middle;
  }
  return low;
}

/**
 * Maps ranks to values with a piecewise linear function that has two points per centroid. A single observation is a
 * flat step, so that small digests are exact. For a heavier centroid, both points are at its middle rank.
 */
export class Distribution {
  readonly total: number = 0;
  readonly min: number;
  readonly max: number;
  private readonly centroids: Centroids;
  private readonly ranks: Float64Array;

  constructor(centroids: Centroids) {
    this.centroids = centroids;
    this.ranks = new Float64Array(centroids.length);
    for (let at = 0; at < centroids.length; at += 2) {
      const weight = weightAt(centroids, at);
      this.ranks[at] = this.total + (weight === 1 ? 0 : weight / 2);
      this.ranks[at + 1] = this.total + (weight === 1 ? 1 : weight / 2);
      this.total += weight;
    }
    this.min = centroids[0] ?? NaN;
    this.max = centroids.at(-2) ?? NaN;
  }

  get bytes(): number {
    return this.centroids.buffer.byteLength + this.ranks.byteLength;
  }

  /** @param rank - From 0 to `total`. */
  valueAt(rank: number): number {
    const next = countWhile(this.ranks.length, (i) => this.pointRank(i) <= rank);
    if (next === 0) return this.min;
    if (next === this.ranks.length) return this.max;
    const from = this.pointRank(next - 1);
    const low = this.pointValue(next - 1);
    const to = this.pointRank(next);
    const high = this.pointValue(next);
    return interpolate(low, high, (rank - from) / (to - from));
  }

  /** The number of observations below a value, and half of those that equal it. */
  rankOf(value: number): number {
    const below = countWhile(this.ranks.length, (i) => this.pointValue(i) < value);
    const upTo = countWhile(this.ranks.length, (i) => this.pointValue(i) <= value);
    if (below < upTo) return (this.pointRank(below) + this.pointRank(upTo - 1)) / 2;
    if (below === 0) return 0;
    if (below === this.ranks.length) return this.total;
    const from = this.pointRank(below - 1);
    const low = this.pointValue(below - 1);
    const to = this.pointRank(below);
    const high = this.pointValue(below);
    const scale = Number.isFinite(high - low) ? 1 : 0.5;
    return interpolate(from, to, (value * scale - low * scale) / (high * scale - low * scale));
  }

  /** The mean of the observations from one rank up to another. */
  meanBetween(first: number, end: number): number {
    const { centroids } = this;
    // Scale down if the sum could overflow. Multiplying by a power of two loses no precision.
    const scale = Math.max(-this.min, this.max) > 2 ** 960 ? 2 ** -64 : 1;
    let rank = 0;
    let sum = 0;
    for (let at = 0; at < centroids.length; at += 2) {
      const within = Math.min(rank + weightAt(centroids, at), end) - Math.max(rank, first);
      if (within > 0) sum += within * scale * meanAt(centroids, at);
      rank += weightAt(centroids, at);
    }
    return sum / (end - first) / scale;
  }

  private pointRank(i: number): number {
    return this.ranks[i] as number;
  }

  private pointValue(i: number): number {
    return meanAt(this.centroids, i & ~1);
  }
}
