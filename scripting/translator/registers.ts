/**
 * The registers of a translation. Each is a variable of JavaScript, which V8 can keep in a register of the processor.
 * Those that closures capture stay on the stack, where the closures read and write them.
 */
import type { Code } from '../machine/code.js';
import { type GeneratedSource, js } from './source.js';

export class Registers {
  private readonly captured: ReadonlySet<number>;
  private readonly variables = new Set<number>();

  constructor({ children }: Code) {
    const upvalues = children.flatMap((child) => child.upvalues);
    this.captured = new Set(upvalues.filter((source) => source >= 0));
  }

  /** A register, to read or to assign. */
  at(register: number): GeneratedSource {
    if (this.captured.has(register)) return slot(register);
    this.variables.add(register);
    return js`r${register}`;
  }

  /** Copies the registers from `first` until before `end` to the stack. */
  store(first: number, end: number): GeneratedSource[] {
    return this.variablesAmong(first, end).map((each) => js`${slot(each)} = ${this.at(each)};`);
  }

  /** Copies the registers from `first` until before `end` from the stack. */
  load(first: number, end: number): GeneratedSource[] {
    return this.variablesAmong(first, end).map((each) => js`${this.at(each)} = ${slot(each)};`);
  }

  /** Declares all variables that were used. Those below `live` start with the values on the stack. */
  declare(live: number): GeneratedSource[] {
    return [...this.variables].map((each) =>
      each < live ? js`let r${each} = ${slot(each)};` : js`let r${each};`,
    );
  }

  /** Copies all variables that were used to the stack, if they are below the variable `live`. */
  storeLive(): GeneratedSource[] {
    return [...this.variables].map((each) => js`if (${each} < live) ${slot(each)} = r${each};`);
  }

  private variablesAmong(first: number, end: number): number[] {
    const registers = Array.from({ length: Math.max(end - first, 0) }, (_, i) => first + i);
    return registers.filter((each) => !this.captured.has(each));
  }
}

function slot(register: number): GeneratedSource {
  return js`stack[base + ${register}]`;
}
