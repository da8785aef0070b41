/**
 * The bytes of a listpack: a sequence of strings and integers. The layout is Valkey's.
 *
 *   4 bytes   total length in bytes
 *   2 bytes   number of elements; 65535 if there are as many or more, which must then be counted
 *   elements  each: its type and length, its bytes, and the length of both to walk backwards (the back length)
 *   1 byte    255
 *
 * A string that is an int64 in canonical form is stored as an integer, and reads back as the same digits.
 * Source: the listpack specification, S. Sanfilippo (2017); DUMP payloads of Valkey.
 */

export const HEADER_BYTES = 6;
export const EMPTY_BYTES = 7;
export const UNCOUNTED = 0xffff;
export const END = 0xff;
export const MAX_INTEGER = 20;

/** The first byte of a string below 64 bytes, without the length in its lower six bits. */
export const STRING6 = 0x80;
/** The first bytes of other types, as far as they have no length in them. */
export const LONG_STRING = 0xf0;
/** Integers of 24 and 32 bits have the two bytes between these. */
export const INT16 = 0xf1;
export const INT64 = 0xf4;

/** The size of the back length of an element of `size` bytes. */
export function backLengthBytes(size: number): number {
  if (size < 128) return 1;
  if (size < 16_384) return 2;
  if (size < 2_097_152) return 3;
  return size < 268_435_456 ? 4 : 5;
}

/** The size, with its back length, of an element that is a string of this length; an integer takes at most as much. */
export function textBytes(length: number): number {
  if (length < 64) return length + 2;
  const size = length + (length < 4096 ? 2 : 5);
  return size + backLengthBytes(size);
}

export function writeBackLength(bytes: Uint8Array, at: number, size: number): void {
  if (size < 128) {
    bytes[at] = size;
    return;
  }
  const last = at + backLengthBytes(size) - 1;
  let rest = size;
  for (let i = last; i >= at; i--) {
    bytes[i] = (rest & 127) | (i === at ? 0 : 128);
    rest = Math.floor(rest / 128);
  }
}

/**
 * The size of an element without its back length, by its first byte; 0 if that is invalid, or does not tell.
 *
 * Tables stand where branches would: V8 throws away compiled code each time a branch is first taken, as when a counter
 * outgrows 13, 16 and then 24 bits.
 */
const SIZES = Uint8Array.from({ length: 256 }, (_, first) => {
  if (first < 0x80) return 1;
  if (first < 0xc0) return 1 + (first & 0x3f);
  if (first < 0xe0) return 2;
  if (first === INT64) return 9;
  return first >= INT16 && first < INT64 ? first - INT16 + 3 : 0;
});

/** The size of the element at `at`, without its back length; 0 if its first byte is invalid. */
export function sizeAt(bytes: Uint8Array, at: number): number {
  const size = SIZES[bytes[at]!]!;
  return size === 0 ? textSizeAt(bytes, at) : size;
}

/** The size of the valid element at `at`, with its back length. */
export function stepAt(bytes: Uint8Array, at: number): number {
  const first = bytes[at]!;
  // A walk waits for each step, so the most common ones do without the table.
  if (first < 0xc0) return first < STRING6 ? 2 : 2 + (first & 0x3f);
  const short = SIZES[first]!;
  if (short !== 0) return short + 1;
  const size = textSizeAt(bytes, at);
  return size + backLengthBytes(size);
}

/** As `sizeAt`, for a string of 64 bytes or more. */
function textSizeAt(bytes: Uint8Array, at: number): number {
  const first = bytes[at]!;
  if (first < LONG_STRING) return 2 + (((first & 0xf) << 8) | bytes[at + 1]!);
  if (first !== LONG_STRING) return 0;
  const low = bytes[at + 1]! | (bytes[at + 2]! << 8) | (bytes[at + 3]! << 16);
  return 5 + low + bytes[at + 4]! * 0x100_0000;
}

/** Whether an element with this first byte is a string. */
export const isText = (first: number) =>
  (first >= STRING6 && first < 0xc0) || (first >= 0xe0 && first <= LONG_STRING);

/** The forms in which an element can be written. */
export const ListpackForm = {
  int7: 0,
  int13: 1,
  int16: 2,
  int24: 3,
  int32: 4,
  int64: 5,
  string6: 6,
  string12: 7,
  string32: 8,
} as const;
export type ListpackForm = (typeof ListpackForm)[keyof typeof ListpackForm];

/** The form of a 32-bit integer, by the number of its bits without the sign. */
const FORMS_BY_BITS = Uint8Array.from({ length: 32 }, (_, bits) => {
  if (bits < 13) return ListpackForm.int13;
  if (bits < 16) return ListpackForm.int16;
  return bits < 24 ? ListpackForm.int24 : ListpackForm.int32;
});

export function formOfInteger(value: number): ListpackForm {
  const word = value | 0;
  if (word !== value) return ListpackForm.int64;
  if (word >>> 7 === 0) return ListpackForm.int7;
  return FORMS_BY_BITS[32 - Math.clz32(word ^ (word >> 31))] as ListpackForm;
}

/** The size of an integer by form, or of what comes before a string's bytes; without the back length. */
export const FORM_BYTES = [1, 2, 3, 4, 5, 9, 1, 2, 5] as const;

/**
 * Validates a listpack from a DUMP payload or a file.
 *
 * @returns The number of elements, or -1 if the bytes are not a valid listpack.
 */
export function checkListpack(bytes: Uint8Array, start: number, end: number): number {
  if (end - start < EMPTY_BYTES || end > bytes.length) return -1;
  const pair = (at: number) => bytes[at]! | (bytes[at + 1]! << 8);
  if (pair(start) + pair(start + 2) * 65536 !== end - start || bytes[end - 1] !== END) return -1;
  let count = 0;
  let at = start + HEADER_BYTES;
  while (at < end - 1) {
    const short = SIZES[bytes[at]!]!;
    if (short !== 0) {
      if (at + short >= end || bytes[at + short] !== short) return -1;
      at += short + 1;
      count++;
      continue;
    }
    // `sizeAt` reads up to 5 bytes. If fewer are left, only those may be used.
    const size = at + 5 <= end || bytes[at]! < 0xe0 ? sizeAt(bytes, at) : shortSize(bytes, at, end);
    if (size === 0) return -1;
    const behind = at + size;
    if (behind + backLengthBytes(size) > end - 1) return -1;
    if (!hasBackLength(bytes, behind, size)) return -1;
    at = behind + backLengthBytes(size);
    count++;
  }
  if (at !== end - 1) return -1;
  const stored = pair(start + 4);
  return stored === UNCOUNTED || stored === count ? count : -1;
}

/** As `sizeAt`, near the end: 0 if the bytes with the size are cut off. */
function shortSize(bytes: Uint8Array, at: number, end: number): number {
  const needed = bytes[at]! < 0xf0 ? 2 : 5;
  const isText = bytes[at]! < 0xf0 || bytes[at] === LONG_STRING;
  return isText && at + needed > end ? 0 : sizeAt(bytes, at);
}

function hasBackLength(bytes: Uint8Array, at: number, size: number): boolean {
  if (size < 128) return bytes[at] === size;
  if (size < 16_384) return bytes[at] === size >>> 7 && bytes[at + 1] === ((size & 127) | 128);
  const expected = new Uint8Array(5);
  writeBackLength(expected, 0, size);
  for (let i = 0; i < backLengthBytes(size); i++) if (bytes[at + i] !== expected[i]) return false;
  return true;
}
