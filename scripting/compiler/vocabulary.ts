/** Cache of tokens by their source text, so that each is made once. */

import { TextMap } from '../../protocol/bytes/text-map.js';
import { copyOf, interned } from '../machine/names.js';
import { ParserString } from './surroundings.js';
import { KEYWORDS, Word } from './words.js';

const [QUOTE, APOSTROPHE, OPEN, SEMICOLON] = [34, 39, 40, 59];

const isDigit = (code: number): boolean => code >= 48 && code <= 57;
const isLetter = (code: number): boolean => code >= 97 && code <= 122;

export const NO_TEXT = new ParserString('');

/** The tokens that `mayBeInvalid` or the outline of a chunk looks for, besides a parenthesis on a new line. */
const NOTABLE: ReadonlySet<number> = new Set([
  ...[Word.none, SEMICOLON, Word.break],
  ...[Word.function, Word.if, Word.do, Word.repeat, Word.end, Word.until],
]);

/** A token in the form that the parser needs. */
export class Token {
  readonly token: number;
  /** The value of a number; the text of a name or string. */
  readonly seminfo: { readonly r: number; readonly ts: ParserString };
  /** The source text, with the escapes of a string resolved; empty for signs. */
  readonly written: string;
  /** Number of line ends in the white space before it. */
  readonly lines: number;
  /** Whether only the parser has to see it, unless it follows `break` or is in the header of a function. */
  readonly isPlain: boolean;

  constructor(token: number, written: string, lines = 0, ts = NO_TEXT, r = 0) {
    this.token = token;
    this.seminfo = { r, ts };
    this.written = written;
    this.lines = lines;
    this.isPlain = token === OPEN ? lines === 0 : !NOTABLE.has(token);
  }
}

const BLANKS = /^[ \t\v\f\n\r]*/;
/** Line ends in every form. */
export const NEWLINES = /\r\n?|\n\r?/g;

const ENTRY_BYTES = 160;
/** Longer tokens are rare, and V8 does not hash all characters of very long texts. */
const MAX_CACHED = 1000;

export class TokenTable {
  /** Estimated memory of the cached texts and their tokens, in bytes. */
  size = 0;
  /** Tokens by source text, with the white space before them. */
  private readonly tokens = new Map<string, Token>();
  private readonly strings = new TextMap<string, ParserString>();

  /** Returns the one object for a text. */
  string(text: string): ParserString {
    const known = this.strings.get(text);
    if (known !== undefined) return known;
    const made = new ParserString(interned(text));
    this.strings.set(made.text, made);
    this.size += ENTRY_BYTES + text.length;
    return made;
  }

  /**
   * Returns the token for white space followed by a word, a sign, a simple number or a simple string.
   *
   * @returns A token with the number `Word.none` when there is only white space.
   */
  token(text: string): Token {
    const known = this.tokens.get(text);
    if (known !== undefined) return known;
    const [blanks = ''] = BLANKS.exec(text) ?? [];
    const lines = blanks.match(NEWLINES)?.length ?? 0;
    const made = this.learn(text.slice(blanks.length), lines);
    if (text.length > MAX_CACHED) return made;
    this.tokens.set(copyOf(text), made);
    this.size += ENTRY_BYTES + text.length;
    return made;
  }

  private learn(text: string, lines: number): Token {
    if (text === '') return new Token(Word.none, '', lines);
    const code = text.charCodeAt(0);
    const fixed = KEYWORDS.get(text);
    if (fixed !== undefined) return new Token(fixed, isLetter(code) ? text : '', lines);
    if (isDigit(code)) return new Token(Word.number, copyOf(text), lines, NO_TEXT, Number(text));
    if (code !== QUOTE && code !== APOSTROPHE) {
      const name = this.string(text);
      return new Token(Word.name, name.text, lines, name);
    }
    return new Token(Word.string, copyOf(text), lines, this.string(text.slice(1, -1)));
  }
}
