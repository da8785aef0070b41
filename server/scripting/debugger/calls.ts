/** The call stack of a stopped script, with its local variables. */
import { describeCall } from '../../../scripting/machine/describe.js';
import { lineOf } from '../../../scripting/machine/error.js';
import type { Machine } from '../../../scripting/machine/machine.js';
import { type Local, localsOf } from '../../../scripting/machine/stepper.js';

/** A call of a function of the script. */
interface DebuggedCall {
  /** The name in the calling code; null for the script itself, and if there is no name. */
  readonly name: string | null;
  readonly line: number;
  readonly locals: readonly Local[];
  /** Whether no other call is within it, not even one of a library function. */
  readonly isInnermost: boolean;
}

/**
 * Returns the calls, innermost first. Like Valkey, it shows the calls of the main thread only, even while a
 * coroutine is running.
 *
 * @param line - The line that runs next.
 */
export function callsOf({ main }: Machine, chunk: string, line: number): DebuggedCall[] {
  const calls: DebuggedCall[] = [];
  for (let depth = main.depth; depth > 0; depth--) {
    const frame = main.frames[depth];
    if (frame?.closure?.code.chunk !== chunk) continue;
    const isInnermost = depth === main.depth;
    calls.push({
      name: describeCall(main, depth)?.name ?? null,
      line: isInnermost ? line : lineOf(frame),
      locals: localsOf(main, frame, isInnermost ? frame.pc : frame.pc - 1),
      isInnermost,
    });
  }
  return calls;
}
