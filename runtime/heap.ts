/** Measures V8's heap, and makes room in it. `HeapGuard` in datatypes/heap.ts has the rules that a server follows. */
import v8 from 'node:v8';
import vm from 'node:vm';
import { resourceLimits } from 'node:worker_threads';

export const MIB = 1024 * 1024;
/** The share of the old generation that requests may fill. */
export const WORK_SHARE = 0.75;
/** Headroom required after a GC, as a share of the live heap. Without it, the next GC would follow immediately. */
const SLACK = 1 / 8;
/** The largest young generation that V8 chooses by itself. */
const MAX_YOUNG_BYTES = 96 * MIB;

/**
 * Returns a lower bound for the size of the old generation. The process aborts when that generation is full.
 *
 * V8 reports only the limit of both generations together, so their shares are taken from Node's options.
 *
 * @param options - NODE_OPTIONS, followed by the command-line options. If an option is repeated, the last one wins.
 */
export function oldGenerationBytes(heapLimit: number, options: string): number {
  const option = (name: string) => {
    const values = options.replaceAll('_', '-').matchAll(new RegExp(`-${name}[= ](\\d+)`, 'g'));
    return Number([...values].at(-1)?.[1] ?? 0);
  };
  const oldSpaceMib = option('max-old-space-size');
  const semiSpaceMib = option('max-semi-space-size');
  const isPercentage = option('max-old-space-size-percentage') > 0;
  if (oldSpaceMib > 0 && !isPercentage) return Math.min(oldSpaceMib * MIB, heapLimit);
  if (semiSpaceMib > 0) {
    // The young generation is three semi-spaces, each rounded up to a power of two.
    const youngBytes = 3 * 2 ** Math.ceil(Math.log2(semiSpaceMib)) * MIB;
    return Math.max(heapLimit - youngBytes, heapLimit / 8);
  }
  // By default, V8 gives a small heap a small young generation.
  const maxYoungShare = isPercentage ? 0.75 : 0.25;
  return heapLimit - Math.min(MAX_YOUNG_BYTES, heapLimit * maxYoungShare);
}

/** The size of the old generation: the limit of the heap. */
export const OLD_BYTES = Math.min(
  oldGenerationBytes(
    v8.getHeapStatistics().heap_size_limit,
    [process.env.NODE_OPTIONS ?? '', ...process.execArgv].join(' '),
  ),
  (resourceLimits.maxOldGenerationSizeMb ?? Number.POSITIVE_INFINITY) * MIB,
);

/** The used heap in bytes, including garbage. */
export function heapBytes(): number {
  return v8.getHeapStatistics().used_heap_size;
}

export type HasRoom = (bytes: number) => boolean;

/** Objects that may be dropped at any time, even while a command uses them. */
export interface HeapCache {
  /** Drops objects to free about `bytes`. Returns false if there is nothing left to drop. */
  shrink(bytes: number): boolean;
}

/** The heap belongs to the process, so this holds the caches of all its servers, without keeping them alive. */
const caches = new Set<WeakRef<HeapCache>>();

export function registerCache(cache: HeapCache): void {
  for (const one of caches) if (one.deref() === undefined) caches.delete(one);
  caches.add(new WeakRef(cache));
}

/** Whether a request may allocate `bytes` more. Collects garbage and drops caches if necessary. */
export function heapHasRoom(bytes: number): boolean {
  return shrinkHeapTo(OLD_BYTES * WORK_SHARE - bytes, SLACK);
}

/** Tries to bring heap usage down to `limit`, by increasingly expensive steps. Returns whether that succeeded. */
export function shrinkHeapTo(limit: number, slack: number): boolean {
  if (heapBytes() <= limit) return true;
  if (limit <= 0) return false;
  // Most garbage is young, and much quicker to collect.
  collectGarbage('minor');
  if (heapBytes() <= limit) return true;
  for (;;) {
    collectGarbage();
    const missingBytes = heapBytes() - limit / (1 + slack);
    if (missingBytes <= 0) return true;
    const shrunk = [...caches].filter((one) => one.deref()?.shrink(missingBytes));
    if (shrunk.length === 0) return false;
  }
}

type Collector = (options?: { readonly type: 'minor' }) => void;

/** V8's `gc` belongs to the process, and is looked up once: that takes milliseconds. */
let collect: Collector | undefined;

/** A major collection takes some milliseconds, and more with a large heap. */
export function collectGarbage(type: 'minor' | 'major' = 'major'): void {
  collect ??= findCollector();
  if (type === 'minor') collect({ type });
  else collect();
}

/** Only contexts that are made while `--expose-gc` is on see V8's `gc`. The flag is left as the host has set it. */
function findCollector(): Collector {
  const find = () => vm.runInNewContext('globalThis.gc') as Collector | undefined;
  let found = find();
  if (found === undefined) {
    v8.setFlagsFromString('--expose-gc');
    found = find();
    v8.setFlagsFromString('--no-expose-gc');
  }
  return found ?? (() => {});
}
