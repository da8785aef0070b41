/** Calls from native functions that call the same Lua function many times. */
import type { Thread } from '../machine/thread.js';
import { Closure, type NativeBody } from '../machine/values.js';
import { MAX_NESTING, runEntered } from '../translator/runtime.js';

/** Limits for JavaScript's stack: of native functions that run a callback themselves, and of translations on each. */
const MAX_CALLERS = 8;
const NESTING_OF_CALLBACK = 4;

/**
 * As `thread.callThen` for one result, but runs a function that has a translation at once.
 *
 * @returns Whether the function has returned; `after` is then not run. If not, the caller must return `PENDING`.
 */
export function callBack(thread: Thread, func: number, after: NativeBody): boolean {
  const { frame, machine } = thread;
  const callee = thread.stack[func];
  thread.callThen(func, 1, after);
  if (!(callee instanceof Closure) || frame.hostCalls >= MAX_CALLERS) return false;
  if (!runEntered(machine, thread, callee, MAX_NESTING - NESTING_OF_CALLBACK)) return false;
  thread.base = frame.base;
  return true;
}
