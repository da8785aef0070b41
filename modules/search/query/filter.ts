/** The tree of a query's filter. Plain data. */
import type { TextSet } from '../../../protocol/bytes/text-map.js';
import type { Circle } from '../index/geo.js';
import type { NumberRange } from '../store/number-index.js';

export interface TermNode {
  readonly kind: 'word';
  /** In fields that are stemmed, `root` also finds the word's stem, and `stemmed` all words with that stem. */
  readonly form:
    | 'exact'
    | 'root'
    | 'stemmed'
    | 'prefix'
    | 'suffix'
    | 'infix'
    | 'pattern'
    | 'fuzzy'
    | 'sound';
  /** With its case folded. For `sound`: the code of `soundOf`. */
  readonly text: string;
  /** For `fuzzy`: the most edits. */
  readonly distance: number;
  /** The aliases of text fields; null for all of them. */
  readonly fields: readonly string[] | null;
}

export interface TagPattern {
  readonly form: 'exact' | 'prefix' | 'suffix' | 'infix' | 'pattern';
  readonly text: string;
}

export interface TagNode {
  readonly kind: 'tags';
  readonly field: string;
  /** A document must have a tag that fits one of them. */
  readonly patterns: readonly TagPattern[];
}

/** How near each other the words of a conjunction must be. */
export interface Proximity {
  /** How many other words may stand between them, in all. */
  readonly slop: number;
  readonly isInOrder: boolean;
  /** A phrase is in one field, whatever the `MatchingRules` say. */
  readonly isPhrase?: boolean;
}

export interface AndNode {
  readonly kind: 'and';
  readonly operands: readonly QueryNode[];
  readonly proximity: Proximity | null;
}

/** Documents that lack a field, or in which it is empty. The index has nothing of those, so their keys are read. */
export interface AbsenceNode {
  readonly kind: 'absence';
  readonly field: string;
  readonly flag: 'INDEXMISSING' | 'INDEXEMPTY';
}

/** VECTOR_RANGE. */
export interface VectorRangeNode {
  readonly kind: 'vectors';
  readonly field: string;
  readonly vector: Uint8Array;
  readonly radius: number;
  /** The name of the distance in replies, if they have it. */
  readonly scoreName?: string;
}

export type QueryNode = Condition & {
  /** Multiplies its share of a document's score. Default: 1. */
  readonly weight?: number;
};

type Condition =
  | { readonly kind: 'all' }
  | { readonly kind: 'keys'; readonly keys: TextSet }
  | { readonly kind: 'geo'; readonly field: string; readonly circle: Circle }
  | AbsenceNode
  | VectorRangeNode
  | { readonly kind: 'range'; readonly field: string; readonly range: NumberRange }
  | TagNode
  | TermNode
  | AndNode
  | { readonly kind: 'or'; readonly operands: readonly QueryNode[] }
  | { readonly kind: 'not'; readonly operand: QueryNode };

export const ALL: QueryNode = { kind: 'all' };

export const NOTHING: QueryNode = { kind: 'not', operand: ALL };

/** The nodes that a document can match, which leaves out those under a negation. */
export function positiveNodes(filter: QueryNode): QueryNode[] {
  const nodes = [filter];
  for (const node of nodes) if (node.kind !== 'not') nodes.push(...operandsOf(node));
  return nodes;
}

export function positiveTerms(filter: QueryNode): TermNode[] {
  return positiveNodes(filter).filter((node) => node.kind === 'word');
}

/** The conditions that can have a score. */
export type ScoredNode = TermNode | TagNode;

export function isScored(node: QueryNode): node is ScoredNode {
  return node.kind === 'word' || node.kind === 'tags';
}

const EXPANDED_FORMS: readonly string[] = ['prefix', 'suffix', 'infix', 'pattern', 'fuzzy'];

/** Whether a node can stand for any number of words or tags. */
export function isExpansion(node: ScoredNode): boolean {
  return node.kind === 'word'
    ? EXPANDED_FORMS.includes(node.form)
    : node.patterns.some(({ form }) => form !== 'exact');
}

export function operandsOf(filter: QueryNode): readonly QueryNode[] {
  if (filter.kind === 'not') return [filter.operand];
  return filter.kind === 'and' || filter.kind === 'or' ? filter.operands : [];
}

/** Whether a filter can match at positions in a text. */
export function hasPositions(filter: QueryNode): boolean {
  return filter.kind === 'word' || (filter.kind !== 'not' && operandsOf(filter).some(hasPositions));
}
