/**
 * Keeps V8's heap within its limit: Node aborts when the heap is full, and all unsaved data is lost with it.
 *
 * Data lives in the arena, but some work gathers objects on the heap (the hits of a search, the values of a script),
 * and so does what clients make the server remember (subscriptions, scripts, users). There are three rules.
 *
 * 1. **Work** calls `reserve` where it allocates. It may fill three quarters of the heap, by V8's own figure.
 * 2. **What stays** calls `retain`. It may take half of the heap, by the server's own count, which leaves out the
 *    objects of a host program.
 * 3. **Data goes first.** A load and a primary's stream are refused only when V8's figure shows a full heap, never for
 *    what they are about to allocate. What clients cannot retain is theirs, and clients are disconnected to make more
 *    room. The load at the start is never refused.
 *
 * Caches give way before any of these rules rejects a request or disconnects a client: see `HeapCache`.
 *
 * Small amounts pass unmeasured: however full the heap is, one must be able to save, and to delete what fills it.
 */
import v8 from 'node:v8';
import vm from 'node:vm';
import { resourceLimits } from 'node:worker_threads';
import { HEAP_FULL } from '../protocol/refusals/common.js';

/** The share of the old generation that the work of clients may fill. */
const WORK_SHARE = 0.75;
/** Even data is refused if a collection leaves more than this share: after four such in a row, V8 ends the process. */
const DATA_SHARE = 0.8;
/** This share of what a collection leaves must be free as well, or the next collection would follow at once. */
const SLACK = 1 / 8;
/** A command may allocate this much unmeasured. After that, the heap is measured once in so many bytes. */
const SMALL_BYTES = 512 * 1024;
/** When a collection has found no room to retain, the same total is refused without one for so many times as long. */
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

/** Half of what the server's own code and tables leave of the heap. */
const MAX_RETAINED_BYTES = Math.max(OLD_BYTES - 16 * MIB, OLD_BYTES / 2) / 2;
/** Up to this total the heap is not measured: if it is full, the host program has filled it. */
const SMALL_RETAINED_BYTES = MAX_RETAINED_BYTES / 16;

/** The heap that common objects take, with the room that their array or table needs to grow. */
export const HeapBytes = {
  /** An integer in an array, and in a `Set`. */
  slot: 24,
  setEntry: 80,
  /** A small object, a short string or a view in an array. */
  object: 200,
  /** An object that shows a collection, such as a `SetValue`. */
  view: 1000,
  /** A short channel, key or prefix that clients subscribe to, watch or wait for; and each client's reference to it. */
  name: 600,
  reference: 70,
} as const;

/** The used heap in bytes, with garbage. */
export function heapBytes(): number {
  return v8.getHeapStatistics().used_heap_size;
}

export type HasRoom = (bytes: number) => boolean;

/** Objects that may be dropped at any time, even while a command uses them. */
export interface HeapCache {
  /** Drops some of them, because the heap is short of `bytes`. Returns false if it has nothing left that would help. */
  shrink(bytes: number): boolean;
}

/** The heap belongs to the process, so the caches of all its servers give way. They are not kept alive for that. */
const caches = new Set<WeakRef<HeapCache>>();

export function registerCache(cache: HeapCache): void {
  for (const one of caches) if (one.deref() === undefined) caches.delete(one);
  caches.add(new WeakRef(cache));
}

/** Whether work may allocate `bytes` more. If need be, garbage is collected and caches are dropped to find out. */
export function heapHasRoom(bytes: number): boolean {
  return isUsedAtMost(OLD_BYTES * WORK_SHARE - bytes, SLACK);
}

function isUsedAtMost(limit: number, slack: number): boolean {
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

/** What the guard must know of its server. It asks only when it measures, so the answers need not be quick. */
export interface HeapOwner {
  /** Estimates what the server retains now. */
  retainedBytes(): number;
  /** `HeapCache.shrink` for the caches that `retainedBytes` counts. */
  shrinkCaches(bytes: number): boolean;
  /** Whether the running work loads data, or applies what a primary has sent. */
  mustObey(): boolean;
  /** Whether the server has yet to serve any data. A refusal would then save nothing. */
  isStarting(): boolean;
  /** Disconnects the clients that hold much of the heap, until `hasRoom` holds. */
  evictClients(hasRoom: () => boolean): void;
}

const NO_OWNER: HeapOwner = {
  retainedBytes: () => 0,
  shrinkCaches: () => false,
  mustObey: () => false,
  isStarting: () => false,
  evictClients() {},
};

/** One server's use of the heap. */
export class Heap {
  owner = NO_OWNER;

  /** Bytes that may be reserved, and retained, before the next look at the heap. */
  private unmeasuredBytes = SMALL_BYTES;
  private uncountedBytes = SMALL_BYTES;
  /** The total of retained bytes for which the heap had no room, and until when that is believed. */
  private refused = { bytes: 0, untilMs: Number.NEGATIVE_INFINITY };
  private readonly clock: { elapsedMs(): number };

  constructor(clock: { elapsedMs(): number }) {
    this.clock = clock;
  }

  /** A command begins, or other work whose objects are garbage when it ends. */
  beginWork(): void {
    this.unmeasuredBytes = SMALL_BYTES;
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
    this.unmeasuredBytes -= bytes;
    if (this.unmeasuredBytes >= 0) return true;
    const hasRoom = this.hasRoom(bytes);
    this.unmeasuredBytes = hasRoom ? SMALL_BYTES : 0;
    return hasRoom;
  }

  /** As `mayReserve`, but always measures, which takes two microseconds: for what adds up over many commands. */
  hasRoom(bytes: number): boolean {
    if (!this.owner.mustObey()) return heapHasRoom(bytes);
    if (heapBytes() + bytes > OLD_BYTES * WORK_SHARE) {
      this.owner.evictClients(() => heapHasRoom(bytes));
    }
    return this.owner.isStarting() || isUsedAtMost(OLD_BYTES * DATA_SHARE, 0);
  }

  /**
   * As `reserve`, for what outlives the request. `HeapOwner.retainedBytes` must count it from then on.
   *
   * @throws {Refusal} HEAP_FULL
   */
  retain(bytes: number): void {
    if (!this.mayRetain(bytes)) throw HEAP_FULL;
  }

  /** As `retain`, but returns whether there is room. */
  mayRetain(bytes: number): boolean {
    this.uncountedBytes -= bytes;
    if (this.uncountedBytes >= 0) return true;
    const hasRoom = this.owner.mustObey() ? this.hasRoom(bytes) : this.hasRoomToRetain(bytes);
    this.uncountedBytes = hasRoom ? SMALL_BYTES : 0;
    return hasRoom;
  }

  private hasRoomToRetain(bytes: number): boolean {
    const total = this.owner.retainedBytes() + bytes;
    if (total <= SMALL_RETAINED_BYTES) return true;
    if (total > MAX_RETAINED_BYTES) {
      return this.owner.shrinkCaches(total - MAX_RETAINED_BYTES) && this.hasRoomToRetain(bytes);
    }
    const startMs = this.clock.elapsedMs();
    if (startMs < this.refused.untilMs && total >= this.refused.bytes) return false;
    if (heapHasRoom(bytes)) return true;
    const endMs = this.clock.elapsedMs();
    this.refused = { bytes: total, untilMs: endMs + (endMs - startMs) * BACKOFF };
    return false;
  }
}
