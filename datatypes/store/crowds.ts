/**
 * Crowds: elements of a Dict with so similar hashes that no split separates them.
 *
 * Chance does not produce them, but an attacker who has learnt the key of the hash function can choose such names. A
 * crowd leaves its segment, which stays where it is, empty, for a table of its own. The segment refers to the block
 * with that table's state. The table uses a hash function with another random key, for which the attacker's names are
 * like any others: lookups stay fast, however many they are. When only `MIN_CROWD` are left, they return to their
 * segment.
 *
 * A SCAN that stops inside a crowd has two positions: the range of hashes that the crowd stands for, and the position
 * in the crowd's own table. Both fit into one cursor below 2^53, without the lowest 16 bits of the second.
 */

/** A crowd of this size, or a smaller one, returns to its segment. */
export const MIN_CROWD = 16;
/** How many low bits of a position in a crowd a cursor leaves out. */
export const CROWD_CURSOR_SHIFT = 16;

const TWO_32 = 2 ** 32;

/** A cursor's position in the main table: the hash to go on from. */
export const hashOfCursor = (cursor: number) => cursor % TWO_32;

/**
 * Makes the cursor for a position inside a crowd.
 *
 * @param range - The lowest hash of the crowd's segment.
 * @param depth - The depth of that segment.
 * @param inside - The cursor of the crowd's own table.
 */
export function cursorInCrowd(range: number, depth: number, inside: number): number {
  return ((depth << CROWD_CURSOR_SHIFT) | (inside >>> CROWD_CURSOR_SHIFT)) * TWO_32 + range;
}

/** Returns the `inside` of `cursorInCrowd`, or 0, the start, if the cursor was made when this crowd did not exist. */
export function positionInCrowd(cursor: number, range: number, depth: number): number {
  const inside = Math.floor(cursor / TWO_32);
  if (hashOfCursor(cursor) !== range || inside >>> CROWD_CURSOR_SHIFT !== depth) return 0;
  return (inside << CROWD_CURSOR_SHIFT) >>> 0;
}
