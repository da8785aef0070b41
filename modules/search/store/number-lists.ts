/**
 * A list of numbers for each document, searchable by range.
 *
 * Nearly all documents have one number, which is in `first`. Each further number of a JSON array takes a slot of a
 * second index. The slots of a document are a linked list, and so are the free ones.
 */
import type { Arena } from '../../module.js';
import { DocumentColumn } from './column.js';
import type { DocumentSet } from './document-set.js';
import { NumberIndex, type NumberRange } from './number-index.js';
import type { CpuSteps, WorkBudget } from './work-budget.js';

/** A double in the column, and a word in the sorted list. */
const BYTES_PER_NUMBER = 12;
/** And the slot's owner and link. */
const BYTES_PER_SLOT = BYTES_PER_NUMBER + 16;

export class NumberLists {
  /** The first number of each document, by which it is sorted. */
  readonly first: NumberIndex;
  private readonly bySlot: NumberIndex;
  /** By document: its first slot. NaN ends a list. */
  private readonly heads: DocumentColumn;
  /** By slot: its document, and the next slot. */
  private readonly owners: DocumentColumn;
  private readonly links: DocumentColumn;
  private freeSlot = NaN;

  constructor(arena: Arena) {
    this.first = new NumberIndex(arena);
    this.bySlot = new NumberIndex(arena);
    this.heads = new DocumentColumn(arena, 'doubles');
    this.owners = new DocumentColumn(arena, 'doubles');
    this.links = new DocumentColumn(arena, 'doubles');
  }

  get usage() {
    const { size } = this.first;
    return { documents: size, bytes: size * BYTES_PER_NUMBER + this.bySlot.size * BYTES_PER_SLOT };
  }

  set(document: number, values: readonly number[]): void {
    const { heads, links } = this;
    for (let slot = heads.get(document); slot >= 0; slot = heads.get(document)) {
      this.bySlot.set(slot, NaN);
      heads.set(document, links.get(slot));
      links.set(slot, this.freeSlot);
      this.freeSlot = slot;
    }
    this.first.set(document, values[0] ?? NaN);
    for (let i = 1; i < values.length; i++) this.addSlot(document, values[i] as number);
  }

  /** Links the slot last, so that running out of memory leaves the lists whole. */
  private addSlot(document: number, value: number): void {
    const { bySlot, freeSlot, heads, links } = this;
    const slot = freeSlot >= 0 ? freeSlot : bySlot.size;
    heads.reserve(document);
    links.reserve(slot);
    this.owners.set(slot, document);
    bySlot.set(slot, value);
    this.freeSlot = links.get(slot);
    links.set(slot, heads.get(document));
    heads.set(document, slot);
  }

  /** Whether a document has a number that passes a test. */
  some(document: number, test: (value: number) => boolean): boolean {
    const first = this.first.get(document);
    if (Number.isNaN(first)) return false;
    for (let slot = this.heads.get(document); slot >= 0; slot = this.links.get(slot)) {
      if (test(this.bySlot.get(slot))) return true;
    }
    return test(first);
  }

  /** About how many numbers are in a range. */
  estimate(range: NumberRange): number {
    return this.first.estimate(range) + this.bySlot.estimate(range);
  }

  /** Adds the documents with a number in a range to a set. */
  *collect(range: NumberRange, into: DocumentSet, budget: WorkBudget): CpuSteps {
    yield* this.first.collect(range, into, budget);
    if (this.bySlot.size === 0) return;
    yield* this.bySlot.collect(range, { add: (slot) => into.add(this.owners.get(slot)) }, budget);
  }

  *free(): CpuSteps {
    for (const part of [this.first, this.bySlot, this.heads, this.owners, this.links]) {
      yield* part.free();
    }
  }
}
