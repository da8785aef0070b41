/** Judges whether one key may be a mistake for another, and finds where keys differ. Keys are byte strings. */

const SEPARATORS = /[:._/|{} -]+/;
/** What a missing value turns into. */
const NO_VALUE = /^(undefined|null|nan|none|nil|\[object(promise|object)\]|)$/;
const MAX_TYPOS = 2;
const MAX_WORD_BYTES = 64;

export const LIKENESS = { none: 0, loose: 1, close: 2 } as const;
export type Likeness = (typeof LIKENESS)[keyof typeof LIKENESS];

export const partsOfKey = (key: string): string[] =>
  key.toLowerCase().replaceAll('[object ', '[object').split(SEPARATORS);

/**
 * `close`: they differ by case, separators, order, a prefix, a typo or a missing value. `loose`: by one part, as the keys
 * of two users or queues do.
 */
export function likenessOf(a: readonly string[], b: readonly string[]): Likeness {
  const { end, start } = sharedEnds(a, b);
  const [ownA, ownB] = [a.slice(start, a.length - end), b.slice(start, b.length - end)];
  const [x, y] = [ownA.join(''), ownB.join('')];
  if (ownA.length === 0 || ownB.length === 0)
    return end > 0 || x === y ? LIKENESS.close : LIKENESS.loose;
  if (x === y && !/\d/.test(x)) return LIKENESS.close;
  if (ownA.length > 1 && ownA.toSorted().join() === ownB.toSorted().join()) return LIKENESS.close;
  const hasContext = start + end > 0;
  if (hasContext && (NO_VALUE.test(x) || NO_VALUE.test(y))) return LIKENESS.close;
  const areIds = /\d/.test(x) && /\d/.test(y);
  if (!areIds && isTypo(x, y)) return LIKENESS.close;
  const isOnePart = Math.min(ownA.length, ownB.length) === 1 && ownA.length + ownB.length <= 3;
  return hasContext && isOnePart && (end > 0 || areIds) ? LIKENESS.loose : LIKENESS.none;
}

/** How many elements two lists or texts share at their start, and then at their end. */
export function sharedEnds(
  a: ArrayLike<string>,
  b: ArrayLike<string>,
): { start: number; end: number } {
  const most = Math.min(a.length, b.length);
  let [start, end] = [0, 0];
  while (start < most && a[start] === b[start]) start++;
  while (start + end < most && a[a.length - 1 - end] === b[b.length - 1 - end]) end++;
  return { start, end };
}

/** An abbreviation counts too. */
function isTypo(a: string, b: string): boolean {
  const shorter = Math.min(a.length, b.length);
  if (shorter < 3 || Math.max(a.length, b.length) > MAX_WORD_BYTES) return false;
  if (a.startsWith(b) || b.startsWith(a)) return true;
  return isWithinEdits(a, b, shorter < 6 ? 1 : MAX_TYPOS);
}

/** An edit inserts, deletes or replaces a character, or swaps two. */
function isWithinEdits(a: string, b: string, edits: number): boolean {
  if (a === b) return true;
  if (edits === 0 || Math.abs(a.length - b.length) > edits) return false;
  const { start } = sharedEnds(a, b);
  const rest = (i: number, j: number) =>
    isWithinEdits(a.slice(start + i), b.slice(start + j), edits - 1);
  const isSwap = a[start] === b[start + 1] && a[start + 1] === b[start];
  return rest(1, 1) || rest(1, 0) || rest(0, 1) || (isSwap && rest(2, 2));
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
