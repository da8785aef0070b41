/** Bun and Deno have their own implementations of `Buffer`, and the console's browser has none. */
export const HAS_NODE_BUFFER =
  typeof process !== 'undefined' && (process.versions.bun ?? process.versions.deno) === undefined;

/** V8 can compile BigInts of 64 bits to machine words on a 64-bit processor. Bun's engine allocates each one. */
export const HAS_FAST_BIGINT =
  typeof process !== 'undefined' && !process.versions.bun && process.arch.endsWith('64');
