/**
 * The lines of instructions. As in Lua 5.1, that of a call is the line on which its arguments begin.
 *
 * The parser gives a call the first line of the expression it is in. Arguments must begin on the line where the
 * called expression ends (otherwise the syntax is ambiguous, and refused), so it is the line of the instruction that
 * loads the function.
 */
import type { Code } from './code.js';
import { Raw, rawAt, setsOperandA } from './raw.js';

/** The line of the instruction at an index. */
export function lineAt({ raw, lines, lineShift }: Code, pc: number): number {
  const { opcode, A: register } = rawAt(raw, pc);
  const isCall = opcode === Raw.call || opcode === Raw.tailCall;
  return (lines[isCall ? loaderOf(raw, register, pc) : pc] ?? 0) + lineShift;
}

/** The last instruction before `pc` that sets a register, other than a call. */
function loaderOf(raw: readonly number[], register: number, pc: number): number {
  for (let at = pc - 1; at >= 0; at--) {
    const { opcode, A } = rawAt(raw, at);
    if (A === register && opcode !== Raw.call && setsOperandA(opcode)) return at;
  }
  return pc;
}
