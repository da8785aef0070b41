/** Finds errors of Lua 5.1 that the parser accepts, from the order of tokens. */
import { BlockNesting } from './blocks.js';
import { Ending } from './ending.js';
import { tokenName, Word } from './words.js';

const [OPEN, CLOSE, BRACKET, BRACE, SEMICOLON] = [0x28, 0x29, 0x5d, 0x7d, 0x3b];

export class Rules {
  /** How the tokens so far end. */
  readonly ending = new Ending();
  private readonly blocks = new BlockNesting();

  /**
   * Adds a token.
   *
   * @param startsLine - Whether it is on another line than the one before.
   * @param inHeader - Whether it is part of a function's name and parameters.
   * @returns An error message, or null.
   */
  follow(token: number, line: number, startsLine: boolean, inHeader: boolean): string | null {
    const { ending } = this;
    const problem = this.blocks.follow(token, line, tokenName);
    if (problem !== null) return problem;
    if (token === OPEN && startsLine && ending.primary && !inHeader) {
      return 'ambiguous syntax (function call x new statement)';
    }
    if (token === SEMICOLON && ending.emptyStatement) return 'unexpected symbol';
    ending.follow(token, inHeader);
    if (inHeader && token === CLOSE) ending.closeParameters();
    return null;
  }
}

const VALUE_ENDS: ReadonlySet<number> = new Set([Word.name, Word.string, CLOSE, BRACKET, BRACE]);
const STATEMENT_ENDS: ReadonlySet<number> = new Set([
  ...[...VALUE_ENDS, Word.number, Word.dots, Word.nil, Word.true, Word.false],
  ...[Word.end, Word.return],
]);
const BLOCK_ENDS: ReadonlySet<number> = new Set([
  ...[Word.end, Word.else, Word.elseif, Word.until, Word.eof],
]);

/**
 * Whether a token may break a rule. When this returns false, it certainly does not.
 *
 * @param last - The previous token; 0 at the beginning and after the parameters of a function.
 */
export function mayBeInvalid(last: number, token: number, startsLine: boolean): boolean {
  if (token === OPEN) return startsLine && VALUE_ENDS.has(last);
  if (token === SEMICOLON) return !STATEMENT_ENDS.has(last);
  return last === Word.break && !BLOCK_ENDS.has(token);
}
