/**
 * The two forms of a listpack's back length.
 *
 * An element of 2^14 - 1, 2^21 - 1 or 2^28 - 1 bytes (a string of 16,378, 2,097,146 or 268,435,450 bytes) is a
 * *boundary element*: its size just fills two, three or four groups of seven bits. Valkey 9.1.0 to 9.1.2 write those
 * groups, and so does this server in memory. Redis and all other versions of Valkey pad them with a leading zero byte.
 * A server that gets the form it does not know refuses the data, or crashes when it reaches the element.
 *
 * Both forms are read. Lists, hashes, sets and sorted sets are written without a boundary element in a listpack, so that
 * any server reads them. Streams have no other encoding: they get the form of their reader, see `RdbContents`.
 */
import {
  backLengthBytes,
  EMPTY_BYTES,
  END,
  HEADER_BYTES,
  sizeAt,
  UNCOUNTED,
} from '../../datatypes/store/encodings/listpack-format.js';

const BOUNDARY_SIZES = [2 ** 14 - 1, 2 ** 21 - 1, 2 ** 28 - 1];
/** The type and length that precede the bytes of a boundary element. */
const STRING_HEADER_BYTES = 5;
/** How the back length of a boundary element begins. All its other bytes are 0xff in both forms. */
const PADDED_START = Uint8Array.of(0x00, 0xff);
const UNPADDED_START = Uint8Array.of(0x7f);

/** A listpack that is shorter has no boundary element. */
export const MIN_BOUNDARY_LISTPACK_BYTES = 2 ** 14 + EMPTY_BYTES;

/** Whether a server expects padded back lengths. `version` is 0xMMmmpp, or 0 for Redis and Valkey 7.2. */
export function expectsPadding(version: number): boolean {
  return version < 0x09_01_00 || version > 0x09_01_02;
}

interface BoundaryElement {
  /** The number of elements before it. */
  readonly index: number;
  readonly start: number;
  /** Where its back length begins. */
  readonly backLength: number;
  readonly isPadded: boolean;
  readonly end: number;
}

/** Finds the boundary elements. The listpack may be damaged: the search then ends early. */
function boundaryElements(listpack: Uint8Array): BoundaryElement[] {
  const found: BoundaryElement[] = [];
  if (listpack.length < MIN_BOUNDARY_LISTPACK_BYTES) return found;
  for (let index = 0, start = HEADER_BYTES; start < listpack.length - 1; index++) {
    const size = sizeAt(listpack, start);
    if (!(size > 0)) break;
    const backLength = start + size;
    let end = backLength + backLengthBytes(size);
    if (BOUNDARY_SIZES.includes(size)) {
      const isPadded = listpack[backLength] === 0;
      if (isPadded) end++;
      if (end >= listpack.length) break;
      found.push({ index, start, backLength, isPadded, end });
    }
    start = end;
  }
  return found;
}

export function hasBoundaryElement(listpack: Uint8Array): boolean {
  return listpack.length >= MIN_BOUNDARY_LISTPACK_BYTES && boundaryElements(listpack).length > 0;
}

/** Converts a listpack as it was read, not yet validated, to the form in memory. Copies it only if it differs. */
export function unpadded(listpack: Uint8Array): Uint8Array {
  if (listpack.length < MIN_BOUNDARY_LISTPACK_BYTES) return listpack;
  // A damaged back length stays as it is, and fails the validation.
  const elements = boundaryElements(listpack).filter(
    ({ backLength, isPadded }) => isPadded && listpack[backLength + 1] === PADDED_START[1],
  );
  return replaceStarts(listpack, elements, PADDED_START, UNPADDED_START);
}

/** Converts a listpack in memory to the padded form. Copies it only if it differs. */
export function padded(listpack: Uint8Array): Uint8Array {
  return replaceStarts(listpack, boundaryElements(listpack), UNPADDED_START, PADDED_START);
}

/** Replaces the start of the back length of each of `elements`, and adjusts the length in the header. */
function replaceStarts(
  listpack: Uint8Array,
  elements: readonly BoundaryElement[],
  before: Uint8Array,
  after: Uint8Array,
): Uint8Array {
  if (elements.length === 0) return listpack;
  const parts: Uint8Array[] = [];
  let from = 0;
  for (const { backLength } of elements) {
    parts.push(listpack.subarray(from, backLength), after);
    from = backLength + before.length;
  }
  const result = Buffer.concat([...parts, listpack.subarray(from)]);
  // Not set to the new length: a header that was wrong must stay wrong.
  result.writeUInt32LE((result.readUInt32LE(0) + result.length - listpack.length) >>> 0, 0);
  return result;
}

/** A listpack, or the bytes of a single element. */
export interface NodeContents {
  readonly isPlain: boolean;
  readonly bytes: Uint8Array;
}

/** Splits a list's listpack of `count` elements into its boundary elements and the listpacks between them. */
export function splitAtBoundaries(listpack: Uint8Array, count: number): NodeContents[] {
  const nodes: NodeContents[] = [];
  let from = HEADER_BYTES;
  let done = 0;
  const addListpack = (to: number, elements: number) => {
    if (elements === 0) return;
    const bytes = Buffer.alloc(EMPTY_BYTES + to - from, END);
    bytes.writeUInt32LE(bytes.length, 0);
    bytes.writeUInt16LE(Math.min(elements, UNCOUNTED), 4);
    bytes.set(listpack.subarray(from, to), HEADER_BYTES);
    nodes.push({ isPlain: false, bytes });
  };
  for (const { backLength, end, index, start } of boundaryElements(listpack)) {
    addListpack(start, index - done);
    nodes.push({
      isPlain: true,
      bytes: listpack.subarray(start + STRING_HEADER_BYTES, backLength),
    });
    from = end;
    done = index + 1;
  }
  addListpack(listpack.length - 1, count - done);
  return nodes;
}
