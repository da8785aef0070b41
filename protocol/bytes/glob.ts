/** Matches byte ranges against glob patterns. */
import { lowerByte } from './bytes.js';
import { equalBytes } from './compare.js';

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
        retryText++;
        if (!ignoreCase && literalEnd(pattern, p, p + 1) > p) {
          const wanted = pattern[p];
          while (retryText < textEnd && text[retryText] !== wanted) retryText++;
        }
        s = retryText;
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
