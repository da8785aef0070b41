/** Bun and Deno have their own implementations of `Buffer`, and the console's browser has none. */
export const HAS_NODE_BUFFER =
  typeof process !== 'undefined' && (process.versions.bun ?? process.versions.deno) === undefined;
