/**
 * Hash functions for the sketches. Their seeds are fixed, because replicas must reach the same state from the same
 * requests, and count-min sketches can be merged only if they use the same hashes. Stored sketches depend on these
 * functions, so they must not change.
 */
import murmur from 'murmurhash3js-revisited';

/** Two independent hashes of 32 bits. */
export interface ItemHash {
  readonly place: number;
  readonly fingerprint: number;
}

export function hashOf(item: Uint8Array): ItemHash {
  return { place: murmur.x86.hash32(item, 1), fingerprint: murmur.x86.hash32(item, 0x9e37_79b9) };
}

/** A random-looking permutation of the 32-bit numbers: the last step of MurmurHash3. */
export function mix(value: number): number {
  const once = Math.imul(value ^ (value >>> 16), 0x85eb_ca6b);
  const twice = Math.imul(once ^ (once >>> 13), 0xc2b2_ae35);
  return (twice ^ (twice >>> 16)) >>> 0;
}

/** Maximum rows per table. Every item is hashed into every row. */
export const MAX_DEPTH = 1024;

/** The index of an item's cell in one row of a table. */
export function cellOf({ fingerprint, place }: ItemHash, row: number, width: number): number {
  return row * width + (mix(place + Math.imul(row, fingerprint | 1)) % width);
}

export function isIntegerIn(value: number, min: number, max = Number.MAX_SAFE_INTEGER): boolean {
  return Number.isInteger(value) && value >= min && value <= max;
}
