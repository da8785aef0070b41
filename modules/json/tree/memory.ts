/**
 * The memory that valkey-json 1.0.2 needs for a value. JSON.DEBUG MEMORY reports it, as clients' tests expect its
 * figures, and `json.max-document-size` limits it, so that a setting admits the same documents on both servers. Our own
 * memory is in MEMORY USAGE and INFO.
 *
 * There a container has a capacity that grows in steps and is never given back. We store twice that number, plus 1 for
 * an object that is a hash table.
 */
import type { Blocks, Run } from './blocks.js';
import {
  CONTAINER_HEADER,
  directoryOf,
  isContainer,
  isLarge,
  isObject,
  kindOf,
  type Node,
  nodeEnd,
  textOf,
} from './nodes.js';
import { contentsOf } from './strings.js';

export const DOCUMENT_BYTES = 24;
export const VALUE_BYTES = 16;
const MEMBER_BYTES = 24;
const TABLE_SLOT_BYTES = 32;
/** Strings and doubles up to this length are within their value. */
const MAX_EMBEDDED_TEXT = 13;
const FIRST_CAPACITY = 16;
/** An object with more members is a hash table. */
const MAX_LISTED_MEMBERS = 64;
const MAX_LOAD = 0.85;
const MIN_LOAD = 0.25;
const MIN_TABLE_SLOTS = 4;

/** The capacity of a container that was parsed with so many children. */
export function initialCapacity(count: number, isObject: boolean): number {
  const isTable = isObject && count > MAX_LISTED_MEMBERS;
  return isTable ? 2 * Math.floor(count / MAX_LOAD) + 1 : 2 * count;
}

/** The capacity of a container after its number of children has changed. */
export function capacityAfter(stored: number, before: number, after: number, isObject: boolean) {
  let capacity = stored >>> 1;
  if ((stored & 1) === 0) {
    const listed = isObject ? Math.min(after, MAX_LISTED_MEMBERS) : after;
    while (capacity < listed)
      capacity = capacity === 0 ? FIRST_CAPACITY : Math.ceil(capacity * 1.5);
    if (listed === after || after <= before) return 2 * capacity;
    capacity = 2 * MAX_LISTED_MEMBERS;
  }
  while (after / capacity > MAX_LOAD) capacity *= 2;
  if (after > 0 && after < before) {
    while (after / capacity < MIN_LOAD && capacity >= 2 * MIN_TABLE_SLOTS) capacity >>>= 1;
  }
  return 2 * capacity + 1;
}

/** The bytes that a value owns, besides the `VALUE_BYTES` of itself. Names do not count. */
export function modelSize(blocks: Blocks, node: Node): number {
  if (!isContainer(node)) {
    const kind = kindOf(node);
    if (kind !== 'string' && kind !== 'number') return 0;
    const { length } = kind === 'string' ? contentsOf(node) : textOf(node);
    return length > MAX_EMBEDDED_TEXT ? allocated(length + 1) : 0;
  }
  const hasNames = isObject(node);
  const measure = ({ bytes, start, end }: Run) => {
    let size = 0;
    for (let at = start; at < end; at = nodeEnd(bytes, at)) {
      if (hasNames) at = nodeEnd(bytes, at);
      size += modelSize(blocks, { bytes, at });
    }
    return size;
  };
  let size = ownSize(blocks.capacityOf(node), hasNames);
  if (!isLarge(node)) {
    const { bytes, at } = node;
    return size + measure({ bytes, start: at + CONTAINER_HEADER, end: nodeEnd(bytes, at) });
  }
  const directory = directoryOf(node);
  for (let i = 0; i < blocks.segmentCount(directory); i++) {
    size += blocks.modelSizeOf(blocks.segmentAt(directory, i), measure);
  }
  return size;
}

function ownSize(stored: number, isObject: boolean): number {
  const capacity = stored >>> 1;
  if ((stored & 1) === 1) return allocated(TABLE_SLOT_BYTES * (capacity + 1));
  return allocated(capacity * (isObject ? MEMBER_BYTES : VALUE_BYTES));
}

/** The size classes of jemalloc in Valkey's images: steps of 8 bytes, and above 64 four for each doubling. */
function allocated(bytes: number): number {
  const step = bytes <= 64 ? 8 : 2 ** (Math.ceil(Math.log2(bytes)) - 3);
  return Math.ceil(bytes / step) * step;
}
