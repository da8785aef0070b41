/** The tree of a query's filter. Plain data. */
import type { NumberRange } from '../store/number-index.js';

export interface TermNode {
  readonly kind: 'word';
  /** In fields that are stemmed, `root` also finds the word's stem, and `stemmed` all words with that stem. */
  readonly form: 'exact' | 'root' | 'stemmed' | 'prefix' | 'suffix' | 'fuzzy';
  /** With its case folded. */
  readonly text: string;
  /** For `fuzzy`: the most edits. */
  readonly distance: number;
  /** The aliases of text fields; null for all of them. */
  readonly fields: readonly string[] | null;
}

export interface TagPattern {
  readonly form: 'exact' | 'prefix';
  readonly text: string;
}

export interface TagNode {
  readonly kind: 'tags';
  readonly field: string;
  /** A document must have a tag that fits one of them. */
  readonly patterns: readonly TagPattern[];
}

/** How near each other the words of a conjunction must be, in one field. */
export interface Proximity {
  /** How many other words may stand between them, in all. */
  readonly slop: number;
  readonly isInOrder: boolean;
}

export interface AndNode {
  readonly kind: 'and';
  readonly operands: readonly QueryNode[];
  readonly proximity: Proximity | null;
}

export type QueryNode =
  | { readonly kind: 'all' }
  | { readonly kind: 'range'; readonly field: string; readonly range: NumberRange }
  | TagNode
  | TermNode
  | AndNode
  | { readonly kind: 'or'; readonly operands: readonly QueryNode[] }
  | { readonly kind: 'not'; readonly operand: QueryNode };

export const ALL: QueryNode = { kind: 'all' };

export function operandsOf(filter: QueryNode): readonly QueryNode[] {
  if (filter.kind === 'not') return [filter.operand];
  return filter.kind === 'and' || filter.kind === 'or' ? filter.operands : [];
}

/** Whether a filter can match at positions in a text. */
export function hasPositions(filter: QueryNode): boolean {
  return filter.kind === 'word' || (filter.kind !== 'not' && operandsOf(filter).some(hasPositions));
}
