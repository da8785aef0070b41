/** The functions of SCORER. */
import { isExpansion, type ScoredNode } from './filter.js';

/** What a scorer knows of a term. */
export interface TermStatistics {
  readonly documentFrequency: number;
  readonly documents: number;
  /** The mean number of words in a document. */
  readonly meanLength: number;
}

/** Scores a term in one document, given the document's length in words and the frequency of its most frequent word. */
export type TermScorer = (frequency: number, length: number, maxFrequency: number) => number;

export interface Scorer {
  forTerm(term: TermStatistics): TermScorer;
  /** Whether only the best of several alternatives counts. */
  readonly takesBestAlternative?: boolean;
  /** Scores the query `*`, as a term that each document has once. Default: 0. */
  readonly forAll?: ((term: TermStatistics) => TermScorer) | undefined;
  /** Whether `*` also has that score as a part of a query. */
  readonly scoresInnerAll?: boolean;
  /** Whether a node's words or tags are scored one by one, in `word-scores.ts`. If not, a term counts as a whole, and tags add nothing. */
  scoresParts?(node: ScoredNode): boolean;
  /** Whether a word that is found in the fields of its term counts in the other fields too. */
  readonly countsAllFields?: boolean;
  /** Whether the score orders the neighbors of KNN, before their distance does. */
  readonly ordersNeighbors?: boolean;
  /** Equal scores are in the byte order of their keys, or in that of unranked matches. Default: the shorter key is first. */
  readonly ties?: 'bytes' | 'unranked';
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
function bm25(idf: number, meanLength: number): TermScorer {
  return (frequency, length) =>
    (idf * frequency * (K1 + 1)) / (frequency + K1 * (1 - B + (B * length) / meanLength));
}

/** The same in 32-bit floats, whose rounding shows in the 12 digits of a reply. */
function floatBm25(idf: number, meanLength: number): TermScorer {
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
  forAll: (term) => floatBm25(1, term.meanLength),
  scoresInnerAll: true,
  scoresParts: () => true,
  ordersNeighbors: true,
  ties: 'bytes',
  finish: (sum, documentScore) => Math.fround(Math.fround(sum) * Math.fround(documentScore)) || 0,
};

export const REDIS_SCORER: Scorer = {
  forTerm: (term) => bm25(smoothIdfOf(term), term.meanLength),
  forAll: (term) => bm25(1, term.meanLength),
  scoresParts: (node) => node.kind === 'tags' || isExpansion(node),
  countsAllFields: true,
};

export const REDIS_SCORERS: ReadonlyMap<string, Scorer> = new Map<string, Scorer>([
  ['BM25STD', REDIS_SCORER],
  ['BM25', { forTerm: legacyBm25 }],
  [
    'BM25STD.TANH',
    { ...REDIS_SCORER, finish: (sum, score) => Math.tanh((sum * score) / TANH_FACTOR) },
  ],
  ['TFIDF', { forTerm: tfIdf, forAll: tfIdf }],
  ['TFIDF.DOCNORM', { forTerm: tfIdfByLength, forAll: tfIdfByLength }],
  [
    'DISMAX',
    { forTerm: () => (frequency) => frequency, takesBestAlternative: true, finish: (sum) => sum },
  ],
  ['DOCSCORE', { forTerm: () => () => 0, finish: (_sum, score) => score }],
]);
