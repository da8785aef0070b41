/** What a filter's text matches among the names of keys, fields or members. */
import { globMatch } from '../../protocol/bytes/glob.js';
import {
  arrayOfBytes,
  bytesOfText,
  literalGlob,
  runsWithEdges,
  textOf,
  unescaped,
} from './text.js';

export interface ScanFilter {
  /** For MATCH. It may let more through than `test`. */
  readonly match: string;
  /** The bytes that the text stands for, if it is taken as a whole name. */
  readonly literal: string;
  test(name: string): boolean;
  /** Whether the text is this whole name. */
  isExactly(name: string): boolean;
}

export const ALL: ScanFilter = {
  match: '*',
  literal: '',
  test: () => true,
  isExactly: () => false,
};

export function globTest(pattern: string): (name: string) => boolean {
  const glob = arrayOfBytes(pattern);
  return (name) =>
    pattern === '*' || globMatch(glob, 0, glob.length, arrayOfBytes(name), 0, name.length, false);
}

/** A glob pattern as it is typed, where `\xNN` is a byte. */
export function globOf(text: string): string {
  return bytesOfText(text).replace(/\\(?:x[\da-f]{2}|.)/gi, (escaped) =>
    escaped.length === 4 ? literalGlob(unescaped(escaped)) : escaped,
  );
}

/**
 * The pattern that a deletion starts with, as it would be typed. A filter finds all that its text may mean, but a
 * deletion takes the narrowest meaning: that very key, or the keys that start with the text.
 *
 * @param exact - The key whose whole name is the text.
 */
export function narrowestPattern(text: string, exact: string | undefined): string {
  if (exact !== undefined && !text.endsWith(':')) return textOf(literalGlob(exact));
  return text === '' || /[*?]/.test(text) ? text : `${textOf(literalGlob(unescaped(text)))}*`;
}

/**
 * Nobody can tell whether `items[0]` is a pattern or a part of a name, so a name may match in either way. It also
 * matches as the page shows it, with `\xNN`.
 */
export function filterOf(text: string): ScanFilter {
  if (text === '') return ALL;
  const [raw, bytes] = [bytesOfText(text), unescaped(text)];
  const isShownAs = (name: string, test: (shown: string) => boolean) =>
    text.includes('\\x') && test(runsWithEdges(name).join(''));
  const asGlob = /[*?[]/.test(text) ? globTest(globOf(text)) : () => false;
  // In each of these ways, a name has the text up to its first special character.
  const plain = /^[^*?[\\]*/.exec(raw.replace(/^\*+/, ''))?.[0] ?? '';
  return {
    match: plain === '' ? '*' : `*${plain}*`,
    literal: bytes,
    test: (name) =>
      name.includes(raw) ||
      name.includes(bytes) ||
      asGlob(name) ||
      isShownAs(name, (shown) => shown.includes(text)),
    isExactly: (name) =>
      name === raw || name === bytes || isShownAs(name, (shown) => shown === text),
  };
}

/** Compares as a browser shows text: a run of white space is one blank. */
export const normalized = (text: string): string => text.toLowerCase().replace(/\s+/g, ' ');

/** The rows whose cells, one after the other, show this text. */
export function rowsShowing(rows: readonly string[][], text: string): string[][] {
  const wanted = normalized(text.trim());
  return rows.filter((cells) => normalized(cells.join(' ')).includes(wanted));
}
