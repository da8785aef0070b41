/** Exact products of doubles, for converting between them and decimal digits without BigInt. */

/** The powers of ten that a double holds exactly. */
export const EXACT_TENS: readonly number[] = Array.from({ length: 23 }, (_, i) => Number(`1e${i}`));

/** Used to split a double into two halves of 26 bits. */
const SPLITTER = 2 ** 27 + 1;

/**
 * The rounding error of the product `a * b`. Source: Dekker, "A floating-point technique for extending the available
 * precision" (1971).
 */
export function productError(a: number, b: number): number {
  const aHigh = a * SPLITTER - (a * SPLITTER - a);
  const bHigh = b * SPLITTER - (b * SPLITTER - b);
  const aLow = a - aHigh;
  const bLow = b - bHigh;
  return aHigh * bHigh - a * b + aHigh * bLow + aLow * bHigh + aLow * bLow;
}
