/** Memory of compiled code. */
import type { Code } from '../machine/code.js';

/** Upper estimates for a function, and for a decoded instruction with its share of everything else. */
const FUNCTION_BYTES = 700;
const INSTRUCTION_BYTES = 215;

/** Memory of a function with the functions inside it, in bytes. Instructions count before they are decoded. */
export function bytesOf({ instructions, children }: Code): number {
  const own = FUNCTION_BYTES + instructions.length * INSTRUCTION_BYTES;
  return children.reduce((sum, child) => sum + bytesOf(child), own);
}
