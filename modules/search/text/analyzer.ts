/** Turns text into the words of an index: cuts it at punctuation, folds case, and drops stop words. */
import { isUtf8 } from 'node:buffer';
import { byteString } from '../../../protocol/bytes/bytes.js';
import { isAscii, lowerAscii } from '../syntax/arguments.js';
import { stem } from './stemmer.js';

export interface TextOptions {
  readonly punctuation: string;
  readonly stopWords: readonly string[];
  /** Shorter words of documents are not stemmed. */
  readonly minStemSize: number;
  /** Whether queries may ask for phrases, SLOP and INORDER. */
  readonly hasOffsets: boolean;
}

export const DEFAULT_TEXT_OPTIONS: TextOptions = {
  punctuation: ',.<>{}[]"\':;!@#$%^&*()-+=~/\\|?',
  stopWords: (
    'a is the an and are as at be but by for if in into it no not of on or such that their then ' +
    'there these they this to was will with'
  ).split(' '),
  minStemSize: 4,
  hasOffsets: true,
};

const BACKSLASH = 0x5c;
const DELETE = 0x7f;

export function isValidText(text: string): boolean {
  return isAscii(text) || isUtf8(Buffer.from(text, 'latin1'));
}

function decoded(text: string): string {
  return Buffer.from(text, 'latin1').toString();
}

/**
 * Unicode's full case folding: `Straße` and `STRASSE` become the same. The way through upper case expands ß and
 * ligatures; the dotless i has no folding, and the final sigma is an ordinary one.
 */
export function foldCase(word: string): string {
  if (isAscii(word) || !isValidText(word)) return lowerAscii(word);
  const folded = decoded(word).replace(/[^ı]+/g, (run) =>
    run.toLowerCase().toUpperCase().toLowerCase(),
  );
  return byteString(folded.replaceAll('ς', 'σ'));
}

export function stemOf(word: string): string {
  return isAscii(word) ? stem(word) : byteString(stem(decoded(word)));
}

export class Analyzer {
  private readonly separators = new Uint8Array(256);
  private readonly stopWords: ReadonlySet<string>;
  private readonly minStemSize: number;

  constructor({ minStemSize, punctuation, stopWords }: TextOptions) {
    this.separators.fill(1, 0, 0x21);
    this.separators[DELETE] = 1;
    // A byte above ASCII would cut other characters in two.
    for (const mark of punctuation) if (isAscii(mark)) this.separators[mark.charCodeAt(0)] = 1;
    this.stopWords = new Set(stopWords.map(foldCase));
    this.minStemSize = minStemSize;
  }

  isSeparator(code: number): boolean {
    return this.separators[code] === 1;
  }

  isStopWord(word: string): boolean {
    return this.stopWords.has(word);
  }

  /** The stem under which a word of a document is found. */
  indexedStem(word: string): string {
    return word.length < this.minStemSize ? word : stemOf(word);
  }

  /** Whether a backslash before this character makes it a part of the word. */
  isEscapable(code: number): boolean {
    return code === BACKSLASH || this.isSeparator(code);
  }

  words(text: string): string[] {
    const words: string[] = [];
    let [word, start] = ['', 0];
    for (let at = 0; at <= text.length; at++) {
      const code = at < text.length ? text.charCodeAt(at) : 0;
      if (code !== BACKSLASH && !this.isSeparator(code)) continue;
      word += text.slice(start, at);
      start = at + 1;
      if (code === BACKSLASH && start < text.length && this.isEscapable(text.charCodeAt(start))) {
        at++;
      } else if (this.isSeparator(code) && word !== '') {
        const folded = foldCase(word);
        if (!this.isStopWord(folded)) words.push(folded);
        word = '';
      }
    }
    return words;
  }
}
