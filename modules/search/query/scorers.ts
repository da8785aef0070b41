/** The functions of SCORER. */

/** What a scorer knows of a term. */
export interface TermStatistics {
  readonly documentFrequency: number;
  readonly documents: number;
  /** The mean number of words in a document. */
  readonly meanLength: number;
}

/** Scores a term in one document, given the document's length in words and the frequency of its most frequent word. */
type TermScorer = (frequency: number, length: number, maxFrequency: number) => number;

export interface Scorer {
  forTerm(term: TermStatistics): TermScorer;
  /** Whether only the best of several alternatives counts. */
  readonly takesBestAlternative?: boolean;
  /** Whether the query `*` counts as a term that each document has once. */
  readonly scoresAll?: boolean;
  /** Whether each word and tag is scored by itself, as in `word-scores.ts`, instead of each term as a whole. */
  readonly scoresWords?: boolean;
  /** Whether the score orders the neighbors of KNN, and keys with equal scores are in byte order. */
  readonly hasValkeyOrder?: boolean;
  /** Makes the score of the sum and of the document's own score. Default: their product. */
  finish?(sum: number, documentScore: number): number;
}

/** How soon repeats of a word stop adding to its score, and how much a long document is penalized. */
const K1 = 1.2;
const B = 0.75;
const TANH_FACTOR = 4;

/** The IDF that is never negative. */
function smoothIdfOf({ documentFrequency, documents }: TermStatistics): number {
  return Math.log(1 + (documents - documentFrequency + 0.5) / (documentFrequency + 0.5));
}

/** Okapi BM25. */
function bm25(term: TermStatistics): TermScorer {
  const [idf, { meanLength }] = [smoothIdfOf(term), term];
  return (frequency, length) =>
    (idf * frequency * (K1 + 1)) / (frequency + K1 * (1 - B + (B * length) / meanLength));
}

/** The same in 32-bit floats, whose rounding shows in the 12 digits of a reply. */
export function floatBm25(
  idf: number,
  meanLength: number,
): (frequency: number, length: number) => number {
  const { fround } = Math;
  const [k1, mean] = [fround(K1), fround(meanLength)];
  return (frequency, length) => {
    const saturation = fround(k1 * fround(1 - B + fround((B * length) / mean)));
    const share = fround(frequency * fround(k1 + 1)) / fround(frequency + saturation);
    return fround(fround(idf) * fround(share));
  };
}

function idfOf({ documentFrequency, documents }: TermStatistics): number {
  return Math.log2(1 + documents / documentFrequency);
}

function tfIdf(term: TermStatistics): TermScorer {
  const idf = idfOf(term);
  return (frequency, _length, maxFrequency) => (frequency * idf) / (maxFrequency || 1);
}

function tfIdfByLength(term: TermStatistics): TermScorer {
  const idf = idfOf(term);
  return (frequency, length) => (frequency * idf) / (length || 1);
}

/** Redis' older BM25, which takes the mean length of documents for that of each, and has k1 in 32 bits. */
function legacyBm25(term: TermStatistics): TermScorer {
  const idf = idfOf(term);
  const saturation = (Math.fround(K1) * (1 + term.meanLength)) / 2;
  return (frequency) => (frequency * idf) / (frequency + saturation);
}

/** BM25STD as valkey-search defines it. A product of 0 and an overflow counts as 0. */
export const VALKEY_SCORER: Scorer = {
  forTerm: (term) => floatBm25(smoothIdfOf(term), term.meanLength),
  scoresWords: true,
  hasValkeyOrder: true,
  finish: (sum, documentScore) => Math.fround(Math.fround(sum) * Math.fround(documentScore)) || 0,
};

export const REDIS_SCORER: Scorer = { forTerm: bm25 };

export const REDIS_SCORERS: ReadonlyMap<string, Scorer> = new Map<string, Scorer>([
  ['BM25STD', REDIS_SCORER],
  ['BM25', { forTerm: legacyBm25 }],
  [
    'BM25STD.TANH',
    { forTerm: bm25, finish: (sum, score) => Math.tanh((sum * score) / TANH_FACTOR) },
  ],
  ['TFIDF', { forTerm: tfIdf, scoresAll: true }],
  ['TFIDF.DOCNORM', { forTerm: tfIdfByLength, scoresAll: true }],
  [
    'DISMAX',
    { forTerm: () => (frequency) => frequency, takesBestAlternative: true, finish: (sum) => sum },
  ],
  ['DOCSCORE', { forTerm: () => () => 0, finish: (_sum, score) => score }],
]);
