/** The syntax of lines in the configuration file: splits them into words, and quotes words of any bytes. */

import { splitWords as splitInline } from '../../../protocol/split-words.js';

const NAMED: Readonly<Record<string, string>> = {
  '\n': '\\n',
  '\r': '\\r',
  '\t': '\\t',
  '\x07': '\\a',
  '\b': '\\b',
  '"': '\\"',
  '\\': '\\\\',
};

/** Puts a text of any bytes in double quotes, for `splitWords` to read. */
export function quoted(text: string): string {
  const inside = text.replace(/[^ !#-[\]-~]/gs, (character) => {
    const code = character.charCodeAt(0).toString(16).padStart(2, '0');
    return NAMED[character] ?? `\\x${code}`;
  });
  return `"${inside}"`;
}

/** Quotes a word unless it is printable ASCII without quotes and backslashes. @internal */
export function fileWord(word: string): string {
  return /^[!#-&(-[\]-~]+$/.test(word) ? word : quoted(word);
}

/**
 * Splits a line into words by the rules of inline requests; see `splitWords` in protocol/split-words.ts.
 *
 * @returns The words; null when a quote is not closed.
 */
export function splitWords(line: string): string[] | null {
  // As in C, a zero byte ends the line. It may be read as an escaped byte, so the end passed here is one byte later.
  const zero = line.indexOf('\0');
  const bytes = Buffer.from(zero === -1 ? line : line.slice(0, zero), 'latin1');
  const words = splitInline(bytes, bytes.length + 1);
  return words?.map((word) => Buffer.from(word).toString('latin1')) ?? null;
}
