/**
 * Decodes the parser's instructions (raw.ts) into ours (code.ts).
 *
 * An instruction is decoded when it is first reached. Most of a library or of a long script never runs, and an object
 * for each of its instructions would cost the garbage collector more than the parser takes.
 */
import { type Code, Instruction, Op, UNDECODED } from './code.js';
import { CONSTANT, loopsOf, Raw, type RawInstruction, rawAt } from './raw.js';
import { Region } from './region.js';

/** Our operation for each of the parser's, before `decode` chooses a special form. */
const OPERATIONS: number[] = new Array(Raw.extra + 1).fill(Op.none);
for (const [name, op] of Object.entries(Op)) {
  if (name in Raw) OPERATIONS[Raw[name as keyof typeof Raw]] = op;
}

/** Returns an instruction, and decodes it if necessary. The first of a function must be asked for before any other. */
export function instructionAt(code: Code, at: number): Instruction {
  const { instructions } = code;
  const known = instructions[at] as Instruction;
  if (known !== UNDECODED) return known;
  const made = decode(code, at);
  instructions[at] = made;
  if (at === 0) prepareStart(code, made);
  return made;
}

/** Returns the instructions of a function, with all of those before `end` decoded. */
export function instructionsOf(code: Code, end = code.raw.length): readonly Instruction[] {
  for (let at = 0; at < end; at++) instructionAt(code, at);
  return code.instructions;
}

/** Gives the function and each of its loops a region. That of the function includes a loop at its start. */
function prepareStart(code: Code, first: Instruction): void {
  for (const [start, end] of loopsOf(code.raw)) {
    instructionAt(code, start).region = new Region(start, end);
  }
  first.region = code.body;
  // Since the call sets the variable `arg`, the first instruction must not set it to nil.
  if (!code.needsArg || first.op !== Op.loadNil || first.a !== code.parameters) return;
  if (first.b === 0) first.op = Op.none;
  first.a++;
  first.b--;
}

function decode(code: Code, at: number): Instruction {
  const raw = rawAt(code.raw, at);
  const { opcode } = raw;
  const made = new Instruction(OPERATIONS[opcode] as number, raw.A, raw.B, raw.C);
  switch (opcode) {
    case Raw.loadConstant:
    case Raw.loadFarConstant:
      made.op = Op.loadConstant;
      made.b = -1;
      made.c = 0;
      made.kb = code.constants[opcode === Raw.loadConstant ? raw.Bx : rawAt(code.raw, at + 1).Ax];
      break;
    case Raw.closure:
      made.b = raw.Bx;
      made.c = 0;
      break;
    case Raw.newTable:
      made.b = sizeOf(made.b);
      made.c = sizeOf(made.c);
      break;
    case Raw.setList:
      if (made.c === 0) made.c = rawAt(code.raw, at + 1).Ax;
      break;
    case Raw.return:
      // Operand c tells whether to close variables, which closures may use.
      made.c = code.children.length > 0 ? 1 : 0;
      break;
    case Raw.jump:
    case Raw.forLoop:
    case Raw.forPrepare:
    case Raw.genericForLoop:
      made.b = made.c = 0;
      setJump(made, raw, at);
      if (opcode === Raw.jump && made.target <= at) made.op = Op.jumpBack;
      break;
    case Raw.test:
      made.b = made.a;
      break;
    case Raw.getUpvalueIndex:
    case Raw.getIndex:
    case Raw.setUpvalueIndex:
    case Raw.setIndex:
    case Raw.equal:
    case Raw.less:
    case Raw.lessOrEqual:
      setConstants(made, code);
      break;
    default:
      if (opcode >= Raw.self && opcode <= Raw.divide) setConstants(made, code);
  }
  // Each test is followed by the jump that it takes when it holds.
  if (opcode >= Raw.equal && opcode <= Raw.testSet) setJump(made, rawAt(code.raw, at + 1), at + 1);
  return made;
}

/** Decodes the size in a table constructor: a byte with a mantissa of three bits and an exponent of five. */
function sizeOf(byte: number): number {
  const exponent = byte >> 3;
  return exponent === 0 ? byte : ((byte & 7) + 8) << (exponent - 1);
}

function setJump(made: Instruction, jump: RawInstruction, at: number): void {
  made.target = at + 1 + jump.sBx;
  if (jump.opcode === Raw.jump) made.closes = jump.A - 1;
}

/** Puts the constants among operands b and c into an instruction, and chooses its special form if there is one. */
function setConstants(made: Instruction, { constants, environmentIndex }: Code): void {
  if (made.b >= CONSTANT) {
    made.kb = constants[made.b - CONSTANT];
    made.b = -1;
  }
  if (made.c >= CONSTANT) {
    made.kc = constants[made.c - CONSTANT];
    made.c = -1;
  }
  const { op, a, b, c, kb, kc } = made;
  const byNumber = b >= 0 && typeof kc === 'number';
  if (op === Op.getUpvalueIndex && b === environmentIndex) made.op = Op.getGlobal;
  else if (op === Op.setUpvalueIndex && a === environmentIndex) made.op = Op.setGlobal;
  else if (op === Op.getIndex && typeof kc === 'string') made.op = Op.getField;
  else if (op === Op.setIndex && typeof kb === 'string') made.op = Op.setField;
  else if (op === Op.add && byNumber) made.op = Op.addK;
  else if (op === Op.subtract && byNumber) made.op = Op.subtractK;
  else if (op === Op.equal && c === -1 && b >= 0) made.op = Op.equalK;
}
