/** The tokens of a chunk, and its functions that other chunks may contain too. */
import type { KnownFunction, KnownFunctions } from './known-functions.js';
import type { Tokenizer } from './tokens.js';
import type { Token } from './vocabulary.js';
import { Word } from './words.js';

const CLOSE = 0x29;

/** A function statement at the top level of its chunk. */
export interface TopFunction {
  /** The function's index among those that are not in another function. */
  readonly index: number;
  /** The source from the keyword `function` on. */
  readonly text: string;
  /** The line of the keyword `function`. */
  readonly line: number;
  /** The cached function, if the text was compiled before. The parser then gets a stand-in. */
  readonly known: KnownFunction | undefined;
}

/** Tracks the open blocks, to find functions at the top level. */
class Outline {
  /**
   * The last function that is not in another one: its index, the index of its first token, and the offset after its
   * keyword.
   */
  index = -1;
  first = 0;
  start = 0;
  private readonly open: number[] = [];
  private functions = 0;

  /** Adds a keyword. @returns Whether it ends a function at the top level. */
  follow(word: number, at: number, end: number): boolean {
    switch (word) {
      case Word.function:
        if (this.functions++ === 0) {
          this.index++;
          this.first = at;
          this.start = end;
        }
        this.open.push(word);
        return false;
      case Word.if:
      case Word.do:
      case Word.repeat:
        this.open.push(word);
        return false;
      case Word.end:
      case Word.until:
        return (
          this.open.pop() === Word.function && --this.functions === 0 && this.open.length === 0
        );
      default:
        return false;
    }
  }
}

export class TokenList {
  readonly tokens: Token[] = [];
  /** The line of each token's end. */
  readonly lines: number[] = [];
  readonly input: Tokenizer;

  constructor(input: Tokenizer) {
    this.input = input;
  }

  /** Reads one more token and returns its number. @param isAhead - See `Tokenizer.next`. */
  read(isAhead: boolean): number {
    const token = this.input.next(isAhead);
    this.tokens.push(token);
    this.lines.push(this.input.line);
    return token.token;
  }

  /** Reads all tokens, and replaces cached functions by stand-ins. Returns the functions at the top level. */
  readAll(functions: KnownFunctions): TopFunction[] {
    const { input, tokens, lines } = this;
    const outline = new Outline();
    const found: TopFunction[] = [];
    for (;;) {
      input.readPlain(tokens, lines);
      const token = input.next();
      tokens.push(token);
      lines.push(input.line);
      if (token.token < Word.and) continue;
      if (token.token === Word.eof) return found;
      if (!outline.follow(token.token, tokens.length - 1, input.at)) continue;
      const { index, first, start } = outline;
      if (tokens[first + 1]?.token !== Word.name) continue;
      const text = input.textSince(start);
      const known = functions.get(text);
      found.push({ index, text, line: lines[first] ?? 0, known });
      if (known !== undefined) this.standIn(first, known);
    }
  }

  /** Frees the tokens, which would otherwise add a third to the heap that converting the parser's result needs. */
  clear(): void {
    this.tokens.length = this.lines.length = 0;
  }

  /** Replaces the body of the function that has just ended by a stand-in. */
  private standIn(first: number, { names }: KnownFunction): void {
    const { tokens, lines } = this;
    const end = tokens.length - 1;
    let at = first;
    while (tokens[at]?.token !== CLOSE) at++;
    const line = lines[at] ?? 0;
    const last = [tokens[end] as Token, lines[end] ?? 0] as const;
    tokens.length = lines.length = at + 1;
    for (let i = 0; i < names.length; i++) {
      for (const word of [i === 0 ? 'return' : ',', names[i] ?? '']) {
        tokens.push(this.input.vocabulary.token(word));
        lines.push(line);
      }
    }
    tokens.push(last[0]);
    lines.push(last[1]);
  }
}
