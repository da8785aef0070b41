/** The keywords of Lua, and the token numbers that the parser of `fengari` uses. */

/** Keywords in the order of their numbers. */
const RESERVED: readonly string[] =
  'and break do else elseif end false for function goto if in local nil not or repeat return then true until while'.split(
    ' ',
  );

/** Number of the first keyword. Lower numbers are characters. */
const FIRST_RESERVED = 257;

const of = (word: string): number => FIRST_RESERVED + RESERVED.indexOf(word);

/** Numbers of keywords and of other tokens with more than one character. */
export const Word = {
  /** No token. */
  none: -1,
  /** The first keyword. */
  and: of('and'),
  break: of('break'),
  do: of('do'),
  else: of('else'),
  elseif: of('elseif'),
  end: of('end'),
  false: of('false'),
  for: of('for'),
  function: of('function'),
  if: of('if'),
  local: of('local'),
  nil: of('nil'),
  repeat: of('repeat'),
  return: of('return'),
  true: of('true'),
  until: of('until'),
  while: of('while'),
  concat: FIRST_RESERVED + 23,
  dots: FIRST_RESERVED + 24,
  equal: FIRST_RESERVED + 25,
  greaterOrEqual: FIRST_RESERVED + 26,
  lessOrEqual: FIRST_RESERVED + 27,
  notEqual: FIRST_RESERVED + 28,
  eof: FIRST_RESERVED + 32,
  number: FIRST_RESERVED + 33,
  name: FIRST_RESERVED + 35,
  string: FIRST_RESERVED + 36,
} as const;

/** The number of `then`. It is not in `Word`, as an object with such a property could pass for a promise. */
export const THEN = of('then');

/** The numbers of all tokens, by the parser's names. */
export const PARSER_NUMBERS: Readonly<Record<string, number>> = Object.fromEntries([
  ...RESERVED.map((word, i): [string, number] => [`TK_${word.toUpperCase()}`, FIRST_RESERVED + i]),
  ['TK_IDIV', FIRST_RESERVED + 22],
  ['TK_CONCAT', Word.concat],
  ['TK_DOTS', Word.dots],
  ['TK_EQ', Word.equal],
  ['TK_GE', Word.greaterOrEqual],
  ['TK_LE', Word.lessOrEqual],
  ['TK_NE', Word.notEqual],
  ['TK_SHL', FIRST_RESERVED + 29],
  ['TK_SHR', FIRST_RESERVED + 30],
  ['TK_DBCOLON', FIRST_RESERVED + 31],
  ['TK_EOS', Word.eof],
  ['TK_FLT', Word.number],
  ['TK_INT', FIRST_RESERVED + 34],
  ['TK_NAME', Word.name],
  ['TK_STRING', Word.string],
]);

/** Tokens with a fixed text. `goto` is not one of them, since it is a name in 5.1. */
export const KEYWORDS: ReadonlyMap<string, number> = new Map([
  ...RESERVED.map((word, i): [string, number] => [word, FIRST_RESERVED + i]).filter(
    ([word]) => word !== 'goto',
  ),
  ...[...'+-*/%^#<>=(){}[];:,.'].map((sign): [string, number] => [sign, sign.charCodeAt(0)]),
  ['..', Word.concat],
  ['==', Word.equal],
  ['>=', Word.greaterOrEqual],
  ['<=', Word.lessOrEqual],
  ['~=', Word.notEqual],
]);

const NAMES: ReadonlyMap<number, string> = new Map([
  ...[...KEYWORDS].map(([word, token]): [number, string] => [token, word]),
  [Word.dots, '...'],
  [Word.eof, '<eof>'],
  [Word.number, '<number>'],
  [Word.name, '<name>'],
  [Word.string, '<string>'],
]);

/** The name of a token type in messages, without quotes. */
export function tokenName(token: number): string {
  const name = NAMES.get(token);
  if (name !== undefined) return name;
  const code = token & 0xff;
  return code < 32 || code === 127 ? `char(${code})` : String.fromCharCode(code);
}
