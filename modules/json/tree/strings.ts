/**
 * JSON strings. They are stored as valkey-json prints them: only the quote, the backslash and control characters are
 * escaped, and all else is raw bytes, which need not be valid UTF-8.
 */
import { latin1, toLatin1 } from '../../../protocol/bytes/bytes.js';
import { type Node, nodeEnd, QUOTE, scalarNode, textStart } from './nodes.js';

export const BACKSLASH = 0x5c;
const LETTER_U = 0x75;
const SLASH = 0x2f;
/** The letters of the short escapes, and what they stand for. */
const LETTERS = '"\\bfnrt';
const ESCAPED = '"\\\b\f\n\r\t';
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
    const letter = from[at + 1] as number;
    this.end = at + 2;
    if (letter === SLASH) return writeCharacter(SLASH, to, toAt);
    if (letter !== LETTER_U) {
      const index = LETTERS.indexOf(String.fromCharCode(letter));
      return index < 0 ? -1 : writeCharacter(ESCAPED.charCodeAt(index), to, toAt);
    }
    const unit = unitAt(from, at, limit);
    this.end = at + 6;
    if (unit < 0xd800 || unit > 0xdfff) return unit < 0 ? -1 : writeCharacter(unit, to, toAt);
    const low = unitAt(from, at + 6, limit);
    if (unit > 0xdbff || low < 0xdc00 || low > 0xdfff) return -1;
    this.end = at + 12;
    return writeCharacter(0x1_0000 + ((unit - 0xd800) << 10) + (low - 0xdc00), to, toAt);
  }
}

/** The number of the escape `\uXXXX` at `bytes[at]`; -1 if there is none. */
function unitAt(bytes: Uint8Array, at: number, limit: number): number {
  if (at + 6 > limit || bytes[at] !== BACKSLASH || bytes[at + 1] !== LETTER_U) return -1;
  let unit = 0;
  for (let i = at + 2; i < at + 6; i++) {
    const byte = bytes[i] as number;
    const letter = byte | 0x20;
    if (byte >= 0x30 && byte <= 0x39) unit = unit * 16 + byte - 0x30;
    else if (letter >= 0x61 && letter <= 0x66) unit = unit * 16 + letter - 0x61 + 10;
    else return -1;
  }
  return unit;
}

function writeCharacter(code: number, to: Uint8Array, start: number): number {
  let at = start;
  if (code < 0x20 || code === QUOTE || code === BACKSLASH) {
    const escaped = escapeOf(String.fromCharCode(code));
    for (let i = 0; i < escaped.length; i++) to[at++] = escaped.charCodeAt(i);
    return at;
  }
  // UTF-8: the first byte tells how many follow, each with six bits.
  const following = code < 0x80 ? 0 : code < 0x800 ? 1 : code < 0x1_0000 ? 2 : 3;
  to[at++] = following === 0 ? code : (0xff80 >> following) | (code >> (6 * following));
  for (let i = following - 1; i >= 0; i--) to[at++] = 0x80 | ((code >> (6 * i)) & 0x3f);
  return at;
}

function escapeOf(character: string): string {
  const index = ESCAPED.indexOf(character);
  if (index >= 0) return `\\${LETTERS[index]}`;
  const code = character.charCodeAt(0);
  return `\\u00${HEX_DIGITS[code >> 4]}${HEX_DIGITS[code & 15]}`;
}

/** The node of a string. @param contents - One character per byte. */
export function stringNode(contents: string): Node {
  return scalarNode(latin1(`"${contents.replace(/[^ !#-[\]-\xff]/g, escapeOf)}"`));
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
      byte = unitAt(text, i, text.length);
      i += 5;
    } else if (byte === BACKSLASH) {
      byte = ESCAPED.charCodeAt(LETTERS.indexOf(String.fromCharCode(text[++i] as number)));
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
