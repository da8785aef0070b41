declare module 'lz4js' {
  const lz4: {
    /** Decodes `source[start, start + length)` to `target[at]` and on. Returns the end, even if that is beyond `target`. */
    decompressBlock(
      source: Uint8Array,
      target: Uint8Array,
      start: number,
      length: number,
      at: number,
    ): number;
    /** Encodes `source[start, start + length)` to the start of `target`. Returns the length; 0 if it has found no match. */
    compressBlock(
      source: Uint8Array,
      target: Uint8Array,
      start: number,
      length: number,
      table: Uint32Array,
    ): number;
    compressBound(length: number): number;
  };
  export default lz4;
}
