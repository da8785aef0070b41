/** A stack of names in the arena. */
import { NONE } from '../../../datatypes/store/arena.js';
import type { Arena, Ref } from '../../module.js';
import { dataAt, nameOf, newName, wordsOf } from './names.js';
import { Cost, type CpuSteps, WorkBudget } from './work-budget.js';

export class NameStack {
  size = 0;
  private readonly arena: Arena;
  /** A block's word of data refers to the one below it. */
  private top: Ref = NONE;

  constructor(arena: Arena) {
    this.arena = arena;
  }

  push(name: string): void {
    const block = newName(this.arena, name);
    wordsOf(this.arena, block)[dataAt(block)] = this.top;
    this.top = block;
    this.size++;
  }

  pop(): string | undefined {
    const { arena, top } = this;
    if (top === NONE) return undefined;
    const name = nameOf(arena, top);
    this.top = (wordsOf(arena, top)[dataAt(top)] as number) >>> 0;
    this.size--;
    arena.release(top);
    return name;
  }

  *free(): CpuSteps {
    const budget = new WorkBudget();
    while (this.pop() !== undefined) if (budget.shouldYield(Cost.lookup)) yield;
  }
}
