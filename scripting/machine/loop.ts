/**
 * The interpreter: the loop that runs Lua instructions.
 *
 * It is one function, for speed: the frame, its registers and the next instruction are local variables. Before
 * anything that may look at the frame (a call, an error, a metamethod), `frame.pc` must be saved. After a call, a
 * return or a jump backwards the loop reads the thread again (`continue reload`). At that point the whole state is in
 * frames. So it is the one place where a script is paused or killed, and where the translation of a hot function or
 * loop takes over.
 *
 * The cases are literal numbers, with the names from code.ts beside them, since V8 makes a jump table of literals
 * only. A test checks that numbers and names agree.
 */
import { type Instruction, Op } from './code.js';
import { instructionAt } from './decode.js';
import {
  copyVarargs,
  iterate,
  makeClosure,
  newTable,
  prepareFor,
  replacesCall,
  setList,
  startCall,
} from './instructions.js';
import type { Machine } from './machine.js';
import {
  arithmetic,
  assign,
  compare,
  concatenate,
  equal,
  farJump,
  index,
  length,
  modulo,
  power,
} from './operators.js';
import {
  getField,
  getIndex,
  getLength,
  join,
  mayBeEqual,
  setField,
  setIndex,
} from './plain-cases.js';
import { Outcome } from './region.js';
import type { Frame, Thread } from './thread.js';
import type { Closure, Upvalue } from './values.js';

/**
 * Runs the machine's thread until `stop` is the innermost frame.
 *
 * @returns False when the script was paused.
 * @throws Any error of the script. The frames are left as they were.
 */
export function execute(machine: Machine, stop: Frame): boolean {
  reload: for (;;) {
    const thread = machine.thread;
    const frame = thread.frame;
    if (frame === stop) return true;
    if (--machine.budget < 0 && machine.askHost()) return false;
    const code = frame.code;
    if (code === null) {
      machine.resumeNative(thread);
      continue;
    }
    const closure = frame.closure as Closure;
    const { region } = code[frame.pc] as Instruction;
    if (region !== null && machine.runIfHot(thread, closure.code, region) !== Outcome.stopped)
      continue;
    const stack = thread.stack;
    const base = frame.base;
    let pc = frame.pc;
    for (;;) {
      const i = code[pc++] as Instruction;
      switch (i.op) {
        case 0: // Op.move
          stack[base + i.a] = stack[base + i.b];
          break;
        case 1: // Op.loadConstant
          stack[base + i.a] = i.kb;
          break;
        case 2: // Op.loadBoolean
          stack[base + i.a] = i.b !== 0;
          if (i.c !== 0) pc++;
          break;
        case 3: // Op.loadNil
          for (let at = base + i.a, end = at + i.b; at <= end; at++) stack[at] = undefined;
          break;
        case 4: {
          // Op.getUpvalue
          const upvalue = closure.upvalues[i.b] as Upvalue;
          stack[base + i.a] = upvalue.slots[upvalue.index];
          break;
        }
        case 5: {
          // Op.setUpvalue
          const upvalue = closure.upvalues[i.b] as Upvalue;
          upvalue.slots[upvalue.index] = stack[base + i.a];
          break;
        }
        case 6: {
          // Op.getGlobal
          const key = i.c >= 0 ? stack[base + i.c] : i.kc;
          const value = getField(machine, closure.environment, key, i);
          if (value !== null) {
            stack[base + i.a] = value;
            break;
          }
          frame.pc = pc;
          if (index(machine, thread, closure.environment, key, i.a, -1)) continue reload;
          break;
        }
        case 7: {
          // Op.setGlobal
          const key = i.b >= 0 ? stack[base + i.b] : i.kb;
          frame.pc = pc;
          const value = i.c >= 0 ? stack[base + i.c] : i.kc;
          if (assign(machine, thread, closure.environment, key, value, -1)) continue reload;
          break;
        }
        case 8: {
          // Op.getUpvalueIndex
          const upvalue = closure.upvalues[i.b] as Upvalue;
          const table = upvalue.slots[upvalue.index];
          const key = i.c >= 0 ? stack[base + i.c] : i.kc;
          frame.pc = pc;
          if (index(machine, thread, table, key, i.a, -2 - i.b)) continue reload;
          break;
        }
        case 9: {
          // Op.setUpvalueIndex
          const upvalue = closure.upvalues[i.a] as Upvalue;
          const table = upvalue.slots[upvalue.index];
          const key = i.b >= 0 ? stack[base + i.b] : i.kb;
          const value = i.c >= 0 ? stack[base + i.c] : i.kc;
          frame.pc = pc;
          if (assign(machine, thread, table, key, value, -2 - i.a)) continue reload;
          break;
        }
        case 10: {
          // Op.getField
          const table = stack[base + i.b];
          const value = getField(machine, table, i.kc, i);
          if (value !== null) {
            stack[base + i.a] = value;
            break;
          }
          frame.pc = pc;
          if (index(machine, thread, table, i.kc, i.a, i.b)) continue reload;
          break;
        }
        case 11: {
          // Op.getIndex
          const table = stack[base + i.b];
          const key = i.c >= 0 ? stack[base + i.c] : i.kc;
          const value = getIndex(machine, table, key);
          if (value !== null) {
            stack[base + i.a] = value;
            break;
          }
          frame.pc = pc;
          if (index(machine, thread, table, key, i.a, i.b)) continue reload;
          break;
        }
        case 12: {
          // Op.setField
          const table = stack[base + i.a];
          const value = i.c >= 0 ? stack[base + i.c] : i.kc;
          frame.pc = pc;
          if (setField(machine, table, value, i)) break;
          if (assign(machine, thread, table, i.kb, value, i.a)) continue reload;
          break;
        }
        case 13: {
          // Op.setIndex
          const table = stack[base + i.a];
          const key = i.b >= 0 ? stack[base + i.b] : i.kb;
          const value = i.c >= 0 ? stack[base + i.c] : i.kc;
          frame.pc = pc;
          if (setIndex(machine, table, key, value)) break;
          if (assign(machine, thread, table, key, value, i.a)) continue reload;
          break;
        }
        case 14: // Op.newTable
          frame.pc = pc;
          stack[base + i.a] = newTable(machine, i.b, i.c);
          break;
        case 15: {
          // Op.self
          const object = stack[base + i.b];
          const key = i.c >= 0 ? stack[base + i.c] : i.kc;
          stack[base + i.a + 1] = object;
          frame.pc = pc;
          if (index(machine, thread, object, key, i.a, i.b)) continue reload;
          break;
        }
        case 16: {
          // Op.add
          const x = i.b >= 0 ? stack[base + i.b] : i.kb;
          const y = i.c >= 0 ? stack[base + i.c] : i.kc;
          if (typeof x === 'number' && typeof y === 'number') {
            stack[base + i.a] = x + y;
            break;
          }
          frame.pc = pc;
          if (arithmetic(machine, thread, Op.add, i, x, y)) continue reload;
          break;
        }
        case 17: {
          // Op.addK
          const x = stack[base + i.b];
          if (typeof x === 'number') {
            stack[base + i.a] = x + (i.kc as number);
            break;
          }
          frame.pc = pc;
          if (arithmetic(machine, thread, Op.add, i, x, i.kc)) continue reload;
          break;
        }
        case 18: {
          // Op.subtract
          const x = i.b >= 0 ? stack[base + i.b] : i.kb;
          const y = i.c >= 0 ? stack[base + i.c] : i.kc;
          if (typeof x === 'number' && typeof y === 'number') {
            stack[base + i.a] = x - y;
            break;
          }
          frame.pc = pc;
          if (arithmetic(machine, thread, Op.subtract, i, x, y)) continue reload;
          break;
        }
        case 19: {
          // Op.subtractK
          const x = stack[base + i.b];
          if (typeof x === 'number') {
            stack[base + i.a] = x - (i.kc as number);
            break;
          }
          frame.pc = pc;
          if (arithmetic(machine, thread, Op.subtract, i, x, i.kc)) continue reload;
          break;
        }
        case 20: {
          // Op.multiply
          const x = i.b >= 0 ? stack[base + i.b] : i.kb;
          const y = i.c >= 0 ? stack[base + i.c] : i.kc;
          if (typeof x === 'number' && typeof y === 'number') {
            stack[base + i.a] = x * y;
            break;
          }
          frame.pc = pc;
          if (arithmetic(machine, thread, Op.multiply, i, x, y)) continue reload;
          break;
        }
        case 21: {
          // Op.divide
          const x = i.b >= 0 ? stack[base + i.b] : i.kb;
          const y = i.c >= 0 ? stack[base + i.c] : i.kc;
          if (typeof x === 'number' && typeof y === 'number') {
            stack[base + i.a] = x / y;
            break;
          }
          frame.pc = pc;
          if (arithmetic(machine, thread, Op.divide, i, x, y)) continue reload;
          break;
        }
        case 22: {
          // Op.modulo
          const x = i.b >= 0 ? stack[base + i.b] : i.kb;
          const y = i.c >= 0 ? stack[base + i.c] : i.kc;
          if (typeof x === 'number' && typeof y === 'number') {
            stack[base + i.a] = modulo(x, y);
            break;
          }
          frame.pc = pc;
          if (arithmetic(machine, thread, Op.modulo, i, x, y)) continue reload;
          break;
        }
        case 23: {
          // Op.power
          const x = i.b >= 0 ? stack[base + i.b] : i.kb;
          const y = i.c >= 0 ? stack[base + i.c] : i.kc;
          if (typeof x === 'number' && typeof y === 'number') {
            stack[base + i.a] = power(x, y);
            break;
          }
          frame.pc = pc;
          if (arithmetic(machine, thread, Op.power, i, x, y)) continue reload;
          break;
        }
        case 24: {
          // Op.negate
          const x = stack[base + i.b];
          if (typeof x === 'number') {
            stack[base + i.a] = -x;
            break;
          }
          frame.pc = pc;
          if (arithmetic(machine, thread, Op.negate, i, x, x)) continue reload;
          break;
        }
        case 25: {
          // Op.not
          const x = stack[base + i.b];
          stack[base + i.a] = x === undefined || x === false;
          break;
        }
        case 26: {
          // Op.length
          const x = stack[base + i.b];
          const value = getLength(x);
          if (value !== null) {
            stack[base + i.a] = value;
            break;
          }
          frame.pc = pc;
          if (length(machine, thread, x, i)) continue reload;
          break;
        }
        case 27: {
          // Op.concat
          frame.pc = pc;
          const value =
            i.c === i.b + 1 ? join(machine, stack[base + i.b], stack[base + i.c]) : null;
          if (value !== null) stack[base + i.a] = value;
          else if (concatenate(machine, thread, i.c)) continue reload;
          break;
        }
        case 28: // Op.jump
          if (i.closes >= 0) thread.closeUpvalues(base + i.closes);
          pc = i.target;
          break;
        case 29: // Op.jumpBack
          farJump(thread, i);
          continue reload;
        case 30: {
          // Op.equal
          const x = i.b >= 0 ? stack[base + i.b] : i.kb;
          const y = i.c >= 0 ? stack[base + i.c] : i.kc;
          // Comparing strings can be slow, so it is done once.
          const same = x === y;
          if (!same && mayBeEqual(x, y)) {
            frame.pc = pc;
            equal(machine, thread, x, y);
            continue reload;
          }
          pc = afterTest(thread, i, pc, same === (i.a !== 0));
          if (pc < 0) continue reload;
          break;
        }
        case 31: // Op.equalK
          pc = afterTest(thread, i, pc, (stack[base + i.b] === i.kc) === (i.a !== 0));
          if (pc < 0) continue reload;
          break;
        case 32: // Op.less
        case 33: {
          // Op.lessOrEqual
          const x = i.b >= 0 ? stack[base + i.b] : i.kb;
          const y = i.c >= 0 ? stack[base + i.c] : i.kc;
          if (
            (typeof x === 'number' && typeof y === 'number') ||
            (typeof x === 'string' && typeof y === 'string')
          ) {
            pc = afterTest(thread, i, pc, (i.op === Op.less ? x < y : x <= y) === (i.a !== 0));
            if (pc < 0) continue reload;
            break;
          }
          frame.pc = pc;
          compare(machine, thread, i.op === Op.lessOrEqual, x, y);
          continue reload;
        }
        case 34: // Op.test
        case 35: {
          // Op.testSet
          const x = stack[base + i.b];
          const jumps = (x !== undefined && x !== false) === (i.c !== 0);
          if (jumps) stack[base + i.a] = x;
          pc = afterTest(thread, i, pc, jumps);
          if (pc < 0) continue reload;
          break;
        }
        case 36: // Op.call
          frame.pc = pc;
          if (i.b !== 0) thread.top = base + i.a + i.b;
          if (startCall(machine, thread, base + i.a, i.c - 1)) continue reload;
          break;
        case 37: // Op.tailCall
          frame.pc = pc;
          if (i.b !== 0) thread.top = base + i.a + i.b;
          if (replacesCall(machine, thread, base + i.a)) continue reload;
          // The next instruction returns the results of the native function.
          if (startCall(machine, thread, base + i.a, -1)) continue reload;
          break;
        case 38: {
          // Op.return
          const first = base + i.a;
          const count = i.b !== 0 ? i.b - 1 : thread.top - first;
          if (i.c !== 0) thread.closeUpvalues(base);
          machine.finishCall(thread, first, count);
          continue reload;
        }
        case 39: {
          // Op.forLoop
          const at = base + i.a;
          const step = stack[at + 2] as number;
          const next = (stack[at] as number) + step;
          const limit = stack[at + 1] as number;
          if (!(step > 0 ? next <= limit : limit <= next)) break;
          stack[at] = next;
          stack[at + 3] = next;
          frame.pc = i.target;
          continue reload;
        }
        case 40: // Op.forPrepare
          frame.pc = pc;
          prepareFor(thread, base + i.a);
          pc = i.target;
          break;
        case 41: // Op.genericForCall
          frame.pc = pc;
          if (iterate(machine, thread, base + i.a, i.c)) continue reload;
          break;
        case 42: {
          // Op.genericForLoop
          const first = stack[base + i.a + 1];
          if (first === undefined) break;
          stack[base + i.a] = first;
          frame.pc = i.target;
          continue reload;
        }
        case 43: // Op.setList
          frame.pc = pc;
          setList(machine, thread, base + i.a, i);
          break;
        case 44: // Op.closure
          frame.pc = pc;
          stack[base + i.a] = makeClosure(thread, closure, base, i.b);
          break;
        case 45: // Op.varargs
          copyVarargs(thread, frame, closure, i);
          break;
        case 47: // Op.lineStart
          frame.pc = pc - 1;
          if (machine.stepper?.reached(i, thread)) return false;
          continue reload;
        case 48: // Op.undecoded
          if (instructionAt(closure.code, --pc).region === null) break;
          frame.pc = pc;
          continue reload;
      }
    }
  }
}

/**
 * Takes the jump of a test, or skips it.
 *
 * @param pc - Index of the jump, which follows the test.
 * @returns The index of the next instruction; -1 if that is in the frame, and the thread must be read again.
 */
function afterTest(thread: Thread, test: Instruction, pc: number, jumps: boolean): number {
  if (!jumps) return pc + 1;
  if (test.closes < 0 && test.target >= pc) return test.target;
  farJump(thread, test);
  return -1;
}
