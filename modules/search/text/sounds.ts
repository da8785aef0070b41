/** How words sound, for fields with PHONETIC. Source: Philips, "The Double Metaphone Search Algorithm" (2000). */
import { doubleMetaphone } from 'double-metaphone';
import { countCharacters, decoded } from './characters.js';

/** Shorter words sound like too many others. Redis: `search-min-phonetic-term-len`. */
const MIN_CHARACTERS = 3;
const CODE_LENGTH = 4;
/** A text without separators is one word, and its beginning decides the code. */
const READ_BYTES = 64;

/** The code that words which sound alike share. Empty for a short word, and for one without Latin letters. */
export function soundOf(word: string): string {
  const start = word.slice(0, READ_BYTES);
  if (countCharacters(start) < MIN_CHARACTERS) return '';
  return doubleMetaphone(decoded(start))[0].slice(0, CODE_LENGTH);
}
