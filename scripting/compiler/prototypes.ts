/** Converts the functions that the parser returns to those of the machine: see machine/code.ts. */
import { type Code, type Instruction, UNDECODED } from '../machine/code.js';
import { opcodeOf, Raw } from '../machine/raw.js';
import { Region } from '../machine/region.js';
import type { LuaValue } from '../machine/values.js';
import type { Prototype } from './modules.js';
import { type Constant, ParserString } from './surroundings.js';

/** Whether a name is the parser's name for the table of globals; see lexer.ts. */
const isEnvironment = (name: string): boolean => name.startsWith('\0');

function constantOf({ value }: Constant): LuaValue {
  if (value instanceof ParserString) return value.text;
  return typeof value === 'number' || typeof value === 'boolean' ? value : undefined;
}

export function upvaluesOf({ upvalues }: Prototype): number[] {
  return upvalues.map(({ instack, idx }) => (instack ? idx : ~idx));
}

/**
 * Converts a function and the functions inside it.
 *
 * @param children - The functions inside it, if they are already converted.
 */
export function codeOf(
  prototype: Prototype,
  chunk: string,
  children: readonly Code[] = prototype.p.map((each) => codeOf(each, chunk)),
): Code {
  const raw = prototype.code.map(({ bits }) => bits);
  const upvalueNames = prototype.upvalues.map(({ name }) => name.text);
  const mayNeedArg = prototype.is_vararg && prototype.linedefined !== 0;
  return {
    instructions: new Array<Instruction>(raw.length).fill(UNDECODED),
    body: new Region(0, raw.length),
    raw,
    constants: prototype.k.map(constantOf),
    children,
    upvalues: upvaluesOf(prototype),
    upvalueNames,
    environmentIndex: upvalueNames.findIndex(isEnvironment),
    lines: prototype.lineinfo.slice(),
    lineShift: 0,
    locals: prototype.locvars.map(({ varname, startpc, endpc }) => ({
      name: varname.text,
      start: startpc,
      end: endpc,
    })),
    parameters: prototype.numparams,
    isVararg: prototype.is_vararg,
    needsArg: mayNeedArg && !raw.some((bits) => opcodeOf(bits) === Raw.varargs),
    registers: prototype.maxstacksize + 1,
    chunk,
    line: prototype.linedefined,
    lastLine: prototype.lastlinedefined,
  };
}
