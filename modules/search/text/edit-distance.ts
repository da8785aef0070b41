/** Fuzzy matching by bytes: an insertion, a deletion, a substitution and a swap of two neighbors each count as one edit. */

/** Compares words with one pattern. It keeps the rows for the last word, so words in sorted order share work. */
export class EditDistance {
  /** After `isNear` has failed: the length of a beginning of the word that no near word has; 0 if there is none. */
  hopelessLength = 0;
  private readonly pattern: string;
  private readonly max: number;
  /** Row i has the distances of the first i bytes of `previous` to the beginnings of the pattern of a similar length. */
  private readonly rows: number[][] = [];
  private previous = '';

  constructor(pattern: string, max: number) {
    this.pattern = pattern;
    this.max = max;
  }

  isNear(word: string): boolean {
    const { max, pattern, previous } = this;
    let length = 0;
    while (length < previous.length && word[length] === previous[length]) length++;
    for (; length < word.length; length++) {
      if (this.fillRow(word, length + 1) <= max) continue;
      this.previous = word.slice(0, length);
      this.hopelessLength = length + 1;
      return false;
    }
    this.previous = word;
    this.hopelessLength = 0;
    return this.cell(word.length, pattern.length) <= max;
  }

  /** Cells far from the diagonal are above `max`, and are not computed. Returns the least of the row. */
  private fillRow(word: string, i: number): number {
    const { max, pattern } = this;
    this.rows[i] ??= [];
    const row = this.rows[i];
    let least = i;
    for (let j = Math.max(1, i - max); j <= Math.min(pattern.length, i + max); j++) {
      const substitution = this.cell(i - 1, j - 1) + (word[i - 1] === pattern[j - 1] ? 0 : 1);
      let distance = Math.min(substitution, this.cell(i - 1, j) + 1, this.cell(i, j - 1) + 1);
      if (i > 1 && j > 1 && word[i - 1] === pattern[j - 2] && word[i - 2] === pattern[j - 1]) {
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
