/** Scratch memory for a number that a command stores as text. A keyspace owns one. */
import { scratchBytes } from '../../protocol/bytes/byte-views.js';
import { writeLatin1 } from '../../protocol/bytes/bytes.js';

/** Enough for a 64-bit integer with 17 decimals. */
const USUAL_BYTES = 40;

export class NumberText {
  private readonly scratch = scratchBytes(USUAL_BYTES);

  /** Returns an array that begins with `digits`, valid until the next call. */
  encode(digits: string): Uint8Array {
    const bytes = digits.length > USUAL_BYTES ? scratchBytes(digits.length) : this.scratch;
    writeLatin1(digits, bytes, 0);
    return bytes;
  }
}
