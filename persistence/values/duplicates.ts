/** Finds a field or member that occurs twice in a listpack from a file or a payload. */
import type { Keyspace } from '../../datatypes/keyspace/keyspace.js';
import type { Listpack } from '../../datatypes/store/encodings/listpack.js';
import { allocateOrThrow } from '../../datatypes/store/page-reserve.js';

/** Enough for a listpack of the default size. */
const KEPT_SLOTS = 1024;

class Scratch {
  readonly slots = new Uint32Array(2 * KEPT_SLOTS);
  readonly hash = new Uint32Array(1);
}

/**
 * @param step - 2 for pairs, of which only the first element counts. The number of elements must be a multiple of it.
 * @throws {OutOfMemoryError} After it has freed the listpack.
 */
export function hasDuplicates(keyspace: Keyspace, listpack: Listpack, step: 1 | 2): boolean {
  const scratch = keyspace.singleton(Scratch);
  const count = listpack.count / step;
  // A hash table that is at most half full. A slot has a position, or 0, and the hash of the element there.
  const size = 2 << (32 - Math.clz32(Math.max(1, count) - 1));
  const slots = size <= KEPT_SLOTS ? scratch.slots : largeTable(size, listpack);
  for (let i = 0; i < size; i++) slots[2 * i] = 0;
  for (let n = 0, p = listpack.first(); n < count; n++, p = listpack.skip(p, step)) {
    listpack.readText(p);
    keyspace.hash.hashInto(scratch.hash, 0, listpack.source, listpack.start, listpack.end);
    const hash = scratch.hash[0] as number;
    let i = hash & (size - 1);
    for (; slots[2 * i] !== 0; i = (i + 1) & (size - 1))
      if (slots[2 * i + 1] === hash && areEqual(listpack, p, slots[2 * i] as number)) return true;
    slots[2 * i] = p;
    slots[2 * i + 1] = hash;
  }
  return false;
}

function largeTable(size: number, listpack: Listpack): Uint32Array {
  try {
    return allocateOrThrow(() => new Uint32Array(2 * size));
  } catch (error) {
    listpack.free();
    throw error;
  }
}

function areEqual(listpack: Listpack, one: number, other: number): boolean {
  const text = listpack.copyOf(one);
  return listpack.equals(other, text, 0, text.length);
}
