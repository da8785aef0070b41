/** Reduces a byte string to a form that is the same with and without the escapes of a URL, a shell, JSON, Python or XML. */
import { byteString } from '../../../protocol/bytes/bytes.js';

/** Each may have been applied twice. Further backslashes before one are dropped like any others. */
const ESCAPE =
  /%(?:25)?[\da-f]{2}|\\(?:ud[89ab][\da-f]{2}\\{1,4}u[\da-f]{4}|u[\da-f]{4}|x[\da-f]{2}|[0-3][0-7]{2}|[nrt])|&(?:#x[\da-f]{2}|#\d\d|amp|lt|gt|quot|apos);/iy;
const NAMED: Record<string, string> = { n: '\n', r: '\r', t: '\t', amp: '&', lt: '<', gt: '>' };
const [QUOTE, PERCENT, AMPERSAND, APOSTROPHE, PLUS, BACKSLASH, SPACE] = Buffer.from(`"%&'+\\ `);

/**
 * Quotes and backslashes are dropped, because a shell has many ways to write them.
 *
 * @param origins - Gets two numbers for each character of the result: where it starts and ends in `text`.
 */
export function unescaped(text: string, origins?: Int32Array): string {
  if (!/["%&'+\\]/.test(text)) return text;
  const plain = Buffer.allocUnsafe(text.length);
  let length = 0;
  const add = (code: number, start: number, end: number) => {
    if (code === QUOTE || code === APOSTROPHE || code === BACKSLASH) return;
    if (origins !== undefined) {
      origins[2 * length] = start;
      origins[2 * length + 1] = end;
    }
    plain[length++] = code === PLUS ? (SPACE as number) : code;
  };
  let backslashes = 0;
  for (let at = 0; at < text.length; ) {
    const code = text.charCodeAt(at);
    const end = endOfEscape(text, at, code);
    if (end < 0) add(code, at, ++at);
    else {
      const bytes = decode(text.slice(at, end));
      for (let i = 0; i < bytes.length; i++) add(bytes.charCodeAt(i), at - backslashes, end);
      at = end;
    }
    backslashes = end < 0 && code === BACKSLASH ? backslashes + 1 : 0;
  }
  return plain.toString('latin1', 0, length);
}

/** -1 if none starts at `at`. */
function endOfEscape(text: string, at: number, code: number): number {
  if (code !== BACKSLASH && code !== PERCENT && code !== AMPERSAND) return -1;
  // Most backslashes are those of JSON in JSON.
  const next = text.charCodeAt(at + 1);
  if (next === QUOTE || next === BACKSLASH) return -1;
  ESCAPE.lastIndex = at;
  return ESCAPE.test(text) ? ESCAPE.lastIndex : -1;
}

function decode(written: string): string {
  const charOf = (digits: string, base: number) => String.fromCharCode(parseInt(digits, base));
  if (written[0] === '%') return charOf(written.slice(-2), 16);
  const code = written.slice(1, written[0] === '&' ? -1 : undefined);
  if (/^#?x/i.test(code)) return charOf(code.slice(-2), 16);
  if (/^#?\d/.test(code)) return charOf(code.replace('#', ''), code[0] === '#' ? 10 : 8);
  if (!/^u/i.test(code)) return NAMED[code] ?? (code.length > 1 ? '' : code);
  return byteString(
    charOf(code.slice(1, 5), 16) + (code.length > 5 ? charOf(code.slice(-4), 16) : ''),
  );
}
