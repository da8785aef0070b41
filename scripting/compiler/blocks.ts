/**
 * Tracks the open blocks, in order to check `break` as Lua 5.1 does.
 *
 * In 5.1, `break` must be in a loop and the last statement of its block. The parser accepts it anywhere in a block,
 * and reports a missing loop only at the end of the function.
 */
import { Word } from './words.js';

interface Block {
  /** The keyword that opened the block. */
  readonly word: number;
  readonly line: number;
  /** Whether the block has begun. For `while` and `for` it begins with their `do`. */
  begun: boolean;
}

const LOOPS: ReadonlySet<number> = new Set([Word.while, Word.for, Word.repeat]);
const OPENING: ReadonlySet<number> = new Set([Word.function, Word.if, ...LOOPS]);
/** Tokens that end a block. */
const CLOSING: ReadonlySet<number> = new Set([
  ...[Word.end, Word.else, Word.elseif, Word.until, Word.eof],
]);

const SEMICOLON = 0x3b;

/** The last tokens: something else, `break`, or `break;`. */
const Break = { none: 0, word: 1, semicolon: 2 } as const;

export class BlockNesting {
  private readonly open: Block[] = [];
  private state: number = Break.none;

  /**
   * Adds a token.
   *
   * @param name - Returns the name of a keyword for messages.
   * @returns The error of a `break` before it; null when there is none.
   */
  follow(token: number, line: number, name: (word: number) => string): string | null {
    const problem = this.problem(token, line, name);
    if (token === Word.break) this.state = Break.word;
    else if (token === SEMICOLON && this.state === Break.word) this.state = Break.semicolon;
    else this.state = Break.none;
    if (OPENING.has(token)) {
      this.open.push({ word: token, line, begun: token !== Word.while && token !== Word.for });
    } else if (token === Word.do) this.begin(line);
    else if (token === Word.end || token === Word.until) this.open.pop();
    return problem;
  }

  private problem(token: number, line: number, name: (word: number) => string): string | null {
    if (this.state === Break.none) return null;
    if (this.state === Break.word && !this.isInLoop()) return 'no loop to break';
    if (CLOSING.has(token) || (token === SEMICOLON && this.state === Break.word)) return null;
    const block = this.open.at(-1);
    if (block === undefined) return null;
    const missing = `'${name(block.word === Word.repeat ? Word.until : Word.end)}' expected`;
    if (block.line === line) return missing;
    return `${missing} (to close '${name(block.word)}' at line ${block.line})`;
  }

  private begin(line: number): void {
    const block = this.open.at(-1);
    if (block !== undefined && !block.begun) block.begun = true;
    else this.open.push({ word: Word.do, line, begun: true });
  }

  private isInLoop(): boolean {
    for (let i = this.open.length - 1; i >= 0; i--) {
      const block = this.open[i];
      if (block === undefined || block.word === Word.function) return false;
      if (LOOPS.has(block.word) && block.begun) return true;
    }
    return false;
  }
}
