/** The encoding that OBJECT ENCODING reports for a string. It follows Valkey, not the layout used here. */
import { isInt64 } from '../../../protocol/bytes/int64-text.js';
import { Encoding } from '../entry.js';

/** The longest decimal int64, sign included. */
const MAX_INTEGER = 20;
/** Valkey embeds a value in its key's object if both together take at most this many bytes. */
const MAX_EMBEDDED_BYTES = 128;
const OBJECT_BYTES = 8;
const EXPIRY_BYTES = 8;

/** The size of Valkey's string header (SDS): 1 byte for keys up to 31 bytes, 3 up to 255, else 5. */
function keyHeaderBytes(keyLength: number): number {
  if (keyLength < 32) return 1;
  return keyLength < 256 ? 3 : 5;
}

/** The encoding of a new string, `bytes[start, end)`, whose key has `keyLength` bytes. */
export function stringEncoding(
  bytes: Uint8Array,
  start: number,
  end: number,
  keyLength: number,
  expires: boolean,
): Encoding {
  const length = end - start;
  if (length <= MAX_INTEGER && isInt64(bytes, start, end)) return Encoding.int;
  return embeddedOrRaw(length, keyLength, expires);
}

/** As `stringEncoding`, for a string that must not be `int`. */
export function embeddedOrRaw(length: number, keyLength: number, expires: boolean): Encoding {
  const keyBytes = 1 + keyHeaderBytes(keyLength) + keyLength + 1;
  const valueBytes = 3 + length + 1;
  const total = OBJECT_BYTES + (expires ? EXPIRY_BYTES : 0) + keyBytes + valueBytes;
  return total <= MAX_EMBEDDED_BYTES ? Encoding.embstr : Encoding.raw;
}
