/** `load` and `loadstring`, with which scripts compile code. */

import { HEAP_FULL } from '../../protocol/refusals/common.js';
import { checkFunction, checkString, optionalString } from '../auxiliary/arguments.js';
import { compiledChunks } from '../compiler/compiled-chunks.js';
import { ScriptSyntaxError } from '../compiler/syntax-error.js';
import { failure, OUT_OF_MEMORY, where } from '../machine/error.js';
import { formatNumber } from '../machine/numbers.js';
import type { Thread } from '../machine/thread.js';
import { Closure, type NativeBody } from '../machine/values.js';

/** Size of a chunk's name in messages, with the NUL that C puts after it. */
const NAME_SIZE = 80;

/** The name of a chunk in messages. `given` is the name passed to `load`, or the source. */
function chunkName(given: string): string {
  const [name = ''] = given.split('\0');
  if (name.startsWith('=')) return name.slice(1, NAME_SIZE);
  if (name.startsWith('@')) {
    const room = NAME_SIZE - ' "..." '.length - 1;
    const path = name.slice(1);
    return path.length > room ? `...${path.slice(-room)}` : path;
  }
  const room = NAME_SIZE - ' [string "..."] '.length - 1;
  const newline = name.search(/[\r\n]/);
  const shown = name.slice(0, newline < 0 ? room : Math.min(newline, room));
  return `[string "${shown}${shown.length < name.length ? '...' : ''}"]`;
}

/** Makes the native functions `load` and `loadstring`. */
export function loaders(): Record<string, NativeBody> {
  const load = (thread: Thread, source: string, name: string): number => {
    try {
      const code = compiledChunks.compiler.compile(source, chunkName(name));
      return thread.answer(new Closure(code, thread.machine.globals, []));
    } catch (thrown) {
      if (thrown === HEAP_FULL) throw failure(thread, OUT_OF_MEMORY);
      if (!(thrown instanceof ScriptSyntaxError)) throw thrown;
      thread.push(undefined);
      thread.push(thrown.text);
      return 2;
    }
  };
  return {
    loadstring: (thread) => {
      const source = checkString(thread, 1);
      return load(thread, source, optionalString(thread, 2, source));
    },
    load: (thread) => {
      const reader = checkFunction(thread, 1);
      const name = optionalString(thread, 2, '=(load)');
      const pieces: string[] = [];
      const ask = (): number => {
        const func = thread.top;
        thread.push(reader);
        return thread.callThen(func, 1, takePiece, failed);
      };
      const takePiece = (): number => {
        const piece = thread.result(0);
        thread.top = thread.frame.callee;
        if (piece === undefined || piece === '') return load(thread, pieces.join(''), name);
        if (typeof piece !== 'string' && typeof piece !== 'number') {
          const { machine } = thread;
          const problem = `${where(thread, 1)}reader function must return a string`;
          thread.push(undefined);
          thread.push(machine.errorObject(problem));
          return 2;
        }
        pieces.push(typeof piece === 'number' ? formatNumber(piece) : piece);
        return ask();
      };
      const failed = (): number => {
        const problem = thread.machine.errorObject(thread.result(0));
        thread.push(undefined);
        thread.push(problem);
        return 2;
      };
      return ask();
    },
  };
}
