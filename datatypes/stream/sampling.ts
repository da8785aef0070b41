/** Estimates for MEMORY USAGE. */

/** Estimates the total size of all items from the first `samples` of them; with 0, from all. */
export function sampledSum<T>(
  items: Iterable<T> & { readonly size: number },
  samples: number,
  bytesOf: (item: T) => number,
): number {
  let seen = 0;
  let sum = 0;
  for (const item of items) {
    sum += bytesOf(item);
    if (++seen === samples) return Math.round((sum / seen) * items.size);
  }
  return sum;
}
