/**
 * Cache of functions that occur in many chunks.
 *
 * Libraries such as BullMQ put the same functions into each of their scripts, where they are more than half of the
 * source. When the text of a function is known, the parser gets a short stand-in, which only mentions the names that
 * the function uses from outside. So the parser still decides whether these names are globals or variables of the
 * chunk. If they are the same as before, the compiled instructions are too; only the lines and the places of the
 * variables differ.
 */
import { LRUCache } from 'lru-cache';
import { cacheKeyOf } from '../../protocol/bytes/text-map.js';
import type { Code } from '../machine/code.js';
import { copyOf } from '../machine/names.js';
import { CONSTANT, opcodeOf, Raw, RawInstruction } from '../machine/raw.js';
import { bytesOf } from './code-size.js';
import type { Prototype } from './modules.js';
import { upvaluesOf } from './prototypes.js';
import { ScriptSyntaxError } from './syntax-error.js';

/** Maximum memory, in bytes. */
const MAX_BYTES = 4 * 1024 * 1024;
const MAX_FUNCTIONS = 500;

/** Functions with more names are not cached, since the stand-in needs a register for each. */
const MAX_NAMES = 100;

export interface KnownFunction {
  readonly code: Code;
  /** First line of the text when it was compiled. */
  readonly line: number;
  /** The names that it uses from outside, ordered so that variables are in the order of `code.upvalues`. */
  readonly names: readonly string[];
}

export class KnownFunctions {
  private readonly functions = new LRUCache<string, KnownFunction>({
    max: MAX_FUNCTIONS,
    maxSize: MAX_BYTES,
  });

  get(text: string): KnownFunction | undefined {
    return this.functions.get(cacheKeyOf(text));
  }

  add(text: string, line: number, code: Code): void {
    const names = namesOf(code);
    if (names !== null && names.length <= MAX_NAMES) {
      this.functions.set(
        cacheKeyOf(copyOf(text)),
        { code, line, names },
        { size: text.length + bytesOf(code) },
      );
    }
  }
}

/**
 * Returns the code of a cached function for another position.
 *
 * @param standIn - The parser's result for the stand-in.
 * @param line - First line of the function.
 * @throws {ScriptSyntaxError} When a name has another meaning there. The chunk must then be compiled without the
 *   cache.
 */
export function relocated(
  { code, line: oldLine }: KnownFunction,
  standIn: Prototype,
  line: number,
  chunk: string,
): Code {
  const upvalues = upvaluesOf(standIn);
  const isSame =
    upvalues.length === code.upvalues.length &&
    standIn.upvalues.every(({ name }, i) => name.text === code.upvalueNames[i]);
  if (!isSame) throw new ScriptSyntaxError('a name means something else');
  return { ...moved(code, line - oldLine, chunk), upvalues };
}

function moved(code: Code, lines: number, chunk: string): Code {
  return {
    ...code,
    chunk,
    line: code.line + lines,
    lastLine: code.lastLine + lines,
    lineShift: code.lineShift + lines,
    children: code.children.map((child) => moved(child, lines, chunk)),
  };
}

/** See `KnownFunction.names`. Null when a name is not known. */
function namesOf(code: Code): string[] | null {
  const globals = new Set<string>();
  if (!addGlobals(code, globals)) return null;
  const [first] = globals;
  const names = code.upvalueNames.map((name, i) =>
    i === code.environmentIndex ? (first ?? '') : name,
  );
  return [...new Set([...names, ...globals])];
}

/** @returns False when the name of a global is in a register, as in functions with many constants. */
function addGlobals(code: Code, globals: Set<string>): boolean {
  for (const bits of code.raw) {
    const opcode = opcodeOf(bits);
    if (opcode !== Raw.getUpvalueIndex && opcode !== Raw.setUpvalueIndex) continue;
    const { A, B, C } = new RawInstruction(bits);
    const isRead = opcode === Raw.getUpvalueIndex;
    if ((isRead ? B : A) !== code.environmentIndex) continue;
    const name = code.constants[(isRead ? C : B) - CONSTANT];
    if (typeof name !== 'string') return false;
    globals.add(name);
  }
  return code.children.every((child) => addGlobals(child, globals));
}
