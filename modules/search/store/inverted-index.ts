/**
 * An inverted index for words or tags. Each term has its postings: the pairs of document and field that have it, sorted.
 * Each field of a document has the list of its terms in the order of the text.
 *
 * The lists tell which postings to remove when a document changes, so nothing dead is left to clean up. They also
 * answer phrases and proximity, and whether a single document matches.
 */
import { NONE } from '../../../datatypes/store/arena.js';
import { RecordList, RecordPlace } from '../../../datatypes/store/records/record-list.js';
import type { Arena, Keyspace, Ref } from '../../module.js';
import { DocumentColumn } from './column.js';
import type { DocumentSet } from './document-set.js';
import { dataAt, firstByteOf, NameTable, nameOf, TermList, wordsOf } from './names.js';
import { Cost, type CpuSteps, type WorkBudget } from './work-budget.js';

const POSTING_WORDS = 2;
const NO_TERMS = new Uint32Array(0);
/** The terms of a field with at most so many are gathered in an array that is used again. */
const SCRATCH_TERMS = 256;

/** In the list of a field: the place between two values, such as the elements of a JSON array. */
export const GAP = NONE;

/** Shows the postings of one term after the other. */
class Postings extends RecordList {
  private readonly place = new RecordPlace();
  private document = 0;
  private field = 0;

  constructor(arena: Arena) {
    super(arena, POSTING_WORDS);
  }

  of(term: Ref): this {
    return this.open(wordsOf(this.arena, term), dataAt(term));
  }

  protected compareAt(words: Int32Array, at: number): number {
    return (words[at] as number) - this.document || (words[at + 1] as number) - this.field;
  }

  private seek(document: number, field: number): boolean {
    this.document = document;
    this.field = field;
    return this.search(this.place);
  }

  add(document: number, field: number): void {
    if (this.seek(document, field)) return;
    this.insertAt(this.place);
    const words = wordsOf(this.arena, this.place.chunk);
    const at = this.wordAt(this.place);
    words[at] = document;
    words[at + 1] = field;
  }

  remove(document: number, field: number): void {
    if (this.seek(document, field)) this.removeAt(this.place);
  }

  /** Adds documents from `first` on to a set. Returns the one to go on with when it is time to yield; -1 at the end. */
  collect(
    first: number,
    fields: readonly boolean[],
    into: DocumentSet,
    budget: WorkBudget,
  ): number {
    const { place } = this;
    for (this.seek(first, 0); this.isAt(place); this.next(place)) {
      const words = wordsOf(this.arena, place.chunk);
      const count = this.countOf(place.chunk) - place.slot;
      const start = this.wordAt(place);
      const end = start + count * POSTING_WORDS;
      for (let at = start; at < end; at += POSTING_WORDS) {
        if (fields[words[at + 1] as number]) into.add(words[at] as number);
      }
      if (budget.shouldYield(count)) return words[end - POSTING_WORDS] as number;
      place.slot += count - 1;
    }
    return -1;
  }

  /** As `collect`, but returns true as soon as a document has the term in one of the fields. */
  findIn(first: number, fields: readonly boolean[], budget: WorkBudget): number | true {
    const { place } = this;
    for (this.seek(first, 0); this.isAt(place); this.next(place)) {
      const [words, at] = [wordsOf(this.arena, place.chunk), this.wordAt(place)];
      if (fields[words[at + 1] as number]) return true;
      if ((words[at] as number) > first && budget.shouldYield(2)) return words[at] as number;
    }
    return -1;
  }
}

/** Told when a term gets its first posting, and when it has lost its last. */
export interface TermListener {
  added(name: string): void;
  removed(name: string): void;
}

export class InvertedIndex {
  readonly sorted: TermList;
  /** The terms in all lists, repeated ones included. */
  occurrences = 0;
  /** How many terms were removed so far. The reference of one may come to stand for another. */
  removals = 0;
  private readonly arena: Arena;
  private readonly byName: NameTable;
  private readonly postings: Postings;
  private readonly scratch = new Uint32Array(SCRATCH_TERMS);
  private readonly listener: TermListener | undefined;
  /** By field: for each document a block with the number of its terms, then the terms. */
  private readonly lists: readonly DocumentColumn[];
  /** By field: the documents that have it, and the bytes of their lists and postings. */
  readonly usage: readonly { documents: number; bytes: number }[];

  constructor(keyspace: Keyspace, fieldCount: number, listener?: TermListener) {
    const { arena } = keyspace;
    this.arena = arena;
    this.sorted = new TermList(arena);
    this.byName = new NameTable(keyspace);
    this.postings = new Postings(arena);
    this.listener = listener;
    this.lists = Array.from({ length: fieldCount }, () => new DocumentColumn(arena, 'references'));
    this.usage = this.lists.map(() => ({ documents: 0, bytes: 0 }));
  }

  get size(): number {
    return this.byName.size;
  }

  /** NONE if no document has it. */
  find(name: string): Ref {
    return this.byName.find(name);
  }

  nameOf(term: Ref): string {
    return nameOf(this.arena, term);
  }

  firstByteOf(term: Ref): number {
    return firstByteOf(this.arena, term);
  }

  /** The number of postings of a term. */
  frequency(name: string): number {
    const term = this.byName.find(name);
    return term === NONE ? 0 : this.postings.of(term).size;
  }

  /** The terms of a field of a document, in place: valid until it changes. */
  termsOf(document: number, field: number): Uint32Array {
    return this.termsIn((this.lists[field] as DocumentColumn).get(document));
  }

  private termsIn(list: Ref): Uint32Array {
    if (list === NONE) return NO_TERMS;
    const words = wordsOf(this.arena, list);
    const at = dataAt(list);
    return new Uint32Array(words.buffer, words.byteOffset + 4 * (at + 1), words[at]);
  }

  /**
   * Replaces the terms of a field. Without memory, the field is left without terms. A text can have millions of words,
   * so they come one by one, and only their references are kept, off the heap.
   *
   * @param names - Null if the document lacks the field. The empty name is a `GAP`.
   */
  set(document: number, field: number, names: Iterable<string> | null): void {
    const column = this.lists[field] as DocumentColumn;
    const old = column.get(document);
    if (names === null && old === NONE) return;
    const oldTerms = this.termsIn(old);
    let terms = this.scratch;
    let count = 0;
    let isSame = old !== NONE;
    let list = NONE;
    try {
      for (const name of names ?? []) {
        if (count === terms.length) terms = joined(terms, terms);
        const term = name === '' ? GAP : this.byName.find(name) || this.addTerm(name);
        terms[count] = term;
        if (term === oldTerms[count++]) continue;
        isSame = false;
        if (term !== GAP) this.postings.of(term).add(document, field);
      }
      if (names === null) return;
      column.reserve(document);
      list = isSame && count === oldTerms.length ? old : this.newList(terms, count);
    } finally {
      if (list === NONE)
        this.removePostings(joined(oldTerms, terms.subarray(0, count)), NO_TERMS, document, field);
      else if (old !== NONE && old !== list) {
        this.removePostings(oldTerms.slice(), terms.subarray(0, count), document, field);
      }
      if (old !== list) {
        this.count(field, old, -1);
        this.count(field, list, 1);
        if (old !== NONE) this.arena.release(old);
        column.set(document, list);
      }
    }
  }

  private newList(terms: Uint32Array, count: number): Ref {
    const list = this.arena.allocate(4 * (2 + count));
    const [words, at] = [wordsOf(this.arena, list), dataAt(list)];
    words[at] = count;
    for (let i = 0; i < count; i++) words[at + 1 + i] = terms[i] as Ref;
    return list;
  }

  private count(field: number, list: Ref, sign: 1 | -1): void {
    const usage = this.usage[field];
    if (list === NONE || usage === undefined) return;
    const [words, at] = [wordsOf(this.arena, list), dataAt(list)];
    let length = 0;
    for (let i = words[at] as number; i > 0; i--) if (words[at + i] !== GAP) length++;
    this.occurrences += sign * length;
    usage.documents += sign;
    usage.bytes += sign * (this.arena.capacity(list) + 4 * POSTING_WORDS * length);
  }

  private addTerm(name: string): Ref {
    const term = this.byName.add(name);
    try {
      this.sorted.add(name, term);
      this.listener?.added(name);
    } catch (error) {
      this.removeTerm(term);
      throw error;
    }
    return term;
  }

  /** Sorts both lists. */
  private removePostings(
    terms: Uint32Array,
    kept: Uint32Array,
    document: number,
    field: number,
  ): void {
    let previous = GAP;
    let at = 0;
    kept.sort();
    for (const term of terms.sort()) {
      while (at < kept.length && (kept[at] as Ref) < term) at++;
      if (term === previous || term === kept[at]) continue;
      previous = term;
      const postings = this.postings.of(term);
      postings.remove(document, field);
      if (postings.size === 0) this.removeTerm(term);
    }
  }

  private removeTerm(term: Ref): void {
    const name = this.nameOf(term);
    this.listener?.removed(name);
    this.sorted.remove(name);
    this.byName.remove(term);
    this.removals++;
  }

  /** Adds the documents that have a term in one of these fields to a set. */
  *collect(
    name: string,
    fields: readonly boolean[],
    into: DocumentSet,
    budget: WorkBudget,
  ): CpuSteps {
    for (let next = 0; next >= 0; ) {
      const term = this.byName.find(name);
      next = term === NONE ? -1 : this.postings.of(term).collect(next, fields, into, budget);
      if (next >= 0 || budget.shouldYield(Cost.lookup)) yield;
    }
  }

  /** Whether any document has a term in one of these fields. */
  *occursIn(name: string, fields: readonly boolean[], budget: WorkBudget): CpuSteps<boolean> {
    for (let next: number | true = 0; ; yield) {
      const term = this.byName.find(name);
      next = term === NONE ? -1 : this.postings.of(term).findIn(next, fields, budget);
      if (next === true || next < 0) return next === true;
    }
  }

  *free(): CpuSteps {
    for (const column of this.lists) yield* column.free();
    yield* this.byName.free();
    yield* this.sorted.free((term) => this.freePostings(term));
  }

  private *freePostings(term: Ref): CpuSteps {
    while (!this.postings.of(term).dropLastChunk()) yield;
  }
}

function joined(first: Uint32Array, second: Uint32Array): Uint32Array<ArrayBuffer> {
  const both = new Uint32Array(first.length + second.length);
  both.set(first);
  both.set(second, first.length);
  return both;
}
