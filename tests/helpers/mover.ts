/** Defragmentation as a stress test: it moves every block that can be moved, a few at a time. */

import { Arena, type Ref } from '../../datatypes/store/arena.js';
import { Defragmentation } from '../../server/keyspace/defragmentation.js';
import type { Server } from '../../server/server.js';

/** Elements of a large value that are moved at a time. */
const FIELDS_PER_STEP = 7;
/** A slice ends by the clock, so on a slow machine it may move a single block. */
const SLICES_PER_CALL = 3;

/** Makes an arena overwrite released blocks, so that code that still uses them fails. */
function fillReleased(arena: Arena): void {
  arena.release = (ref: Ref) => {
    const page = arena.words[ref >>> 16] as Int32Array;
    const start = (ref & 0xffff) << 2;
    if (page[start] === 1) page.fill(-1, start + 1, start + (arena.capacity(ref) >>> 2));
    return Arena.prototype.release.call(arena, ref);
  };
}

/** Returns a function that moves some blocks, and tells whether a pass has ended. Commands may run between its calls. */
export function moverOf({ context: { arena, config, keyspace } }: Server): () => boolean {
  fillReleased(arena);
  // Select all pages but those that consist of a single large block.
  arena.sparsePages = function* () {
    yield [...arena.bytes.keys()].filter(
      (page) => arena.capacity((page << 16) >>> 0) < (arena.bytes[page]?.length ?? 0),
    );
  };
  let next: (() => void) | null = null;
  const schedule = (_delayMs: number, task: () => void) => {
    next = task;
    return { cancel() {} };
  };
  const defragmentation = new Defragmentation(
    Object.create(keyspace, { schedule: { value: schedule } }),
    { ...config.values, activeDefragCycleUs: 0, activeDefragMaxScanFields: FIELDS_PER_STEP },
    { need: () => 'none', sliceRan() {}, pagesEmptied() {} },
  );
  return () => {
    for (let i = 0; i < SLICES_PER_CALL; i++) {
      if (next === null) defragmentation.start();
      const task = next;
      next = null;
      task?.();
      if (next === null) return true;
    }
    return false;
  };
}
