/** Reads from the postings how often documents have a term, with each occurrence weighted by its field. */
import type { DocumentList } from '../store/document-set.js';
import { fieldAt, frequencyAt, POSTING_WORDS } from '../store/postings.js';
import type { CpuSteps, WorkBudget } from '../store/work-budget.js';
import type { Lookup } from './evaluation.js';

/** Whether sums of such weights are free of rounding errors. */
function isExact(weight: number): boolean {
  return weight <= 2 ** 16 && Number.isInteger(weight * 2 ** 8);
}

/**
 * Weights such as 0.1 are added one occurrence at a time, and one field after the other. Otherwise, rounding would
 * depend on which of a term's words a document has, and would break ties between equally relevant documents.
 */
export class FrequencyReader {
  private readonly weights: readonly number[];
  private readonly budget: WorkBudget;
  private readonly isExact: boolean;
  private readonly list: DocumentList;
  /** The fields that each walk over a term's postings counts. */
  private readonly passes: number[][] = [];
  /** For each word of a term: its next document after the last batch. Most batches can skip a rare word. */
  private readonly gaps = new Map<readonly Lookup[], { after: number; next: number[] }>();

  /** @param weights - By text field. */
  constructor(list: DocumentList, weights: readonly number[], budget: WorkBudget) {
    this.list = list;
    this.weights = weights;
    this.budget = budget;
    this.isExact = weights.every(isExact);
    for (const [field, weight] of weights.entries()) {
      if (field === 0 || (!this.isExact && weight !== weights[field - 1])) this.passes.push([]);
      this.passes.at(-1)?.push(field);
    }
  }

  /**
   * Adds the frequencies of a term's words to `sums`, which is parallel to the list from the document `first` on.
   *
   * @param found - Gets the places in `sums` that were 0 before.
   */
  *read(lookups: readonly Lookup[], first: number, sums: Float64Array, found?: number[]): CpuSteps {
    const { budget, gaps, list, passes } = this;
    const offset = list.indexOf(first);
    const last = list.documents[offset + sums.length - 1] as number;
    const known = gaps.get(lookups);
    const next = known !== undefined && known.after < first ? known.next : lookups.map(() => 0);
    gaps.set(lookups, { after: last, next });
    for (const pass of passes) {
      for (let i = 0; i < lookups.length; i++) {
        if ((next[i] as number) > last) continue;
        const { fields, name, terms } = lookups[i] as Lookup;
        const counted =
          passes.length === 1 ? fields : fields.map((isOn, field) => isOn && pass.includes(field));
        let beyond = Infinity;
        yield* terms.walk(name, first, budget, (words, start, end) => {
          beyond = this.addChunk(words, start, end, counted, offset, sums, found);
          return beyond === Infinity;
        });
        if (pass === passes.at(-1)) next[i] = beyond;
      }
      budget.spend(lookups.length);
    }
  }

  /** Returns the chunk's first document beyond those of `sums`, or Infinity. */
  private addChunk(
    words: Int32Array,
    start: number,
    end: number,
    fields: readonly boolean[],
    offset: number,
    sums: Float64Array,
    found: number[] | undefined,
  ): number {
    const { list } = this;
    const last = list.documents[offset + sums.length - 1] as number;
    for (let at = start; at < end; at += POSTING_WORDS) {
      const document = words[at] as number;
      if (document > last) return document;
      const i = list.indexOf(document) - offset;
      const field = fieldAt(words, at);
      if (i < 0 || fields[field] !== true) continue;
      if (found !== undefined && sums[i] === 0) found.push(i);
      sums[i] = this.plus(sums[i] as number, field, frequencyAt(words, at));
    }
    return Infinity;
  }

  /** Adds the occurrences of a word in one field. Fields must come in order. */
  plus(sum: number, field: number, occurrences: number): number {
    const weight = this.weights[field] as number;
    if (this.isExact) return sum + weight * occurrences;
    this.budget.spend(occurrences);
    for (let i = 0; i < occurrences; i++) sum += weight;
    return sum;
  }
}
