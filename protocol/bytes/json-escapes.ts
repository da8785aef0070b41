/** The escapes of JSON strings, for `cjson` and the JSON module. */

const QUOTE = 0x22;
const SLASH = 0x2f;
const DELETE = 0x7f;
const BACKSLASH = 0x5c;
const LETTER_U = 0x75;

/** The length of `\uXXXX`. */
export const UNICODE_ESCAPE_BYTES = 6;

/** For each byte, the letter of its short escape; 0 if it has none. */
export const ESCAPE_LETTERS = new Uint8Array(256);
/** For each such letter, the byte that it stands for; otherwise 0. */
export const ESCAPED_BYTES = new Uint8Array(256);
for (const pair of ['""', '\\\\', '//', '\bb', '\ff', '\nn', '\rr', '\tt']) {
  ESCAPE_LETTERS[pair.charCodeAt(0)] = pair.charCodeAt(1);
  ESCAPED_BYTES[pair.charCodeAt(1)] = pair.charCodeAt(0);
}

const EACH_BYTE = 0x0101_0101;
const TOP_BITS = 0x8080_8080 | 0;

/**
 * Copies whole words of a string up to a quote, a backslash or a control character. It may overwrite up to four more bytes.
 * Source of the test for several bytes at once: Warren, "Hacker's Delight", 6-1.
 *
 * @param isForCjson - Whether to stop at a slash and at DEL too, which `cjson` escapes.
 * @returns The number of bytes before that character, or before the last partial word.
 */
export function copyPlain(
  from: DataView,
  start: number,
  end: number,
  to: DataView,
  toAt: number,
  isForCjson: boolean,
): number {
  let count = 0;
  for (; start + count + 4 <= end; count += 4) {
    const word = from.getInt32(start + count, true);
    to.setInt32(toAt + count, word, true);
    let borrows = (word - 0x20 * EACH_BYTE) | borrowsAt(word, QUOTE) | borrowsAt(word, BACKSLASH);
    if (isForCjson) borrows |= borrowsAt(word, SLASH) | borrowsAt(word, DELETE);
    const found = borrows & ~word & TOP_BITS;
    if (found !== 0) return count + ((31 - Math.clz32(found & -found)) >> 3);
  }
  return count;
}

function borrowsAt(word: number, byte: number): number {
  return ((word ^ (byte * EACH_BYTE)) - EACH_BYTE) | 0;
}

/** The value of a `\uXXXX`, or of a surrogate pair of them, that ends by `limit`; -1 if there is neither. */
export function escapedCodePoint(bytes: Uint8Array, at: number, limit: number): number {
  const unit = unitAt(bytes, at, limit);
  if (unit < 0xd800 || unit > 0xdfff) return unit;
  const low = unitAt(bytes, at + UNICODE_ESCAPE_BYTES, limit);
  if (unit > 0xdbff || low < 0xdc00 || low > 0xdfff) return -1;
  return 0x1_0000 + ((unit - 0xd800) << 10) + (low - 0xdc00);
}

/** How many bytes `escapedCodePoint` has read. */
export function escapeLength(codePoint: number): number {
  return codePoint > 0xffff ? 2 * UNICODE_ESCAPE_BYTES : UNICODE_ESCAPE_BYTES;
}

function unitAt(bytes: Uint8Array, at: number, limit: number): number {
  const end = at + UNICODE_ESCAPE_BYTES;
  if (end > limit || bytes[at] !== BACKSLASH || bytes[at + 1] !== LETTER_U) return -1;
  let unit = 0;
  for (let i = at + 2; i < end; i++) {
    const byte = bytes[i] as number;
    const letter = byte | 0x20;
    if (byte >= 0x30 && byte <= 0x39) unit = unit * 16 + byte - 0x30;
    else if (letter >= 0x61 && letter <= 0x66) unit = unit * 16 + letter - 0x61 + 10;
    else return -1;
  }
  return unit;
}

/** Writes the shortest escape of a byte, and returns the offset after it. @param hexDigits - In upper or lower case. */
export function writeEscape(byte: number, hexDigits: string, to: Uint8Array, at: number): number {
  const letter = ESCAPE_LETTERS[byte] as number;
  to[at] = BACKSLASH;
  to[at + 1] = letter || LETTER_U;
  if (letter !== 0) return at + 2;
  for (let i = 0; i < 4; i++) to[at + 2 + i] = hexDigits.charCodeAt((byte >> (12 - 4 * i)) & 15);
  return at + UNICODE_ESCAPE_BYTES;
}

/** Returns the offset after the code point. */
export function writeUtf8(code: number, to: Uint8Array, start: number): number {
  let at = start;
  // The first byte tells how many follow, each with six bits.
  const following = code < 0x80 ? 0 : code < 0x800 ? 1 : code < 0x1_0000 ? 2 : 3;
  to[at++] = following === 0 ? code : (0xff80 >> following) | (code >> (6 * following));
  for (let i = following - 1; i >= 0; i--) to[at++] = 0x80 | ((code >> (6 * i)) & 0x3f);
  return at;
}
