/** Finds generated text, such as API keys, hashes and UUIDs, by how little it resembles words and numbers. */
import type { Span } from './secret-values.js';

const MIN_TOKEN_BYTES = 16;
/** The alphabets of base64, hex and password generators. `:`, `.` and `=` separate the parts of keys and settings. */
const CANDIDATE = /[\w+/!#$^&*@~-]{16}[\w+/!#$^&*@~-]*/g;
/** Hex has few letters, so its pairs alone would often pass. */
const HEX = /(?<![\da-z])(?=\d*[a-f])(?=[a-f]*\d)[\da-f]{12}/i;
const UUID = /[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}/i;
/** As in `lock_`, `/api/users/` or `@example`. They tell what the token is for. Hex digits alone are no word. */
const LEADING_WORDS = /^\/{0,2}(?:(?=[a-f]*[g-z])[a-z]{3,12}[_/-]){0,8}(?=.{16})/;
const TRAILING_WORDS = /(?<=.{12})(?:[_/@-](?=[a-f]*[g-z])[a-z]{3,12}){1,8}$/;

/** For each letter, those that often follow it in English words. */
const FOLLOWERS =
  `bcdfgiklmnoprstuvwxy aceilorsuy aehiklorstuy abegilmorsuy abcdfgilmnopqrstuvwxy aeilorstuy aehilnorsu
  aeimorstuy abcdefglmnoprstvxz aeou aeinos adefikopstuvy abeiopsu acdefgiklmoprstuvy abcdefgiklmnprstuvwxy aehilmorstu
  u abcdefgiklmnopstuvy acehiklmoptuwy acdehilmoprsuy abcdefgilmnprstxy aeio aehilnors aceipt aeinopst aeior`
    .split(/\s+/)
    .map((letters) =>
      [...letters].reduce((set, one) => set | (1 << letterOf(one.charCodeAt(0))), 0),
    );

/** Of the pairs in `MIN_TOKEN_BYTES` bytes. Random letters have about eight odd ones, and names about one. */
const MAX_ODD_PAIRS = 4;

export function tokensIn(text: string): Span[] {
  const spans: Span[] = [];
  for (const { 0: run, index } of text.length < MIN_TOKEN_BYTES ? [] : text.matchAll(CANDIDATE)) {
    if (!hasOddPart(run) && !HEX.test(run) && !/[a-f]/i.test(UUID.exec(run)?.[0] ?? '')) continue;
    const start = wordBytes(LEADING_WORDS, run);
    spans.push([index + start, index + run.length - wordBytes(TRAILING_WORDS, run.slice(start))]);
  }
  return spans;
}

function wordBytes(pattern: RegExp, run: string): number {
  const [words = ''] = pattern.exec(run) ?? [];
  return oddPairs(words, 0, words.length) > 1 ? 0 : words.length;
}

function hasOddPart(run: string): boolean {
  // Names seldom are this long without a break.
  const limit = /^([a-z]+|[A-Z]+)$/.test(run) ? MAX_ODD_PAIRS - 1 : MAX_ODD_PAIRS;
  let odd = oddPairs(run, 0, MIN_TOKEN_BYTES);
  for (let at = MIN_TOKEN_BYTES; at < run.length && odd <= limit; at++)
    odd += Number(isOdd(run, at)) - Number(isOdd(run, at - MIN_TOKEN_BYTES + 1));
  return odd > limit;
}

export function oddPairs(run: string, start: number, end: number): number {
  let odd = 0;
  for (let at = start + 1; at < end; at++) odd += Number(isOdd(run, at));
  return odd;
}

/** Whether names seldom have the character at `at` after the one before it. */
function isOdd(run: string, at: number): boolean {
  const [a, b] = [run.charCodeAt(at - 1), run.charCodeAt(at)];
  if (!isLetter(a) || !isLetter(b))
    return (isLetter(a) && isDigit(b)) || (isDigit(a) && isLetter(b));
  // The next word of a name in camel case.
  if (isLower(a) && !isLower(b))
    return !/^[A-Z](?:[a-z]{2}|[dfnosty](?![a-z\d]))/.test(run.slice(at, at + 3));
  // A word after an acronym.
  if (!isLower(a) && isLower(b) && /[A-Z]/.test(run.charAt(at - 2))) return true;
  return a !== b && ((FOLLOWERS[letterOf(a)] as number) & (1 << letterOf(b))) === 0;
}

function letterOf(code: number): number {
  return (code | 0x20) - 0x61;
}

const isLower = (code: number): boolean => code >= 0x61 && code <= 0x7a;
const isLetter = (code: number): boolean => isLower(code | 0x20);
const isDigit = (code: number): boolean => code >= 0x30 && code <= 0x39;
