/** Memory sizes as text: `1gb` in the configuration, `1.32M` in INFO. */

import { toFixed } from './doubles.js';
import { UINT64_MAX } from './numbers.js';

const UNITS = new Map([
  ['', 1n],
  ['b', 1n],
  ['k', 1000n],
  ['kb', 1024n],
  ['m', 1000n ** 2n],
  ['mb', 1024n ** 2n],
  ['g', 1000n ** 3n],
  ['gb', 1024n ** 3n],
]);

/**
 * Parses a memory size: up to 127 digits and a unit in any case. As in Valkey, no digits mean 0, and the
 * result wraps around at 64 bits.
 *
 * @returns Bytes, or null when the text is not a size.
 */
export function parseMemory(text: string): bigint | null {
  const found = /^(\d{0,127})([a-z]*)$/i.exec(text);
  if (!found) return null;
  const [, digits = '', unit = ''] = found;
  const factor = UNITS.get(unit.toLowerCase());
  const count = BigInt(digits);
  if (factor === undefined || count > UINT64_MAX) return null;
  return BigInt.asUintN(64, count * factor);
}

const HUMAN_UNITS = ['K', 'M', 'G', 'T', 'P'];

/** Prints bytes with two decimals and a unit of 1024, as INFO's `used_memory_human`: 0B, 1.32M. */
export function formatBytesHuman(bytes: number): string {
  if (bytes < 1024) return `${bytes}B`;
  let unitBytes = 1024;
  let unit = 0;
  while (bytes >= unitBytes * 1024 && unit < HUMAN_UNITS.length - 1) {
    unitBytes *= 1024;
    unit++;
  }
  return toHundredths(bytes, unitBytes) + HUMAN_UNITS[unit];
}

/**
 * Divides and prints two decimals, with ties to even as in C. The divisor is a power of two, so the quotient is
 * exact.
 */
function toHundredths(bytes: number, unitBytes: number): string {
  const quotient = bytes / unitBytes;
  // Only multiples of 1/8 can be ties. `toFixed` rounds ties up, which is wrong for .125 and .625.
  const isRoundedDown = (quotient * 8) % 4 === 1;
  return toFixed(isRoundedDown ? quotient - 0.005 : quotient, 2);
}
