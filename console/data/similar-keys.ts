/** Finds the keys that resemble another, and where keys differ. Keys are byte strings. */

const MAX_NEAREST = 3;
/** The share of the pairs of neighboring bytes that two names must have in common. */
const MIN_LIKENESS = 0.4;
/** Relative to the nearest name. */
const MAX_DISTANCE_RATIO = 2;
const MAX_COMPARED_BYTES = 256;

/** Compares pairs of bytes, so that case and the order of parts matter little. */
export class NearestNames {
  private readonly names: readonly (readonly [name: string, pairs: Uint16Array])[];

  constructor(names: readonly string[]) {
    this.names = [...new Set(names)].map((name) => [name, sortedPairs(name)]);
  }

  /** The nearest first, without `name` itself. */
  to(name: string): string[] {
    const own = sortedPairs(name);
    const near = this.names
      .map(([other, pairs]) => ({ other, distance: 1 - likenessOf(own, pairs) }))
      .filter(({ distance, other }) => other !== name && distance <= 1 - MIN_LIKENESS)
      .sort((a, b) => a.distance - b.distance)
      .slice(0, MAX_NEAREST);
    const limit = MAX_DISTANCE_RATIO * (near[0]?.distance ?? 0);
    return near.filter(({ distance }) => distance <= limit).map(({ other }) => other);
  }
}

function sortedPairs(name: string): Uint16Array {
  const text = `:${name.slice(-MAX_COMPARED_BYTES).toLowerCase()}:`;
  const pairAt = (_: unknown, i: number) => (text.charCodeAt(i) << 8) | text.charCodeAt(i + 1);
  return Uint16Array.from({ length: text.length - 1 }, pairAt).sort();
}

function likenessOf(a: Uint16Array, b: Uint16Array): number {
  let shared = 0;
  for (let i = 0, j = 0; i < a.length && j < b.length;) {
    const difference = (a[i] as number) - (b[j] as number);
    if (difference === 0) shared++;
    if (difference <= 0) i++;
    if (difference >= 0) j++;
  }
  return (2 * shared) / (a.length + b.length);
}

/** How many bytes two texts share at their start, and then at their end. */
export function sharedEnds(a: string, b: string): { start: number; end: number } {
  const most = Math.min(a.length, b.length);
  let [start, end] = [0, 0];
  while (start < most && a[start] === b[start]) start++;
  while (start + end < most && a[a.length - 1 - end] === b[b.length - 1 - end]) end++;
  return { start, end };
}

/** A shorter key is shown whole. */
const LONG_KEY_BYTES = 36;
/** The bytes that stay at the start and the end of a long key, and before and after a place where it differs. */
const KEPT = { start: 6, end: 8, before: 6, after: 8 } as const;
const MIN_DROPPED_BYTES = 5;
const ELLIPSIS = '\xe2\x80\xa6';

/** Shortens long keys so that they stay distinct. */
export class KeyShortener {
  private readonly indexes: ReadonlyMap<string, number>;
  /** For each key in sorted order, the length of the prefix that it shares with the one before. */
  private readonly shared: readonly number[];

  constructor(keys: Iterable<string>) {
    const sorted = [...new Set(keys)].sort();
    this.indexes = new Map(sorted.map((key, i) => [key, i]));
    this.shared = sorted.map((key, i) => sharedEnds(key, sorted[i - 1] ?? '').start);
  }

  has(key: string): boolean {
    return this.indexes.has(key);
  }

  /** Any other text is returned as it is. */
  shorten(key: string): string {
    const index = this.indexes.get(key);
    if (index === undefined || key.length <= LONG_KEY_BYTES) return key;
    const places: number[] = [];
    for (const [first, step] of [
      [index, -1],
      [index + 1, 1],
    ] as const) {
      for (let [i, least] = [first, Number.POSITIVE_INFINITY]; least > 0; i += step) {
        const shared = this.shared[i] ?? 0;
        if (shared < least) places.push(shared);
        least = Math.min(least, shared);
      }
    }
    return keptAround(key, places);
  }
}

/** Replaces what is far from these offsets, and from both ends, by an ellipsis. */
export function keptAround(key: string, places: readonly number[]): string {
  if (key.length <= LONG_KEY_BYTES) return key;
  const ranges = places.map((at) => [at - KEPT.before, at + KEPT.after] as const);
  let [result, end] = ['', 0];
  for (const [from, to] of [
    [0, KEPT.start],
    ...ranges.sort((a, b) => a[0] - b[0]),
    [key.length - KEPT.end, key.length],
  ] as const) {
    const start = from - end < MIN_DROPPED_BYTES ? end : characterStart(key, from);
    const next = Math.max(end, characterStart(key, to));
    result += (start > end ? ELLIPSIS : '') + key.slice(start, next);
    end = next;
  }
  return result;
}

/** The offset at or before `at` that is not inside a character of UTF-8. */
export function characterStart(bytes: string, at: number): number {
  let start = at;
  while (start > Math.max(0, at - 3) && /[\x80-\xbf]/.test(bytes.charAt(start))) start--;
  return start;
}
