/** Fuzzy matching: an insertion, a deletion and a substitution each count as one edit. */

import { isAscii } from '../syntax/arguments.js';
import { charactersOf } from './characters.js';
import type { MatchingRules } from './matching-rules.js';

/** The bytes of a word, or its characters. */
type Units = string | readonly string[];

/** Compares words with one pattern. It keeps the rows for the last word, so words in sorted order share work. */
export class EditDistance {
  /** After `isNear` has failed: the bytes of a beginning of the word that no near word has; 0 if there is none. */
  hopelessLength = 0;
  private readonly rules: MatchingRules;
  private readonly pattern: Units;
  private readonly max: number;
  /** Row i has the distances of the first i units of `previous` to the beginnings of the pattern of a similar length. */
  private readonly rows: number[][] = [];
  private previous: Units = '';

  constructor(pattern: string, max: number, rules: MatchingRules) {
    this.rules = rules;
    this.pattern = this.unitsOf(pattern, Infinity);
    this.max = max;
  }

  private unitsOf(word: string, needed: number): Units {
    return isAscii(word) ? word : charactersOf(word, needed);
  }

  isNear(text: string): boolean {
    const { max, pattern, previous } = this;
    const word = this.unitsOf(text, pattern.length + max + 1);
    let length = 0;
    while (length < previous.length && word[length] === previous[length]) length++;
    for (; length < word.length; length++) {
      if (this.fillRow(word, length + 1) <= max) continue;
      this.previous = word.slice(0, length);
      this.hopelessLength =
        typeof word === 'string' ? length + 1 : word.slice(0, length + 1).join('').length;
      return false;
    }
    this.previous = word;
    this.hopelessLength = 0;
    return this.cell(word.length, pattern.length) <= max;
  }

  /** Cells far from the diagonal are above `max`, and are not computed. Returns the least of the row. */
  private fillRow(word: Units, i: number): number {
    const { max, pattern } = this;
    this.rows[i] ??= [];
    const row = this.rows[i];
    let least = i;
    for (let j = Math.max(1, i - max); j <= Math.min(pattern.length, i + max); j++) {
      const substitution = this.cell(i - 1, j - 1) + (word[i - 1] === pattern[j - 1] ? 0 : 1);
      let distance = Math.min(substitution, this.cell(i - 1, j) + 1, this.cell(i, j - 1) + 1);
      const maySwap = this.rules.hasSwaps && i > 1 && j > 1;
      if (maySwap && word[i - 1] === pattern[j - 2] && word[i - 2] === pattern[j - 1]) {
        distance = Math.min(distance, this.cell(i - 2, j - 2) + 1);
      }
      row[j - i + max] = distance;
      least = Math.min(least, distance);
    }
    return least;
  }

  private cell(i: number, j: number): number {
    if (i === 0 || j === 0 || Math.abs(i - j) > this.max) return Math.abs(i - j);
    return this.rows[i]?.[j - i + this.max] as number;
  }
}
