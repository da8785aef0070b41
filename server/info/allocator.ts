/**
 * The allocator's figures in INFO, MEMORY STATS and MEMORY DOCTOR.
 *
 * Node and V8 take some 60 MB before the first key. `used_memory` leaves that out, so that `maxmemory` means what it means
 * in Valkey. Here it counts as allocated: otherwise it would show as fragmentation, and trip every alert on a small server.
 */
import { getHeapStatistics } from 'node:v8';
import type { Arena } from '../../datatypes/store/arena.js';
import { type MemoryReport, residentBytes } from '../keyspace/memory-usage.js';

/** In bytes. Each includes the one before. */
export interface AllocatorFigures {
  /** `used_memory` and the runtime. */
  readonly allocated: number;
  /** With the gaps in the arena's pages. */
  readonly active: number;
  /** With the empty pages that are kept. */
  readonly resident: number;
}

const heapBytes = () => getHeapStatistics().total_physical_size;

/** Resident memory of the runtime outside V8's heap, measured before there is any data. */
const NATIVE_BYTES = residentBytes() - heapBytes();

export function allocatorFigures(
  arena: Arena,
  { rssBytes, usedBytes }: Pick<MemoryReport, 'rssBytes' | 'usedBytes'>,
): AllocatorFigures {
  // `outsideBytes` are on V8's heap and in `usedBytes`, so they would count twice.
  const runtimeBytes = NATIVE_BYTES + heapBytes() - arena.outsideBytes;
  const allocated = usedBytes + Math.max(0, Math.min(runtimeBytes, rssBytes - usedBytes));
  const active = allocated + arena.reservedBytes - arena.usedBytes;
  return { allocated, active, resident: active + arena.spareBytes };
}
