/** The functions of SCORER. */
import type { Scorer, TermMatch } from '../query/ranking.js';

/** How soon repeats of a word stop adding to its score, and how much a long document is penalized. */
const K1 = 1.2;
const B = 0.75;
const TANH_FACTOR = 4;

/** Okapi BM25, with the IDF that is never negative. */
function bm25({ documentFrequency, documents, frequency, length, meanLength }: TermMatch): number {
  const idf = Math.log(1 + (documents - documentFrequency + 0.5) / (documentFrequency + 0.5));
  return (idf * frequency * (K1 + 1)) / (frequency + K1 * (1 - B + (B * length) / meanLength));
}

function tfIdf({ documentFrequency, documents, frequency }: TermMatch): number {
  return frequency * Math.log2(1 + documents / documentFrequency);
}

/** Redis' older BM25, which takes the mean length of documents for that of each, and has k1 in 32 bits. */
function legacyBm25(match: TermMatch): number {
  return tfIdf(match) / (match.frequency + (Math.fround(K1) * (1 + match.meanLength)) / 2);
}

export const DEFAULT_SCORER: Scorer = { ofTerm: bm25 };

export const SCORERS: ReadonlyMap<string, Scorer> = new Map<string, Scorer>([
  ['BM25STD', DEFAULT_SCORER],
  ['BM25', { ofTerm: legacyBm25 }],
  ['BM25STD.TANH', { ofTerm: bm25, finish: (sum) => Math.tanh(sum / TANH_FACTOR) }],
  ['TFIDF', { ofTerm: (match) => tfIdf(match) / (match.maxFrequency() || 1), scoresAll: true }],
  ['TFIDF.DOCNORM', { ofTerm: (match) => tfIdf(match) / (match.length || 1), scoresAll: true }],
  ['DISMAX', { ofTerm: ({ frequency }) => frequency, takesBestAlternative: true }],
  ['DOCSCORE', { ofTerm: () => 0, finish: () => 1 }],
]);
