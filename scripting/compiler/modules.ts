/** Types of the internal modules of `fengari` that are used. */
import type { RawInstruction } from '../machine/raw.js';
import type { Constant, ParserState, ParserString } from './surroundings.js';
import type { TokenList } from './token-list.js';

/** A compiled function as the parser returns it. */
export interface Prototype {
  readonly k: readonly Constant[];
  readonly p: readonly Prototype[];
  readonly code: readonly RawInstruction[];
  readonly lineinfo: readonly number[];
  readonly upvalues: readonly {
    readonly name: ParserString;
    readonly instack: boolean;
    readonly idx: number;
  }[];
  readonly numparams: number;
  readonly is_vararg: boolean;
  readonly maxstacksize: number;
  readonly locvars: readonly {
    readonly varname: ParserString;
    readonly startpc: number;
    readonly endpc: number;
  }[];
  readonly linedefined: number;
  readonly lastlinedefined: number;
}

/** The lexer as the parser needs it. `Lex` is the state that both share while a chunk is parsed. */
export interface LexerModule<Lex> {
  /** The class of the shared state. */
  readonly LexState: new () => Lex;
  /** Numbers of tokens by name, such as `TK_AND`. */
  readonly RESERVED: Readonly<Record<string, number>>;
  luaX_setinput(L: ParserState, state: Lex, input: TokenList, source: ParserString): void;
  luaX_lookahead(state: Lex): number;
  luaX_newstring(state: Lex, text: string): ParserString;
  luaX_token2str(state: Lex, token: number): string;
  luaX_syntaxerror(state: Lex, message: string): never;
  /** Called for a `break` outside of loops. */
  isreserved(name: ParserString): never;
}

export interface Parser {
  /** @param input - Passed to `luaX_setinput`. */
  luaY_parser(
    L: ParserState,
    input: TokenList,
    buffer: null,
    dynamic: object,
    name: string,
    first: number,
  ): { readonly p: Prototype };
  readonly Dyndata: new () => object;
}
