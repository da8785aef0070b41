/** The syntax of lines in the configuration file: splits them into words, and quotes words of any bytes. */

import { splitWords as splitInline } from '../../../protocol/split-words.js';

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
