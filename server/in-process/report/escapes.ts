/** Reduces a byte string to a form that is the same with and without the escapes of a URL, a shell, JSON, Python or XML. */
import { byteString } from '../../../protocol/bytes/bytes.js';

/** Each may have been applied twice. Quotes and backslashes are dropped, because a shell has many ways to write them. */
const ESCAPE =
  /%(?:25)?[\da-f]{2}|(?:\\+u[\da-f]{4})+|\\+(?:x[\da-f]{2}|[0-3][0-7]{2}|[nrt])?|&(?:#x[\da-f]{2}|#\d\d|amp|lt|gt|quot|apos);|['"+]/gi;
const NAMED: Record<string, string> = { n: '\n', r: '\r', t: '\t', amp: '&', lt: '<', gt: '>' };

export const unescaped = (text: string): string => text.replace(ESCAPE, plainOf);

/** For each character of `unescaped(text)`, where it starts and ends in `text`. */
export function originsOf(text: string): { starts: number[]; ends: number[] } {
  const [starts, ends]: [number[], number[]] = [[], []];
  let at = 0;
  const advance = (count: number, bytes: number) => {
    for (let i = 0; i < count; i++) {
      starts.push(at);
      ends.push(at + bytes);
    }
    at += bytes;
  };
  for (const { 0: written, index } of text.matchAll(ESCAPE)) {
    while (at < index) advance(1, 1);
    advance(plainOf(written).length, written.length);
  }
  while (at < text.length) advance(1, 1);
  return { starts, ends };
}

const plainOf = (written: string): string =>
  decode(written)
    .replace(/['"\\]/g, '')
    .replaceAll('+', ' ');

function decode(written: string): string {
  const charOf = (digits: string, base: number) => String.fromCharCode(parseInt(digits, base));
  const code = written.replace(/^\\+|[&;]/g, '');
  if (/^(%|#?x)/i.test(code)) return charOf(code.slice(-2), 16);
  if (/^#?\d/.test(code)) return charOf(code.replace('#', ''), code[0] === '#' ? 10 : 8);
  if (/^u/i.test(code))
    return byteString(code.replace(/\\*u(.{4})/gi, (_, hex) => charOf(hex, 16)));
  return NAMED[code] ?? (code.length > 1 ? '' : code);
}
