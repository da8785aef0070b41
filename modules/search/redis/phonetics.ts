/** PHONETIC in a query: a plain word becomes the alternative of itself and its sound, so that the same spelling ranks higher. */
import { type Schema, textFields } from '../index/schema.js';
import { positiveTerms, type QueryNode, type TermNode } from '../query/filter.js';
import { failure } from '../syntax/arguments.js';
import { soundOf } from '../text/sounds.js';

function phoneticFields(schema: Schema, { fields }: TermNode): string[] {
  return textFields(schema)
    .filter(({ alias, phonetic }) => phonetic !== undefined && (fields?.includes(alias) ?? true))
    .map(({ alias }) => alias);
}

export function withSound(schema: Schema, node: QueryNode): QueryNode {
  if (node.kind !== 'word' || node.form !== 'stemmed') return node;
  const fields = phoneticFields(schema, node);
  const text = fields.length === 0 ? '' : soundOf(node.text);
  if (text === '') return node;
  return { kind: 'or', operands: [node, { ...node, form: 'sound', text, fields }] };
}

/** For `$phonetic: false`. */
export function withoutSounds(node: QueryNode): QueryNode {
  if (node.kind === 'not') return { ...node, operand: withoutSounds(node.operand) };
  if (node.kind !== 'and' && node.kind !== 'or') return node;
  const kept = node.operands.filter((one) => one.kind !== 'word' || one.form !== 'sound');
  return { ...node, operands: kept.map(withoutSounds) };
}

/** For `$phonetic: true`, which is the default where a field allows it. */
export function checkSounds(schema: Schema, node: QueryNode): void {
  if (positiveTerms(node).some((term) => phoneticFields(schema, term).length === 0))
    throw failure('field does not support phonetics');
}
