/** The tree of a query's filter. Plain data. */
import type { NumberRange } from '../store/number-index.js';

export interface WordFilter {
  readonly kind: 'word';
  /** In fields that are stemmed, `root` also finds the word's stem, and `stemmed` all words with that stem. */
  readonly form: 'exact' | 'root' | 'stemmed' | 'prefix' | 'suffix' | 'fuzzy';
  /** With its case folded. */
  readonly text: string;
  /** For `fuzzy`: the most edits. */
  readonly distance: number;
  /** The alias of a text field; null for all of them. */
  readonly field: string | null;
}

export interface TagFilter {
  readonly kind: 'tags';
  readonly field: string;
  readonly tags: readonly string[];
  readonly prefixes: readonly string[];
}

/** How near each other the words of a conjunction must be, in one field. */
export interface Proximity {
  /** How many other words may stand between them, in all. */
  readonly slop: number;
  readonly isInOrder: boolean;
}

export interface AndFilter {
  readonly kind: 'and';
  readonly operands: readonly Filter[];
  readonly proximity: Proximity | null;
}

export type Filter =
  | { readonly kind: 'all' }
  | { readonly kind: 'range'; readonly field: string; readonly range: NumberRange }
  | TagFilter
  | WordFilter
  | AndFilter
  | { readonly kind: 'or'; readonly operands: readonly Filter[] }
  | { readonly kind: 'not'; readonly operand: Filter };

export const ALL: Filter = { kind: 'all' };

export function operandsOf(filter: Filter): readonly Filter[] {
  if (filter.kind === 'not') return [filter.operand];
  return filter.kind === 'and' || filter.kind === 'or' ? filter.operands : [];
}

/** Whether a filter can match at positions in a text. */
export function hasPositions(filter: Filter): boolean {
  return filter.kind === 'word' || (filter.kind !== 'not' && operandsOf(filter).some(hasPositions));
}
