/** Byte ranges: converting to text, and matching globs. A range is given as an array and two offsets, so nothing is copied. */

import { equalBytes } from './compare.js';

/** An ASCII letter in lower case; any other byte as it is. */
function lowerByte(byte: number): number {
  return byte >= 0x41 && byte <= 0x5a ? byte | 0x20 : byte;
}

/**
 * Whether a range is `word` in any case.
 *
 * @param word - ASCII, already in lower case.
 */
export function equalsIgnoreCase(
  bytes: Uint8Array,
  start: number,
  end: number,
  word: Uint8Array | string,
): boolean {
  if (end - start !== word.length) return false;
  if (typeof word === 'string') {
    for (let i = 0; i < word.length; i++) {
      if (lowerByte(bytes[start + i] as number) !== word.charCodeAt(i)) return false;
    }
    return true;
  }
  for (let i = 0; i < word.length; i++) {
    if (lowerByte(bytes[start + i] as number) !== word[i]) return false;
  }
  return true;
}

/** Encodes a text whose characters are all below 256. */
export function latin1(text: string): Uint8Array {
  const bytes = new Uint8Array(text.length);
  writeLatin1(text, bytes, 0);
  return bytes;
}

/** As `latin1`, into `bytes` from `at` on. For short texts this is faster than a call of `Buffer.write`. */
export function writeLatin1(text: string, bytes: Uint8Array, at: number): void {
  for (let i = 0; i < text.length; i++) bytes[at + i] = text.charCodeAt(i);
}

/** Encodes a text as UTF-8 and returns one character per byte. Names of unknown encoding are kept in this form. */
export function byteString(text: string): string {
  return Buffer.from(text).toString('latin1');
}

/** The inverse of `byteString`: decodes a string with one character per byte as UTF-8. */
export function fromByteString(bytes: string): string {
  return Buffer.from(bytes, 'latin1').toString();
}

/** Up to this length, building a string here is faster than a native call. */
export const SHORT_TEXT_BYTES = 16;

const { fromCharCode } = String;

/** A range as text with one character per byte. */
export function toLatin1(bytes: Uint8Array, start: number, end: number): string {
  if (end - start <= SHORT_TEXT_BYTES) return shortText(bytes, start, end);
  return bufferOver(bytes).toString('latin1', start, end);
}

/** A Buffer over the same memory. */
export function bufferOver(bytes: Uint8Array): Buffer {
  if (Buffer.isBuffer(bytes)) return bytes;
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
}

/**
 * As `toLatin1`, for at most `SHORT_TEXT_BYTES`. One call makes the whole string: joining parts takes twice as long,
 * and from 13 characters on gives a rope, which costs again when it is read.
 */
export function shortText(bytes: Uint8Array, at: number, end: number): string {
  if (at === end) return '';
  const a = bytes[at] as number;
  if (end === at + 1) return fromCharCode(a);
  const b = bytes[at + 1] as number;
  if (end === at + 2) return fromCharCode(a, b);
  const c = bytes[at + 2] as number;
  if (end === at + 3) return fromCharCode(a, b, c);
  const d = bytes[at + 3] as number;
  if (end === at + 4) return fromCharCode(a, b, c, d);
  const e = bytes[at + 4] as number;
  if (end === at + 5) return fromCharCode(a, b, c, d, e);
  const f = bytes[at + 5] as number;
  if (end === at + 6) return fromCharCode(a, b, c, d, e, f);
  const g = bytes[at + 6] as number;
  if (end === at + 7) return fromCharCode(a, b, c, d, e, f, g);
  const h = bytes[at + 7] as number;
  if (end === at + 8) return fromCharCode(a, b, c, d, e, f, g, h);
  const i = bytes[at + 8] as number;
  if (end === at + 9) return fromCharCode(a, b, c, d, e, f, g, h, i);
  const j = bytes[at + 9] as number;
  if (end === at + 10) return fromCharCode(a, b, c, d, e, f, g, h, i, j);
  const k = bytes[at + 10] as number;
  if (end === at + 11) return fromCharCode(a, b, c, d, e, f, g, h, i, j, k);
  const l = bytes[at + 11] as number;
  if (end === at + 12) return fromCharCode(a, b, c, d, e, f, g, h, i, j, k, l);
  const m = bytes[at + 12] as number;
  if (end === at + 13) return fromCharCode(a, b, c, d, e, f, g, h, i, j, k, l, m);
  const n = bytes[at + 13] as number;
  if (end === at + 14) return fromCharCode(a, b, c, d, e, f, g, h, i, j, k, l, m, n);
  const o = bytes[at + 14] as number;
  if (end === at + 15) return fromCharCode(a, b, c, d, e, f, g, h, i, j, k, l, m, n, o);
  const p = bytes[at + 15] as number;
  return fromCharCode(a, b, c, d, e, f, g, h, i, j, k, l, m, n, o, p);
}

const STAR = 0x2a;
const QUESTION = 0x3f;
const OPEN = 0x5b;
const CLOSE = 0x5d;
const CARET = 0x5e;
const DASH = 0x2d;
const BACKSLASH = 0x5c;

/** Like Valkey, matching gives up after this many nested stars. */
const NESTED_STARS_MAX = 1000;

/**
 * Matches a range against a glob: `*`, `?`, `[a-z]`, `[^a]`, and `\` before a literal byte.
 *
 * Only the last star is ever retried: if the rest of the pattern matches nowhere after it, a longer match of an
 * earlier star cannot help. So the cost is at most pattern length × text length, for `*a*a*b` too.
 *
 * As in Valkey, an empty text matches only an empty pattern, a class that is not closed ends with the
 * pattern, a reversed range such as `[z-a]` counts as `[a-z]`, `[]` matches nothing and `[^]` every byte.
 */
export function globMatch(
  pattern: Uint8Array,
  patternStart: number,
  patternEnd: number,
  text: Uint8Array,
  textStart: number,
  textEnd: number,
  ignoreCase: boolean,
): boolean {
  if (textStart === textEnd) return patternStart === patternEnd;
  let p = patternStart;
  let s = textStart;
  let retryPattern = -1;
  let retryText = -1;
  let stars = 0;
  for (;;) {
    if (p < patternEnd && pattern[p] === STAR) {
      while (p < patternEnd && pattern[p] === STAR) p++;
      if (p === patternEnd) return true;
      if (++stars > NESTED_STARS_MAX) return false;
      // A pattern that ends in plain bytes can only match them at the end of the text.
      if (!ignoreCase && literalEnd(pattern, p, patternEnd) === patternEnd) {
        const suffix = Math.max(s, textEnd - (patternEnd - p));
        return equalBytes(pattern, p, patternEnd, text, suffix, textEnd);
      }
      retryPattern = p;
      retryText = s;
    } else if (s === textEnd) {
      return p === patternEnd; // The rest of the pattern needs at least one byte, so a longer match of the star cannot help.
    } else {
      const next = p < patternEnd ? matchOne(pattern, p, patternEnd, text, s, ignoreCase) : -1;
      if (next !== -1) {
        p = next;
        s++;
      } else {
        if (retryPattern === -1) return false;
        p = retryPattern;
        s = ++retryText;
      }
    }
  }
}

/** The end of the bytes at the start of a glob pattern that match only themselves. */
export function literalEnd(pattern: Uint8Array, start: number, end: number): number {
  for (let p = start; p < end; p++) {
    const byte = pattern[p];
    if (byte === STAR || byte === QUESTION || byte === OPEN || byte === BACKSLASH) return p;
  }
  return end;
}

/**
 * Matches the text's byte at `s` with the pattern's element at `p`, which is no star. Returns the offset after the
 * element, or -1.
 */
function matchOne(
  pattern: Uint8Array,
  p: number,
  end: number,
  text: Uint8Array,
  s: number,
  ignoreCase: boolean,
): number {
  const byte = text[s] as number;
  let wanted = pattern[p] as number;
  if (wanted === QUESTION) return p + 1;
  if (wanted === OPEN) return matchClass(pattern, p + 1, end, byte, ignoreCase);
  let at = p;
  if (wanted === BACKSLASH && p + 1 < end) wanted = pattern[++at] as number;
  const same = ignoreCase ? lowerByte(wanted) === lowerByte(byte) : wanted === byte;
  return same ? at + 1 : -1;
}

/** A byte as C's signed char: in ranges, bytes from 128 on sort below the others. */
function signed(byte: number): number {
  return (byte << 24) >> 24;
}

/**
 * Matches one byte with the class whose first byte after `[` is at `start`. Returns the offset after the class, or
 * -1.
 */
function matchClass(
  pattern: Uint8Array,
  start: number,
  end: number,
  textByte: number,
  ignoreCase: boolean,
): number {
  const negated = start < end && pattern[start] === CARET;
  const byte = signed(ignoreCase ? lowerByte(textByte) : textByte);
  let found = false;
  let p = negated ? start + 1 : start;
  for (; p < end && pattern[p] !== CLOSE; p++) {
    let low = signed(pattern[p] as number);
    let high = low;
    if (low === BACKSLASH && p + 1 < end) {
      low = high = signed(pattern[++p] as number);
    } else if (p + 2 < end && pattern[p + 1] === DASH) {
      high = signed(pattern[p + 2] as number);
      if (low > high) [low, high] = [high, low];
      p += 2;
    }
    if (ignoreCase) {
      low = lowerByte(low);
      high = lowerByte(high);
    }
    if (byte >= low && byte <= high) found = true;
  }
  if (found === negated) return -1;
  return p < end ? p + 1 : end;
}

/** A text up to its first zero byte, which is all of it that Valkey keeps in a C string. */
export function untilZero(text: string): string {
  const end = text.indexOf('\0');
  return end === -1 ? text : text.slice(0, end);
}
