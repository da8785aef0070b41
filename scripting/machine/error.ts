/** Errors of Lua programs. */
import { lineAt } from './lines.js';
import type { Frame, Thread } from './thread.js';
import type { LuaValue } from './values.js';

/** The position of an error: the innermost Lua function that was running. */
export interface ErrorPlace {
  /** Name of the chunk in messages, such as `user_script`. */
  readonly chunk: string;
  readonly line: number;
}

/**
 * Thrown for every error that a script can catch. It is not an `Error`, since recording JavaScript's stack would cost
 * more than the script's own work.
 */
export class LuaError {
  readonly value: LuaValue;
  /** Whether `pcall` cannot catch it, because the script is being killed. */
  readonly fatal: boolean;
  place: ErrorPlace | null = null;

  constructor(value: LuaValue, fatal = false) {
    this.value = value;
    this.fatal = fatal;
  }
}

export const OUT_OF_MEMORY = 'not enough memory';

/** The line that a Lua function is at. */
export function lineOf({ closure, pc }: Frame): number {
  return closure === null ? 0 : lineAt(closure.code, Math.max(pc - 1, 0));
}

/** The position `chunk:line: ` of the call at `level` (0 for the innermost one); empty for native functions. */
export function where(thread: Thread, level: number): string {
  const frame = thread.frames[thread.depth - level];
  if (!frame?.closure) return '';
  return `${frame.closure.code.chunk}:${lineOf(frame)}: `;
}

/** Makes an error of the innermost call. In a Lua function the message begins with its position. */
export function failure(thread: Thread, message: string): LuaError {
  return new LuaError(`${where(thread, 0)}${message}`);
}
