/** The longer parts of single instructions, which the interpreter (loop.ts) and translations call. */

import type { Instruction } from './code.js';
import { failure } from './error.js';
import type { Machine } from './machine.js';
import { isFunction, toNumber } from './operators.js';
import { Bytes } from './sizes.js';
import { Table } from './table.js';
import { Finish, type Frame, type Thread } from './thread.js';
import { HOST_ROOM } from './value-stack.js';
import { Closure, NativeFunction, type Upvalue } from './values.js';

/** As `Machine.call`, for the instruction `call`: faster, as no metamethod waits for the results. */
export function startCall(machine: Machine, thread: Thread, func: number, wanted: number): boolean {
  const callee = thread.stack[func];
  if (callee instanceof Closure) {
    machine.enter(thread, thread.pushLuaFrame(func, wanted), callee);
    return true;
  }
  if (callee instanceof NativeFunction) {
    return machine.runNative(thread, thread.pushLuaFrame(func, wanted), callee);
  }
  return machine.call(thread, func, wanted);
}

/** Whether the call that a `tailCall` makes is one of a Lua function, which then replaces the innermost call. */
export function replacesCall(machine: Machine, thread: Thread, func: number): boolean {
  const { frame, stack } = thread;
  let callee = stack[func];
  if (!isFunction(callee)) callee = machine.callHandler(thread, func);
  if (!(callee instanceof Closure)) return false;
  thread.closeUpvalues(frame.base);
  const count = thread.top - func;
  for (let n = 0; n < count; n++) stack[frame.func + n] = stack[func + n];
  thread.top = frame.func + count;
  machine.enter(thread, frame, callee);
  frame.tail = true;
  return true;
}

/** Calls the iterator of a generic `for`, whose three values are on the stack from `at` on. Returns as `Machine.call`. */
export function iterate(machine: Machine, thread: Thread, at: number, wanted: number): boolean {
  const { stack } = thread;
  const iterator = stack[at];
  const state = stack[at + 1];
  const key = stack[at + 2];
  const isPlain = iterator instanceof NativeFunction && state instanceof Table && wanted <= 2;
  if (isPlain && iterator.step?.(state, key, stack, at + 3)) return false;
  stack[at + 3] = iterator;
  stack[at + 4] = state;
  stack[at + 5] = key;
  thread.top = at + 6;
  return machine.call(thread, at + 3, wanted, Finish.iterate);
}

export function newTable(machine: Machine, arraySize: number, nodes: number): Table {
  machine.allocate(Bytes.table + arraySize * Bytes.slot + nodes * Bytes.key);
  return new Table(arraySize, nodes);
}

/** Checks and prepares a numeric `for`. Its first value, limit and step are on the stack from `at` on. */
export function prepareFor(thread: Thread, at: number): void {
  const { stack } = thread;
  const first = toNumber(stack[at]);
  const limit = toNumber(stack[at + 1]);
  const step = toNumber(stack[at + 2]);
  if (first === undefined) throw failure(thread, "'for' initial value must be a number");
  if (limit === undefined) throw failure(thread, "'for' limit must be a number");
  if (step === undefined) throw failure(thread, "'for' step must be a number");
  stack[at] = first - step;
  stack[at + 1] = limit;
  stack[at + 2] = step;
}

/** Number of items of a table constructor that one instruction sets. */
const BLOCK = 50;

export function setList(machine: Machine, thread: Thread, at: number, i: Instruction): void {
  const { stack } = thread;
  const count = i.b === 0 ? thread.top - at - 1 : i.b;
  const table = stack[at];
  if (!(table instanceof Table)) return;
  const last = (i.c - 1) * BLOCK + count;
  machine.allocate(count * Bytes.slot);
  table.growArray(last);
  for (let n = count, key = last; n > 0; n--, key--) table.setInteger(key, stack[at + n]);
}

export function makeClosure(thread: Thread, parent: Closure, base: number, child: number): Closure {
  thread.machine.allocate(Bytes.closure);
  const code = parent.code.children[child] as Closure['code'];
  const sources = code.upvalues;
  const upvalues = new Array<Upvalue>(sources.length);
  for (let n = 0; n < sources.length; n++) {
    const source = sources[n] as number;
    // The upvalue for the globals stays empty: instructions use `environment` instead.
    if (source >= 0) upvalues[n] = thread.findUpvalue(base + source);
    else if (n !== code.environmentIndex) upvalues[n] = parent.upvalues[~source] as Upvalue;
  }
  return new Closure(code, parent.environment, upvalues);
}

/** Copies the additional arguments of a vararg function to its registers. */
export function copyVarargs(thread: Thread, frame: Frame, closure: Closure, i: Instruction): void {
  const { stack } = thread;
  const from = frame.func + 1 + closure.code.parameters;
  const available = Math.max(frame.base - from, 0);
  const wanted = i.b === 0 ? available : i.b - 1;
  const to = frame.base + i.a;
  const end = to + wanted + HOST_ROOM;
  if (end > thread.claimed) thread.claim(end);
  for (let n = 0; n < wanted; n++) stack[to + n] = n < available ? stack[from + n] : undefined;
  if (i.b === 0) thread.top = to + wanted;
}
