/**
 * Stand-ins for the modules that the parser and code generator of `fengari` import.
 *
 * The rest of that package is a virtual machine with its own strings, tables and stack. The two need little of it,
 * which is here in its simplest form: strings are JavaScript strings with one character per byte, and a table is a
 * `Map`.
 */
import { power } from '../machine/operators.js';

/** A name or string of the source. Within a chunk, equal texts are the same object. */
export class ParserString {
  readonly text: string;

  constructor(text: string) {
    this.text = text;
  }

  getstr(): string {
    return this.text;
  }
}

/** The value of a constant; null for nil. */
type ConstantValue = ParserString | number | boolean | object | null;

/** Type numbers of the parser: of numbers, and of indexes of constants. */
const [FLOAT, INTEGER] = [0x03, 0x13];

/** A value with its type: a constant, or the index of one. */
export class Constant {
  type: number;
  value: ConstantValue;

  constructor(type: number, value: ConstantValue) {
    this.type = type;
    this.value = value;
  }

  /** The type without its variant, which numbers have. */
  ttype(): number {
    return this.type & 0x0f;
  }

  ttisinteger(): boolean {
    return this.type === INTEGER;
  }
}

const NOTHING = new Constant(0, null);

export class ParserState {
  top = 0;
  /** Current nesting of the source. */
  nCcalls = 0;
  readonly stack: object[] = [];
  readonly l_G = { id_counter: 0 };
}

/** A stack slot that ignores its value. */
const SLOT = { setclLvalue: () => undefined, sethvalue: () => undefined };

class LocalVariable {
  varname: ParserString | null = null;
  startpc = 0;
  endpc = 0;
}

class ParserClosure {
  p: object | null = null;
}

type Constants = Map<ConstantValue, Constant>;

/** Formats a message: each `%s` and `%d` is replaced by the next value. */
function message(_L: ParserState, text: string, ...values: readonly unknown[]): string {
  let next = 0;
  return text.replace(/%[sd]/g, () => String(values[next++]));
}

/** Encodes a size for an instruction, rounded up; `sizeOf` in decode.ts decodes it. */
function sizeByte(size: number): number {
  let exponent = 0;
  let mantissa = size;
  for (; mantissa >= 16; exponent++) mantissa = Math.ceil(mantissa / 2);
  return mantissa < 8 ? mantissa : ((exponent + 1) << 3) | (mantissa - 8);
}

/** Computes an operation of constants. The numbers of operations are the parser's. */
function fold(operation: number, left: number, right: number): number {
  switch (operation) {
    case 0:
      return left + right;
    case 1:
      return left - right;
    case 2:
      return left * right;
    case 3:
      return left - Math.floor(left / right) * right;
    case 4:
      return power(left, right);
    case 5:
      return left / right;
    default:
      return -left;
  }
}

/**
 * Stand-ins by module. They replace whole modules, except that for modules which are loaded they only replace some
 * exports.
 */
export function surroundings(lexer: object): Readonly<Record<string, object>> {
  const breakLabel = new ParserString('break');
  return {
    './llex.js': lexer,
    './defs.js': { to_luastring: (text: string) => text },
    './luaconf.js': {},
    './lvm.js': {},
    './ldo.js': {
      luaD_inctop: (L: ParserState) => {
        L.stack[L.top++] = SLOT;
      },
    },
    './lstring.js': {
      luaS_eqlngstr: (a: ParserString, b: ParserString) => a === b,
      luaS_new: (_L: ParserState, text: string) => new ParserString(text),
      // `break` is the only literal.
      luaS_newliteral: () => breakLabel,
    },
    './ltable.js': {
      luaH_new: (): Constants => new Map(),
      luaH_get: (_L: ParserState, table: Constants, key: Constant) =>
        table.get(key.value) ?? NOTHING,
      luaH_setfrom: (_L: ParserState, table: Constants, key: Constant, value: Constant) => {
        table.set(key.value, value);
      },
    },
    './lobject.js': {
      TValue: Constant,
      LocVar: LocalVariable,
      LClosure: ParserClosure,
      luaO_pushfstring: message,
      luaO_int2fb: sizeByte,
      luaO_arith: (_L: null, operation: number, a: Constant, b: Constant, result: Constant) => {
        result.type = FLOAT;
        result.value = fold(operation, Number(a.value), Number(b.value));
      },
    },
  };
}
