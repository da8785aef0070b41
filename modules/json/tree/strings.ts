/**
 * JSON strings. They are stored as valkey-json prints them: only the quote, the backslash and control characters are
 * escaped, and all else is raw bytes, which need not be valid UTF-8.
 */
import { latin1, toLatin1 } from '../../../protocol/bytes/bytes.js';
import {
  ESCAPE_LETTERS,
  ESCAPED_BYTES,
  escapedCodePoint,
  escapeLength,
  writeEscape,
  writeUtf8,
} from '../../../protocol/bytes/json-escapes.js';
import { keptNode, type Node, nodeEnd, QUOTE, scalarNode, textStart } from './nodes.js';

export const BACKSLASH = 0x5c;
const LETTER_U = 0x75;
const HEX_DIGITS = '0123456789ABCDEF';

/** Rewrites the escapes of a string that a client sent. The result is never longer. */
export class EscapeReader {
  /** The offset behind the escape that was read. */
  end = 0;

  /**
   * Reads the escape at `from[at]`, and writes its stored spelling to `to[toAt]`. Returns the offset behind that, or -1
   * if the escape is invalid.
   */
  read(from: Uint8Array, at: number, limit: number, to: Uint8Array, toAt: number): number {
    if (at + 2 > limit) return -1;
    const short = ESCAPED_BYTES[from[at + 1] as number] as number;
    const code = short || escapedCodePoint(from, at, limit);
    if (code < 0) return -1;
    this.end = at + (short === 0 ? escapeLength(code) : 2);
    const staysEscaped = code < 0x20 || code === QUOTE || code === BACKSLASH;
    return staysEscaped ? writeEscape(code, HEX_DIGITS, to, toAt) : writeUtf8(code, to, toAt);
  }
}

function escapeOf(character: string): string {
  const code = character.charCodeAt(0);
  const letter = ESCAPE_LETTERS[code] as number;
  if (letter !== 0) return String.fromCharCode(BACKSLASH, letter);
  return `\\u00${HEX_DIGITS[code >> 4]}${HEX_DIGITS[code & 15]}`;
}

/** The node of a string, which may be kept. @param contents - One character per byte. */
export function stringNode(contents: string): Node {
  return keptNode(scalarNode(latin1(`"${contents.replace(/[^ !#-[\]-\xff]/g, escapeOf)}"`)));
}

/** The bytes that a string stands for. Without escapes they are not copied. */
export function contentsOf({ bytes, at }: Node): Uint8Array {
  const text = bytes.subarray(textStart(bytes, at) + 1, nodeEnd(bytes, at) - 1);
  if (!text.includes(BACKSLASH)) return text;
  const contents = Buffer.allocUnsafe(text.length);
  let length = 0;
  for (let i = 0; i < text.length; i++) {
    let byte = text[i] as number;
    if (byte === BACKSLASH && text[i + 1] === LETTER_U) {
      byte = escapedCodePoint(text, i, text.length);
      i += 5;
    } else if (byte === BACKSLASH) {
      byte = ESCAPED_BYTES[text[++i] as number] as number;
    }
    contents[length++] = byte;
  }
  return contents.subarray(0, length);
}

/** As `contentsOf`, with one character per byte. */
export function stringOf(node: Node): string {
  const contents = contentsOf(node);
  return toLatin1(contents, 0, contents.length);
}
