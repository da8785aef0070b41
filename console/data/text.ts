/**
 * Byte strings and the text that stands for them.
 *
 * A key or value is any bytes. What is invalid UTF-8, or could hide or reorder its neighbours, is written as `\xNN`.
 */
import { SHORT_TEXT_BYTES, shortText } from '../../protocol/bytes/bytes.js';
import { utf8Text } from '../../protocol/bytes/utf8.js';
import { splitWords } from '../../protocol/split-words.js';

/** More arguments than this may overflow the stack. */
const CHUNK = 8192;

/** Not `TextDecoder`: its `latin1` is Windows-1252, which changes bytes. */
export function stringOfBytes(bytes: Uint8Array): string {
  if (bytes.length <= SHORT_TEXT_BYTES) return shortText(bytes, 0, bytes.length);
  let string = '';
  for (let at = 0; at < bytes.length; at += CHUNK) {
    const chunk = bytes.length <= CHUNK ? bytes : bytes.subarray(at, at + CHUNK);
    string += Reflect.apply(String.fromCharCode, null, chunk);
  }
  return string;
}

export function arrayOfBytes(string: string): Uint8Array<ArrayBuffer> {
  const bytes = new Uint8Array(string.length);
  for (let i = 0; i < string.length; i++) bytes[i] = string.charCodeAt(i);
  return bytes;
}

/** The byte string of a text in UTF-8. */
export function bytesOfText(text: string): string {
  return /[\x80-\uffff]/.test(text) ? stringOfBytes(new TextEncoder().encode(text)) : text;
}

/** A well-formed sequence of UTF-8 (RFC 3629), or any other byte that is not printable ASCII. */
const UNUSUAL =
  /[\xc2-\xdf][\x80-\xbf]|(?:\xe0[\xa0-\xbf]|[\xe1-\xec\xee\xef][\x80-\xbf]|\xed[\x80-\x9f]|(?:\xf0[\x90-\xbf]|[\xf1-\xf3][\x80-\xbf]|\xf4[\x80-\x8f])[\x80-\xbf])[\x80-\xbf]|[^ -~]/g;
/** Controls, direction marks and the like. The two joiners are part of emoji and of several scripts. */
const INVISIBLE = /(?!\u200c|\u200d)[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/u;

export const hexOf = (byte: string) => byte.charCodeAt(0).toString(16).padStart(2, '0');
const escapeAll = (bytes: string) => [...bytes].map((byte) => `\\x${hexOf(byte)}`).join('');

/**
 * Splits bytes into runs: readable text at even indexes, escapes at odd ones.
 *
 * @param isMultiline - Whether line feeds and tabs are readable.
 */
export function runsOf(bytes: string, isMultiline = false): string[] {
  const runs = [''];
  const add = (text: string, isEscape: boolean) => {
    if (text === '') return;
    if (isEscape === (runs.length % 2 === 0)) runs[runs.length - 1] += text;
    else runs.push(text);
  };
  let at = 0;
  for (const { 0: found, index } of bytes.matchAll(UNUSUAL)) {
    if (isMultiline && (found === '\n' || found === '\t')) continue;
    add(bytes.slice(at, index), false);
    at = index + found.length;
    const text = found.length > 1 ? utf8Text(arrayOfBytes(found)) : found;
    const isReadable = found.length > 1 && !INVISIBLE.test(text);
    add(isReadable ? text : escapeAll(found), !isReadable);
  }
  add(bytes.slice(at), false);
  return runs;
}

/** As `runsOf`, with escapes also for blanks at the start and end, which would not be seen. */
export function runsWithEdges(bytes: string): string[] {
  const start = bytes.search(/[^ ]|$/);
  let end = bytes.length;
  while (end > start && bytes[end - 1] === ' ') end--;
  const runs = ['', escapeAll(bytes.slice(0, start)), ...runsOf(bytes.slice(start, end))];
  return [...runs, ...(runs.length % 2 === 0 ? [''] : []), escapeAll(bytes.slice(end))];
}

export function textOf(bytes: string, isMultiline = false): string {
  return runsOf(bytes, isMultiline).join('');
}

/** Whether `textOf` needs no escapes, so that `bytesOfText` gives the bytes back. */
export function isReadable(bytes: string, isMultiline = false): boolean {
  return runsOf(bytes, isMultiline).length === 1;
}

/** Whether more than a tenth of the first bytes need an escape, which has four characters. */
export function looksBinary(bytes: string): boolean {
  const start = bytes.slice(0, 512).replaceAll('\r', '');
  const escapes = runsOf(start, true).filter((_, i) => i % 2 === 1);
  return escapes.join('').length / 4 > Math.max(3, start.length / 10);
}

/** As `textOf`, with backslashes doubled, so that `unescaped` gives the bytes back. */
export function escaped(bytes: string, isMultiline = false): string {
  return textOf(bytes.replaceAll('\\', '\\\\'), isMultiline);
}

export function unescaped(text: string): string {
  return bytesOfText(text).replace(/\\(?:\\|x([\da-f]{2}))/gi, (_, hex?: string) =>
    hex === undefined ? '\\' : String.fromCharCode(Number.parseInt(hex, 16)),
  );
}

const SHORTER: Readonly<Record<string, string>> = { '\\x0a': '\\n', '"': '\\"' };

export function quoted(bytes: string): string {
  const text = escaped(bytes).replace(/\\\\|\\x0a|"/g, (found) => SHORTER[found] ?? found);
  return `"${text}"`;
}

/** A request as it would be typed. */
export function commandText(words: readonly (string | number)[]): string {
  const isBare = (word: string) => /^[^ "'\\]+$/.test(word) && isReadable(word);
  return words
    .map(String)
    .map((word) => (isBare(word) ? textOf(word) : quoted(word)))
    .join(' ');
}

const BRIEF_BYTES = 80;

/** As `commandText`, with long words cut. */
export function briefCommandText(words: readonly (string | number)[]): string {
  const cut = (word: string) =>
    word.length > BRIEF_BYTES ? word.slice(0, BRIEF_BYTES) + bytesOfText('…') : word;
  return commandText(words.map(String).map(cut));
}

/** The words of a typed line, quoted as for valkey-cli. Null when a quote is not closed. */
export function wordsOf(line: string): string[] | null {
  const bytes = arrayOfBytes(bytesOfText(line));
  const words = splitWords(bytes, bytes.length + 1);
  return words?.map((word) => stringOfBytes(Uint8Array.from(word))) ?? null;
}

/** A glob pattern that matches only these bytes. */
export function literalGlob(bytes: string): string {
  return bytes.replace(/[\\*?[\]]/g, '\\$&');
}

/** Indents JSON without parsing its numbers, which would round those beyond 2^53. Null if it is no JSON. */
export function indentedJson(bytes: string): string | null {
  try {
    JSON.parse(bytes);
  } catch {
    return null;
  }
  let depth = 0;
  const line = () => `\n${'  '.repeat(Math.min(depth, MAX_INDENT))}`;
  return bytes.replace(/"[^"\\]*(?:\\.[^"\\]*)*"|\{\s*\}|\[\s*\]|[{}[\],:]|\s+/g, (token) => {
    if (token === '{' || token === '[') depth++;
    if (token === '}' || token === ']') depth--;
    if ('{[,'.includes(token)) return token + line();
    if (token === '}' || token === ']') return line() + token;
    return token === ':' ? ': ' : token.trim();
  });
}

const MAX_INDENT = 40;

/** Offsets, 16 bytes in hexadecimal, and those of them that are printable. */
export function hexDump(bytes: string): string {
  const lines: string[] = [];
  for (let at = 0; at < bytes.length; at += 16) {
    const row = bytes.slice(at, at + 16);
    const hex = [...row].map(hexOf).join(' ').padEnd(47);
    lines.push(`${at.toString(16).padStart(8, '0')}  ${hex}  ${row.replace(/[^ -~]/g, '.')}`);
  }
  return lines.join('\n');
}
