/** Settings of a `cjson` module. Each `cjson.new()` has its own. */

/** How NaN and infinities are encoded: not at all (an error), as they are, or as null. */
export const InvalidNumbers = { refused: 0, written: 1, null: 2 } as const;

export class CjsonSettings {
  /** Whether sparse arrays are encoded as objects rather than refused. */
  convertSparse = false;
  /** An array is sparse if it has more than this many slots per element; 0 for no check. */
  sparseRatio = 2;
  /** Arrays with no index above this are never sparse. */
  sparseSafe = 10;
  encodeMaxDepth = 1000;
  decodeMaxDepth = 1000;
  /** An `InvalidNumbers`. */
  encodeInvalidNumbers: number = InvalidNumbers.refused;
  /** Whether to accept `NaN`, `0x10` and the like. */
  decodeInvalidNumbers = true;
  /** Number of digits of encoded numbers. */
  numberPrecision = 14;
  /** Only kept to be read back: there is no buffer. */
  keepBuffer = true;
}
