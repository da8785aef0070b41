/**
 * Describes values in error messages: by type, and by the variable or field they came from.
 *
 * A value has no name, but the instruction that used it names a register, and the instructions before it tell what
 * was last put there. This search gives the same results as Lua's own.
 */
import type { Code } from './code.js';
import { failure, type LuaError } from './error.js';
import { CONSTANT, Raw, type RawInstruction, rawAt, setsOperandA } from './raw.js';
import { Table } from './table.js';
import { type Frame, Thread } from './thread.js';
import { Closure, type LuaValue, NativeFunction } from './values.js';

/** The type of a value, as `type` returns it. */
export function typeName(value: LuaValue): string {
  if (value === undefined) return 'nil';
  if (typeof value === 'string') return 'string';
  if (typeof value === 'number') return 'number';
  if (typeof value === 'boolean') return 'boolean';
  if (value instanceof Table) return 'table';
  if (value instanceof Closure || value instanceof NativeFunction) return 'function';
  return value instanceof Thread ? 'thread' : 'userdata';
}

/** The local variable in a register at an instruction. */
function localAt(code: Code, register: number, pc: number): string | null {
  let number = register + 1;
  for (const { name, start, end } of code.locals) {
    if (start > pc) break;
    if (pc < end && --number === 0) return name;
  }
  return null;
}

/**
 * The instruction that last set a register before `lastPc`; -1 for none. Like the search of 5.1, it follows every
 * forward jump that does not lead beyond `lastPc`, and ignores the instructions that are jumped over, even if they
 * ran.
 */
function setterOf(code: Code, lastPc: number, register: number): number {
  let setter = -1;
  for (let pc = 0; pc < lastPc; pc++) {
    const raw = rawAt(code.raw, pc);
    if (setsRegister(raw, register)) setter = pc;
    if (raw.opcode !== Raw.jump && raw.opcode !== Raw.forPrepare) continue;
    const target = pc + 1 + raw.sBx;
    if (pc < target && target <= lastPc) pc = target - 1;
  }
  return setter;
}

function setsRegister({ opcode, A, B }: RawInstruction, register: number): boolean {
  switch (opcode) {
    case Raw.loadNil:
      return A <= register && register <= A + B;
    case Raw.genericForCall:
      return register >= A + 2;
    case Raw.call:
    case Raw.tailCall:
      return register >= A;
    default:
      // The instructions that a test jumps over may have set the tested register.
      return (opcode === Raw.test || setsOperandA(opcode)) && A === register;
  }
}

/** The string constant that an operand names, or `?`. */
function constantName(code: Code, operand: number): string {
  const constant = operand >= CONSTANT ? code.constants[operand - CONSTANT] : undefined;
  return typeof constant === 'string' ? constant : '?';
}

/** Describes the value in a register: `local 'x'`, `field 'y'`. Null when nothing is known. */
function describeRegister(
  code: Code,
  register: number,
  pc: number,
): { kind: string; name: string } | null {
  const local = localAt(code, register, pc);
  if (local !== null) return { kind: 'local', name: local };
  const setter = setterOf(code, pc, register);
  const raw = rawAt(code.raw, setter);
  switch (raw.opcode) {
    case Raw.move:
      return raw.B < raw.A ? describeRegister(code, raw.B, setter) : null;
    case Raw.getUpvalueIndex: {
      const kind = raw.B === code.environmentIndex ? 'global' : 'field';
      return { kind, name: constantName(code, raw.C) };
    }
    case Raw.getIndex:
      return { kind: 'field', name: constantName(code, raw.C) };
    case Raw.getUpvalue:
      return { kind: 'upvalue', name: code.upvalueNames[raw.B] ?? '?' };
    case Raw.self:
      return { kind: 'method', name: constantName(code, raw.C) };
    default:
      return null;
  }
}

/** The name by which the function at `depth` was called. Null when it is unknown. */
export function describeCall(thread: Thread, depth: number): { kind: string; name: string } | null {
  const frame = thread.frames[depth];
  const caller = thread.frames[depth - 1];
  const closure = caller?.closure;
  if (!frame || frame.tail || !caller || !closure) return null;
  const pc = caller.pc - 1;
  const raw = rawAt(closure.code.raw, pc);
  // A metamethod is called by an operator and has no name.
  if (raw.opcode !== Raw.call && raw.opcode !== Raw.tailCall && raw.opcode !== Raw.genericForCall) {
    return null;
  }
  return describeRegister(closure.code, raw.A, pc);
}

/** Describes an operand for a message. `from` is as in operators.ts. Null when it has no name. */
function describeOperand({ closure, pc }: Frame, from: number): string | null {
  if (closure === null || from === -1) return null;
  if (from < -1) return `upvalue '${closure.code.upvalueNames[-2 - from] ?? '?'}'`;
  const found = describeRegister(closure.code, from, pc - 1);
  return found && `${found.kind} '${found.name}'`;
}

/** Makes an error for an operand of the wrong type. @param from - See operators.ts. */
export function operandError(
  thread: Thread,
  action: string,
  value: LuaValue,
  from: number,
): LuaError {
  const source = describeOperand(thread.frame, from);
  const type = typeName(value);
  const what = source === null ? `a ${type} value` : `${source} (a ${type} value)`;
  return failure(thread, `attempt to ${action} ${what}`);
}
