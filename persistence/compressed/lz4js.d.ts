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
  };
  export default lz4;
}
