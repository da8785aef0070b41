/** Instructions as the parser emits them: those of Lua 5.3, in 32 bits each. */

/** The parser's operations. Those that are missing do not occur in Lua 5.1. */
export const Raw = {
  move: 0,
  loadConstant: 1,
  loadFarConstant: 2,
  loadBoolean: 3,
  loadNil: 4,
  getUpvalue: 5,
  getUpvalueIndex: 6,
  getIndex: 7,
  setUpvalueIndex: 8,
  setUpvalue: 9,
  setIndex: 10,
  newTable: 11,
  self: 12,
  add: 13,
  subtract: 14,
  multiply: 15,
  modulo: 16,
  power: 17,
  divide: 18,
  negate: 25,
  not: 27,
  length: 28,
  concat: 29,
  jump: 30,
  equal: 31,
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
  extra: 46,
} as const;

/** Operands from this number on are constants, lower ones are registers. */
export const CONSTANT = 256;

/** Added to the distance of a jump, so that it has no sign. */
export const JUMP_BIAS = 2 ** 17 - 1;

export const opcodeOf = (bits: number): number => bits & 0x3f;

/**
 * The fields of an instruction, by the parser's names. From the lowest bit on, these are the operation (6 bits), A (8),
 * C (9) and B (9). Bx and sBx take the place of C and B, and Ax that of all three.
 */
export class RawInstruction {
  bits: number;

  constructor(bits: number) {
    this.bits = bits;
  }

  get opcode(): number {
    return opcodeOf(this.bits);
  }

  get A(): number {
    return (this.bits >> 6) & 0xff;
  }

  get B(): number {
    return this.bits >>> 23;
  }

  get C(): number {
    return (this.bits >> 14) & 0x1ff;
  }

  get Ax(): number {
    return this.bits >>> 6;
  }

  get Bx(): number {
    return this.bits >>> 14;
  }

  get sBx(): number {
    return (this.bits >>> 14) - JUMP_BIAS;
  }
}

/** The instruction at an index. Outside the function, it is one without an operation. */
export function rawAt(raw: readonly number[], at: number): RawInstruction {
  return new RawInstruction(raw[at] ?? Raw.extra);
}

/** Whether an operation sets register A, possibly with the result of a call. */
export function setsOperandA(opcode: number): boolean {
  if (opcode <= Raw.concat) return opcode < Raw.setUpvalueIndex || opcode > Raw.setIndex;
  return LATER_SETTERS.has(opcode);
}

const LATER_SETTERS: ReadonlySet<number> = new Set([
  ...[Raw.testSet, Raw.call, Raw.forLoop, Raw.forPrepare, Raw.genericForLoop],
  ...[Raw.closure, Raw.varargs],
]);

/** The loops of a function: for the index of each loop's first instruction, the index after its last. */
export function loopsOf(raw: readonly number[]): Map<number, number> {
  const ends = new Map<number, number>();
  for (let at = 0; at < raw.length; at++) {
    const opcode = opcodeOf(raw[at] as number);
    if (opcode !== Raw.jump && opcode !== Raw.forLoop && opcode !== Raw.genericForLoop) continue;
    const { sBx } = rawAt(raw, at);
    if (sBx < 0) ends.set(at + 1 + sBx, at + 1);
  }
  return ends;
}
