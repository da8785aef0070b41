/**
 * The number of nodes in the radix tree that Valkey would keep for the same stream: XINFO shows it.
 *
 * The tree's keys are IDs of 16 bytes. A tree node either holds a run of bytes without a branch, or is a branch; each
 * key ends in a leaf. So the nodes can be counted from the depths at which neighbouring keys differ.
 */

import { StreamId } from '../store/encodings/stream-id.js';
import type { IdIndex } from '../store/records/id-index.js';
import { RecordPlace } from '../store/records/record-list.js';

const KEY_BYTES = 16;

/** How many leading bytes two IDs share. */
function sharedBytes(one: StreamId, other: StreamId): number {
  const words: readonly [number, number][] = [
    [one.msHigh, other.msHigh],
    [one.msLow, other.msLow],
    [one.seqHigh, other.seqHigh],
    [one.seqLow, other.seqLow],
  ];
  let shared = 0;
  for (const [a, b] of words) {
    if (a !== b) return shared + (Math.clz32(a ^ b) >>> 3);
    shared += 4;
  }
  return shared;
}

export function radixNodes(index: IdIndex): number {
  if (index.size === 0) return 1;
  const place = new RecordPlace();
  index.toFirst(place);
  let before = index.readId(place, new StreamId());
  // Depths of the branches on the path to the last key, in ascending order.
  const branches: number[] = [];
  let nodes = 0;
  /** Counts the branch or leaf at `depth`, and the node for the bytes between it and the branch above, if any. */
  const close = (depth: number) => {
    const above = branches[branches.length - 1];
    nodes += depth > (above === undefined ? 0 : above + 1) ? 2 : 1;
  };
  while (index.next(place)) {
    const id = index.readId(place, new StreamId());
    const shared = sharedBytes(before, id);
    closeDown(branches, shared, close);
    before = id;
  }
  closeDown(branches, -1, close);
  return nodes;
}

/** Counts the last key's leaf and its branches below `depth`, and opens a branch at `depth` unless that is -1. */
function closeDown(branches: number[], depth: number, close: (depth: number) => void): void {
  let done = KEY_BYTES;
  while (branches.length > 0 && (branches[branches.length - 1] as number) > depth) {
    close(done);
    done = branches.pop() as number;
  }
  if (depth >= 0 && branches[branches.length - 1] !== depth) branches.push(depth);
  close(done);
}
