/** The words of a request that the server makes itself, mostly from those of a client's request. */

export type Word = string | Uint8Array;

/** An array, or words that are made one by one. */
export interface Words extends Iterable<Word> {
  readonly length: number;
}

/** Up to so many words, an array is quicker. */
const FEW_WORDS = 256;

/**
 * `head`, followed by `count` words. Many are made only while they are read: a view for each of a million arguments would
 * fill V8's heap.
 */
export function wordsAfter(
  head: readonly Word[],
  count: number,
  wordAt: (n: number) => Word,
): Words {
  if (count <= FEW_WORDS) {
    const words = [...head];
    for (let n = 0; n < count; n++) words.push(wordAt(n));
    return words;
  }
  return {
    length: head.length + count,
    *[Symbol.iterator]() {
      yield* head;
      for (let n = 0; n < count; n++) yield wordAt(n);
    },
  };
}
