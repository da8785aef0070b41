/**
 * Hashes an element to the register of a HyperLogLog that it belongs to, and the value for that register.
 *
 * The hash is MurmurHash64A with a fixed seed, computed in 32-bit halves: 64-bit products are put together from
 * products of 16 by 16 bits, which are exact without a BigInt. The lowest 14 bits of the hash are the register's index.
 * The value is the number of zeros before the lowest set bit of the other 50, plus one; a register keeps the greatest
 * value seen.
 * Source: A. Appleby, MurmurHash2, 64-bit version (public domain).
 */
import type { ViewedBytes } from '../../protocol/bytes/byte-views.js';
import { HAS_FAST_BIGINT } from '../../protocol/bytes/runtime.js';
import type { BlockMixer } from './block-mixer.js';

/** Bits of the hash that are the register's index. */
export const INDEX_BITS = 14;
export const REGISTERS = 1 << INDEX_BITS;
/** Bits of the hash whose zeros are counted. The greatest value of a register is one more. */
export const RUN_BITS = 64 - INDEX_BITS;

const MULTIPLIER_HIGH = 0xc6a4_a793 | 0;
const MULTIPLIER_LOW = 0x5bd1_e995;
const MULTIPLIER_LOW_LOWER = MULTIPLIER_LOW & 0xffff;
const MULTIPLIER_LOW_UPPER = MULTIPLIER_LOW >>> 16;
const SEED = 0xadc8_3b19 | 0;
/** A shift of the hash by 47 bits to the right is a shift of its upper half by this many bits into the lower one. */
const MIX_SHIFT = 47 - 32;

/** The upper half of the 64-bit product of `high:low` and the multiplier. */
function productHigh(high: number, low: number): number {
  const lower = low & 0xffff;
  const upper = low >>> 16;
  const first = Math.imul(lower, MULTIPLIER_LOW_LOWER) >>> 16;
  const second = (Math.imul(upper, MULTIPLIER_LOW_LOWER) + first) >>> 0;
  const third = (Math.imul(lower, MULTIPLIER_LOW_UPPER) + (second & 0xffff)) >>> 16;
  const carried = Math.imul(upper, MULTIPLIER_LOW_UPPER) + (second >>> 16) + third;
  return (carried + Math.imul(low, MULTIPLIER_HIGH) + Math.imul(high, MULTIPLIER_LOW)) | 0;
}

/** The lower half of that product, which does not depend on `high`. */
const productLow = (low: number): number => Math.imul(low, MULTIPLIER_LOW);

/** The four bytes from `at` on as a little-endian word, with zeros in place of those from `end` on. */
function wordAt(bytes: Uint8Array, at: number, end: number): number {
  let word = 0;
  for (let i = Math.min(end, at + 4) - 1; i >= at; i--) word = (word << 8) | (bytes[i] as number);
  return word;
}

/** The hash of `mixBlocks`, and its halves. Unused between calls. */
const HASH = new BigUint64Array(1);
const HALVES = new Int32Array(HASH.buffer);
const MIN_BIGINT_BYTES = HAS_FAST_BIGINT ? 16 : Number.POSITIVE_INFINITY;

/**
 * Mixes the 8-byte blocks from `start` to `end` into `HASH`.
 *
 * V8 keeps these BigInts in registers as long as `asUintN` cuts each result.
 */
function mixBlocks(view: DataView, start: number, end: number): void {
  for (let at = start; at < end; at += 8) {
    const first = BigInt.asUintN(64, view.getBigUint64(at, true) * 0xc6a4_a793_5bd1_e995n);
    const second = BigInt.asUintN(64, first ^ (first >> 47n));
    const block = BigInt.asUintN(64, second * 0xc6a4_a793_5bd1_e995n);
    const mixed = BigInt.asUintN(64, (HASH[0] as bigint) ^ block);
    HASH[0] = BigInt.asUintN(64, mixed * 0xc6a4_a793_5bd1_e995n);
  }
}

/** Hashes element `bytes[start, end)`. Returns `register | value << INDEX_BITS`. */
export function hashElement(
  bytes: ViewedBytes,
  start: number,
  end: number,
  mixer?: BlockMixer,
): number {
  const { view } = bytes;
  const length = end - start;
  let low = SEED ^ productLow(length);
  let high = productHigh(0, length);
  let at = start;
  const whole = end - (length & 7);
  const mixed = mixer?.mix(low, high, bytes, start, whole);
  if (mixed) {
    low = mixed.getInt32(0, true);
    high = mixed.getInt32(4, true);
    at = whole;
  } else if (view && whole - at >= MIN_BIGINT_BYTES) {
    HALVES[0] = low;
    HALVES[1] = high;
    mixBlocks(view, at, whole);
    low = HALVES[0];
    high = HALVES[1];
    at = whole;
  }
  for (; at < whole; at += 8) {
    const low1 = view ? view.getInt32(at, true) : wordAt(bytes, at, end);
    const high1 = view ? view.getInt32(at + 4, true) : wordAt(bytes, at + 4, end);
    let high2 = productHigh(high1, low1);
    const low2 = productLow(low1) ^ (high2 >>> MIX_SHIFT);
    high2 = productHigh(high2, low2);
    high ^= high2;
    low ^= productLow(low2);
    high = productHigh(high, low);
    low = productLow(low);
  }
  if (at < end) {
    low ^= wordAt(bytes, at, end);
    if (end - at > 4) high ^= wordAt(bytes, at + 4, end);
    high = productHigh(high, low);
    low = productLow(low);
  }
  low ^= high >>> MIX_SHIFT;
  high = productHigh(high, low);
  low = productLow(low);
  low ^= high >>> MIX_SHIFT;
  return (low & (REGISTERS - 1)) | (runOf(high, low >>> INDEX_BITS) << INDEX_BITS);
}

/** The number of zeros before the lowest set bit, plus one. `low` has the lowest 18 bits, `high` the next 32. */
function runOf(high: number, low: number): number {
  if (low !== 0) return 32 - Math.clz32(low & -low);
  if (high !== 0) return 18 + 32 - Math.clz32(high & -high);
  return RUN_BITS + 1;
}
