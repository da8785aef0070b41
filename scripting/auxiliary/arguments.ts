/**
 * Reads the arguments of native functions, with the errors of Lua 5.1.
 *
 * A native function is `(thread) => number of results`. It reads its arguments with the functions of this file,
 * pushes its results (`thread.push`) and returns their number:
 *
 * ```ts
 * const rep = (thread: Thread): number => {
 *   const text = checkString(thread, 1);
 *   const count = checkInteger(thread, 2);
 *   return thread.answer(text.repeat(Math.max(count, 0)));
 * };
 * ```
 *
 * Errors are thrown: `throw argumentError(thread, 1, 'value expected')` or `throw fail(thread, ...)`. A function that
 * calls Lua (a comparator, a callback) pushes the function and its arguments and returns `thread.callThen(func,
 * wanted, after)`. What it needs afterwards is kept in a closure or object behind `after`. `register` puts native
 * functions into a table.
 */
import { describeCall, typeName } from '../machine/describe.js';
import { failure, LuaError, where } from '../machine/error.js';
import { formatNumber, parseNumber, toInteger } from '../machine/numbers.js';
import { Table } from '../machine/table.js';
import type { Thread } from '../machine/thread.js';
import { Closure, type LuaValue, type NativeBody, NativeFunction } from '../machine/values.js';

/** Maximum number of values on the stack of a library function in Valkey. */
export const MAX_STACK = 8000;

const TWO_63 = 2 ** 63;

/** Makes an error that begins with the position of the calling Lua function. */
export function fail(thread: Thread, message: string): LuaError {
  return new LuaError(`${where(thread, 1)}${message}`);
}

/** Makes the error `bad argument #1 to 'x' (...)`, with the name under which the function was called. */
export function argumentError(thread: Thread, i: number, problem: string): LuaError {
  const called = describeCall(thread, thread.depth);
  const name = called?.name ?? '?';
  if (called?.kind === 'method') {
    if (i === 1) return fail(thread, `calling '${name}' on bad self (${problem})`);
    i--;
  }
  return fail(thread, `bad argument #${i} to '${name}' (${problem})`);
}

/** The type of an argument in error messages: `no value` when it is missing. */
function argumentType(thread: Thread, i: number): string {
  return i > thread.argc ? 'no value' : typeName(thread.arg(i));
}

/** Makes the error `bad argument #1 to 'x' (number expected, got nil)`. */
function typeError(thread: Thread, i: number, expected: string): LuaError {
  return argumentError(thread, i, `${expected} expected, got ${argumentType(thread, i)}`);
}

/** Whether an argument is missing or nil. */
export function isNoneOrNil(thread: Thread, i: number): boolean {
  return thread.arg(i) === undefined;
}

/** Reads an argument of any type. Nil is allowed, a missing argument is not. */
export function checkAny(thread: Thread, i: number): LuaValue {
  if (i > thread.argc) throw argumentError(thread, i, 'value expected');
  return thread.arg(i);
}

/** Reads a number, or a string that contains one. */
export function checkNumber(thread: Thread, i: number): number {
  const value = thread.arg(i);
  if (typeof value === 'number') return value;
  const read = typeof value === 'string' ? parseNumber(value) : undefined;
  if (read === undefined) throw typeError(thread, i, 'number');
  return read;
}

/** Reads a number as a C `int64`: truncated, exact up to 2^53, and -2^63 for NaN. */
export function checkInteger(thread: Thread, i: number): number {
  return toInteger(checkNumber(thread, i));
}

/** Reads a string, with one character per byte. Numbers are converted. */
export function checkString(thread: Thread, i: number): string {
  const value = thread.arg(i);
  if (typeof value === 'string') return value;
  if (typeof value === 'number') return formatNumber(value);
  throw typeError(thread, i, 'string');
}

export function checkTable(thread: Thread, i: number): Table {
  const value = thread.arg(i);
  if (value instanceof Table) return value;
  throw typeError(thread, i, 'table');
}

export function checkFunction(thread: Thread, i: number): Closure | NativeFunction {
  const value = thread.arg(i);
  if (value instanceof Closure || value instanceof NativeFunction) return value;
  throw typeError(thread, i, 'function');
}

/** As `checkInteger`; `otherwise` when the argument is missing or nil. */
export function optionalInteger(thread: Thread, i: number, otherwise: number): number {
  return isNoneOrNil(thread, i) ? otherwise : checkInteger(thread, i);
}

/** As `checkString`; `otherwise` when the argument is missing or nil. */
export function optionalString(thread: Thread, i: number, otherwise: string): string {
  return isNoneOrNil(thread, i) ? otherwise : checkString(thread, i);
}

/** Reads a number as a C `int`: the low 32 bits of the int64. */
export function checkInt(thread: Thread, i: number): number {
  const value = checkNumber(thread, i);
  return value >= -TWO_63 && value < TWO_63 ? value | 0 : 0;
}

/** As `checkInt`; `otherwise` when the argument is missing or nil. */
export function optionalInt(thread: Thread, i: number, otherwise: number): number {
  return isNoneOrNil(thread, i) ? otherwise : checkInt(thread, i);
}

/**
 * Returns the table if scripts may change it.
 *
 * @throws {LuaError} When it is read-only. As in Valkey, the message has no position.
 */
export function writable(thread: Thread, table: Table): Table {
  if (table.readonly) throw failure(thread, 'Attempt to modify a readonly table');
  return table;
}

/** Puts native functions into a table, under their names. */
export function register(table: Table, functions: Readonly<Record<string, NativeBody>>): void {
  for (const [name, run] of Object.entries(functions)) {
    table.set(name, new NativeFunction(name, run));
  }
}
