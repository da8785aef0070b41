/**
 * Line events for a debugger. The instructions of a script are replaced by ones that call the debugger, so scripts
 * without a debugger pay nothing.
 *
 * When an instruction is reached, its own operation is restored so that the script can continue; it is replaced again
 * when the next instruction is reached. As in Lua 5.1, there is an event when a function is entered, when the line
 * differs from that of the previous instruction in the same call, and when the program jumps back, even to the same
 * line.
 */
import { type Code, type Instruction, Op } from './code.js';
import { instructionsOf } from './decode.js';
import { lineAt } from './lines.js';
import type { Frame, Thread } from './thread.js';
import type { LuaValue } from './values.js';

/** Called before each line runs. @returns Whether to pause the script there. */
export type LineListener = (thread: Thread, line: number) => boolean;

export class LineStepper {
  /** Whether the listener is not called. */
  isMuted = false;

  private readonly operations = new Map<Instruction, number>();
  private readonly listener: LineListener;
  private passing: Instruction | null = null;
  /** The index of the last instruction reached in each call. */
  private readonly last = new WeakMap<Frame, number>();

  /** Replaces the instructions of a chunk and all functions in it. */
  constructor(code: Code, listener: LineListener) {
    this.listener = listener;
    this.arm(code);
  }

  /** Called by the interpreter at a replaced instruction, to which `pc` points. */
  reached(instruction: Instruction, thread: Thread): boolean {
    if (this.passing !== null) this.passing.op = Op.lineStart;
    this.passing = null;
    const { frame } = thread;
    const { pc } = frame;
    const begins = this.beginsLine(frame, pc);
    this.last.set(frame, pc);
    const operation = this.operations.get(instruction) ?? Op.none;
    // A jump to itself stays replaced, as no other instruction would ever be reached.
    const isEndless = instruction.target === pc && isJump(operation);
    if (!isEndless) {
      instruction.op = operation;
      this.passing = instruction;
    }
    return begins && !this.isMuted && this.listener(thread, nextLineOf(frame));
  }

  /** Restores all instructions. */
  release(): void {
    for (const [instruction, op] of this.operations) instruction.op = op;
    this.operations.clear();
    this.passing = null;
  }

  private arm(code: Code): void {
    for (const instruction of instructionsOf(code)) {
      if (instruction.op === Op.none) continue;
      this.operations.set(instruction, instruction.op);
      instruction.op = Op.lineStart;
    }
    for (const child of code.children) this.arm(child);
  }

  private beginsLine(frame: Frame, pc: number): boolean {
    const code = frame.closure?.code;
    if (code === undefined) return false;
    const first = this.firstOf(code);
    if (pc <= first) return pc === first;
    const last = this.last.get(frame) ?? first;
    return pc <= last || lineAt(code, pc) !== lineAt(code, last);
  }

  /**
   * The first instruction with an event. Lua 5.1 makes no instruction where a function begins with variables without
   * values.
   */
  private firstOf({ instructions: [first] }: Code): number {
    return first !== undefined && this.operations.get(first) === Op.loadNil ? 1 : 0;
  }
}

function isJump(operation: number): boolean {
  return operation === Op.jump || operation === Op.jumpBack;
}

/** The line of the instruction that `pc` points to. `lineOf` gives the line of the previous one. */
function nextLineOf({ closure, pc }: Frame): number {
  return closure === null ? 0 : lineAt(closure.code, pc);
}

/** A local variable of a call. */
export interface Local {
  readonly name: string;
  readonly value: LuaValue;
}

/**
 * The local variables that are active in a call, in the order of their declarations.
 *
 * @param pc - The instruction that runs, or will run next.
 */
export function localsOf(thread: Thread, frame: Frame, pc = frame.pc): Local[] {
  const code = frame.closure?.code;
  if (code === undefined) return [];
  const active = code.locals.filter(({ start, end }) => start <= pc && pc < end);
  return active.map(({ name }, i) => ({ name, value: thread.stack[frame.base + i] }));
}
