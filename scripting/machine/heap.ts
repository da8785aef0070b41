/** Checks of JavaScript's heap: the process ends when it is full, which no script may cause. */
import { getHeapStatistics } from 'node:v8';
import { resourceLimits } from 'node:worker_threads';

/** Largest used part of the old generation. */
const FULL = 0.75;
const MIB = 1024 * 1024;
/** The largest young generation that V8 chooses by itself: that of Node 24. Node 20 has 48 MiB, Node 26 has 96. */
const MAX_YOUNG_BYTES = 192 * MIB;

/**
 * The least size that the old generation may have: the process ends when that is full.
 *
 * V8 reports only the limit of both generations together, so their shares are taken from Node's options.
 *
 * @param options - NODE_OPTIONS and then those of the command line. The last of a name counts.
 */
export function oldGenerationBytes(heapLimit: number, options: string): number {
  const option = (name: string) => {
    const values = options.replaceAll('_', '-').matchAll(new RegExp(`-${name}[= ](\\d+)`, 'g'));
    return Number([...values].at(-1)?.[1] ?? 0);
  };
  const [old, semi] = [option('max-old-space-size'), option('max-semi-space-size')];
  const isPercentage = option('max-old-space-size-percentage') > 0;
  if (old > 0 && !isPercentage) return Math.min(old * MIB, heapLimit);
  // The young generation is three semi-spaces, each rounded up to a power of two.
  if (semi > 0)
    return Math.max(heapLimit - 3 * 2 ** Math.ceil(Math.log2(semi)) * MIB, heapLimit / 8);
  // Left alone, V8 gives a small heap a small young generation.
  return heapLimit - Math.min(MAX_YOUNG_BYTES, heapLimit * (isPercentage ? 0.75 : 0.25));
}

const OLD_BYTES = Math.min(
  oldGenerationBytes(
    getHeapStatistics().heap_size_limit,
    [process.env.NODE_OPTIONS ?? '', ...process.execArgv].join(' '),
  ),
  (resourceLimits.maxOldGenerationSizeMb ?? Number.POSITIVE_INFINITY) * MIB,
);

/**
 * Approximate memory of values in bytes: of a table, and of each slot and key in it; of a closure; of a string
 * besides its characters; of a coroutine.
 */
export const Bytes = {
  table: 160,
  slot: 16,
  key: 128,
  closure: 200,
  string: 32,
  coroutine: 2000,
} as const;

/** Whether enough of the heap stays free after allocating `bytes` more. A call takes two microseconds. */
export function heapHasRoom(bytes: number): boolean {
  return heapBytes() + bytes <= OLD_BYTES * FULL;
}

/** Used heap in bytes. It includes the server's own objects, which cannot be told from those of scripts. */
export function heapBytes(): number {
  return getHeapStatistics().used_heap_size;
}
