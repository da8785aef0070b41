/** The package has no types. This is the part of it that the server uses. */
declare module 'murmurhash3js-revisited' {
  const murmur: {
    inputValidation: boolean;
    readonly x86: { hash32(bytes: Uint8Array, seed: number): number };
  };
  export default murmur;
}
