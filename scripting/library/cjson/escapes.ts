/**
 * Escapes and unescapes JSON strings in buffers. A serialized job has an escape every few characters, and joining a
 * string for each is slow. Strings have one character per byte.
 */
import { withView } from '../../../protocol/bytes/byte-views.js';
import {
  copyPlain,
  ESCAPED_BYTES,
  escapedCodePoint,
  escapeLength,
  UNICODE_ESCAPE_BYTES,
  writeEscape,
  writeUtf8,
} from '../../../protocol/bytes/json-escapes.js';
import { OUTPUT, type TextBuilder } from '../../auxiliary/text-builder.js';

const QUOTE = 0x22;
const BACKSLASH = 0x5c;
const HEX_DIGITS = '0123456789abcdef';

const PIECE_BYTES = 2048;
/** Unused between calls. */
const INPUT = withView(Buffer.alloc(PIECE_BYTES));
/** Up to this length, a loop over the characters is faster than native calls. */
const SHORT_TEXT = 64;

/** Characters that must be escaped: control characters, quotes, both slashes. */
const SPECIAL = /[^ !#-.0-[\]-~\x80-\xff]/;
const IS_SPECIAL = Uint8Array.from({ length: 256 }, (_, byte) =>
  Number(SPECIAL.test(String.fromCharCode(byte))),
);

/** Appends a string with its quotes and escapes. */
export function addQuoted(out: TextBuilder, text: string): void {
  const { length } = text;
  out.byte(QUOTE);
  if (length <= SHORT_TEXT) {
    let used = out.reserve(length * UNICODE_ESCAPE_BYTES);
    for (let at = 0; at < length; at++) used = writeByte(text.charCodeAt(at), used);
    out.used = used;
  } else if (SPECIAL.test(text)) {
    for (let at = 0; at < length; at += PIECE_BYTES)
      addPiece(out, text.slice(at, at + PIECE_BYTES));
  } else out.copy(text);
  out.byte(QUOTE);
}

function addPiece(out: TextBuilder, piece: string): void {
  const length = INPUT.write(piece, 'latin1');
  let used = out.reserve(length * UNICODE_ESCAPE_BYTES);
  for (let at = 0; at < length; at++) {
    const plain = copyPlain(INPUT.view, at, length - 1, OUTPUT.view, used, true);
    at += plain;
    used = writeByte(INPUT[at] as number, used + plain);
  }
  out.used = used;
}

/** Writes a byte or its escape, and returns the offset after it. */
function writeByte(byte: number, at: number): number {
  if (IS_SPECIAL[byte] !== 0) return writeEscape(byte, HEX_DIGITS, OUTPUT, at);
  OUTPUT[at] = byte;
  return at + 1;
}

/**
 * Replaces the escapes of a JSON string in place. It stops before a quote, a NUL byte, or an invalid escape.
 *
 * @param place - `at` is where to begin, and is set to where it stopped.
 * @returns The end of the result, which begins at the same offset.
 */
export function unescapeFrom(bytes: Uint8Array, place: { at: number }): number {
  let { at } = place;
  let used = at;
  for (let byte = bytes[at] as number; byte !== QUOTE && byte !== 0; byte = bytes[at] as number) {
    const meant = byte === BACKSLASH ? (ESCAPED_BYTES[bytes[at + 1] as number] as number) : byte;
    if (meant !== 0) {
      bytes[used++] = meant;
      at += byte === BACKSLASH ? 2 : 1;
      continue;
    }
    const codePoint = escapedCodePoint(bytes, at, bytes.length);
    if (codePoint < 0) break;
    used = writeUtf8(codePoint, bytes, used);
    at += escapeLength(codePoint);
  }
  place.at = at;
  return used;
}
