/**
 * Divides a term or a list of tags into the parts that BM25STD scores, each with frequencies of its own.
 *
 * A stemmed term has three: the word, its stem, and all inflected forms together. An inflected word is in two of them,
 * which favors the exact form. In an expansion, each word or tag that fits is a part: see `expansion-scores.ts`.
 */
import type { TagFieldIndex } from '../index/fields.js';
import type { InvertedIndex } from '../store/inverted-index.js';
import { stemOf } from '../text/analyzer.js';
import { type Lookup, type QueryEvaluator, THE_ONLY_FIELD } from './evaluation.js';
import type { ScoredNode, TagNode, TagPattern } from './filter.js';
import { searchedFields } from './matcher.js';

const BYTES_PER_PART = 512;

export interface ScoredPart {
  /** The same on all shards. */
  readonly name: string;
  readonly lookups: readonly Lookup[];
}

/** What the name of a part that is a single word or tag has before that. */
export function partPrefixOf(node: ScoredNode): string {
  return node.kind === 'word' ? 'word ' : `@${node.field} `;
}

export function termsOf({ index }: QueryEvaluator, node: ScoredNode): InvertedIndex {
  return (node.kind === 'word' ? index.textIndex : index.field<TagFieldIndex>(node.field)).terms;
}

/** A repeated tag counts once. */
export function distinctPatterns({ patterns }: TagNode): TagPattern[] {
  return [...new Map(patterns.map((one) => [one.form + one.text, one])).values()];
}

/** @param node - No expansion. @param found - The distinct words that it stands for. */
export function partsOf(
  evaluator: QueryEvaluator,
  node: ScoredNode,
  found: readonly Pick<Lookup, 'name'>[],
): ScoredPart[] {
  const { textIndex } = evaluator.index;
  const terms = termsOf(evaluator, node);
  const single = (name: string, fields: readonly boolean[]) => ({
    name: partPrefixOf(node) + name,
    lookups: [{ terms, name, fields }],
  });
  textIndex.heap.reserve(BYTES_PER_PART * found.length);
  if (node.kind === 'tags')
    return distinctPatterns(node).map(({ text }) => single(text, THE_ONLY_FIELD));
  const { form, text } = node;
  const searched = searchedFields(textIndex, node);
  if (form !== 'stemmed' && form !== 'root') return found.map(({ name }) => single(name, searched));

  const stem = stemOf(text);
  const fields = textIndex.fields.map(({ isStemmed }, i) => isStemmed && searched[i] === true);
  const lookups = found
    .filter(({ name }) => name !== stem && textIndex.analyzer.indexedStem(name) === stem)
    .map(({ name }) => ({ terms, name, fields }));
  return [
    single(text, searched),
    ...(stem === text ? [] : [single(stem, fields)]),
    { name: `${form} ${text}`, lookups },
  ];
}
