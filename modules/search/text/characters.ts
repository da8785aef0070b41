/** Texts in UTF-8, held with one character per byte: their case, their characters, and patterns of those. */

import { isUtf8 } from 'node:buffer';
import { StringDecoder } from 'node:string_decoder';
import { byteString, latin1, toLatin1 } from '../../../protocol/bytes/bytes.js';
import { GrowingBytes } from '../../../protocol/bytes/growing-bytes.js';
import { isAscii, lowerAscii, upperAscii } from '../syntax/arguments.js';

/** A longer text is converted in pieces: in one, `replace` would keep each match on V8's heap. */
const PIECE_BYTES = 1024;

export function isValidText(text: string): boolean {
  return isAscii(text) || isUtf8(Buffer.from(text, 'latin1'));
}

export function decoded(text: string): string {
  return Buffer.from(text, 'latin1').toString();
}

/** @param ofAscii - Converts a text that is ASCII, or is no UTF-8. */
function conversion(ofAscii: (text: string) => string, convert: (text: string) => string) {
  return (text: string): string => {
    if (isAscii(text) || !isValidText(text)) return ofAscii(text);
    if (text.length <= PIECE_BYTES) return byteString(convert(decoded(text)));
    const [bytes, decoder, out] = [
      latin1(text),
      new StringDecoder(),
      new GrowingBytes(text.length),
    ];
    for (let at = 0; at < bytes.length; at += PIECE_BYTES) {
      out.utf8(convert(decoder.write(bytes.subarray(at, at + PIECE_BYTES))));
    }
    return toLatin1(out.bytes, 0, out.used);
  };
}

/**
 * Unicode's full case folding: `Straße` and `STRASSE` become the same. The way through upper case expands ß and
 * ligatures; the dotless i has no folding, and the final sigma is an ordinary one.
 */
export const foldCase = conversion(lowerAscii, (text) =>
  text
    .replace(/[^\u0131]+/g, (run) => run.toLowerCase().toUpperCase().toLowerCase())
    .replaceAll('ς', 'σ'),
);

/** Keeps ß and ligatures. The final sigma is an ordinary one, or `ΟΔΟΣ*` would miss `οδοστρωμα`. */
export const foldLetters = conversion(lowerAscii, (text) =>
  text.toLowerCase().replaceAll('ς', 'σ'),
);

export const lowerCase = conversion(lowerAscii, (text) => text.toLowerCase());
export const upperCase = conversion(upperAscii, (text) => text.toUpperCase());

/** The position `count` characters after `start`, or the end of the text. */
export function skipCharacters(text: string, start: number, count: number): number {
  let at = start;
  for (let left = count; left > 0 && at < text.length; left--) {
    at++;
    while ((text.charCodeAt(at) & 0xc0) === 0x80) at++;
  }
  return at;
}

export function countCharacters(text: string): number {
  let count = 0;
  for (let at = 0; at < text.length; at = skipCharacters(text, at, 1)) count++;
  return count;
}

/** The first characters of a text, at most `max`. */
export function charactersOf(text: string, max = Infinity): string[] {
  const characters: string[] = [];
  for (let at = 0, end = 0; at < text.length && characters.length < max; at = end) {
    end = skipCharacters(text, at, 1);
    characters.push(text.slice(at, end));
  }
  return characters;
}

/** In a pattern, `?` is one character and `*` any number of them. A backslash escapes. */
export function fitsPattern(pattern: string, text: string): boolean {
  let [next, at] = [0, 0];
  /** After the last star, in the pattern and in the text. A mismatch gives that star one more character. */
  let [retryNext, retryAt] = [-1, 0];
  while (at < text.length) {
    const literal = pattern[next] === '\\' && next + 1 < pattern.length ? next + 1 : next;
    if (pattern[next] === '*') [retryNext, retryAt] = [++next, at];
    else if (pattern[next] === '?') [next, at] = [next + 1, skipCharacters(text, at, 1)];
    else if (pattern[literal] === text[at]) [next, at] = [literal + 1, at + 1];
    else if (retryNext < 0) return false;
    else {
      retryAt = skipCharacters(text, retryAt, 1);
      [next, at] = [retryNext, retryAt];
    }
  }
  while (pattern[next] === '*') next++;
  return next === pattern.length;
}
