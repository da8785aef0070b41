/** Tells which parts of a value read as words, numbers or a path. Other texts may share those by chance. */
import { oddPairs } from './tokens.js';

/** Characters that generators of passwords use belong to a piece. */
const PIECE = /[^\s"'(),./:;<=>?@[\\\]_{|}~+-]+/g;
const WORD = /^(?:(?:[A-Z]?[a-z]{1,24}(?:[A-Z][a-z]{2,24}|Id)*|[A-Z]{1,24})\d{0,4}|v?\d+)$/;

/** An ordinary word has about one odd pair of letters in 16, and random letters have eight. */
function isWord(piece: string): boolean {
  const letters = piece.replace(/\d+$/, '');
  return WORD.test(piece) && oddPairs(letters, 0, letters.length) <= 1 + (letters.length >> 4);
}

/** For each offset, how many bytes before it are in pieces that are no words or numbers. */
export function oddBytesBefore(value: string): Uint32Array {
  const counts = new Uint32Array(value.length + 1);
  for (const { 0: piece, index } of value.matchAll(PIECE))
    if (!isWord(piece)) counts.fill(1, index + 1, index + 1 + piece.length);
  for (let i = 1; i < counts.length; i++)
    counts[i] = (counts[i] as number) + (counts[i - 1] as number);
  return counts;
}

export const piecesOf = (text: string): string[] => text.match(PIECE) ?? [];

/** As `us-east-1` is, and `hunter2` is not. */
export const hasOnlyWordsAndNumbers = (text: string): boolean =>
  piecesOf(text).every((piece) => /^([a-z]+|v?\d+)$/i.test(piece) && isWord(piece));
