/**
 * The allocator's figures in INFO, MEMORY STATS and MEMORY DOCTOR.
 *
 * Node and V8 take some 60 MB before the first key. `used_memory` leaves that out, so that `maxmemory` means what it means
 * in Valkey. Here it counts as allocated: otherwise it would show as fragmentation, and trip every alert on a small server.
 */
import type { Arena } from '../../datatypes/store/arena.js';
import type { MemoryReport } from '../keyspace/memory-usage.js';

/** In bytes. Each includes the one before. */
export interface AllocatorFigures {
  /** `used_memory` and the runtime. */
  readonly allocated: number;
  /** With the gaps in the arena's pages. */
  readonly active: number;
  /** With the empty pages that are kept. */
  readonly resident: number;
}

export function allocatorFigures(
  arena: Arena,
  { rssBytes, runtimeBytes, usedBytes }: MemoryReport,
): AllocatorFigures {
  // `outsideBytes` are on V8's heap and in `usedBytes`, so they would count twice.
  const ownBytes = runtimeBytes - arena.outsideBytes;
  const allocated = usedBytes + Math.max(0, Math.min(ownBytes, rssBytes - usedBytes));
  const active = allocated + arena.reservedBytes - arena.usedBytes;
  return { allocated, active, resident: active + arena.pool.spareBytes };
}
