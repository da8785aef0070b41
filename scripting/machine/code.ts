/**
 * Compiled functions. Instructions are decoded once (decode.ts), so that the interpreter need not do it.
 *
 * The register machine and its instructions are those of Lua 5.3 as the parser of `fengari` emits them. Each of its
 * instructions becomes one of ours, with its constants put into it, and with the jump that follows every test
 * included in the test.
 */
import type { Region } from './region.js';
import type { LuaValue } from './values.js';

/** Operations. Those ending in K have a constant as their right operand. */
export const Op = {
  move: 0,
  loadConstant: 1,
  loadBoolean: 2,
  loadNil: 3,
  getUpvalue: 4,
  setUpvalue: 5,
  getGlobal: 6,
  setGlobal: 7,
  getUpvalueIndex: 8,
  setUpvalueIndex: 9,
  getField: 10,
  getIndex: 11,
  setField: 12,
  setIndex: 13,
  newTable: 14,
  self: 15,
  add: 16,
  addK: 17,
  subtract: 18,
  subtractK: 19,
  multiply: 20,
  divide: 21,
  modulo: 22,
  power: 23,
  negate: 24,
  not: 25,
  length: 26,
  concat: 27,
  jump: 28,
  jumpBack: 29,
  equal: 30,
  equalK: 31,
  less: 32,
  lessOrEqual: 33,
  test: 34,
  testSet: 35,
  call: 36,
  tailCall: 37,
  return: 38,
  forLoop: 39,
  forPrepare: 40,
  genericForCall: 41,
  genericForLoop: 42,
  setList: 43,
  closure: 44,
  varargs: 45,
  none: 46,
  /** Replaces an instruction while a debugger is attached: see stepper.ts. */
  lineStart: 47,
  /** Stands for an instruction that has not been reached yet: see decode.ts. */
  undecoded: 48,
} as const;

/** One instruction. Operands `b` and `c` are registers if they are >= 0; -1 stands for the constant `kb` or `kc`. */
export class Instruction {
  /** Target of a test or jump: an index of `Code.instructions`; -1 for other instructions. */
  target = -1;
  /** For jumps: local variables from this register on are closed; -1 for none. */
  closes = -1;
  /** The constant of operand b, or the only constant. */
  kb: LuaValue = undefined;
  /** The constant of operand c. */
  kc: LuaValue = undefined;
  /** Inline cache: the node in which this instruction last found its constant key. */
  node = 0;
  /** The function or loop that starts here. */
  region: Region | null = null;

  op: number;
  a: number;
  b: number;
  c: number;

  constructor(op: number, a: number, b: number, c: number) {
    this.op = op;
    this.a = a;
    this.b = b;
    this.c = c;
  }
}

export const UNDECODED = new Instruction(Op.undecoded, 0, 0, 0);

/** The name of a local variable, valid for the instructions from `start` until before `end`. */
interface LocalName {
  readonly name: string;
  readonly start: number;
  readonly end: number;
}

/** A compiled function. */
export interface Code {
  /** Each is `UNDECODED` until it is needed. */
  readonly instructions: Instruction[];
  /** The region of the whole function. */
  readonly body: Region;
  /** The instructions as the parser emitted them: see raw.ts. */
  readonly raw: readonly number[];
  readonly constants: readonly LuaValue[];
  readonly children: readonly Code[];
  /**
   * Where a new closure finds each variable of an enclosing function: in a register of the function that makes it,
   * or, if negative, in its upvalue `~source`.
   */
  readonly upvalues: readonly number[];
  readonly upvalueNames: readonly string[];
  /** Index of the upvalue for the globals; -1 when they are not used. */
  readonly environmentIndex: number;
  /** The parser's line of each instruction, and how far the function has moved since: see lines.ts. */
  readonly lines: readonly number[];
  readonly lineShift: number;
  readonly locals: readonly LocalName[];
  readonly parameters: number;
  readonly isVararg: boolean;
  /**
   * Whether calls put additional arguments into a local table `arg`, as Lua 5.1 does for functions that do not use
   * `...`.
   */
  readonly needsArg: boolean;
  readonly registers: number;
  /** Name of the chunk in messages: `user_script`, or `[string "..."]`. */
  readonly chunk: string;
  /** First line of the function; 0 for a whole chunk. */
  readonly line: number;
  readonly lastLine: number;
}
