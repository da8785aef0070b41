/**
 * Where valkey-search 1.2.1 stems less. When it judges documents one by one, a word finds itself and its stem, but not
 * the other words with that stem: `running` finds `run`, and misses `runs`. So a document can match both a word and its negation.
 * This is only done with `search.stem-all-queries no`, for tests that must predict those answers.
 */
import { operandsOf, type QueryNode } from './filter.js';

function has(filter: QueryNode, ...kinds: QueryNode['kind'][]): boolean {
  return kinds.includes(filter.kind) || operandsOf(filter).some((one) => has(one, ...kinds));
}

/** @param hasProximity - Whether the request has SLOP or INORDER. */
export function withValkeyStemming(
  filter: QueryNode,
  hasKnn: boolean,
  hasProximity: boolean,
): QueryNode {
  const hasNegation = has(filter, 'not');
  const isMixed = has(filter, 'and') && has(filter, 'tags', 'range');
  if (!hasKnn && !hasNegation && !isMixed) return filter;

  /**
   * Two kinds of words keep all their forms: those whose positions count, and those that every match must have.
   *
   * @param isRequired - Whether only conjunctions are above, in a filter without negation.
   */
  const narrowed = (one: QueryNode, needsPositions: boolean, isRequired: boolean): QueryNode => {
    if (one.kind === 'word') {
      const keepsForms = needsPositions || (isRequired && one !== filter);
      return one.form === 'stemmed' && !keepsForms ? { ...one, form: 'root' } : one;
    }
    if (one.kind === 'not') return { ...one, operand: narrowed(one.operand, false, false) };
    if (one.kind !== 'and' && one.kind !== 'or') return one;
    const isAnd = one.kind === 'and';
    const operands = one.operands.map((operand) =>
      narrowed(operand, needsPositions || (isAnd && hasProximity), isRequired && isAnd),
    );
    return { ...one, operands };
  };
  return narrowed(filter, false, !hasNegation);
}
