/**
 * Stand-ins for the modules that the parser and code generator of `fengari` import.
 *
 * The rest of that package is a virtual machine with its own strings, tables and stack. The two need little of it,
 * which is here in its simplest form: strings are JavaScript strings with one character per byte, and a table is a
 * `Map`.
 */
import { power } from '../machine/operators.js';
import { JUMP_BIAS, RawInstruction } from '../machine/raw.js';

/** A name or string of the source. Within a chunk, equal texts are the same object. */
export class ParserString {
  readonly text: string;
  /** Its last index among the constants of a function. The parser verifies it, so it may be that of another chunk. */
  readonly index = new Constant(INTEGER, 0);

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

/** Encodes a size for an instruction, rounded up; `sizeOf` in machine/decode.ts decodes it. */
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

/** Makes a function that sets the field of an instruction with the given position and size, in bits. */
function setter(position: number, size: number, bias = 0): (i: RawInstruction, to: number) => void {
  const mask = (2 ** size - 1) << position;
  return (i, to) => {
    i.bits = (i.bits & ~mask) | (((to + bias) << position) & mask);
  };
}

/** The parser's own instructions have each field as a property, and compute all of them at each change. */
const INSTRUCTIONS = {
  CREATE_ABC: (opcode: number, a: number, b: number, c: number) =>
    new RawInstruction(opcode | (a << 6) | (b << 23) | (c << 14)),
  CREATE_ABx: (opcode: number, a: number, bx: number) =>
    new RawInstruction(opcode | (a << 6) | (bx << 14)),
  CREATE_Ax: (opcode: number, ax: number) => new RawInstruction(opcode | (ax << 6)),
  SET_OPCODE: setter(0, 6),
  SETARG_A: setter(6, 8),
  SETARG_B: setter(23, 9),
  SETARG_C: setter(14, 9),
  SETARG_sBx: setter(14, 18, JUMP_BIAS),
};

/**
 * Stand-ins by module. They replace whole modules, except that for modules which are loaded they only replace some
 * exports.
 */
export function surroundings(lexer: object): Readonly<Record<string, object>> {
  const breakLabel = new ParserString('break');
  return {
    './llex.js': lexer,
    './defs.js': { to_luastring: (text: string) => text },
    './lopcodes.js': INSTRUCTIONS,
    './luaconf.js': {},
    './lvm.js': {},
    './ldo.js': {
      luaD_inctop: (L: ParserState) => {
        L.stack[L.top++] = SLOT;
      },
    },
    './lstring.js': {
      luaS_new: (_L: ParserState, text: string) => new ParserString(text),
      // `break` is the only literal.
      luaS_newliteral: () => breakLabel,
    },
    './ltable.js': {
      luaH_new: (): Constants => new Map(),
      luaH_get: (_L: ParserState, table: Constants, { value }: Constant) =>
        value instanceof ParserString ? value.index : (table.get(value) ?? NOTHING),
      luaH_setfrom: (_L: ParserState, table: Constants, { value }: Constant, index: Constant) => {
        if (value instanceof ParserString) value.index.value = index.value;
        else table.set(value, index);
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
