/** What Lua values take of the JavaScript heap. */

/**
 * Approximate memory of values in bytes: of a table, and of each slot and key in it; of a closure; of a string
 * besides its characters; of a coroutine.
 */
export const Bytes = {
  table: 160,
  slot: 16,
  key: 128,
  closure: 200,
  string: 32,
  coroutine: 2000,
} as const;
