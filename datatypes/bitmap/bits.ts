/**
 * Counts and finds bits of a bitmap. Bit 0 of a byte is its highest one.
 *
 * Short ranges are examined byte by byte, long ones by the `BitopsWasm`, which is faster but costs more to call.
 * Source of the bit count: Warren, "Hacker's Delight", 5-1.
 */
import type { BitopsWasm } from '../store/bitops-wasm.js';

const HALVES = 0x55;
const PAIRS = 0x33;
const NIBBLES = 0x0f;
/** Up to this many bytes, a loop is faster than a call into WebAssembly. */
const SHORT_BYTES = 64;

/** The number of set bits in a byte. */
function onesOf(byte: number): number {
  const pairs = byte - ((byte >>> 1) & HALVES);
  const nibbles = (pairs & PAIRS) + ((pairs >>> 2) & PAIRS);
  return (nibbles + (nibbles >>> 4)) & NIBBLES;
}

function countOnes(wasm: BitopsWasm, bytes: Uint8Array, start: number, end: number): number {
  if (end - start > SHORT_BYTES) return wasm.countOnes(bytes, start, end);
  let count = 0;
  for (let at = start; at < end; at++) count += onesOf(bytes[at] as number);
  return count;
}

/** Counts the set bits from bit `first` to bit `last`, both included, of a value that starts at `bytes[start]`. */
export function countBits(
  wasm: BitopsWasm,
  bytes: Uint8Array,
  start: number,
  first: number,
  last: number,
): number {
  const firstByte = start + Math.floor(first / 8);
  const lastByte = start + Math.floor(last / 8);
  const before = (bytes[firstByte] as number) & ~(0xff >>> (first % 8));
  const after = (bytes[lastByte] as number) & (0xff >>> ((last % 8) + 1));
  return countOnes(wasm, bytes, firstByte, lastByte + 1) - onesOf(before) - onesOf(after);
}

/**
 * The index of the first bit equal to `bit`, searched from bit `first` to `last`, both included, of a value that starts
 * at `bytes[start]`; -1 when there is none.
 */
export function findBit(
  wasm: BitopsWasm,
  bytes: Uint8Array,
  start: number,
  first: number,
  last: number,
  bit: 0 | 1,
): number {
  const flip = bit === 1 ? 0 : 0xff;
  const lastByte = start + Math.floor(last / 8);
  let at = start + Math.floor(first / 8);
  let byte = ((bytes[at] as number) ^ flip) & (0xff >>> (first % 8));
  if (byte === 0 && at < lastByte) {
    at = firstOther(wasm, bytes, at + 1, lastByte, flip);
    byte = (bytes[at] as number) ^ flip;
  }
  if (at === lastByte) byte &= 0xff00 >>> ((last % 8) + 1);
  return byte === 0 ? -1 : (at - start) * 8 + Math.clz32(byte) - 24;
}

/** The index of the first byte in `bytes[start, end)` that is not `uniform`, which is 0 or 255; `end` if none is. */
function firstOther(
  wasm: BitopsWasm,
  bytes: Uint8Array,
  start: number,
  end: number,
  uniform: number,
): number {
  const near = Math.min(end, start + SHORT_BYTES);
  for (let at = start; at < near; at++) if (bytes[at] !== uniform) return at;
  return wasm.findFirstNot(bytes, near, end, uniform);
}
