/** The requests of a transaction. The first are objects, which is quickest; the rest is packed outside V8's heap. */
import type { HeapGuard } from '../../../datatypes/heap.js';
import { PackedRequests, type TaggedRequest } from '../../../protocol/packed-requests.js';
import type { Request } from '../../../protocol/request.js';
import type { RequestCopies } from '../../../protocol/request-copies.js';
import type { CommandEntry } from '../../command-table/table.js';

const MAX_OBJECTS = 1024;
/** Measured memory of a queued request without its arguments, and all that it takes of the heap. */
const QUEUED_BYTES = 48;
const HEAP_BYTES = 600;

export interface QueuedRequest {
  readonly request: Request;
  readonly entry: CommandEntry;
}

export class CommandQueue {
  /** The number of requests that were added, and their estimated memory. */
  length = 0;
  memoryBytes = 0;
  /** About the size of their arguments. */
  argumentBytes = 0;

  private readonly objects: QueuedRequest[] = [];
  private takenCount = 0;
  /** The tag of a packed request is the index of its command in `entries`. */
  private rest: { readonly packed: PackedRequests; readonly entries: CommandEntry[] } | null = null;

  get heapBytes(): number {
    return this.objects.length * HEAP_BYTES;
  }

  /** Adds a copy of the request. */
  add(request: Request, entry: CommandEntry, copies: RequestCopies, heap: HeapGuard): void {
    if (this.rest === null && this.length < MAX_OBJECTS && heap.mayRetain(HEAP_BYTES)) {
      const copy = copies.copy(request);
      this.objects.push({ request: copy, entry });
      this.memoryBytes += copy.memoryBytes + QUEUED_BYTES;
    } else this.pack(request, entry);
    this.argumentBytes += request.spanBytes;
    this.length++;
  }

  private pack(request: Request, entry: CommandEntry): void {
    this.rest ??= { packed: new PackedRequests(), entries: [] };
    const { entries, packed } = this.rest;
    if (!entries.includes(entry)) entries.push(entry);
    const before = packed.packedBytes;
    packed.push(request, entries.indexOf(entry));
    this.memoryBytes += packed.packedBytes - before;
  }

  /** Returns the next request that is to run; undefined after the last. */
  take(): QueuedRequest | undefined {
    if (this.takenCount < this.objects.length) return this.objects[this.takenCount++];
    const next = this.rest?.packed.shift();
    return next && this.unpacked(next);
  }

  /** The requests that were not taken yet. */
  *[Symbol.iterator](): Generator<QueuedRequest> {
    yield* this.objects.slice(this.takenCount);
    for (const next of this.rest?.packed ?? []) yield this.unpacked(next);
  }

  private unpacked({ request, tag }: TaggedRequest): QueuedRequest {
    return { request, entry: this.rest?.entries[tag] as CommandEntry };
  }
}
