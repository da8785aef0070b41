/**
 * What a request may need of V8's heap for its arguments. That is reserved before it runs, so a command has to reserve
 * only what grows with the data: see datatypes/heap.ts.
 */
import type { Heap } from '../../datatypes/heap.js';
import type { Request } from '../../protocol/request.js';
import type { CommandSpec } from '../../protocol/spec.js';

/** In bytes of heap. */
export interface HeapDemand {
  readonly perArgument: number;
  readonly perByte: number;
  /** Whether the server remembers the arguments after the request. */
  readonly isRetained: boolean;
}

/** Elements that go from the request straight to the arena, or are only looked up. */
const ELEMENTS: HeapDemand = { perArgument: 0, perByte: 0, isRetained: false };
/** A key is listed for ACL and the cluster. */
const KEYS: HeapDemand = { ...ELEMENTS, perArgument: 64 };
/** An object or two and a view for each argument. */
const USUAL: HeapDemand = { ...ELEMENTS, perArgument: 320 };
/** Arguments that are handled as text: folded, split into words, joined, quoted. */
const TEXT: HeapDemand = { ...USUAL, perByte: 48 };
/** A subscription, a watched key, a prefix or a rule for each argument. */
const RETAINED: HeapDemand = { perArgument: 800, perByte: 4, isRetained: true };
const RETAINED_TEXT: HeapDemand = { ...RETAINED, perByte: TEXT.perByte };

const each = (names: string, demand: HeapDemand) =>
  names.split(' ').map((name) => [name, demand] as const);

/** Scripts, functions and blocked requests are retained where they are kept. */
const BY_NAME: ReadonlyMap<string, HeapDemand> = new Map([
  ...each('lpush lpushx rpush rpushx sadd srem smismember pfadd', ELEMENTS),
  ...each('hset hmset hdel hmget zadd zrem zmscore', ELEMENTS),
  ...each('del unlink exists touch mget mset msetnx', KEYS),
  ...each('ping echo restore-asking', USUAL),
  ...each('subscribe psubscribe ssubscribe watch client|tracking', RETAINED),
  ...each('acl|setuser acl|setrole cluster|meet sentinel|monitor sentinel|set', RETAINED_TEXT),
]);

/** The groups of the commands about the server itself. */
const TEXT_GROUPS: readonly string[] = ['server', 'connection', 'cluster', 'sentinel'];

export function heapDemandOf({ group, name }: CommandSpec): HeapDemand {
  return BY_NAME.get(name) ?? (TEXT_GROUPS.includes(group) ? TEXT : USUAL);
}

/** Such requests always run: however full the heap is, one must be able to save, and to delete what fills it. */
const SMALL_BYTES = 64 * 1024;

/** Whether the heap has room for a request with this demand. */
export function fitsHeap(heap: Heap, demand: HeapDemand, { argc, spanBytes }: Request): boolean {
  const bytes = argc * demand.perArgument + spanBytes * demand.perByte;
  if (demand.isRetained) return heap.mayRetain(bytes);
  return bytes < SMALL_BYTES || heap.mayReserve(bytes);
}
