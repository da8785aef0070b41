/**
 * The number of nodes in the radix tree that Valkey would keep for the same stream: XINFO shows it.
 *
 * The tree's keys are IDs of 16 bytes. A tree node either holds a run of bytes without a branch, or is a branch; each
 * key ends in a leaf. So the nodes that one key adds follow from the depths at which it differs from its neighbors.
 */

import { StreamId } from '../store/encodings/stream-id.js';
import type { IdIndex } from '../store/records/id-index.js';
import { RecordPlace } from '../store/records/record-list.js';

const KEY_BYTES = 16;

/** How many leading bytes two IDs share. */
function sharedBytes(one: StreamId, other: StreamId): number {
  if (one.msHigh !== other.msHigh) return Math.clz32(one.msHigh ^ other.msHigh) >>> 3;
  if (one.msLow !== other.msLow) return 4 + (Math.clz32(one.msLow ^ other.msLow) >>> 3);
  if (one.seqHigh !== other.seqHigh) return 8 + (Math.clz32(one.seqHigh ^ other.seqHigh) >>> 3);
  return 12 + (Math.clz32(one.seqLow ^ other.seqLow) >>> 3);
}

/** How many more nodes the tree has with `id` than without. The index must not contain it. An empty tree has one node. */
export function radixNodesFor(index: IdIndex, id: StreamId): number {
  if (index.size === 0) return 1;
  const place = new RecordPlace();
  const other = new StreamId();
  const sharedIf = (isThere: boolean) =>
    isThere ? sharedBytes(id, index.readId(place, other)) : -1;
  index.seek(id, place);
  const depth = Math.max(sharedIf(index.isAt(place)), sharedIf(index.previous(place)));
  const leaf = 1 + runBetween(depth, KEY_BYTES);
  // Usually the two keys before it already branch at that depth.
  const neighbor = index.readId(place, new StreamId());
  if (sharedIf(index.previous(place)) === depth && sharedBytes(neighbor, other) === depth)
    return leaf;
  // The first and the last key that share `depth` bytes with it tell where the nearest branches are.
  index.seek(filledFrom(id, depth, 0), place);
  const first = index.readId(place, neighbor);
  const sharedBefore = sharedIf(index.previous(place));
  index.seekBelow(filledFrom(id, depth, -1), place);
  const below = sharedBytes(first, index.readId(place, other));
  if (below === depth) return leaf;
  const above = Math.max(sharedBefore, sharedIf(index.next(place)));
  // A new branch splits the run between those two.
  return leaf + runBetween(above, depth) + runBetween(depth, below);
}

/** 1 if a node is needed for the bytes between a branch and the next branch or leaf, which are at these depths. */
function runBetween(upper: number, lower: number): number {
  return lower > upper + 1 ? 1 : 0;
}

/** The first `depth` bytes of an ID, followed by the bits of `filler`. */
function filledFrom(id: StreamId, depth: number, filler: number): StreamId {
  const fill = (word: number, start: number) => {
    const mask = depth >= start + 4 ? 0 : -1 >>> (8 * Math.max(0, depth - start));
    return ((word & ~mask) | (filler & mask)) >>> 0;
  };
  return new StreamId(
    fill(id.msHigh, 0),
    fill(id.msLow, 4),
    fill(id.seqHigh, 8),
    fill(id.seqLow, 12),
  );
}
