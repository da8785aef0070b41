/**
 * Large values as they were at one moment, written in parts while commands change them.
 *
 * A frozen value shares memory with the live one, which copies whatever memory it changes. So freezing takes little
 * time, and no more memory than the changes.
 */
import type { Keyspace } from '../../datatypes/keyspace/keyspace.js';
import type { Arena, Ref } from '../../datatypes/store/arena.js';
import { isCollection } from '../../datatypes/store/collection.js';
import type { FrozenDict } from '../../datatypes/store/frozen-dict.js';
import type { RdbWriter } from '../rdb/writer.js';
import type { AofRequests, RequestParts } from './aof-requests.js';

export interface FrozenValue {
  /** Writes the next part, some tens of kilobytes. Returns true after the last one. */
  writeSome(out: RdbWriter): boolean;
  /** Releases the shared memory, when everything is written or the snapshot is aborted. */
  release(): void;
}

/** A frozen value that is written as requests. */
export interface FrozenRequests {
  /** Writes the requests that create `key`, some tens of kilobytes at each step. */
  parts(key: Uint8Array, out: AofRequests): RequestParts;
  /** See `FrozenValue.release`. */
  release(): void;
}

/** Whether the value of an entry is a collection of at least this `Collection.size`, or has fewer but long elements. */
export function isCollectionFrom(keyspace: Keyspace, ref: Ref, size: number): boolean {
  const { collections, entries } = keyspace;
  if (!isCollection(entries.encoding(ref))) return false;
  const collection = collections.peek(entries.type(ref), entries.value(ref));
  return (
    collection.size >= size || collection.bytes(SIZE_SAMPLES) >= FEW_ELEMENTS_FROZEN_FROM_BYTES
  );
}

export const SIZE_SAMPLES = 16;
const FEW_ELEMENTS_FROZEN_FROM_BYTES = 1024 * 1024;
/** A part ends early once it has this many bytes. */
export const PART_BYTES = 256 * 1024;

/** Writes the next part of a table to `out`. Returns true after the last one. */
function writePart(
  table: FrozenDict,
  out: RdbWriter,
  write: (element: Ref, out: RdbWriter) => void,
): boolean {
  const end = out.size + PART_BYTES;
  return table.takeWhile((element) => {
    write(element, out);
    return out.size < end;
  });
}

/** Tables from this size on are frozen: smaller ones have about one segment, which is written at once anyway. */
export const FROZEN_FROM_ELEMENTS = 512;

/** The count of a table's elements, then each element, written by `writeElement`. */
export function frozenTable(
  table: FrozenDict,
  writeElement: (element: Ref, out: RdbWriter) => void,
): FrozenValue {
  let begun = false;
  return {
    writeSome(out) {
      if (!begun) out.length(table.size);
      begun = true;
      return writePart(table, out, writeElement);
    },
    release: () => table.release(),
  };
}

/** The elements of a table as requests, in no particular order. `begin` returns what writes one element. */
export function frozenTableRequests(
  table: FrozenDict,
  begin: (key: Uint8Array, out: AofRequests, size: number) => (element: Ref) => void,
): FrozenRequests {
  return {
    *parts(key, out) {
      const write = begin(key, out, table.size);
      while (!writePart(table, out.out, write)) yield;
    },
    release: () => table.release(),
  };
}

/** Strings from this size on are frozen. They are not compressed, which would take too long at once. */
export const FROZEN_FROM_BYTES = 256 * 1024;

/** A string of `length` bytes at `bytes[start]`, in arena block `block`. */
export function frozenString(
  arena: Arena,
  block: Ref,
  bytes: Uint8Array,
  start: number,
  length: number,
): FrozenValue {
  arena.retain(block);
  let done = -1;
  return {
    writeSome(out) {
      if (done < 0) out.length(length);
      done = Math.max(done, 0);
      const next = Math.min(length, done + PART_BYTES);
      out.raw(bytes.subarray(start + done, start + next));
      done = next;
      return done === length;
    },
    release: () => arena.release(block),
  };
}
