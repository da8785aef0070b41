/**
 * Escapes and unescapes JSON strings in buffers, a piece at a time. A serialized job has an escape every few characters,
 * and joining a string for each is slow. Strings have one character per byte.
 */
import { withView } from '../../../protocol/bytes/byte-views.js';
import { toLatin1 } from '../../../protocol/bytes/bytes.js';
import {
  copyPlain,
  ESCAPED_BYTES,
  escapedCodePoint,
  escapeLength,
  UNICODE_ESCAPE_BYTES,
  writeEscape,
  writeUtf8,
} from '../../../protocol/bytes/json-escapes.js';
import type { TextBuilder } from '../../auxiliary/text-builder.js';

const QUOTE = 0x22;
const BACKSLASH = 0x5c;
const HEX_DIGITS = '0123456789abcdef';

const PIECE_BYTES = 2048;
/** Both are unused between calls. */
const INPUT = withView(Buffer.alloc(PIECE_BYTES));
const OUTPUT = withView(Buffer.alloc(PIECE_BYTES * UNICODE_ESCAPE_BYTES));

/** Characters that must be escaped: control characters, quotes, both slashes. */
const SPECIAL = /[^ !#-.0-[\]-~\x80-\xff]/;
const IS_SPECIAL = Uint8Array.from({ length: 256 }, (_, byte) =>
  Number(SPECIAL.test(String.fromCharCode(byte))),
);

/** Appends a string with its quotes and escapes. */
export function addQuoted(out: TextBuilder, text: string): void {
  if (!SPECIAL.test(text)) return out.add(`"${text}"`);
  out.add('"');
  for (let at = 0; at < text.length; at += PIECE_BYTES)
    out.add(escapePiece(text.slice(at, at + PIECE_BYTES)));
  out.add('"');
}

function escapePiece(piece: string): string {
  const length = INPUT.write(piece, 'latin1');
  let used = 0;
  for (let at = 0; at < length; at++) {
    const plain = copyPlain(INPUT.view, at, length - 1, OUTPUT.view, used, true);
    at += plain;
    used += plain;
    const byte = INPUT[at] as number;
    if (IS_SPECIAL[byte] === 0) OUTPUT[used++] = byte;
    else used = writeEscape(byte, HEX_DIGITS, OUTPUT, used);
  }
  return used === length ? piece : toLatin1(OUTPUT, 0, used);
}

/**
 * Appends the contents of a piece of a JSON string. It stops before a quote, a NUL byte, or an escape that is invalid or
 * crosses the end of the piece.
 *
 * @returns The offset where it stopped.
 */
export function unescapePiece(out: TextBuilder, text: string, from: number): number {
  const length = INPUT.write(text.slice(from, from + PIECE_BYTES), 'latin1');
  let used = 0;
  let at = 0;
  while (at < length) {
    const plain = copyPlain(INPUT.view, at, length - 1, OUTPUT.view, used, false);
    at += plain;
    used += plain;
    const byte = INPUT[at] as number;
    if (byte !== BACKSLASH) {
      if (byte === QUOTE || byte === 0) break;
      OUTPUT[used++] = byte;
      at++;
      continue;
    }
    const escaped = at + 1 < length ? (ESCAPED_BYTES[INPUT[at + 1] as number] as number) : 0;
    if (escaped !== 0) {
      OUTPUT[used++] = escaped;
      at += 2;
      continue;
    }
    const codePoint = escapedCodePoint(INPUT, at, length);
    if (codePoint < 0) break;
    used = writeUtf8(codePoint, OUTPUT, used);
    at += escapeLength(codePoint);
  }
  out.add(toLatin1(OUTPUT, 0, used));
  return from + at;
}
