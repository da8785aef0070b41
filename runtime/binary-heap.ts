/** The steps of a binary heap of objects in an array. The item at index 0 precedes all others. */

export interface HeapOrder<T> {
  precedes(item: T, other: T): boolean;
  /** Called for each item that gets a new index. */
  placed?(item: T, at: number): void;
}

/** Puts an item at the free index `at`, or above it. @returns Its index. */
export function rise<T>(heap: T[], item: T, at: number, order: HeapOrder<T>): number {
  let free = at;
  for (; free > 0 && order.precedes(item, heap[(free - 1) >> 1] as T); free = (free - 1) >> 1)
    place(heap, heap[(free - 1) >> 1] as T, free, order);
  place(heap, item, free, order);
  return free;
}

/** Puts an item at the free index `at`, or below it. The heap ends before `end`. */
export function sink<T>(
  heap: T[],
  item: T,
  at: number,
  order: HeapOrder<T>,
  end = heap.length,
): void {
  let free = at;
  for (let child = 2 * free + 1; child < end; free = child, child = 2 * free + 1) {
    if (child + 1 < end && order.precedes(heap[child + 1] as T, heap[child] as T)) child++;
    if (!order.precedes(heap[child] as T, item)) break;
    place(heap, heap[child] as T, free, order);
  }
  place(heap, item, free, order);
}

export function removeAt<T>(heap: T[], at: number, order: HeapOrder<T>): void {
  const last = heap.pop() as T;
  if (at < heap.length) sink(heap, last, rise(heap, last, at, order), order);
}

function place<T>(heap: T[], item: T, at: number, order: HeapOrder<T>): void {
  heap[at] = item;
  order.placed?.(item, at);
}
