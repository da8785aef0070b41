/**
 * Keeps V8's heap within its limit: Node aborts when the heap is full, and all unsaved data is lost with it.
 *
 * Data lives in the arena, but some work gathers objects on the heap (the hits of a search, the values of a script),
 * and so does what clients make the server remember (subscriptions, scripts, users). Such code first names a rough size
 * to `reserve` or `retain`, and gets an OOM error when that does not fit. Nothing is given back: the sizes only decide
 * when to look. What counts is V8's own figure, which also covers garbage, other servers and the host program.
 */
import v8 from 'node:v8';
import vm from 'node:vm';
import { resourceLimits } from 'node:worker_threads';
import { HEAP_FULL } from '../protocol/refusals/common.js';

/** The share of the old generation that work may fill. From 0.8 on, V8 gives up after a few collections. */
const WORK_SHARE = 0.75;
/** The share for what stays. The rest lets requests run, and a large `Map` double its table. */
const RETAINED_SHARE = 0.5;
/** A server that has retained less than this share in its life is not why the heap is half full: its host program is. */
const BLAMELESS_SHARE = 1 / 32;
/** This share of what a collection leaves must be free as well, or the next collection would follow at once. */
const SLACK = 1 / 8;
/** The heap is measured once in so many bytes, as that takes two microseconds. */
const CREDIT_BYTES = 512 * 1024;
/** After a collection that made no room to retain, the next one waits so many times its duration. */
const BACKOFF = 20;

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

/** The size of the old generation: the limit of the heap. */
export const OLD_BYTES = Math.min(
  oldGenerationBytes(
    v8.getHeapStatistics().heap_size_limit,
    [process.env.NODE_OPTIONS ?? '', ...process.execArgv].join(' '),
  ),
  (resourceLimits.maxOldGenerationSizeMb ?? Number.POSITIVE_INFINITY) * MIB,
);

/** What an integer takes in an array, and in a `Set`, while that grows; and a small object or a view in an array. */
export const HeapBytes = { slot: 24, setEntry: 80, object: 200 } as const;

/** The used heap in bytes, with garbage. */
export function heapBytes(): number {
  return v8.getHeapStatistics().used_heap_size;
}

/** Whether work may allocate `bytes` more. If need be, garbage is collected to find out. */
export function heapHasRoom(bytes: number, share = WORK_SHARE): boolean {
  const room = OLD_BYTES * share - bytes;
  if (heapBytes() <= room) return true;
  if (room <= 0) return false;
  // Most garbage is young, and much quicker to collect.
  collectGarbage('minor');
  if (heapBytes() <= room) return true;
  collectGarbage();
  return heapBytes() * (1 + SLACK) <= room;
}

type Collector = (options?: { readonly type: 'minor' }) => void;

/** V8's `gc` belongs to the process, and is looked up once: that takes milliseconds. */
const lookedUp = new Map<'gc', Collector>();

/** A major collection takes some milliseconds, and more with a large heap. */
export function collectGarbage(type: 'minor' | 'major' = 'major'): void {
  const collect = lookedUp.get('gc') ?? findCollector();
  lookedUp.set('gc', collect);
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

/** One server's use of the heap. */
export class Heap {
  /** Estimates what the server retains now, in bytes: when that falls, there may be room again. The server sets it. */
  retainedBytes: () => number = () => 0;

  /** Bytes that may be reserved, and retained, before the heap is measured again. */
  private workCredit = CREDIT_BYTES;
  private retainCredit = CREDIT_BYTES;
  private everRetainedBytes = 0;
  /** While there is no room to retain: it is looked for again at this time, or when less than this is retained. */
  private full: { readonly untilMs: number; readonly belowBytes: number } | null = null;
  private readonly clock: { elapsedMs(): number };

  constructor(clock: { elapsedMs(): number }) {
    this.clock = clock;
  }

  /**
   * Call it before work allocates about `bytes`, and before the command changes anything. It is cheap enough for each
   * element, but a count that is known beforehand should be reserved at once: arrays and maps grow by leaps.
   *
   * @throws {Refusal} HEAP_FULL. What the command has replied so far is dropped.
   */
  reserve(bytes: number): void {
    if (!this.mayReserve(bytes)) throw HEAP_FULL;
  }

  /** As `reserve`, but returns whether there is room. */
  mayReserve(bytes: number): boolean {
    this.workCredit -= bytes;
    if (this.workCredit >= 0) return true;
    const hasRoom = heapHasRoom(bytes);
    this.workCredit = hasRoom ? CREDIT_BYTES : 0;
    return hasRoom;
  }

  /** As `reserve`, for what outlives the request. @throws {Refusal} HEAP_FULL */
  retain(bytes: number): void {
    if (!this.mayRetain(bytes)) throw HEAP_FULL;
  }

  /** As `retain`, but returns whether there is room. */
  mayRetain(bytes: number): boolean {
    this.retainCredit -= bytes;
    if (this.retainCredit < 0) {
      this.retainCredit = 0;
      if (!this.findRoomToRetain(bytes)) return false;
      this.retainCredit = CREDIT_BYTES;
    }
    this.everRetainedBytes += bytes;
    return true;
  }

  private findRoomToRetain(bytes: number): boolean {
    const { clock, full } = this;
    const retained = this.retainedBytes();
    const startMs = clock.elapsedMs();
    if (full !== null && startMs < full.untilMs && retained >= full.belowBytes) return false;
    const isBlameless = this.everRetainedBytes + bytes < OLD_BYTES * BLAMELESS_SHARE;
    this.full = null;
    if (heapHasRoom(bytes, isBlameless ? WORK_SHARE : RETAINED_SHARE)) return true;
    // That one large request does not fit says nothing of the next.
    if (bytes > CREDIT_BYTES) return false;
    const endMs = clock.elapsedMs();
    const untilMs = endMs + (endMs - startMs) * BACKOFF;
    this.full = { untilMs, belowBytes: retained - CREDIT_BYTES };
    return false;
  }
}
