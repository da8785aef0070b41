/** `redis.register_function`, which libraries call while they are being loaded. */
import { formatNumber } from '../../scripting/machine/numbers.js';
import type { Table as LuaTable } from '../../scripting/machine/table.js';
import { Table } from '../../scripting/machine/table.js';
import type { Thread } from '../../scripting/machine/thread.js';
import {
  Closure,
  type LuaValue,
  type NativeBody,
  NativeFunction,
} from '../../scripting/machine/values.js';
import type { LibraryFunction } from './function-library.js';
import { apiError } from './redis-library.js';
import { scriptFlag } from './script-flags.js';

/** Invalid arguments. `text` is the error message. */
class ArgumentError {
  readonly text: string;

  constructor(text: string) {
    this.text = text;
  }
}

/**
 * Makes `register_function`.
 *
 * @param add - Adds a function to the library that is being loaded. Returns false if there is none.
 */
export function makeRegisterFunction(add: (made: LibraryFunction) => boolean): NativeBody {
  return (thread) => {
    try {
      if (!add(readFunction(thread))) {
        return apiError(
          thread,
          'server.register_function can only be called on FUNCTION LOAD command',
        );
      }
      return 0;
    } catch (thrown) {
      if (thrown instanceof ArgumentError) return apiError(thread, thrown.text);
      throw thrown;
    }
  };
}

function readFunction(thread: Thread): LibraryFunction {
  const { argc } = thread;
  if (argc < 1 || argc > 2) {
    throw new ArgumentError('wrong number of arguments to server.register_function');
  }
  const first = thread.arg(1);
  if (argc === 1) {
    if (first instanceof Table) return readNamed(first);
    throw new ArgumentError(
      'calling server.register_function with a single argument is only applicable to Lua table (representing named arguments).',
    );
  }
  const name = textOf(first, 'first argument to server.register_function must be a string');
  const callback = thread.arg(2);
  if (!isFunction(callback)) {
    throw new ArgumentError('second argument to server.register_function must be a function');
  }
  return { name, callback, flags: 0, description: null };
}

/** Reads named arguments: `{function_name=, callback=, flags=, description=}`. */
function readNamed(table: LuaTable): LibraryFunction {
  let name: string | null = null;
  let callback: Closure | NativeFunction | null = null;
  let description: string | null = null;
  let flags = 0;
  for (let at = table.positionAfter(undefined); at >= 0;) {
    const key = table.keyAt(at);
    const value = table.valueAt(at);
    const word = textOf(
      key,
      'named argument key given to server.register_function is not a string',
    );
    switch (word.toLowerCase()) {
      case 'function_name':
        name = textOf(value, namedProblem('function_name'));
        break;
      case 'description':
        description = textOf(value, namedProblem('description'));
        break;
      case 'callback':
        callback = callbackOf(value);
        break;
      case 'flags':
        flags = flagsOf(value);
        break;
      default:
        throw new ArgumentError('unknown argument given to server.register_function');
    }
    at = table.positionAfter(key);
  }
  if (name === null) {
    throw new ArgumentError('server.register_function must get a function name argument');
  }
  if (callback === null) {
    throw new ArgumentError('server.register_function must get a callback argument');
  }
  return { name, callback, flags, description };
}

function namedProblem(argument: string): string {
  return `${argument} argument given to server.register_function must be a string`;
}

function callbackOf(value: LuaValue): Closure | NativeFunction {
  if (isFunction(value)) return value;
  throw new ArgumentError('callback argument given to server.register_function must be a function');
}

function flagsOf(value: LuaValue): number {
  if (!(value instanceof Table)) {
    throw new ArgumentError(
      'flags argument to server.register_function must be a table representing function flags',
    );
  }
  let flags = 0;
  for (let i = 1; value.get(i) !== undefined; i++) {
    const name = value.get(i);
    const flag = typeof name === 'string' ? scriptFlag(name) : 0;
    if (flag === 0) throw new ArgumentError('unknown flag given');
    flags |= flag;
  }
  return flags;
}

function isFunction(value: LuaValue): value is Closure | NativeFunction {
  return value instanceof Closure || value instanceof NativeFunction;
}

function textOf(value: LuaValue, problem: string): string {
  if (typeof value === 'string') return value;
  if (typeof value === 'number') return formatNumber(value);
  throw new ArgumentError(problem);
}
