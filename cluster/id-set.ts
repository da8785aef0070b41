/** Ids of nodes, which are looked up as they stand in a packet. Making a string of one takes ten times as long. */

/** An id has 40 bytes. */
const WORDS = 10;

export class IdSet {
  /** A hash table with open addressing: the words of an id in each place. No word of an id is 0. */
  private readonly words: Int32Array;
  private readonly mask: number;

  constructor(ids: readonly string[]) {
    // At least half of the places stay empty.
    this.mask = 2 ** (33 - Math.clz32(ids.length)) - 1;
    this.words = new Int32Array((this.mask + 1) * WORDS);
    const bytes = Buffer.from(ids.join(''), 'latin1');
    const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
    for (let at = 0; at < bytes.length; at += WORDS * 4) {
      const place = this.placeOf(view, at);
      for (let i = 0; i < WORDS; i++) this.words[place + i] = view.getInt32(at + i * 4, true);
    }
  }

  /** Whether the 40 bytes from `at` on are one of the ids. */
  has(view: DataView, at: number): boolean {
    return this.words[this.placeOf(view, at)] !== 0;
  }

  /** The first word of the place that has an id, or else of the empty place where it belongs. */
  private placeOf(view: DataView, at: number): number {
    const { mask, words } = this;
    let hash = 0;
    for (let i = 0; i < WORDS; i++) {
      hash = Math.imul(hash ^ view.getInt32(at + i * 4, true), 0x9e3779b1);
      hash ^= hash >>> 15;
    }
    for (; ; hash++) {
      const place = (hash & mask) * WORDS;
      let same = 0;
      while (same < WORDS && words[place + same] === view.getInt32(at + same * 4, true)) same++;
      if (same === WORDS || words[place] === 0) return place;
    }
  }
}
